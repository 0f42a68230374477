import { type AgentId, isName, nodeId } from '../../core/ids.ts';
import { versionWith } from '../../core/state-rules.ts';
import { isBreakerInForce } from '../../tasks/gates/agent.ts';
import { assignableOf, mayAssign } from '../../tasks/scheduler.ts';
import { maxNameLength } from '../bounds.ts';
import { done } from '../apply-context.ts';
import { fenceOf, maxAssignmentsPerCommand } from '../../tasks/task.ts';
import { assign } from '../../tasks/transitions.ts';
import { command } from '../command.ts';
import { list, name, taskName, since, texts, whole } from '../field.ts';

/**
 * The leader chose these pairs from volatile data, which may be stale, and it may have lost its leadership since. So
 * each pair is checked again, and invalid pairs are skipped.
 */
export const assignTasks = command({
  op: 'AssignTasks',
  number: 16,
  fields: {
    assignments: list(maxAssignmentsPerCommand, { task: taskName, agent: name<AgentId>(), generation: whole(0) }),
    /** The node that delivers each task. The last one may stand for the rest. */
    nodes: since(2, texts(maxAssignmentsPerCommand, 0, maxNameLength)),
    /**
     * The agents whose open breakers the leader has considered, because it alone knows the types that agents ask for.
     * Any other breaker has opened since the choice, and is judged by what the log knows.
     */
    knownBreakers: since(9, texts(maxAssignmentsPerCommand, 1, maxNameLength)),
  },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'leader',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply(context, { assignments, nodes = [], knownBreakers }) {
    const { tasks, registry, index } = context;
    const rest = (context.version >= versionWith.lastNodeDelivers ? nodes.at(-1) : undefined) ?? '';
    for (let k = 0, pair = assignments[0]; pair !== undefined; pair = assignments[++k]) {
      const task = tasks.record(pair.task);
      const agent = registry.get(pair.agent);
      if (task === undefined || agent === undefined) continue;
      const breakerApplies = knownBreakers?.includes(agent.id) !== true && isBreakerInForce(context, task, agent, context.ts);
      if (!mayAssign(context, task, agent, pair.generation, breakerApplies)) continue;
      const node = nodes[k] ?? rest;
      const room = assignableOf(context, task, agent, breakerApplies);
      const run = tasks.runFrom(task, (count) => {
        const next = assignments[k + count];
        const isSameWay = next?.agent === agent.id && next.generation === agent.generation && (nodes[k + count] ?? rest) === node;
        return isSameWay && count < room ? tasks.record(next.task) : undefined;
      });
      assign(context, run, agent, fenceOf(index, k), isName(node) ? nodeId(node) : undefined);
      k += run.length - 1;
    }
    return done;
  },
});
