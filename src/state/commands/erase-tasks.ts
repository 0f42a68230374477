import { owesCleanUp } from '../../tasks/clean-ups.ts';
import { maxErasedAtOnce } from '../../tasks/history-table.ts';
import { isTerminal } from '../../tasks/task.ts';
import { purge } from '../../tasks/transitions.ts';
import { cleanUpPending } from '../cleaning-up.ts';
import { command } from '../command.ts';
import { list, taskName } from '../field.ts';
import { done, refused } from '../apply-context.ts';
import { taskSteps } from '../steps.ts';

/**
 * Removes ended tasks from the state, and orders every node to remove their records. Their ids are remembered for a
 * while, as for every removed task. An id that the state doesn't know counts too, because the history may.
 */
export const eraseTasks = command({
  op: 'EraseTasks',
  number: 80,
  since: 6,
  fields: { ids: list(maxErasedAtOnce, { task: taskName }) },
  growth: 'little',
  subject: ({ ids }) => ({ tasks: ids.map(({ task }) => task) }),
  cell: 'any',
  sender: 'voter',
  streamScope: 'never',
  steps: ({ ids }) => ids.length * taskSteps,
  check: 'none',
  apply(context, given) {
    const { tasks, history, queues, limits, index, ts } = context;
    const ids = new Set(given.ids.map(({ task }) => task));
    const known = [...ids].flatMap((id) => tasks.record(id) ?? []);
    const busy = known.find((task) => !isTerminal(task.state) || tasks.graph.isNamed(task));
    if (busy !== undefined) {
      const why = isTerminal(busy.state)
        ? `unfinished tasks name ${busy.id} in after; cancel them`
        : `task ${busy.id} is ${busy.state}; cancel it`;
      return refused('wrong_state', `nothing was erased: ${why}, or wait`, { task: busy.id, state: busy.state });
    }
    const owing = known.find(owesCleanUp);
    if (owing !== undefined) return cleanUpPending(owing);
    if (history.erasures.size + [...ids].filter((id) => !history.erasures.has(id)).length > limits.maxErasures)
      return refused(
        'overloaded',
        `nothing was erased: the limit is ${limits.maxErasures} erased ids; erase by time, with quorate history set --floor`,
      );
    for (const task of known) purge(context, task);
    for (const id of ids) history.erase(id, index, ts);
    tasks.deleteOrphans(ids);
    for (const queue of queues.values())
      if (queue.failures !== undefined && ids.has(queue.failures.lastTask)) queue.failures = { ...queue.failures, lastError: 'erased' };
    return done;
  },
});
