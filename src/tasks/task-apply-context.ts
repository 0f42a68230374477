import { defined } from '../core/assert.ts';
import type { LogIndex } from '../core/ids.ts';
import { type QueueChange, type StateEvent, tagsOf } from './events.ts';
import type { GateTables } from './gates/gate.ts';
import type { HistoryRecord } from './history-records.ts';
import type { HistoryTable } from './history-table.ts';
import type { StateLimits } from './limits.ts';
import { logbookOf, type Task } from './task.ts';

/**
 * The entry that is being applied, and the part of the state that task transitions use. A changed rule takes effect
 * from the state version that introduced it (`state/versions.ts`).
 */
export interface TaskApplyContext extends GateTables {
  readonly limits: StateLimits;
  /** Index of the entry. */
  readonly index: LogIndex;
  /** The entry's timestamp: the only source of time here. Never earlier than the previous entry's. */
  readonly ts: number;
  /** Id of the token that gave the command. */
  readonly by: string | undefined;
  readonly events: StateEvent[];
  readonly history: HistoryTable;
  /** New records of the history (`keeping.ts`). */
  readonly kept: HistoryRecord[];
}

export function emitQueue(
  { events, index, ts }: TaskApplyContext,
  queue: string,
  change: QueueChange,
  task?: string,
  reason?: string,
): void {
  events.push({ kind: 'queue', index, ts, queue, change, task, ...(reason === undefined ? {} : { reason }) });
}

/** Tells watchers of the task's newest step. */
export function emitStep({ events, index, ts }: TaskApplyContext, task: Task): void {
  const { name, kind: type, fence, startedTs, error } = defined(logbookOf(task).steps.at(-1), 'a step was just saved');
  const about = { task: task.id, taskType: task.type, queue: task.queue, ...tagsOf(task) };
  events.push({ kind: 'step', index, ts, ...about, name, type, fence, startedTs, failed: error !== undefined });
}
