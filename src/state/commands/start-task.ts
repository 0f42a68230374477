import { become } from '../../tasks/transitions.ts';
import { command } from '../command.ts';
import { heldTask, holding, isRefusal } from '../holding.ts';
import { taskAccepted, wrongState } from '../apply-context.ts';

/** The holder has begun the task. Repeats are allowed. */
export const startTask = command({
  op: 'StartTask',
  number: 10,
  fields: holding,
  growth: 'little',
  subject: 'none',
  cell: ({ task }) => ({ name: task }),
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply(context, start) {
    const task = heldTask(context, start);
    if (isRefusal(task)) return task;
    if (task.state === 'assigned') become(context, task, 'running', {}, undefined);
    else if (task.state !== 'running') return wrongState(task);
    return taskAccepted(task);
  },
});
