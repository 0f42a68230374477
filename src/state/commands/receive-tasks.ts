import { maxItems } from '../bounds.ts';
import { command } from '../command.ts';
import { list } from '../field.ts';
import { heldTask, holding, isRefusal } from '../holding.ts';
import { done, wrongState } from '../machine.ts';
import { taskSteps } from '../steps.ts';

/**
 * The agent has these tasks and will begin them one by one, also if its connection breaks. Until then, an attempt
 * doesn't count. All of them or none.
 */
export const receiveTasks = command({
  op: 'ReceiveTasks',
  number: 31,
  since: 2,
  fields: { tasks: list(maxItems, holding) },
  growth: 'little',
  subject: ({ tasks }) => ({ held: tasks }),
  cell: ({ tasks }) => ({ name: tasks[0]?.task }),
  sender: 'member',
  streamScope: 'work',
  steps: ({ tasks }) => taskSteps * tasks.length,
  check: 'none',
  apply(machine, { tasks }) {
    const received = tasks.map((each) => heldTask(machine, each));
    for (const task of received) {
      if (isRefusal(task)) return task;
      if (task.state !== 'assigned' && task.state !== 'running') return wrongState(task);
    }
    for (const task of received) if (!isRefusal(task)) machine.tasks.move(task, { via: undefined });
    return done;
  },
});
