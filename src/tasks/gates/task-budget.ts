import { taskArgument } from '../../core/ids.ts';
import { exhaustedUnitOf } from '../families.ts';
import type { TaskGate } from './gate.ts';

/** Closed once a task and its descendants have used up its budget, until a person raises that. */
export const taskBudgetGate: TaskGate = {
  name: 'task-budget',
  isClosed: ({ tasks }, task) => task.extras !== undefined && exhaustedUnitOf(tasks.payerOf(task)) !== undefined,
  why({ tasks }, task) {
    const payer = tasks.payerOf(task) ?? task;
    const unit = exhaustedUnitOf(payer) ?? '';
    const spent = (payer.extras?.charged?.get(unit) ?? 0) / 1e6;
    return {
      detail: `task ${payer.id} and its children spent ${spent} of ${payer.extras?.budget?.[unit]} ${unit}`,
      next: `quorate task budget ${taskArgument(payer.id)} ${unit}=${Math.max(1, Math.ceil(2 * spent))}`,
    };
  },
};
