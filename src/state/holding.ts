import type { TaskId } from '../core/ids.ts';
import { type CommandOutcome, type ApplyContext, refused, unknownTask } from './apply-context.ts';
import type { StoredTask } from '../tasks/stored-task.ts';
import { isWaiting } from '../tasks/task.ts';
import { taskName, whole } from './field.ts';

// Commands of a task's holder. They take effect only with the fence of the newest assignment, so two agents can't hold
// the same task.

/** The first fields of all these commands. */
export const holding = { task: taskName, fence: whole(0) };

export interface Holding {
  readonly task: TaskId;
  readonly fence: number;
}

/** The task if the fence is current, or the rejection. */
export function heldTask({ tasks }: ApplyContext, { task: id, fence }: Holding): StoredTask | CommandOutcome {
  const task = tasks.record(id);
  if (task === undefined) return unknownTask(id);
  return isFenced(task, fence) ? staleFence(task) : task;
}

export const isRefusal = (found: StoredTask | CommandOutcome): found is CommandOutcome => 'ok' in found;

/**
 * True if this fence no longer holds the task: there is a newer assignment, or the lease was lost and the task waits
 * for the next one. In the second case the fence still equals the newest one. Without the check of the state, a lost
 * agent could complete a task that is about to run again.
 */
export const isFenced = (task: Pick<StoredTask, 'fence' | 'state'>, fence: number): boolean =>
  fence !== task.fence || (task.fence > 0 && isWaiting(task.state));

export const staleFence = (task: StoredTask): CommandOutcome =>
  refused('stale_fence', 'the task is no longer held under this fence', { fence: task.fence, state: task.state });
