import { taskId } from '../../../src/core/ids.ts';
import type { CommandOf } from '../../../src/state/commands.ts';
import type { ClusterState } from '../../../src/state/state.ts';
import type { StoredBatch } from '../../../src/tasks/batches.ts';
import type { StateEvent } from '../../../src/tasks/events.ts';
import { idOfRow, rowOf } from '../../../src/tasks/rows.ts';
import { isHeld, isTerminal, isWaiting, type TaskState } from '../../../src/tasks/task.ts';
import { costOfRow } from '../../../src/tasks/usage.ts';
import { hold } from '../../violation.ts';
import { differenceOf } from '../difference.ts';

/**
 * Follows the rows of one batch by their events, and remembers them after the state has forgotten them. The batch's
 * record must agree (docs/decisions/0059-a-batch-is-a-small-record.md).
 */
export class RowChecker {
  readonly id: string;
  /** By the ids of their tasks, which begin with that of the batch, in the order of their submission. */
  readonly #states = new Map<string, TaskState>();
  /** The cost of each row's attempts that have ended. */
  readonly #usd = new Map<string, number>();
  #reused = 0;
  #limitUsd = Infinity;
  /** The dearest attempt that has ended under the budget. */
  #peakUsd: number | undefined;

  constructor(id: string) {
    this.id = id;
  }

  onBudget(usd: number): void {
    this.#limitUsd = usd;
  }

  /** After the events of a submission: exactly its reused rows have succeeded, and the batch has counted them. */
  onSubmitted({ after, rows, reused = [] }: CommandOf<'SubmitRows'>, { batches }: ClusterState): void {
    this.#reused += reused.length;
    const succeeded = [...rows.keys()].filter((at) => this.#states.get(idOfRow(this.id, after + at + 1)) === 'succeeded');
    const difference = differenceOf(
      { succeeded, reused: batches.get(this.id)?.input?.reused ?? 0 },
      { succeeded: reused.map(({ at }) => at), reused: this.#reused },
    );
    hold(difference === undefined, 'batches-equal-their-rows', () => `batch ${this.id}${difference}`);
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
      if (event.state === 'assigned' && this.#limitUsd < Infinity) this.#checkStart(event.task, state);
      const usd = event.ran?.usage?.['usd'];
      if (usd === undefined) continue;
      this.#usd.set(event.task, (this.#usd.get(event.task) ?? 0) + usd);
      if (this.#limitUsd < Infinity) this.#peakUsd = Math.max(this.#peakUsd ?? 0, usd);
    }
    if (batch !== undefined) this.#compare(batch, state);
  }

  /** The cost of a row, with that of its running attempt. */
  #costOf(id: string, { tasks }: Pick<ClusterState, 'tasks'>): number {
    const task = tasks.get(taskId(id));
    const unsettled = task !== undefined && isHeld(task.state) ? task.extras?.usage?.amounts.get('usd') : undefined;
    return (this.#usd.get(id) ?? 0) + (unsettled ?? 0) / 1e6;
  }

  #spent(state: Pick<ClusterState, 'tasks'>): number {
    return this.#states.keys().reduce((sum, id) => sum + this.#costOf(id, state), 0);
  }

  /** docs/decisions/0074-a-budget-for-a-batch.md */
  #checkStart(row: string, state: ClusterState): void {
    const left = this.#limitUsd - this.#spent(state);
    const held = [...this.#states.values()].filter(isHeld).length;
    hold(
      left > 0 && (held === 1 || held * (this.#peakUsd ?? Infinity) <= left),
      'batch-budgets-hold',
      () => `${row} starts as one of ${held} with ${left} usd left, and an attempt has cost ${this.#peakUsd}`,
    );
  }

  #compare(batch: StoredBatch, { tasks }: ClusterState): void {
    const counts: Record<string, number> = { waiting: 0, running: 0, succeeded: 0, dead: 0, cancelled: 0, expired: 0 };
    for (const state of this.#states.values()) {
      const name = isWaiting(state) ? 'waiting' : isHeld(state) ? 'running' : state;
      counts[name] = (counts[name] ?? 0) + 1;
    }
    const present = new Set<string>(Array.from(tasks, ({ id }) => id));
    const rows = [...tasks.rowsFrom(batch, 1)];
    const difference = differenceOf(
      {
        submitted: batch.submitted,
        counts: batch.counts,
        usd: batch.usage.get('usd') ?? 0,
        costs: rows.map((row) => costOfRow(row)?.get('usd') ?? 0),
        rows: rows.map((task) => `${rowOf(task)} ${task.id}`),
      },
      {
        submitted: this.#states.size,
        counts,
        usd: 1e6 * this.#spent({ tasks }),
        costs: rows.map(({ id }) => 1e6 * this.#costOf(id, { tasks })),
        rows: [...this.#states.keys()].flatMap((id, at) => (present.has(id) ? `${at + 1} ${id}` : [])),
      },
    );
    hold(difference === undefined, 'batches-equal-their-rows', () => `batch ${this.id}${difference}`);
  }
}
