import { taskArgument } from '../../core/ids.ts';
import { exhaustedUnitOf } from '../families.ts';
import { type TaskGate, unreportedText } from './gate.ts';

/** Closed once a task and its descendants have used up its budget, or hidden their cost, until a person sets it. */
export const taskBudgetGate: TaskGate = {
  name: 'task-budget',
  isClosed: ({ tasks }, task) => task.extras !== undefined && exhaustedUnitOf(tasks.payerOf(task)) !== undefined,
  why({ tasks }, task) {
    const payer = tasks.payerOf(task) ?? task;
    const unit = exhaustedUnitOf(payer) ?? '';
    const limit = payer.extras?.budget?.[unit];
    if (unit === payer.extras?.unreported)
      return {
        detail: `a child of task ${payer.id} ${unreportedText(unit)}`,
        next: `quorate task budget ${taskArgument(payer.id)} ${unit}=${limit}`,
      };
    const spent = (payer.extras?.charged?.get(unit) ?? 0) / 1e6;
    return {
      detail: `task ${payer.id} and its children spent ${spent} of ${limit} ${unit}`,
      next: `quorate task budget ${taskArgument(payer.id)} ${unit}=${Math.max(1, Math.ceil(2 * spent))}`,
    };
  },
};
