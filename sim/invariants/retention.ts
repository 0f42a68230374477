import type { NodeId, TaskId } from '../../src/core/ids.ts';
import type { ClusterState } from '../../src/state/state.ts';
import { defaultLimits, type StateLimits } from '../../src/tasks/limits.ts';
import { isTerminal } from '../../src/tasks/task.ts';
import { hold } from '../violation.ts';
import type { AppliedCommand, Invariant, NodeView } from './invariant.ts';

/**
 * A task that succeeded is kept for `retentionMs`, unless `maxTerminal` others are (`src/tasks/limits.ts`). Only a
 * world with small limits gets that far. The other checks ask here which tasks are rightly gone.
 */
export class EndedTasksStay implements Invariant {
  readonly name = 'ended-tasks-stay';
  /** When the first node removed each task. */
  readonly purgedUs = new Map<string, number>();
  readonly #limits: StateLimits;
  readonly #nowUs: () => number;
  readonly #stateOf: (node: NodeId) => ClusterState | undefined;
  /** The tasks that are kept, with their ends. */
  readonly #kept = new Map<TaskId, { readonly ts: number; readonly hasSucceeded: boolean }>();

  constructor(limits: Partial<StateLimits>, nowUs: () => number, stateOf: (node: NodeId) => ClusterState | undefined) {
    this.#stateOf = stateOf;
    this.#limits = { ...defaultLimits, ...limits };
    this.#nowUs = nowUs;
  }

  onCommand({ id }: NodeView, { effects, isFirst, isStateAhead = false }: AppliedCommand): void {
    const state = this.#stateOf(id);
    if (!isFirst || state === undefined) return;
    for (const event of effects) {
      if (event.kind !== 'task') continue;
      if (isTerminal(event.state)) this.#kept.set(event.task, { ts: event.ts, hasSucceeded: event.state === 'succeeded' });
      else this.#kept.delete(event.task);
    }
    if (isStateAhead) return;
    const { retentionMs, maxTerminal } = this.#limits;
    for (const [task, { ts, hasSucceeded }] of this.#kept) {
      if (state.tasks.get(task) !== undefined) continue;
      const isDue = state.ts >= ts + retentionMs || this.#kept.size > maxTerminal;
      hold(isDue || !hasSucceeded, this.name, () => `${task} is gone ${state.ts - ts} ms after its end`);
      this.#kept.delete(task);
      this.purgedUs.set(task, this.#nowUs());
    }
  }
}
