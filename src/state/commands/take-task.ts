import type { AgentId, NodeId } from '../../core/ids.ts';
import { closedGates } from '../../tasks/gates/all.ts';
import { mayAssign } from '../../tasks/scheduler.ts';
import { fenceOf } from '../../tasks/task.ts';
import { assign } from '../../tasks/transitions.ts';
import { refused, staleGeneration, taskAccepted, unknownAgent, unknownTask, wrongState } from '../apply-context.ts';
import { command } from '../command.ts';
import { name, since, taskName, whole } from '../field.ts';

/** An agent takes this very task, out of turn. All its gates must be open. */
export const takeTask = command({
  op: 'TakeTask',
  number: 46,
  since: 3,
  /** `node` delivers the task. */
  fields: { task: taskName, agent: name<AgentId>(), generation: whole(0), node: since(5, name<NodeId>()) },
  growth: 'work',
  subject: ({ agent, task }) => ({ agent, tasks: [task] }),
  cell: ({ task }) => ({ name: task }),
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply(context, { task: id, agent: taker, generation, node }) {
    const task = context.tasks.record(id);
    const agent = context.registry.get(taker);
    if (agent === undefined) return unknownAgent(taker);
    if (agent.generation !== generation) return staleGeneration(agent);
    if (task === undefined) return unknownTask(id);
    if (task.state !== 'pending') return wrongState(task);
    if (!mayAssign(context, task, agent, generation)) {
      const gates = closedGates(context, task, agent, context.ts);
      return refused('wrong_state', `the task can't start at this agent; closed: ${gates.join(', ') || 'deadline'}`, { state: task.state });
    }
    assign(context, [task], agent, fenceOf(context.index, 0), node);
    return taskAccepted(task);
  },
});
