import type { AgentId, TaskId } from '../core/ids.ts';
import { landingCapabilities } from '../core/landing.ts';
import { versionWith } from '../core/state-rules.ts';
import { type Agent, isBroken } from '../registry/agent.ts';
import {
  awaitedFor,
  breakersApply,
  holdsSuspect,
  isAble,
  isBackup,
  isMeantFor,
  mayWorkIn,
  roomAt,
  servesQueue,
  trialRoomAt,
} from './gates/agent.ts';
import type { GateTables } from './gates/gate.ts';
import { handedLength, textsOf } from './handed-texts.ts';
import { maxExcluded, maxTakerLookups } from './limits.ts';
import type { PendingGroup } from './open-groups.ts';
import { type FreeAgent, Pool } from './pool.ts';
import { hasRested } from './resting.ts';
import type { SchedulerMemory } from './scheduler-memory.ts';
import { sourcePlaceOf } from './sources.ts';
import { strategies, type StrategyName } from './strategies/all.ts';
import { defaultQueue, isSuspect, namedAgentOf, type Task } from './task.ts';
import type { TypedSlots } from './typed-slots.ts';
import { isOpenPrompt, type Taker, unsuitedKindsFor, type WorkerKind, workerKindOf } from './worker-kinds.ts';

/** From so many different requirements on, a round first finds out which types any free agent takes. */
const manyCandidateSets = 32;
/**
 * Places in pools after which a round is spent, unless it has examined so many agents that one set of candidates needs
 * more.
 */
const maxPooled = 2 ** 18;
/** The most types that the claims of an agent name at one node. */
const maxTypes = 64;

const anyType = [undefined];
/** Each coding worker can land. */
const codingNeeds = [landingCapabilities.any];

/** An agent's demand for tasks. */
export interface DemandEntry {
  /** Number of tasks that its open claims have room for, minus those already proposed. */
  readonly slots: number;
  /** The task types that it accepts, or accepted when it last had a claim; undefined means all. */
  readonly types: ReadonlySet<string> | undefined;
  /** Undefined if each slot takes each of these types. */
  readonly byType?: TypedSlots | undefined;
  /** The text after which its claims take no further task. */
  readonly maxText?: number | undefined;
}

/** Open claims, from the leader's memory. */
export type Demand = Pick<ReadonlyMap<AgentId, DemandEntry>, 'size' | 'has' | 'get' | 'keys'>;

/** The facts for one round of the scheduler. */
export interface RoundFacts {
  readonly work: GateTables;
  readonly demand: Demand;
  readonly ts: number;
  /** Proposed assignments that are not applied yet. They count towards the limits of agents and queues. */
  readonly inFlight: ReadonlyMap<TaskId, AgentId>;
  readonly memory: SchedulerMemory;
}

interface Asking extends FreeAgent {
  /** The wanted types that it accepts; undefined stands for all types. */
  readonly types: readonly (string | undefined)[];
}

/** Free agents by the types that they accept. */
type Members = ReadonlyMap<string | undefined, readonly Asking[]>;

/** The free agents that satisfy the same requirements. All groups with these requirements share them. */
interface CandidateSet {
  readonly members: Members;
  /** By strategy and type. Each is made when the first such task has its turn. */
  readonly pools: Map<string, Pool>;
}

/**
 * The agents with open claims, during one round. Each is examined only when a task that it can do has its turn, because
 * thousands may wait for other work.
 */
export class Workers {
  readonly #facts: RoundFacts;
  /** The types of the tasks to assign. Agents may accept many others. */
  readonly #wanted: ReadonlySet<string>;
  /** Number of tasks in flight to each agent. */
  readonly #coming = new Map<AgentId, number>();
  readonly #known = new Map<AgentId, Asking | undefined>();
  /** Agents that are about to get a suspect. */
  readonly #withSuspect = new Set<AgentId>();
  readonly #forTakers = { lookups: maxTakerLookups };
  readonly #forBreakers = { lookups: maxTakerLookups };
  readonly #forKinds = { lookups: maxTakerLookups };
  /** By the signature and the source of a task. */
  readonly #unsuited = new Map<string, ReadonlySet<WorkerKind>>();
  /** None is dropped during the round: `schedule` allows for making each once. */
  readonly #candidateSets = new Map<string, CandidateSet>();
  /** All free agents, by type. Tells which types none of them takes, once there are many requirements or lanes. */
  #asked: Members | undefined;
  /** Total of free slots of the known workers. */
  #free = 0;
  #pooled = 0;

  constructor(facts: RoundFacts, wanted: ReadonlySet<string>) {
    this.#facts = facts;
    this.#wanted = wanted;
    for (const id of facts.inFlight.values()) this.#coming.set(id, (this.#coming.get(id) ?? 0) + 1);
  }

  get areFull(): boolean {
    return this.#free === 0 && this.#known.size === this.#facts.demand.size;
  }

  /** True once so many pools were made that the other tasks should wait for the next round. */
  get areSpent(): boolean {
    return this.#pooled > Math.max(maxPooled, (maxTypes + 1) * this.#known.size);
  }

  /** False if no free agent takes this type. The first call examines all agents that ask. */
  accept(type: string): boolean {
    this.#asked ??= this.#membersOf([], undefined, () => true);
    return this.#asked.has(type) || this.#asked.has(undefined);
  }

  /** The task has taken one of the worker's free slots. */
  onChosen(worker: FreeAgent, task: Task): void {
    this.#free--;
    if (worker.textLeft === undefined) return;
    worker.textLeft -= handedLength(textsOf(task, this.#facts.work));
    if (worker.textLeft <= 0) this.#close(worker);
  }

  /** The agent gets no more tasks until the next round that sees all tasks. */
  reserve(worker: FreeAgent): void {
    this.#facts.memory.reserved.add(worker.agent.id);
    this.#close(worker);
  }

  #close(worker: FreeAgent): void {
    this.#free -= worker.free;
    worker.free = 0;
  }

  /** The agent is about to get a suspect. */
  onSuspect(id: AgentId): void {
    this.#withSuspect.add(id);
  }

  readonly #takesSuspect = ({ agent }: FreeAgent): boolean => !this.#withSuspect.has(agent.id) && !holdsSuspect(this.#facts.work, agent);

  /** False if the agent's breaker is open, and its trial is not due or has been given. */
  readonly #passesBreaker = ({ agent, load }: FreeAgent): boolean =>
    !isBroken(agent) || load - agent.load < trialRoomAt(agent, this.#facts.ts);

  /** Whether open breakers keep the group's tasks from their agents. */
  #breakersApply(group: PendingGroup, task: Task): boolean {
    const { work, ts, memory } = this.#facts;
    if (work.registry.broken === 0) return false;
    const before = this.#forBreakers.lookups;
    const applies = breakersApply(work, task, ts, (agent) => this.takes(agent, group) && this.suits(agent, group, task), this.#forBreakers);
    memory.lookups += before - this.#forBreakers.lookups;
    return applies;
  }

  /**
   * The free agents that may get the tasks of the group, of which `task` is one. With any others in the pools, each of
   * thousands of lanes would ask thousands of agents without success.
   */
  poolsFor(group: PendingGroup, task: Task, strategy: StrategyName): readonly Pool[] {
    const { type, requires, swarm, queue } = group;
    const applies = this.#breakersApply(group, task);
    const conditions = [...(isSuspect(task) ? [this.#takesSuspect] : []), ...(applies ? [this.#passesBreaker] : [])];
    const stays = conditions.length === 0 ? undefined : (worker: FreeAgent): boolean => conditions.every((holds) => holds(worker));
    const awaited = awaitedFor(this.#facts.work, task, this.#facts.ts);
    if (awaited !== undefined) {
      const worker = this.#of(awaited);
      const pool = new Pool(strategies[strategy], stays);
      if (worker?.types.some((each) => (each ?? type) === type) === true && isAble(this.#facts.work, group, worker.agent)) pool.add(worker);
      return [pool];
    }
    if ((this.#asked !== undefined || this.#candidateSets.size >= manyCandidateSets) && !this.accept(type)) return [];
    // Queues that no agent names have the same agents.
    const name = `${isSuspect(task)} ${applies} ${this.#facts.work.registry.isNamed(queue) ? queue : ''} ${group.needs}`;
    const admit = (worker: Asking): boolean =>
      servesQueue(worker.agent, queue) &&
      isMeantFor(this.#facts.work, requires, worker.agent) &&
      mayWorkIn(this.#facts.work, swarm, worker.agent) &&
      stays?.(worker) !== false;
    const candidates = this.#candidateSets.getOrInsertComputed(name, () => ({
      members: this.#membersOf(requires, swarm, admit),
      pools: new Map(),
    }));
    return [type, undefined].flatMap((each) => this.#poolOf(candidates, each, strategy, stays) ?? []);
  }

  #poolOf(
    candidates: CandidateSet,
    type: string | undefined,
    strategy: StrategyName,
    stays?: (worker: FreeAgent) => boolean,
  ): Pool | undefined {
    const members = candidates.members.get(type);
    if (members === undefined) return undefined;
    const name = type === undefined ? strategy : `${strategy} ${type}`;
    const known = candidates.pools.get(name);
    if (known !== undefined) return known;
    const pool = new Pool(strategies[strategy], stays);
    for (const worker of members) pool.add(worker);
    candidates.pools.set(name, pool);
    this.#pooled += members.length;
    this.#facts.memory.lookups += members.length;
    return pool;
  }

  #membersOf(requires: readonly string[], swarm: string | undefined, admit: (worker: Asking) => boolean): Members {
    const { work, demand, memory } = this.#facts;
    const members = new Map<string | undefined, Asking[]>();
    const able = work.registry.rarest(requires, swarm);
    for (const id of able === undefined || able.size > demand.size ? demand.keys() : able) {
      const worker = this.#of(id);
      memory.lookups += 1 + (worker?.types.length ?? 0);
      if (worker === undefined || worker.free === 0 || !work.registry.satisfies(id, requires, swarm) || !admit(worker)) continue;
      for (const type of worker.types) if (members.get(type)?.push(worker) === undefined) members.set(type, [worker]);
    }
    return members;
  }

  #of(id: AgentId): Asking | undefined {
    if (this.#known.has(id) || !this.#facts.demand.has(id)) return this.#known.get(id);
    const worker = this.#look(id);
    this.#known.set(id, worker);
    this.#free += worker?.free ?? 0;
    return worker;
  }

  #look(id: AgentId): Asking | undefined {
    const { work, demand, ts, memory } = this.#facts;
    const asked = demand.get(id);
    const agent = work.registry.get(id);
    if (asked === undefined || agent?.state !== 'up' || isBackup(work, agent)) return undefined;
    const coming = this.#coming.get(id) ?? 0;
    const free = memory.reserved.has(id) ? 0 : Math.max(0, Math.min(asked.slots, roomAt(work, agent, ts, true, false) - coming));
    return {
      agent,
      types: asked.types === undefined ? anyType : [...asked.types].filter((type) => this.#wanted.has(type)),
      load: agent.load + coming,
      free,
      textLeft: asked.maxText,
      byType: asked.byType && new Map(asked.byType),
      given: memory.ofAgent(id),
    };
  }

  /** Whether the agent could take the group's tasks, now or once it has less to do. */
  takes(agent: Agent, group: PendingGroup): boolean {
    const { work, demand } = this.#facts;
    // An agent that has never asked for tasks may be there for votes alone. A soft one asks only once it is woken.
    const asked = demand.get(agent.id);
    // A busy one has had no reason to ask a new leader.
    const isAsking =
      (asked !== undefined || agent.soft === true || agent.load > 0 || hasRested(work, agent)) &&
      asked?.types?.has(group.type) !== false &&
      !isBackup(work, agent);
    return isAsking && isAble(work, group, agent);
  }

  /** False if the agent takes all types, and this task of the group is meant for another kind of worker. */
  suits(agent: Agent, group: PendingGroup, task: Task): boolean {
    const { work } = this.#facts;
    const source = task.extras === undefined ? undefined : sourcePlaceOf(work, task).source;
    const mayBeChange = source?.hadWorkers === true || work.registry.rarest(codingNeeds, undefined)?.size !== 0;
    if (!mayBeChange && !(isOpenPrompt(task) && workerKindOf(agent) === 'command')) return true;
    if (this.#hasNamed(agent, group) || namedAgentOf(task) === agent.id) return true;
    const name = `${source?.repository} ${source?.hadWorkers} ${group.signature}`;
    const unsuited = this.#unsuited.getOrInsertComputed(name, () => unsuitedKindsFor(work, task, this.#allTakersFor(group)));
    return !unsuited.has(workerKindOf(agent));
  }

  #hasNamed({ id, queues }: Agent, { type, queue }: PendingGroup): boolean {
    return this.#facts.demand.get(id)?.types?.has(type) === true || (queue !== defaultQueue && queues?.includes(queue) === true);
  }

  #allTakersFor(group: PendingGroup): Taker[] {
    const { registry } = this.#facts.work;
    const takers: Taker[] = [];
    for (const id of registry.able(group.requires, group.swarm, this.#forKinds)) {
      const agent = registry.get(id);
      if (agent !== undefined && this.takes(agent, group)) takers.push({ agent, hasNamed: this.#hasNamed(agent, group) });
    }
    return takers;
  }

  /** Agents that could take this task of the group. Not all of them: one more than a task can avoid. */
  takersFor(group: PendingGroup, task: Task): readonly AgentId[] {
    const { registry, version } = this.#facts.work;
    const takers: AgentId[] = [];
    const before = this.#forTakers.lookups;
    for (const id of registry.able(group.requires, group.swarm, version < versionWith.leaderAvoidsAgents ? undefined : this.#forTakers)) {
      const agent = registry.get(id);
      // `mayAssign` of version 1 counts them all.
      if (version < versionWith.leaderAvoidsAgents || (agent !== undefined && this.takes(agent, group) && this.suits(agent, group, task)))
        takers.push(id);
      if (takers.length > maxExcluded) break;
    }
    this.#facts.memory.lookups += before - this.#forTakers.lookups;
    return takers;
  }
}
