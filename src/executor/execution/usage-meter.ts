import type { Usage, WorkerTask } from '../../client/index.ts';

/** The usage of one attempt: the totals of its usage file or its tool, plus the amounts of `quorate step spend`. */
export interface UsageMeter {
  /** The task, whose `usage` takes those totals. */
  readonly task: WorkerTask;
  /** @throws QuorateError if an amount or a unit is not valid. */
  readonly spend: (amounts: Usage) => void;
  /** Called after each command, because the totals of the next begin at 0. */
  readonly carryOver: () => void;
}

export function usageMeterOf(task: WorkerTask): UsageMeter {
  let totals: Usage = {};
  let spent: Usage = {};
  const report = (newTotals: Usage, newSpent: Usage): void => {
    task.usage(addUsage(newTotals, newSpent));
    totals = newTotals;
    spent = newSpent;
  };
  return {
    task: { ...task, usage: (given) => report({ ...totals, ...given }, spent) },
    spend: (amounts) => report(totals, addUsage(spent, amounts)),
    carryOver() {
      spent = addUsage(spent, totals);
      totals = {};
    },
  };
}

export function addUsage(first: Usage, second: Usage): Usage {
  const sums = new Map(Object.entries(first));
  for (const [unit, amount] of Object.entries(second)) sums.set(unit, amount + (sums.get(unit) ?? 0));
  return Object.fromEntries(sums);
}
