import { versionWith } from '../core/state-rules.ts';
import type { RecordContent } from './history-records.ts';
import type { HistoryMode } from './queues.ts';
import { rowGroupOf } from './rows.ts';
import type { Run } from './runs.ts';
import { StoredTask } from './stored-task.ts';
import type { TaskApplyContext } from './task-apply-context.ts';
import type { Task } from './task.ts';

// How `apply` writes the records of the history.

/** How much the history keeps of a task. */
export const historyModeOf = (
  { version, queues }: Pick<TaskApplyContext, 'version' | 'queues'>,
  { queue }: Pick<Task, 'queue'>,
): HistoryMode => (version < versionWith.history ? 'none' : (queues.get(queue)?.settings.history ?? 'all'));

/** Whether the task's queue keeps an attempt or an end with this outcome. */
export function keepsOutcome(context: TaskApplyContext, task: Task, hasFailed: boolean): boolean {
  const mode = historyModeOf(context, task);
  return mode === 'all' || (mode === 'failures' && hasFailed);
}

/** Writes a record, whatever the task's queue keeps. */
export function keepRecord(
  { version, history, kept, ts }: TaskApplyContext,
  { id, createdIndex, queue }: Pick<Task, 'id' | 'createdIndex' | 'queue'>,
  content: RecordContent,
): void {
  if (version >= versionWith.history) kept.push({ position: history.count(ts), ts, id, createdIndex, queue, ...content });
}

/** Writes that the end of this task is no longer its outcome. */
export const keepRetried = (context: TaskApplyContext, task: Task): void =>
  keepRecord(context, task, { kind: 'retried', endedTs: task.endedTs ?? context.ts, group: rowGroupOf(task) });

/** Writes the records of a run that has just ended. */
export function keepEnds(context: TaskApplyContext, run: Run): void {
  const { history, kept, ts } = context;
  const [{ state, createdIndex, queue }] = run;
  if (!keepsOutcome(context, run[0], state !== 'succeeded')) return;
  for (const live of run) {
    // A failed task may be retried, and a succeeded one loses its steps, before the record is encoded.
    const task =
      state === 'succeeded' && (live.extras?.logbook ?? live.extras?.budget) === undefined ? live : new StoredTask(live, live.shared);
    kept.push({ position: history.count(ts), ts, id: task.id, createdIndex, queue, kind: 'end', task });
  }
}
