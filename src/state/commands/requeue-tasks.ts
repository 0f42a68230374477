import { maxReturns } from '../../tasks/limits.ts';
import { isHeld } from '../../tasks/task.ts';
import { become, endCancelling, giveBack } from '../../tasks/transitions.ts';
import { maxItems } from '../bounds.ts';
import { command } from '../command.ts';
import { flag, list } from '../field.ts';
import { holding } from '../holding.ts';
import { done } from '../apply-context.ts';
import { taskSteps } from '../steps.ts';

const reason = 'undelivered';

/**
 * These tasks did not reach their agents. Proposed by the node that was to deliver them, or by the leader if that node
 * is lost. A task that its agent has begun is not affected.
 */
export const requeueTasks = command({
  op: 'RequeueTasks',
  number: 30,
  since: 2,
  /** `wasSent`: the agent may have received the task. A task that crashes its agents must come to an end. */
  fields: { tasks: list(maxItems, { ...holding, wasSent: flag }) },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'member',
  streamScope: 'never',
  steps: ({ tasks }) => taskSteps * tasks.length,
  check: 'none',
  apply(context, { tasks }) {
    for (const { task: id, fence, wasSent } of tasks) {
      const task = context.tasks.record(id);
      if (task?.via === undefined || task.fence !== fence || !isHeld(task.state)) continue;
      if (task.state === 'cancelling') endCancelling(context, task, reason);
      else if (wasSent) giveBack(context, task, { isSpared: task.releases < maxReturns }, reason);
      else become(context, task, 'pending', { agent: undefined, attempt: task.attempt - 1 }, reason);
    }
    return done;
  },
});
