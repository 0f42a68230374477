import type { AgentId } from '../../core/ids.ts';
import { versionWith } from '../../core/state-rules.ts';
import { done, emitAgent } from '../machine.ts';
import { fillSeat } from '../../tasks/seating.ts';
import { loseAgent } from '../lapses.ts';
import { maxItems } from '../bounds.ts';
import { command } from '../command.ts';
import { list, name, since, whole } from '../field.ts';

/**
 * The leader has not heard from these agents for longer than their time to live. An agent that has registered again
 * since is not affected.
 */
export const agentsDown = command({
  op: 'AgentsDown',
  number: 18,
  fields: {
    agents: list(maxItems, { agent: name<AgentId>(), generation: whole(0) }),
    /** For the seats of these agents: the members that have reported the newest state. */
    heirs: since(3, list(maxItems, { agent: name<AgentId>() })),
  },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'leader',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply(machine, { agents, heirs = [] }) {
    const { registry } = machine;
    // All are marked first. Otherwise the heir of a seat could be the next one to go.
    const lost = agents.flatMap(({ agent: id, generation }) => {
      const agent = registry.get(id);
      if (agent?.generation !== generation || agent.state === 'down') return [];
      const drainEndsTs = machine.version >= versionWith.lastingDrains && agent.state === 'draining' ? machine.ts : undefined;
      return [registry.setState(id, 'down', drainEndsTs)];
    });
    const named = new Set(heirs.map(({ agent }) => agent));
    for (const agent of lost) {
      emitAgent(machine, agent, 'down', 'lost');
      fillSeat(machine, agent.group, named);
      loseAgent(machine, agent.id, 'agent_down');
    }
    return done;
  },
});
