import { commitPattern, maxSourceName, repositoryPattern, type TaskSource } from '../core/source.ts';
import { failuresBeforePause } from '../tasks/sources.ts';
import type { StoredSource } from '../tasks/task-options.ts';
import { type Field, flag, optional, taskName, text, where, whole } from './field.ts';
import { arrayOf, json, shape } from './json-field.ts';

export const commitField = where(text(40, 64), (given) => commitPattern.test(given), 'is not the full id of a commit');
const identity = {
  repository: where(text(1, 64), (given) => repositoryPattern.test(given), `must match ${repositoryPattern.source}`),
  name: text(1, maxSourceName),
  hadWorkers: optional(flag),
};

export const sourceField: Field<TaskSource> = json(4096, shape({ ...identity, commit: commitField }));

export const storedSourceShape: Field<StoredSource> = shape({
  ...identity,
  commit: optional(commitField),
  boundIndex: optional(whole(0)),
  failures: optional(arrayOf(0, failuresBeforePause, taskName)),
});
export const storedSourceField = json(4096, storedSourceShape);

/** With its fields in a fixed order, because their text enters the hash of the state. */
export const orderedSource = ({ repository, name, commit, hadWorkers, boundIndex, failures }: StoredSource): StoredSource => ({
  repository,
  name,
  commit,
  hadWorkers,
  boundIndex,
  failures,
});
