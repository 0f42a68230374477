import { passedOn } from '../tasks/passing.ts';
import { rowOf } from '../tasks/rows.ts';
import type { StoredTask } from '../tasks/stored-task.ts';
import type { FailedState } from '../tasks/task.ts';
import type { CommandOf } from './commands.ts';
import { optionsOf } from './submission.ts';
import { queuedFields } from './work-fields.ts';

export type Revival = CommandOf<'ReviveRows'>['rows'][number];

/** A failed row as `ReviveRows` takes it. The history keeps no digest. */
export function revivalOf(ended: StoredTask, was: FailedState): Revival {
  const task = ended.with(passedOn(ended, undefined));
  const { id, type, payload, requires, swarm, priority, maxAttempts, leaseMs, deadlineMs, backoff, queue, extras = {} } = task;
  const terms = { type, payload, requires, swarm, priority, maxAttempts, leaseMs, deadlineMs, backoff, queue, own: queuedFields };
  const end = { row: rowOf(task) ?? 0, was, createdIndex: task.createdIndex, endedTs: task.endedTs ?? 0 };
  return { ...end, ...terms, task: id, digest: '', delayMs: 0, options: { ...optionsOf(extras), batch: extras.batch } };
}
