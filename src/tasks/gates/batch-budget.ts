import { defined } from '../../core/assert.ts';
import { taskArgument } from '../../core/ids.ts';
import { amountIn, type StoredBatch } from '../batches.ts';
import { raceOf } from '../races.ts';
import { millionthsOf, type Task } from '../task.ts';
import type { GateReason, GateTables, TaskGate } from './gate.ts';

type Tables = Pick<GateTables, 'tasks' | 'batches'>;

/** Closed while the budget of the task's batch has no room for it (docs/decisions/0074-a-budget-for-a-batch.md). */
export const batchBudgetGate: TaskGate = {
  name: 'batch-budget',
  isClosed: (tables, task) => roomInBudget(tables, task) < 1,
  why({ batches }, task) {
    const batch = defined(batches.owning(task), 'only a batch closes this gate');
    const detail =
      batch.budget?.peak === undefined
        ? `batch ${batch.id} has a budget, and waits to see what its first attempt costs`
        : `batch ${batch.id} reserves the rest of its budget for its running tasks`;
    return exhaustionOf(batch) ?? { detail };
  },
};

/** Says which unit of the batch's budget is used up, if one is. */
export function exhaustionOf(batch: StoredBatch | undefined): GateReason | undefined {
  if (batch?.budget === undefined) return undefined;
  const [unit, limit] = Object.entries(batch.budget.limits).find(([name, most]) => amountIn(batch.usage, name) >= millionthsOf(most)) ?? [];
  if (unit === undefined) return undefined;
  const spent = amountIn(batch.usage, unit) / 1e6;
  return {
    detail: `batch ${batch.id} spent ${spent} of ${limit} ${unit}`,
    next: `quorate batch budget ${taskArgument(batch.id)} ${unit}=${Math.max(1, Math.ceil(2 * spent))}`,
  };
}

/**
 * How many more tasks like this one may start; Infinity only if no budget applies. Each held task reserves the cost of
 * the dearest attempt so far. While anything is left, one task or the runners of one race may run.
 */
export function roomInBudget(tables: Tables, task: Task): number {
  const batch = tables.batches.owning(task);
  // An answer to a question costs nothing.
  if (batch?.budget === undefined || task.requires.includes('person')) return Infinity;
  const { limits, peak } = batch.budget;
  let fitting = Number.MAX_SAFE_INTEGER;
  for (const [unit, limit] of Object.entries(limits)) {
    const left = millionthsOf(limit) - amountIn(batch.usage, unit);
    if (left <= 0) return 0;
    const reserve = peak?.get(unit) ?? millionthsOf(tables.tasks.payerOf(task)?.extras?.budget?.[unit] ?? limit);
    fitting = Math.min(fitting, Math.floor(left / reserve));
  }
  return Math.max(fitting, raceOf(tables, task)?.extras?.race?.length ?? 1) - tables.tasks.heldOf(batch);
}
