import { defined } from '../../core/assert.ts';
import { taskArgument } from '../../core/ids.ts';
import { amountIn, type BatchBudget, isFreeOfCharge, isUnpricedChild, type StoredBatch } from '../batches.ts';
import { raceOf } from '../races.ts';
import { type Amounts, millionthsOf, type Task } from '../task.ts';
import { type GateReason, type GateTables, type TaskGate, unreportedText } from './gate.ts';

type Tables = Pick<GateTables, 'tasks' | 'batches'>;

/** Closed while the budget of the task's batch has no room for it (docs/decisions/0074-a-budget-for-a-batch.md). */
export const batchBudgetGate: TaskGate = {
  name: 'batch-budget',
  isClosed: (tables, task) => roomInBudget(tables, task) < 1,
  why({ batches }, task) {
    const batch = defined(batches.owning(task), 'only a batch closes this gate');
    const detail =
      batch.budget === undefined || !hasPeak(batch.budget) || isUnpricedChild(batch.budget, task)
        ? `batch ${batch.id} has a budget, and waits to see what the first such task costs`
        : `batch ${batch.id} reserves the rest of its budget for its running tasks`;
    return exhaustionOf(batch) ?? { detail };
  },
};

const hasPeak = ({ limits, peak }: BatchBudget): boolean => Object.keys(limits).every((unit) => peak?.has(unit));

/** Says which unit of the batch's budget is used up, or can't be counted. */
export function exhaustionOf(batch: StoredBatch | undefined): GateReason | undefined {
  if (batch?.budget === undefined) return undefined;
  const [unit, limit] = Object.entries(batch.budget.limits).find(([name, most]) => amountIn(batch.usage, name) >= millionthsOf(most)) ?? [];
  if (unit === undefined) return lackOfReport(batch.id, batch.budget);
  const spent = amountIn(batch.usage, unit) / 1e6;
  return {
    detail: `batch ${batch.id} spent ${spent} of ${limit} ${unit}`,
    next: `quorate batch budget ${taskArgument(batch.id)} ${unit}=${Math.max(1, Math.ceil(2 * spent))}`,
  };
}

function lackOfReport(id: string, { limits, unreported }: BatchBudget): GateReason | undefined {
  if (unreported === undefined) return undefined;
  return {
    detail: `a row of batch ${id} ${unreportedText(unreported)}`,
    next: `quorate batch budget ${taskArgument(id)} ${unreported}=${limits[unreported]}`,
  };
}

/**
 * How many more tasks like this one may start; Infinity only if no budget applies. Each held task reserves the cost of
 * the dearest attempt so far. While anything is left, one task or the runners of one race may run.
 */
export function roomInBudget(tables: Tables, task: Task): number {
  const batch = tables.batches.owning(task);
  if (batch?.budget === undefined || isFreeOfCharge(task)) return Infinity;
  if (exhaustionOf(batch) !== undefined) return 0;
  const rows = tables.tasks.heldOf(batch, 'rows');
  const children = tables.tasks.heldOf(batch, 'children');
  const room = fitting(tables, task, batch, batch.budget.peak) - rows - children;
  return isUnpricedChild(batch.budget, task) ? Math.min(room, fitting(tables, task, batch, undefined) - children) : room;
}

/** How many attempts of this cost may run at once. An unknown cost counts as the task's budget, or else the batch's. */
function fitting(tables: Tables, task: Task, { budget, usage }: StoredBatch, cost: Amounts | undefined): number {
  const counts = Object.entries(budget?.limits ?? {}).map(([unit, limit]) => {
    const reserve = cost?.get(unit) ?? millionthsOf(tables.tasks.payerOf(task)?.extras?.budget?.[unit] ?? limit);
    return Math.floor((millionthsOf(limit) - amountIn(usage, unit)) / reserve);
  });
  const { agree, race } = raceOf(tables, task)?.extras ?? {};
  return Math.max(Math.min(...counts, Number.MAX_SAFE_INTEGER), agree ?? race?.length ?? 1);
}
