import type { AgentId, TaskId } from '../core/ids.ts';
import type { Agent } from '../registry/agent.ts';
import { awaitedFor, holdsSuspect, isAble, isBackup, mayWorkIn, roomAt } from './gates/agent.ts';
import type { GateTables } from './gates/gate.ts';
import { maxExcluded } from './limits.ts';
import type { PendingGroup } from './pending-tasks.ts';
import { type FreeAgent, Pool } from './pool.ts';
import type { SchedulerMemory } from './scheduler-memory.ts';
import { strategies, type StrategyName } from './strategies/all.ts';
import { needsOf } from './signature.ts';
import type { TypedSlots } from './typed-slots.ts';
import { isSuspect, type Task } from './task.ts';

/** Limit of requirements for which one round remembers the free agents: each may take a list of all of them. */
export const maxCrowds = 32;

/** An agent's demand for tasks. */
export interface DemandEntry {
  /** Number of tasks that its open claims have room for, minus those already proposed. */
  readonly slots: number;
  /** The task types that it accepts, or accepted when it last had a claim; undefined means all. */
  readonly types: ReadonlySet<string> | undefined;
  /** Undefined if each slot takes each of these types. */
  readonly byType?: TypedSlots | undefined;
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

type Asking = FreeAgent & Pick<DemandEntry, 'types'>;

/**
 * The free agents that satisfy the same requirements, by the types that they accept; undefined means all types. All
 * groups with these requirements and the same strategy share them.
 */
type Crowd = ReadonlyMap<string | undefined, Pool>;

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
  /** Whether an agent holds a suspect, or is about to get one. */
  readonly #withSuspect = new Map<AgentId, boolean>();
  readonly #crowds = new Map<string, Crowd>();
  /** All free agents, by type. Tells which types none of them takes, once there are many different requirements. */
  #asked: Crowd | undefined;
  /** Total of free slots of the known workers. */
  #free = 0;

  constructor(facts: RoundFacts, wanted: ReadonlySet<string>) {
    this.#facts = facts;
    this.#wanted = wanted;
    for (const id of facts.inFlight.values()) this.#coming.set(id, (this.#coming.get(id) ?? 0) + 1);
  }

  get areFull(): boolean {
    return this.#free === 0 && this.#known.size === this.#facts.demand.size;
  }

  /** One of the free slots was taken. */
  onChosen(): void {
    this.#free--;
  }

  /** The agent gets no more tasks until the next round that sees all tasks. */
  reserve(worker: FreeAgent): void {
    this.#facts.memory.reserved.add(worker.agent.id);
    this.#free -= worker.free;
    worker.free = 0;
  }

  /** The agent is about to get a suspect. */
  onSuspect(id: AgentId): void {
    this.#withSuspect.set(id, true);
  }

  readonly #takesSuspect = ({ agent }: FreeAgent): boolean => {
    const holds = this.#withSuspect.get(agent.id) ?? holdsSuspect(this.#facts.work, agent);
    this.#withSuspect.set(agent.id, holds);
    return !holds;
  };

  /**
   * The free agents that may get the tasks of the group, of which `task` is one. With any others in the pools, each of
   * thousands of lanes would ask thousands of agents without success.
   */
  poolsFor(group: PendingGroup, task: Task, strategy: StrategyName): readonly Pool[] {
    const { type, requires, swarm } = group;
    const stays = isSuspect(task) ? this.#takesSuspect : undefined;
    const awaited = awaitedFor(this.#facts.work, task);
    if (awaited !== undefined) {
      const [worker, pool] = [this.#of(awaited), new Pool(strategies[strategy], stays)];
      if (worker !== undefined && worker.types?.has(type) !== false && isAble(this.#facts.work, group, worker.agent)) pool.add(worker);
      return [pool];
    }
    if (this.#crowds.size >= maxCrowds) {
      this.#crowds.clear();
      this.#asked ??= this.#crowdOf([], undefined, 'least-used', () => true);
    }
    if (this.#asked !== undefined && !this.#asked.has(type) && !this.#asked.has(undefined)) return [];
    const name = `${strategy} ${isSuspect(task)} ${needsOf(group)}`;
    const admit = ({ agent }: Asking): boolean => mayWorkIn(this.#facts.work, swarm, agent);
    const crowd = this.#crowds.get(name) ?? this.#crowdOf(requires, swarm, strategy, admit, stays);
    this.#crowds.set(name, crowd);
    return [type, undefined].flatMap((each) => crowd.get(each) ?? []);
  }

  #crowdOf(
    requires: readonly string[],
    swarm: string | undefined,
    strategy: StrategyName,
    admit: (worker: Asking) => boolean,
    stays?: (worker: FreeAgent) => boolean,
  ): Crowd {
    const { work, demand } = this.#facts;
    const crowd = new Map<string | undefined, Pool>();
    const able = work.registry.rarest(requires, swarm);
    for (const id of able === undefined || able.size > demand.size ? demand.keys() : able) {
      const worker = this.#of(id);
      if (worker === undefined || worker.free === 0 || !work.registry.satisfies(id, requires, swarm) || !admit(worker)) continue;
      for (const type of worker.types ?? [undefined]) {
        if (type !== undefined && !this.#wanted.has(type)) continue;
        const pool = crowd.get(type) ?? new Pool(strategies[strategy], stays);
        crowd.set(type, pool);
        pool.add(worker);
      }
    }
    return crowd;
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
    const [asked, agent] = [demand.get(id), work.registry.get(id)];
    if (asked === undefined || agent?.state !== 'up' || isBackup(work, agent)) return undefined;
    const coming = this.#coming.get(id) ?? 0;
    const free = memory.reserved.has(id) ? 0 : Math.max(0, Math.min(asked.slots, roomAt(work, agent, ts, true) - coming));
    return {
      agent,
      types: asked.types,
      load: agent.load + coming,
      free,
      byType: asked.byType && new Map(asked.byType),
      given: memory.ofAgent(id),
    };
  }

  /** Whether the agent could take the group's tasks, now or once it has less to do. */
  #takes(agent: Agent, group: PendingGroup): boolean {
    const { work, demand } = this.#facts;
    // An agent that has never asked for tasks may be there for votes alone. A soft one asks only once it is woken.
    const asked = demand.get(agent.id);
    const isAsking = (asked !== undefined || agent.soft === true) && asked?.types?.has(group.type) !== false && !isBackup(work, agent);
    return isAsking && isAble(work, group, agent);
  }

  /** Agents that could take the group's tasks. Not all of them: one more than a task can avoid. */
  takersFor(group: PendingGroup): readonly AgentId[] {
    const { registry, version } = this.#facts.work;
    const takers: AgentId[] = [];
    for (const id of registry.able(group.requires, group.swarm)) {
      const agent = registry.get(id);
      // `mayAssign` of version 1 counts them all.
      if (version < 2 || (agent !== undefined && this.#takes(agent, group))) takers.push(id);
      if (takers.length > maxExcluded) break;
    }
    return takers;
  }
}
