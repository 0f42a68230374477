import { done, refused, unknownTask, wrongState } from '../apply-context.ts';
import { keepRecord } from '../../tasks/keeping.ts';
import { purge } from '../../tasks/transitions.ts';
import { command } from '../command.ts';
import { taskName } from '../field.ts';

/**
 * Removes a dead task before its retention time is over. Its id is remembered for a while, as for every removed task.
 */
export const purgeTask = command({
  op: 'PurgeTask',
  number: 27,
  since: 2,
  fields: { task: taskName },
  growth: 'little',
  subject: ({ task }) => ({ tasks: [task] }),
  cell: ({ task }) => ({ name: task }),
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply(context, { task: id }) {
    const task = context.tasks.record(id);
    if (task === undefined) return unknownTask(id);
    if (task.state !== 'dead') return wrongState(task);
    if (context.tasks.graph.isNamed(task)) return refused('wrong_state', 'unfinished tasks name the task in after', { state: task.state });
    purge(context, task);
    keepRecord(context, task, { kind: 'dropped' });
    return done;
  },
});
