import { newBudget } from '../../tasks/batches.ts';
import { maxUnits } from '../../tasks/limits.ts';
import { isSameUnit } from '../../tasks/usage.ts';
import { command } from '../command.ts';
import { taskName } from '../field.ts';
import { done, refused } from '../apply-context.ts';
import { unknownBatch } from '../row-rules.ts';
import { usageField } from '../work-fields.ts';

/** A person sets limits of a batch's budget. The limits of other units stay. All that the batch has spent counts. */
export const putBatchBudget = command({
  op: 'PutBatchBudget',
  number: 113,
  since: 7,
  fields: { batch: taskName, budget: usageField },
  growth: 'little',
  subject: ({ batch }) => ({ batch }),
  cell: ({ batch }) => ({ name: batch }),
  sender: 'member',
  streamScope: 'never',
  steps: 'quick',
  check: 'none',
  audited: ({ batch }) => ({ name: batch }),
  apply({ batches }, { batch: id, budget }) {
    const batch = batches.get(id);
    if (batch === undefined) return unknownBatch(id);
    const kept = Object.entries(batch.budget?.limits ?? {}).filter(([old]) => !Object.keys(budget).some((unit) => isSameUnit(unit, old)));
    const limits = [...kept, ...Object.entries(budget)];
    if (limits.length > maxUnits) return refused('too_large', `the budget would have ${limits.length} units; the limit is ${maxUnits}`);
    // After a row without a cost, the next one runs alone, as the first did.
    const learned = batch.budget === undefined || batch.budget.unreported !== undefined ? newBudget({}) : batch.budget;
    batches.put({ ...batch, budget: { ...learned, limits: Object.fromEntries(limits) } });
    return done;
  },
});
