import { keepRecord } from '../../tasks/keeping.ts';
import { purge } from '../../tasks/transitions.ts';
import { admit } from '../admission.ts';
import { done, refused, unknownTask, wrongState } from '../apply-context.ts';
import { command } from '../command.ts';
import { list, name, taskName, whole } from '../field.ts';
import { flawOfTasks } from '../input-rules.ts';
import { needsSteps } from '../steps.ts';
import { taskFields } from '../work-fields.ts';

/**
 * Notes that the end of a task no longer counts as a failure, and adds the copy that takes its place: both, or neither.
 * Without a copy, the failure is dismissed. A dead task leaves the state. The task may have left it before, so the node
 * that takes the request names all that a record needs.
 */
export const settleFailure = command({
  op: 'SettleFailure',
  number: 210,
  since: 10,
  fields: {
    task: taskName,
    createdIndex: whole(0),
    endedTs: whole(0),
    queue: name(),
    swarm: taskFields.swarm,
    copies: list(1, taskFields),
  },
  growth: ({ copies }) => (copies.length === 0 ? 'little' : 'data'),
  subject: ({ swarm, copies }) => ({
    swarms: [swarm],
    submitted: copies.map(({ task }) => task),
    queues: copies.map(({ queue }) => queue),
    tasks: copies.flatMap(({ options }) => options?.after ?? []),
  }),
  cell: ({ task }) => ({ name: task }),
  sender: 'member',
  streamScope: 'never',
  steps: () => needsSteps,
  check: ({ copies }) => flawOfTasks(copies),
  submissions: ({ copies }) => copies,
  apply(context, { task: id, createdIndex, endedTs, queue, copies }) {
    // An erasure hides only earlier records, so this one would outlast it.
    if ((context.history.erasures.get(id)?.index ?? 0) > createdIndex) return unknownTask(id);
    const task = context.tasks.record(id);
    if (task !== undefined) {
      if (task.state !== 'dead' || task.endedTs !== endedTs || copies.length > 0) return wrongState(task);
      if (context.tasks.graph.isNamed(task))
        return refused('wrong_state', 'unfinished tasks name the task in after', { state: task.state });
      purge(context, task);
    }
    const added = copies.length === 0 ? [] : admit(context, copies);
    if ('ok' in added) return added;
    const isRepeat = added.length < copies.length;
    const settled = { copy: copies[0]?.task };
    if (!isRepeat) keepRecord(context, { id, createdIndex, queue }, { kind: 'retried', endedTs, group: undefined, settled });
    return done;
  },
});
