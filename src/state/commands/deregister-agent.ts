import type { AgentId } from '../../core/ids.ts';
import { accepted, emitAgent, staleGeneration, unknownAgent } from '../machine.ts';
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
  apply(machine, { agent: id, generation, crashed }) {
    const agent = machine.registry.get(id);
    if (agent === undefined) return unknownAgent(id);
    if (generation !== undefined && generation !== agent.generation) return staleGeneration(agent);
    if (crashed === true) {
      markDown(machine, [{ agent: id, generation: agent.generation }]);
      return accepted({ kind: 'agent', generation: agent.generation });
    }
    loseAgent(machine, agent.id, 'agent_gone');
    machine.registry.remove(agent.id);
    machine.messages.forgetIfEmpty(agent.id);
    emitAgent(machine, agent, 'gone', 'deregistered');
    fillSeat(machine, agent.group);
    return accepted({ kind: 'agent', generation: agent.generation });
  },
});
