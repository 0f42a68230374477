import { streaksOf } from '../../core/collections.ts';
import { areSiblings } from '../../tasks/runs.ts';
import type { StoredTask } from '../../tasks/stored-task.ts';
import { done, wrongState } from '../apply-context.ts';
import { maxItems } from '../bounds.ts';
import { command } from '../command.ts';
import { list } from '../field.ts';
import { heldTask, holding, isRefusal } from '../holding.ts';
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
  apply(context, { tasks }) {
    const received: StoredTask[] = [];
    for (const each of tasks) {
      const task = heldTask(context, each);
      if (isRefusal(task)) return task;
      if (task.state !== 'assigned' && task.state !== 'running') return wrongState(task);
      received.push(task);
    }
    for (const run of streaksOf(received, areSiblings)) context.tasks.receive(run);
    return done;
  },
});
