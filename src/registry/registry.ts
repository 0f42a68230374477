import { assert, defined } from '../core/assert.ts';
import { BoundedMap } from '../core/bounded-map.ts';
import { addToCount } from '../core/collections.ts';
import type { AgentId, LogIndex } from '../core/ids.ts';
import { objectOf } from '../core/object-of.ts';
import { type SetView, SteadySet } from '../core/steady-set.ts';
import { byText } from '../core/text.ts';
import {
  type Agent,
  type AgentLoss,
  type AgentProfile,
  type AgentState,
  type Breaker,
  isBroken,
  registrationLength,
  type Rest,
} from './agent.ts';
import { CapabilityIndex, type RegistryQuery } from './capability-index.ts';
import { CopyOnWriteViews, type Frozen } from './copy-on-write-views.ts';
import { SortedList } from './sorted-list.ts';

type AgentRecord = { -readonly [Field in keyof Agent]: Agent[Field] };

/** Size from which the agents of a capability or swarm are kept in order, instead of being sorted for each query. */
const minKeptSorted = 256;
/** Limit of the agents that a query with `any` collects and sorts. Above it, the query scans all agents in order. */
const maxUnion = 10_000;
/** Limit of the accounts whose rest is remembered. The oldest rest makes room. */
const maxRestedAccounts = 10_000;

const mayRest = ({ rest, account }: Agent): boolean => (rest ?? account) !== undefined;

const rankOf = (agent: Agent): number => 2 * Number(isBroken(agent)) + Number(agent.role !== 'primary');
const byClaimToSeat = (a: Agent, b: Agent): number => rankOf(a) - rankOf(b) || a.registeredIndex - b.registeredIndex || byText(a.id, b.id);

/**
 * The agents that the log knows, by id, capability and swarm. It holds only facts from the log, not the agents' current
 * activity. `all` and `query` return agents in the order of their ids, so pages are the same on every node. Only
 * `apply` may call `register`, `setState`, `setBreaker`, `setRest`, `changeLoad`, `remove` and `restore`. `apply`
 * limits the number of agents.
 */
export class Registry {
  /** The last rest of each account, oldest first. It outlasts the account's agents. Only `apply` may change it. */
  readonly accountRests = new BoundedMap<string, Rest>(maxRestedAccounts);
  readonly #agents = new Map<AgentId, AgentRecord>();
  readonly #ids = new SortedList<AgentId>(byText);
  readonly #index = new CapabilityIndex();
  readonly #copyOnWrite = new CopyOnWriteViews<AgentId, Agent>();
  /** The agents that are up, with an index of their own, so that a search for a worker skips those that are down. */
  readonly #up = new SteadySet<AgentId>();
  readonly #upIndex = new CapabilityIndex();
  /** The agents that are down, in the order in which they are forgotten. */
  readonly #down = new SortedList<Agent>(
    (a, b) => (a.loss?.forgetTs ?? 0) - (b.loss?.forgetTs ?? 0) || a.registeredIndex - b.registeredIndex || byText(a.id, b.id),
  );
  /** Number of primaries that are up, by group. */
  readonly #primaries = new Map<string, number>();
  /** The agents that are up, by group. */
  readonly #groups = new Map<string, SortedList<Agent>>();
  /** The agents that are up and have a `rest` or an `account`. */
  readonly #restable = new SortedList<Agent>((a, b) => byText(a.id, b.id));
  /** How many agents that are up name each queue. */
  readonly #queues = new Map<string, number>();
  /** Number of agents that are up and have an open breaker. */
  #broken = 0;
  /** Those of them that are in a group. */
  readonly #brokenMembers = new Set<Agent>();
  #text = 0;
  #downText = 0;
  #labels = 0;
  #registrations = 0;

  /** Rises with each agent that is added. It is no part of the state. */
  get registrations(): number {
    return this.#registrations;
  }

  get size(): number {
    return this.#agents.size;
  }

  /** Length of the text of all registrations, and of those of agents that are down. */
  get text(): { readonly all: number; readonly down: number } {
    return { all: this.#text, down: this.#downText };
  }

  /** Approximate memory of all agents and their indexes, besides `text`. */
  get memory(): number {
    return (
      600 * this.size +
      800 * this.#groups.size +
      230 * (this.#index.size + this.#upIndex.size) +
      220 * this.#labels +
      1200 * this.accountRests.size
    );
  }

  get(id: AgentId): Agent | undefined {
    return this.#agents.get(id);
  }

  /** All agents, by id. */
  *all(): Generator<Agent, void, undefined> {
    for (const id of this.#ids) yield this.#record(id);
  }

  /**
   * A view of all agents at this moment, by id, for a snapshot. It doesn't change until it is released, except for
   * `load`, which a restore counts again from the tasks.
   */
  freeze(): Frozen<Agent> {
    return this.#copyOnWrite.freeze(this.#ids.freeze(), (id) => this.#record(id));
  }

  /**
   * The agents that match the query, by id, after `afterId`. Lazy, so that callers may filter further and stop once a
   * page is full.
   */
  *query(query: RegistryQuery, afterId: string | undefined): Generator<Agent, void, undefined> {
    for (const id of this.candidates(query, afterId)) if (this.matches(id, query)) yield this.#record(id);
  }

  matches(id: AgentId, query: RegistryQuery): boolean {
    return this.#index.matches(id, query) && (query.state === undefined || this.#record(id).state === query.state);
  }

  /** True if the agent has every capability and is in the swarm. */
  satisfies(agent: AgentId, requires: readonly string[], swarm: string | undefined): boolean {
    return this.#agents.has(agent) && this.#index.satisfies(agent, requires, swarm);
  }

  /**
   * The smallest known set that contains all agents with these capabilities in this swarm, and perhaps others.
   * Undefined means all agents.
   */
  rarest(requires: readonly string[], swarm: string | undefined): SetView<AgentId> | undefined {
    return this.#index.rarest(requires, swarm);
  }

  /** The agents that are up and satisfy the requirements. Searches that share a `budget` end when it is used up. */
  *able(requires: readonly string[], swarm: string | undefined, budget = { lookups: Infinity }): Generator<AgentId, void, undefined> {
    for (const id of this.#upIndex.rarest(requires, swarm) ?? this.#up) {
      if (budget.lookups <= 0) return;
      budget.lookups -= 1 + requires.length;
      if (this.#upIndex.satisfies(id, requires, swarm)) yield id;
    }
  }

  /** True if the group has a primary that is up. */
  hasPrimary(group: string): boolean {
    return this.#primaries.has(group);
  }

  /**
   * The members of a group that are up, best candidate for the seat first. A closed breaker ranks before an open one,
   * then a primary before a backup, then an earlier registration before a later one.
   */
  upIn(group: string): Iterable<Agent> {
    return this.#groups.get(group) ?? [];
  }

  countUpIn(group: string): number {
    return this.#groups.get(group)?.size ?? 0;
  }

  /** The groups that have a member that is up, in any order. */
  groups(): Iterable<string> {
    return this.#groups.keys();
  }

  /** Number of agents that are up and have an open breaker. */
  get broken(): number {
    return this.#broken;
  }

  /** The members of groups that are up and have an open breaker, in any order. */
  brokenMembers(): Iterable<Agent> {
    return this.#brokenMembers;
  }

  /** True if most agents that are up have an open breaker. */
  get areMostBroken(): boolean {
    return 2 * this.#broken > this.#up.size;
  }

  /** The same among those of these agents that `counts`. They must be up. The answer doesn't depend on their order. */
  areMostBrokenAmong(ids: Iterable<AgentId>, counts: (agent: Agent) => boolean): boolean {
    let broken = 0;
    let sound = 0;
    for (const id of ids) {
      const agent = this.#record(id);
      if (!counts(agent)) continue;
      if (isBroken(agent)) broken++;
      // All open breakers of the cluster would be no majority any more.
      else if (++sound >= this.#broken) return false;
    }
    return broken > sound;
  }

  /** The agents that are up, and may be resting. */
  restable(): Iterable<Agent> {
    return this.#restable;
  }

  /** Whether an agent that is up has this queue among its `queues`. */
  isNamed(queue: string): boolean {
    return this.#queues.has(queue);
  }

  /** The names of swarms after `name`, in order. */
  swarmsAfter(name: string): Iterable<string> {
    return this.#index.swarmsAfter(name);
  }

  /** Members of a swarm, in any state. */
  inSwarm(name: string): SetView<AgentId> {
    return this.#index.inSwarm(name);
  }

  /** The capabilities of the agents that are up, in any order. */
  upCapabilities(): Iterable<string> {
    return this.#upIndex.capabilities();
  }

  /** True if an agent that is up has a group. */
  get hasGroups(): boolean {
    return this.#groups.size > 0;
  }

  /** The next agent to be forgotten: when its time has come, or when room is needed. */
  oldestDown(): Agent | undefined {
    return this.#down.first();
  }

  /**
   * Adds an agent or replaces its registration. The generation is the log index, so the generation rises even if the
   * agent was removed in between.
   */
  register(registration: AgentProfile, index: LogIndex, by?: string): Agent {
    const { agent: id, labels, ...rest } = registration;
    const breaker = this.#agents.get(id)?.breaker;
    if (this.#agents.has(id)) this.remove(id);
    // Sorted, because the order of an object's fields must not depend on the node that accepted the request, nor on a
    // restored snapshot.
    const sorted = objectOf(Object.entries(labels).toSorted(([a], [b]) => byText(a, b)));
    const agent: Agent = {
      id,
      generation: index,
      capabilities: rest.capabilities,
      swarms: rest.swarms,
      concurrency: rest.concurrency,
      weight: rest.weight,
      labels: sorted,
      ttlMs: rest.ttlMs,
      role: rest.role,
      group: rest.group,
      node: rest.node,
      ahead: rest.ahead,
      soft: rest.soft,
      queues: rest.queues,
      account: rest.account,
      holdMs: rest.holdMs,
      state: 'up',
      load: 0,
      registeredIndex: index,
      by,
      breaker,
      rest: undefined,
      drainEndsTs: undefined,
      loss: undefined,
    };
    this.restore(agent);
    return agent;
  }

  setState(id: AgentId, state: AgentState, drainEndsTs?: number, loss?: AgentLoss): Agent {
    const agent = this.#record(id);
    this.#keep(agent);
    this.#unlink(agent);
    agent.state = state;
    agent.drainEndsTs = drainEndsTs;
    agent.loss = loss;
    this.#link(agent);
    return agent;
  }

  setBreaker(id: AgentId, breaker: Breaker | undefined): void {
    const agent = this.#record(id);
    this.#keep(agent);
    this.#countBroken(agent, -1);
    const members = this.#groups.get(agent.group ?? '');
    const isMember = members?.delete(agent) === true;
    agent.breaker = breaker;
    if (isMember) members.add(agent);
    this.#countBroken(agent, 1);
  }

  setRest(id: AgentId, rest: Rest | undefined): void {
    const agent = this.#record(id);
    this.#keep(agent);
    this.#unlink(agent);
    agent.rest = rest;
    this.#link(agent);
  }

  changeLoad(id: AgentId, by: number): void {
    const agent = this.#record(id);
    agent.load += by;
    assert(agent.load >= 0, 'no agent has a negative load');
  }

  /** Removes an agent. The caller has already taken its tasks from it. */
  remove(id: AgentId): void {
    const agent = this.#record(id);
    assert(agent.load === 0, 'an agent is forgotten only when it holds no task');
    this.#keep(agent);
    this.#unlink(agent);
    this.#text -= registrationLength(agent);
    this.#labels -= Object.keys(agent.labels).length;
    this.#index.remove(agent);
    this.#ids.delete(id);
    this.#agents.delete(id);
  }

  /** Adds an agent as it was in a snapshot. */
  restore(agent: Agent): void {
    assert(!this.#agents.has(agent.id), 'an agent is added once');
    const record: AgentRecord = { ...agent };
    this.#agents.set(agent.id, record);
    this.#ids.add(agent.id);
    this.#index.add(agent);
    this.#registrations++;
    this.#text += registrationLength(agent);
    this.#labels += Object.keys(agent.labels).length;
    this.#link(record);
  }

  /** Copies the record for the open views of `freeze`. Must be called before the record changes. */
  #keep(agent: Agent): void {
    this.#copyOnWrite.keep(agent.id, () => ({ ...agent }));
  }

  #record(id: AgentId): AgentRecord {
    return defined(this.#agents.get(id), 'the agent is registered');
  }

  /**
   * Adds an agent to the indexes and counts of its state. Each change of the state is between `#unlink` and `#link`.
   */
  #link(agent: Agent): void {
    if (agent.state === 'down') {
      this.#down.add(agent);
      this.#downText += registrationLength(agent);
    }
    if (agent.state !== 'up') return;
    this.#up.add(agent.id);
    this.#upIndex.add(agent);
    this.#countPrimary(agent, 1);
    this.#countBroken(agent, 1);
    if (mayRest(agent)) this.#restable.add(agent);
    for (const queue of agent.queues ?? []) addToCount(this.#queues, queue, 1);
    if (agent.group === undefined) return;
    const members = this.#groups.get(agent.group) ?? new SortedList(byClaimToSeat);
    members.add(agent);
    this.#groups.set(agent.group, members);
  }

  #unlink(agent: Agent): void {
    if (agent.state === 'down') {
      this.#down.delete(agent);
      this.#downText -= registrationLength(agent);
    }
    if (agent.state !== 'up') return;
    this.#up.delete(agent.id);
    this.#upIndex.remove(agent);
    this.#countPrimary(agent, -1);
    if (mayRest(agent)) this.#restable.delete(agent);
    for (const queue of agent.queues ?? []) addToCount(this.#queues, queue, -1);
    this.#countBroken(agent, -1);
    if (agent.group === undefined) return;
    const members = defined(this.#groups.get(agent.group), 'an agent that is up is in its group');
    members.delete(agent);
    if (members.size === 0) this.#groups.delete(agent.group);
  }

  #countBroken(agent: Agent, by: 1 | -1): void {
    if (agent.state !== 'up' || !isBroken(agent)) return;
    this.#broken += by;
    if (agent.group !== undefined) this.#brokenMembers[by > 0 ? 'add' : 'delete'](agent);
  }

  #countPrimary(agent: Agent, by: 1 | -1): void {
    if (agent.role === 'primary' && agent.group !== undefined) addToCount(this.#primaries, agent.group, by);
  }

  /** The agents that may match the query, by id, after `afterId`. */
  candidates(query: RegistryQuery, afterId: string | undefined): Iterable<AgentId> {
    const rarest = this.#index.rarest(query.any.length === 1 ? [...query.all, ...query.any] : query.all, query.swarm);
    const few = rarest ?? this.#union(query.any);
    const isEarlier = (id: AgentId): boolean => afterId !== undefined && id <= afterId;
    if (few === undefined) return this.#ids.from(isEarlier);
    if (few === rarest && few.size >= minKeptSorted) return this.#index.sorted(few).from(isEarlier);
    return [...few].filter((id) => !isEarlier(id)).toSorted(byText);
  }

  #union(capabilities: readonly string[]): SetView<AgentId> | undefined {
    const size = capabilities.reduce((sum, capability) => sum + this.#index.withCapability(capability).size, 0);
    if (capabilities.length === 0 || size > maxUnion) return undefined;
    const union = new Set<AgentId>();
    for (const capability of capabilities) for (const id of this.#index.withCapability(capability)) union.add(id);
    return union;
  }
}
