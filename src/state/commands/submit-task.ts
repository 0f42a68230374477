import { defined } from '../../core/assert.ts';
import { admitEach } from '../admission.ts';
import { command } from '../command.ts';
import { flawOfTasks } from '../input-rules.ts';
import { taskFields } from '../work-fields.ts';

/** Adds a task, or recognises a repeat of it. */
export const submitTask = command({
  op: 'SubmitTask',
  number: 7,
  fields: taskFields,
  growth: 'data',
  subject: ({ task, swarm, queue, options }) => ({ swarms: [swarm], submitted: [task], queues: [queue], tasks: options?.after ?? [] }),
  cell: ({ task, options }) => ({ tasks: [task, ...(options?.after ?? [])] }),
  sender: 'member',
  streamScope: 'submit',
  steps: (task, { rules }) => rules.stepsForOne(task),
  check: (task) => flawOfTasks([task]),
  json: ({ payload }) => ({ field: 'payload', text: payload }),
  // A task with a gate is sent singly: it depends on other tasks or on the voters, and may take long to add.
  batch: { target: ({ task, options }) => ((options?.after ?? options?.approval ?? options?.key) === undefined ? task : undefined) },
  submissions: (task) => [task],
  // Only the digest, because a node generates the id of a task that has none.
  essence: ({ digest }) => digest,
  apply: (context, submission) => defined(admitEach(context, [submission])[0], 'each submission has an outcome'),
  applyRun: admitEach,
});
