import { assert, defined } from '../core/assert.ts';
import type { AgentId } from '../core/ids.ts';
import { SteadyMap } from '../core/steady-map.ts';
import { type SetView, SteadySet } from '../core/steady-set.ts';
import { byText } from '../core/text.ts';
import type { Agent, AgentState } from './agent.ts';
import { SortedList } from './sorted-list.ts';

/** Selects agents. Empty lists and `undefined` match all agents. */
export interface RegistryQuery {
  /** The agent has all these capabilities. */
  readonly all: readonly string[];
  /** The agent has at least one of these. */
  readonly any: readonly string[];
  /** The agent has none of these. */
  readonly none: readonly string[];
  readonly swarm: string | undefined;
  readonly state?: AgentState | undefined;
}

const noAgents: SetView<AgentId> = new Set();

/**
 * Indexes agents by capability and by swarm. A query for several capabilities starts from the smallest set, so its cost
 * doesn't depend on the total number of agents.
 */
export class CapabilityIndex {
  readonly #byCapability = new SteadyMap<string, SteadySet<AgentId>>();
  readonly #bySwarm = new SteadyMap<string, SteadySet<AgentId>>();
  readonly #swarms = new SortedList<string>(byText);
  readonly #sorted = new WeakMap<SetView<AgentId>, SortedList<AgentId>>();

  /** Number of different capabilities and swarms. */
  get size(): number {
    return this.#byCapability.size + this.#bySwarm.size;
  }

  add(agent: Agent): void {
    for (const capability of agent.capabilities) this.#put(this.#byCapability, capability, agent.id);
    for (const swarm of agent.swarms) if (this.#put(this.#bySwarm, swarm, agent.id)) this.#swarms.add(swarm);
  }

  remove(agent: Agent): void {
    for (const capability of new Set(agent.capabilities)) this.#take(this.#byCapability, capability, agent.id);
    for (const swarm of new Set(agent.swarms)) if (this.#take(this.#bySwarm, swarm, agent.id)) this.#swarms.delete(swarm);
  }

  withCapability(capability: string): SetView<AgentId> {
    return this.#byCapability.get(capability) ?? noAgents;
  }

  inSwarm(swarm: string): SetView<AgentId> {
    return this.#bySwarm.get(swarm) ?? noAgents;
  }

  /** The capabilities that agents have, in any order. */
  capabilities(): Iterable<string> {
    return this.#byCapability.keys();
  }

  /** The names of swarms after `name`, in order. There may be millions. */
  swarmsAfter(name: string): Iterable<string> {
    return this.#swarms.from((each) => each <= name);
  }

  /** True if the agent has every capability and is in the swarm. */
  satisfies(agent: AgentId, all: readonly string[], swarm: string | undefined): boolean {
    for (const capability of all) if (!this.withCapability(capability).has(agent)) return false;
    return swarm === undefined || this.inSwarm(swarm).has(agent);
  }

  /**
   * The smallest set that contains every agent with these capabilities in this swarm. Undefined if the query names
   * none.
   */
  rarest(all: readonly string[], swarm: string | undefined): SetView<AgentId> | undefined {
    let smallest = swarm === undefined ? undefined : this.inSwarm(swarm);
    for (const capability of all) {
      const set = this.withCapability(capability);
      if (smallest === undefined || set.size < smallest.size) smallest = set;
    }
    return smallest;
  }

  /** True if the agent matches the query's capabilities and swarm. Its state is not checked. */
  matches(agent: AgentId, query: RegistryQuery): boolean {
    if (!this.satisfies(agent, query.all, query.swarm)) return false;
    if (query.any.length > 0 && !query.any.some((capability) => this.withCapability(capability).has(agent))) return false;
    return !query.none.some((capability) => this.withCapability(capability).has(agent));
  }

  /** A set of this index in the order of ids. It is sorted for the first query, and kept in order from then on. */
  sorted(set: SetView<AgentId>): SortedList<AgentId> {
    const known = this.#sorted.get(set);
    if (known !== undefined) return known;
    const list = new SortedList<AgentId>(byText);
    for (const agent of [...set].toSorted(byText)) list.add(agent);
    this.#sorted.set(set, list);
    return list;
  }

  /** Adds the agent to the set of a capability or swarm. Returns true if that set is new. */
  #put(index: SteadyMap<string, SteadySet<AgentId>>, name: string, agent: AgentId): boolean {
    const known = index.get(name);
    const set = known ?? new SteadySet<AgentId>();
    if (known === undefined) index.set(name, set);
    if (set.add(agent)) this.#sorted.get(set)?.add(agent);
    return known === undefined;
  }

  /** Removes the agent from the set of a capability or swarm. Returns true if that set is now empty, and so dropped. */
  #take(index: SteadyMap<string, SteadySet<AgentId>>, name: string, agent: AgentId): boolean {
    const set = defined(index.get(name), 'a registered agent is in the index');
    assert(set.delete(agent), 'a registered agent is in the index');
    this.#sorted.get(set)?.delete(agent);
    if (set.size === 0) index.delete(name);
    return set.size === 0;
  }
}
