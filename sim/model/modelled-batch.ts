import type { TaskId } from '../../src/core/ids.ts';
import { isHeld, isTerminal } from '../../src/tasks/task.ts';
import type { ModelledTask } from './modelled-task.ts';
import { millionths } from './step-model.ts';
import type { Sums } from './task-cost.ts';

const amountOf = (sums: Sums, unit: string): number =>
  [...sums].reduce((sum, [name, amount]) => (name.toLowerCase() === unit.toLowerCase() ? sum + amount : sum), 0);

const names = (sums: Sums, unit: string): boolean => sums.keys().some((name) => name.toLowerCase() === unit.toLowerCase());

const kindOf = ({ level, queued }: ModelledTask): string => `${level} ${queued.submission.type}`;

/** The model of a batch and of its budget (docs/decisions/0074-a-budget-for-a-batch.md). */
export class ModelledBatch {
  readonly id: string;
  readonly rows: ModelledTask[] = [];
  readonly usage: Sums = new Map();
  readonly limits: Sums = new Map();
  readonly models = new Set<string>();
  /** The task of each failed attempt. */
  readonly failures: TaskId[] = [];
  isPaused = false;
  closings = 0;
  revivals = 0;
  reused = 0;
  /** The cost of the dearest attempt, in the units that the budget had at the end of the last one. */
  #peak: Sums = new Map();
  readonly #pricedKinds = new Set<string>();
  #hasUnknownCost = false;

  constructor(id: string) {
    this.id = id;
  }

  get isBusy(): boolean {
    return this.rows.some(({ state }) => !isTerminal(state));
  }

  get isExhausted(): boolean {
    return this.#hasUnknownCost || [...this.limits].some(([unit, limit]) => amountOf(this.usage, unit) >= limit);
  }

  setLimits(budget: Readonly<Record<string, number>>): void {
    if (this.#hasUnknownCost) {
      this.#peak.clear();
      this.#pricedKinds.clear();
    }
    this.#hasUnknownCost = false;
    for (const [unit, limit] of Object.entries(budget)) {
      for (const old of this.limits.keys()) if (old.toLowerCase() === unit.toLowerCase()) this.limits.delete(old);
      this.limits.set(unit, millionths(limit));
    }
  }

  /** An attempt has succeeded, or has ended with a cost. */
  onPriced(task: ModelledTask): void {
    if (this.limits.size === 0 || task.isQuestion) return;
    const known = [...this.limits.keys()].filter((unit) => this.#peak.has(unit) || names(task.cost.ofAttempt, unit));
    const peaks = known.map((unit) => [unit, Math.max(this.#peak.get(unit) ?? 0, amountOf(task.cost.ofAttempt, unit))] as const);
    this.#peak = new Map(peaks);
    if (task.level > 0) this.#pricedKinds.add(kindOf(task));
  }

  /** A row has succeeded by work of its own. */
  onSucceeded({ cost, isQuestion }: ModelledTask): void {
    this.#hasUnknownCost ||= !isQuestion && this.limits.keys().some((unit) => !names(cost.total, unit));
  }

  /** Why the budget keeps this row or descendant from starting beside the held ones, if it does. */
  obstacleOf(task: ModelledTask, held: readonly ModelledTask[]): string | undefined {
    if (this.limits.size === 0 || task.isQuestion) return undefined;
    if (this.isExhausted) return 'is used up';
    if (!this.#affords(task, held.length + 1, this.#peak)) return `is reserved for ${held.length} held tasks`;
    const children = held.filter(({ level }) => level > 0).length;
    const isUnpriced = task.level > 0 && !this.#pricedKinds.has(kindOf(task));
    return isUnpriced && !this.#affords(task, children + 1, new Map()) ? `has no price for it beside ${children} children` : undefined;
  }

  #affords({ race, stepState: { payer } }: ModelledTask, count: number, costs: Sums): boolean {
    const { agree, race: capabilities = ['one task'] } = race?.queued.options ?? {};
    if (count <= (agree ?? capabilities.length)) return true;
    return [...this.limits].every(
      ([unit, limit]) => count * (costs.get(unit) ?? payer?.accounts.get(unit)?.limit ?? limit) <= limit - amountOf(this.usage, unit),
    );
  }

  /** The rows by state. A race runs while an agent holds one of its runners. */
  counts(): Readonly<Record<string, number>> {
    const counts: Record<string, number> = { waiting: 0, running: 0, succeeded: 0, dead: 0, cancelled: 0, expired: 0 };
    for (const { state, stepState } of this.rows) {
      const isRunning = isHeld(state) || stepState.runners.some(({ last }) => isHeld(last.state));
      const counted = isTerminal(state) ? state : isRunning ? 'running' : 'waiting';
      counts[counted] = (counts[counted] ?? 0) + 1;
    }
    return counts;
  }
}
