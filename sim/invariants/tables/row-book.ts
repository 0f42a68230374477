import type { ClusterState } from '../../../src/state/state.ts';
import type { StoredBatch } from '../../../src/tasks/batches.ts';
import type { StateEvent } from '../../../src/tasks/events.ts';
import { rowOf } from '../../../src/tasks/rows.ts';
import { isHeld, isTerminal, isWaiting, type TaskState } from '../../../src/tasks/task.ts';
import { hold } from '../../violation.ts';
import { differenceOf } from '../difference.ts';

/**
 * Follows the rows of one batch by their events, and remembers them after the state has forgotten them. The batch's
 * record must agree (docs/decisions/0059-a-batch-is-a-small-record.md).
 */
export class RowBook {
  readonly id: string;
  /** By the ids of their tasks, which begin with that of the batch, in the order of their submission. */
  readonly #states = new Map<string, TaskState>();
  /** Of the attempts that have ended. */
  #usd = 0;

  constructor(id: string) {
    this.id = id;
  }

  /** Takes the events of one command. `isRetry`: it may requeue failed rows. */
  take(events: readonly StateEvent[], isRetry: boolean, state: ClusterState): void {
    const batch = state.batches.get(this.id);
    for (const event of events) {
      if (event.kind !== 'task' || !event.task.startsWith(this.id)) continue;
      const before = this.#states.get(event.task) ?? 'pending';
      hold(
        !isTerminal(before) || (isRetry && before !== 'succeeded'),
        'rows-run-once',
        () => `${event.task} was ${before}, and is ${event.state}`,
      );
      hold(event.state !== 'assigned' || batch?.isPaused !== true, 'paused-rows-wait', () => `${event.task} starts during a pause`);
      this.#states.set(event.task, event.state);
      this.#usd += event.ran?.usage?.['usd'] ?? 0;
    }
    if (batch !== undefined) this.#compare(batch, state);
  }

  #compare(batch: StoredBatch, { tasks }: ClusterState): void {
    const counts: Record<string, number> = { waiting: 0, running: 0, succeeded: 0, dead: 0, cancelled: 0, expired: 0 };
    for (const state of this.#states.values()) {
      const name = isWaiting(state) ? 'waiting' : isHeld(state) ? 'running' : state;
      counts[name] = (counts[name] ?? 0) + 1;
    }
    const present = new Set<string>(Array.from(tasks, ({ id }) => id));
    const rows = [...tasks.rowsFrom(batch, 1)];
    const unsettled = rows.reduce((sum, { state, extras }) => sum + (isHeld(state) ? (extras?.usage?.amounts.get('usd') ?? 0) : 0), 0);
    const difference = differenceOf(
      {
        submitted: batch.submitted,
        counts: batch.counts,
        usd: batch.usage.get('usd') ?? 0,
        rows: rows.map((task) => `${rowOf(task)} ${task.id}`),
      },
      {
        submitted: this.#states.size,
        counts,
        usd: 1e6 * this.#usd + unsettled,
        rows: [...this.#states.keys()].flatMap((id, at) => (present.has(id) ? `${at + 1} ${id}` : [])),
      },
    );
    hold(difference === undefined, 'batches-equal-their-rows', () => `batch ${this.id}${difference}`);
  }
}
