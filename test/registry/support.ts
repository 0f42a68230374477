import { registrationOf } from '../../sim/balance/bare-leader.ts';
import { agentId } from '../../src/core/ids.ts';
import type { Agent, AgentProfile } from '../../src/registry/agent.ts';
import type { RegistryQuery } from '../../src/registry/capability-index.ts';
import { Registry } from '../../src/registry/registry.ts';

export const everyAgent: RegistryQuery = { all: [], any: [], none: [], swarm: undefined };
export const registration = (fields: Partial<AgentProfile> = {}): AgentProfile => ({ ...registrationOf(agentId('a')), ...fields });

export const idsOf = (agents: Iterable<Agent>): string[] => Array.from(agents, (agent) => agent.id);

/** These agents, registered in this order from index 1. */
export function registryOf(agents: Readonly<Record<string, Partial<AgentProfile>>>): Registry {
  const registry = new Registry();
  for (const [i, [name, fields]] of Object.entries(agents).entries())
    registry.register(registration({ ...fields, agent: agentId(name) }), i + 1);
  return registry;
}
