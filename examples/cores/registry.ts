// Three replicas apply the same log to their registries, and so give the same answers. A frozen view, from which a
// snapshot is written, stays as it was while the log goes on.
// In a checkout: npm run build && node dist/examples/cores/registry.js
import { type AgentId, agentId, type LogIndex } from '../../src/core/ids.ts';
import type { Agent } from '../../src/registry/agent.ts';
import { Registry } from '../../src/registry/registry.ts';

type Command =
  | { readonly op: 'register'; readonly agent: AgentId; readonly capabilities: readonly string[] }
  | { readonly op: 'down'; readonly agent: AgentId; readonly generation: number };

const usual = { swarms: [], concurrency: 1, weight: 1, labels: {}, ttlMs: 10_000, role: undefined, group: undefined, node: 'a' };

/** A small `apply`. The real one is in src/state/commands. */
function apply(registry: Registry, command: Command, index: LogIndex): void {
  const { agent } = command;
  if (command.op === 'register') registry.register({ ...usual, agent, capabilities: command.capabilities }, index);
  // A command about an earlier registration must not hit the process that has the name now.
  else if (registry.get(agent)?.generation === command.generation) registry.setState(agent, 'down');
}

const first = new Registry();
const replicas = [first, new Registry(), new Registry()];
const log: Command[] = [];

/** Stands in for Raft: gives the command the next index, and applies it everywhere. */
function commit(command: Command): void {
  const index = log.push(command);
  for (const registry of replicas) apply(registry, command, index);
}

const textOf = (agents: Iterable<Agent>): string =>
  [...agents].map(({ id, state, generation }) => `${id} (${state}, generation ${generation})`).join(', ');

function show(title: string): void {
  process.stdout.write(`${title}\n`);
  const query = { all: ['code', 'gpu'], any: [], none: [], swarm: undefined, state: 'up' } as const;
  for (const [number, registry] of replicas.entries())
    process.stdout.write(`  replica ${number}: ${textOf(registry.query(query, undefined))}\n`);
}

const ada = agentId('ada');
const bob = agentId('bob');
commit({ op: 'register', agent: bob, capabilities: ['code', 'gpu'] });
commit({ op: 'register', agent: ada, capabilities: ['code', 'gpu', 'text'] });
commit({ op: 'register', agent: agentId('cy'), capabilities: ['code'] });
show('The agents that are up, with code and gpu:');

const view = first.freeze();
commit({ op: 'register', agent: ada, capabilities: ['code', 'gpu'] });
commit({ op: 'down', agent: ada, generation: 2 });
commit({ op: 'down', agent: bob, generation: 1 });
show('ada has restarted, so the report of its silence comes too late. bob is down:');

process.stdout.write(`The frozen view still has the state of index 3:\n  ${textOf(view)}\n`);
view.release();
