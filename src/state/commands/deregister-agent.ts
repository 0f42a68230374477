import type { AgentId } from '../../core/ids.ts';
import { accepted, emitAgent, staleGeneration, unknownAgent } from '../apply-context.ts';
import { fillSeat } from '../../tasks/seating.ts';
import { loseAgent, markDown } from '../lapses.ts';
import { command } from '../command.ts';
import { flag, name, since, whole } from '../field.ts';
import { stepsOfLoss } from '../steps.ts';

/** Removes the agent. Its tasks are requeued, as if it were lost. An agent that has `crashed` stays, as down. */
export const deregisterAgent = command({
  op: 'DeregisterAgent',
  number: 6,
  /** With `generation`, only that registration is removed: a later one belongs to another process. */
  fields: { agent: name<AgentId>(), generation: since(2, whole(0)), crashed: since(7, flag) },
  growth: 'little',
  subject: ({ agent }) => ({ agent }),
  cell: 'any',
  sender: 'member',
  streamScope: 'work',
  steps: ({ agent }, state) => stepsOfLoss(agent, state),
  check: 'none',
  unseats: ({ agent }) => [agent],
  apply(context, { agent: id, generation, crashed }) {
    const agent = context.registry.get(id);
    if (agent === undefined) return unknownAgent(id);
    if (generation !== undefined && generation !== agent.generation) return staleGeneration(agent);
    if (crashed === true) {
      markDown(context, [{ agent: id, generation: agent.generation }]);
      return accepted({ kind: 'agent', generation: agent.generation });
    }
    loseAgent(context, agent.id, 'agent_gone');
    context.registry.remove(agent.id);
    context.messages.forgetIfEmpty(agent.id);
    emitAgent(context, agent, 'gone', 'deregistered');
    fillSeat(context, agent.group);
    return accepted({ kind: 'agent', generation: agent.generation });
  },
});
