import { isSameRepository, repositoryCapability, type TaskSource } from '../../core/source.ts';
import { isPausedByBase, sourcePlaceOf } from '../../tasks/sources.ts';
import type { StoredSource } from '../../tasks/task-options.ts';
import { command } from '../command.ts';
import { oneOf, optional, taskName } from '../field.ts';
import { done, type ApplyContext, unknownTask } from '../apply-context.ts';
import { unknownBatch } from '../row-rules.ts';
import { sourceField } from '../source-fields.ts';

/**
 * Gives the source of a batch or a task another commit, and never another repository. Without `to`, or if that is of
 * another repository, the next worker brings its own commit. A change that has saved its base keeps it until a retry.
 */
export const moveSource = command({
  op: 'MoveSource',
  number: 122,
  since: 7,
  fields: { of: oneOf(['batch', 'task']), id: taskName, to: optional(sourceField) },
  growth: 'little',
  subject: ({ of, id }) => (of === 'batch' ? { batch: id } : { tasks: [id] }),
  cell: ({ id }) => ({ name: id }),
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply(context, { of, id, to }) {
    const { batches, tasks } = context;
    if (of === 'batch') {
      const batch = batches.get(id);
      if (batch === undefined) return unknownBatch(id);
      if (batch.source === undefined) return done;
      batches.put({ ...batch, source: moved(context, batch.source, to), isPaused: batch.isPaused && !isPausedByBase(batch) });
      wakeWorkers(context, batch.source);
      return done;
    }
    const task = tasks.record(id);
    if (task === undefined) return unknownTask(id);
    const { source, owner } = sourcePlaceOf(context, task);
    if (source === undefined) return done;
    tasks.move(owner, { extras: { ...owner.extras, source: moved(context, source, to) } });
    wakeWorkers(context, source);
    return done;
  },
});

function moved({ index }: ApplyContext, source: StoredSource, to: TaskSource | undefined): StoredSource {
  const { repository, name, hadWorkers, boundIndex } = source;
  const commit = to !== undefined && isSameRepository(source, to) ? to.commit : undefined;
  return { repository, name, commit, hadWorkers, boundIndex: boundIndex === undefined ? undefined : index };
}

/** Workers may rest because their setup failed on the former commit. The rests of accounts stay. */
function wakeWorkers({ registry }: ApplyContext, source: StoredSource): void {
  for (const { id, rest } of Array.from(registry.restable()))
    if (rest !== undefined && registry.satisfies(id, [repositoryCapability(source)], undefined)) registry.setRest(id, undefined);
}
