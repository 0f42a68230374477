import { stepNamed, withoutWaits } from '../../tasks/logbook.ts';
import { passedOn } from '../../tasks/passing.ts';
import { isWaiting, logbookOf } from '../../tasks/task.ts';
import { become } from '../../tasks/transitions.ts';
import { isBlocked } from '../../tasks/unblocking.ts';
import { command } from '../command.ts';
import { stepName, taskName } from '../field.ts';
import { taskAccepted, unknownTask, wrongState } from '../apply-context.ts';
import { forgetForRetry, unknownStep } from './retry-task.ts';

/**
 * A waiting task forgets the step `from`, all later steps and its open waits. It has all its attempts again, and any
 * agent may take it. It keeps its turn, its deadline and its approval.
 */
export const rewindTask = command({
  op: 'RewindTask',
  number: 112,
  since: 7,
  fields: { task: taskName, from: stepName },
  growth: 'little',
  subject: ({ task }) => ({ tasks: [task] }),
  cell: ({ task }) => ({ name: task }),
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply(context, { task: id, from }) {
    const task = context.tasks.record(id);
    if (task === undefined) return unknownTask(id);
    if (!isWaiting(task.state)) return wrongState(task);
    if (stepNamed(logbookOf(task), from) === undefined) return unknownStep(id, from);
    const kept = forgetForRetry(context, task, from);
    const logbook = kept && withoutWaits(kept);
    const extras = { ...task.extras, logbook, attemptsBefore: task.attempt };
    const wakes = task.state === 'blocked' && !isBlocked(context, task.with({ extras }));
    const rewound = task.with({ extras: wakes ? { ...extras, wokenTs: context.ts } : extras });
    become(context, task, wakes ? 'pending' : task.state, passedOn(rewound, undefined), 'rewound', from);
    return taskAccepted(task);
  },
});
