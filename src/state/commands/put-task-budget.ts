import { stepLimits } from '../../core/steps.ts';
import { isBlocked } from '../../tasks/unblocking.ts';
import { become } from '../../tasks/transitions.ts';
import { command } from '../command.ts';
import { taskName } from '../field.ts';
import { refused, taskAccepted, unknownTask } from '../apply-context.ts';
import { taskSteps } from '../steps.ts';
import { usageField } from '../work-fields.ts';

/** A person changes limits of a task's budget. It takes no new unit, because nothing has counted that. */
export const putTaskBudget = command({
  op: 'PutTaskBudget',
  number: 93,
  since: 6,
  fields: { task: taskName, budget: usageField },
  growth: 'little',
  subject: ({ task }) => ({ tasks: [task] }),
  cell: ({ task }) => ({ name: task }),
  sender: 'member',
  streamScope: 'approve',
  steps: () => taskSteps * stepLimits.family,
  check: 'none',
  apply(context, { task: id, budget }) {
    const { tasks } = context;
    const task = tasks.record(id);
    if (task === undefined) return unknownTask(id);
    const before = task.extras?.budget;
    if (before === undefined) {
      const payer = tasks.payerOf(task);
      const next = payer === undefined ? 'a task gets one when it is submitted' : `change that of task ${payer.id}`;
      return refused('wrong_state', `task ${id} has no budget; ${next}`, { state: task.state });
    }
    const unknown = Object.keys(budget).find((unit) => !Object.hasOwn(before, unit));
    if (unknown !== undefined)
      return refused('invalid_argument', `the budget of task ${id} has ${Object.keys(before).join(', ')}, and not ${unknown}`);
    tasks.move(task, { extras: { ...task.extras, budget: { ...before, ...budget }, unreported: undefined } });
    for (const member of tasks.families.membersOf(task))
      if (member.state === 'blocked' && !isBlocked(context, member)) become(context, member, 'pending', {}, 'budget_raised');
    return taskAccepted(task);
  },
});
