import type { AgentId, TaskId } from '../core/ids.ts';
import { type Agent, capacityOf } from '../registry/agent.ts';
import type { Registry } from '../registry/registry.ts';
import { Heap } from './heap.ts';
import { maxExcluded, maxPriority, maxReturns } from './limits.ts';
import { maxGroups, type PendingGroup, type PendingQueue } from './pending-queue.ts';
import type { StoredTask } from './task.ts';
import type { TaskMachine } from './transitions.ts';

/** A waiting task gains one step of priority per interval, so that no task waits forever. */
const agingMs = 30_000;
/**
 * Limit of tasks in one lane that one call skips because they avoid every free agent. The agent that lost so many gets
 * the next ones after all: otherwise it would be idle, whatever waits behind them.
 */
const maxPassedOver = 64;
/** Limit of requirements for which one call remembers the free agents: each may take a list of all of them. */
const maxCrowds = 32;
/** A task that was returned so often no longer comes ahead of need. Otherwise it could be dead without having begun. */
const maxReturnsAhead = maxReturns / 2;

/**
 * Limit of what one call looks up to find the agents for tasks, some 10 ms. Thousands of agents may wait for work while
 * thousands of tasks have requirements that none of them satisfies. The next call goes on with the other groups.
 */
const maxLookups = 2 ** 17;

/** An agent's demand for tasks. */
export interface DemandEntry {
  /** Number of tasks that its open claims have room for, minus those already proposed. */
  readonly slots: number;
  /** The task types that it accepts, or accepted when it last had a claim; undefined means all. */
  readonly types: ReadonlySet<string> | undefined;
}

/** Open claims, from the leader's memory. */
export type Demand = Pick<ReadonlyMap<AgentId, DemandEntry>, 'size' | 'has' | 'get' | 'keys'>;

/**
 * Assignments that the leader has proposed and that are not applied yet. They are not proposed again, and count towards
 * their agents' load.
 */
type InFlight = ReadonlyMap<TaskId, AgentId>;

/** The agents, and the tasks to assign. */
interface Work {
  readonly version: number;
  readonly registry: Registry;
  readonly tasks: { readonly queue: Pick<PendingQueue, 'groups' | 'served'> };
  /** The tokens that registered the agents. */
  readonly tokens: { get(id: string): { readonly swarm: string | undefined } | undefined };
}

/** Assigns a task to an agent. */
export interface Assignment {
  readonly task: TaskId;
  readonly agent: AgentId;
  readonly generation: number;
}

/** An agent with free slots. */
interface Worker {
  readonly agent: Agent;
  readonly types: ReadonlySet<string> | undefined;
  /** Number of tasks that are held, in flight, or assigned by this call. */
  load: number;
  free: number;
}

/** A worker in a heap, with its load at the time when it was added. */
interface Place {
  readonly worker: Worker;
  readonly load: number;
}

/** The first task of a lane, and those behind it. */
interface Head {
  readonly task: StoredTask;
  readonly urgency: number;
  readonly rest: Iterator<StoredTask, void>;
  readonly group: Candidates;
  passedOver: number;
}

interface Candidates {
  readonly pending: PendingGroup;
  /** Looked up when the first task of the group has its turn. */
  agents: readonly Heap<Place>[] | undefined;
  /** Built when a task of the group meets an agent that lost it. */
  takers: readonly AgentId[] | undefined;
}

/**
 * The free agents that satisfy the same requirements, by the types that they accept; undefined means all types. All
 * groups with these requirements share them.
 */
type Crowd = ReadonlyMap<string | undefined, Heap<Place>>;

/**
 * Chooses at most `limit` assignments from the leader's current knowledge; `apply` checks each again. Tasks are taken
 * by priority, which rises by one per 30 s of waiting, and then by how long they have been due. Each goes to the agent
 * with the lowest load relative to its concurrency that is up, has free slots and satisfies the requirements. Ties are
 * broken by the larger weight, then by id. A backup gets no task while its group has a primary that is up.
 *
 * The cost depends on the number of suitable agents with open claims, of different requirements, and on `limit`. It
 * depends little on the number of types, because clients may give each task one of its own, and not on that of tasks.
 */
export function schedule(
  { version, registry, tasks, tokens }: Work,
  demand: Demand,
  nowTs: number,
  inFlight: InFlight,
  limit: number,
): Assignment[] {
  const chosen: Assignment[] = [];
  if (demand.size === 0) return chosen;
  const { all, isCut } = affordable(tasks.queue.groups(), registry, demand);
  // Otherwise thousands of groups that no agent takes would delay each task of the others until its next turn.
  const examined = isCut ? [...new Set([...all, ...affordable(tasks.queue.served(), registry, demand).all])] : all;
  const workers = new Workers({ registry, tokens }, demand, inFlight, new Set(examined.map(({ type }) => type)));
  const heads = new Heap<Head>(hasTurnBefore);
  const advance = (group: Candidates, rest: Iterator<StoredTask, void>, passedOver: number): void => {
    for (let next = rest.next(); next.done !== true; next = rest.next()) {
      const task = next.value;
      if (inFlight.has(task.id) || (task.deadlineTs !== undefined && task.deadlineTs <= nowTs)) continue;
      heads.push({ task, urgency: urgencyOf(task, nowTs), rest, group, passedOver });
      return;
    }
  };
  for (const pending of examined) {
    const group: Candidates = { pending, agents: undefined, takers: undefined };
    for (const lane of pending.lanes.values()) if (lane.size > 0) advance(group, lane[Symbol.iterator](), 0);
  }
  while (chosen.length < limit && !workers.areFull) {
    const head = heads.pop();
    if (head === undefined) break;
    const { task, group } = head;
    group.agents ??= workers.candidatesFor(group.pending);
    const takers = (): Iterable<AgentId> => (group.takers ??= workers.takersFor(group.pending, version));
    // `mayAssign` of version 1 would reject the next ones.
    const isLast = head.passedOver === maxPassedOver;
    const mayAvoid = !isLast || version < 2;
    const mayWait = task.releases < maxReturnsAhead;
    const choice = workers.takeLeastLoaded(group.agents, mayWait, (agent) => mayAvoid && isPassedOver(task, agent, nowTs, takers));
    if (choice === 'no agent') continue;
    if (choice === 'only passed over') {
      if (!isLast) advance(group, head.rest, head.passedOver + 1);
      continue;
    }
    chosen.push({ task: task.id, agent: choice.id, generation: choice.generation });
    advance(group, head.rest, head.passedOver);
  }
  return chosen;
}

/** The first groups that a registered agent can do, as many as one call has time for. `isCut`: there may be more. */
function affordable(groups: Iterable<PendingGroup>, registry: Registry, demand: Demand): { all: readonly PendingGroup[]; isCut: boolean } {
  const all: PendingGroup[] = [];
  const needs = new Set<string>();
  let [lookups, seen] = [0, 0];
  for (const pending of groups) {
    seen++;
    // Tasks that no registered agent can do may form many groups, so skipping them must be cheap.
    const able = registry.rarest(pending.requires, pending.swarm)?.size ?? Infinity;
    if (able === 0) continue;
    const need = needsOf(pending);
    if (needs.size >= maxCrowds || !needs.has(need)) lookups += Math.min(able, demand.size) * (1 + pending.requires.length);
    if (lookups > maxLookups && all.length > 0) return { all, isCut: true };
    needs.add(need);
    all.push(pending);
  }
  return { all, isCut: seen === maxGroups };
}

/** True if a registered agent can do one of the pending tasks. Cheap, however many agents have open claims. */
export function hasWork({ registry, tasks }: Pick<Work, 'registry' | 'tasks'>): boolean {
  for (const group of tasks.queue.groups()) if (canBeDone(registry, group)) return true;
  return tasks.queue.served().some((group) => canBeDone(registry, group));
}

const needsOf = ({ requires, swarm }: PendingGroup): string => JSON.stringify([swarm ?? null, ...requires]);

const canBeDone = (registry: Registry, { requires, swarm }: PendingGroup): boolean => registry.rarest(requires, swarm)?.size !== 0;

/** Priority raised by waiting time, from 0 to 9. */
const urgencyOf = (task: StoredTask, nowTs: number): number =>
  Math.min(maxPriority, task.priority + Math.max(0, Math.floor((nowTs - task.notBeforeTs) / agingMs)));

/** The order within a lane is the same: the task that has been due longest comes first. */
function hasTurnBefore(a: Head, b: Head): boolean {
  if (a.urgency !== b.urgency) return a.urgency > b.urgency;
  if (a.task.notBeforeTs !== b.task.notBeforeTs) return a.task.notBeforeTs < b.task.notBeforeTs;
  return a.task.createdIndex < b.task.createdIndex;
}

/**
 * The agents with open claims. Each is examined only when a task that it can do has its turn, because thousands may
 * wait for other work.
 */
class Workers {
  readonly #registry: Registry;
  readonly #tokens: Work['tokens'];
  readonly #demand: Demand;
  /** The types of the tasks to assign. Agents may accept many others. */
  readonly #wanted: ReadonlySet<string>;
  /** Number of tasks in flight to each agent. */
  readonly #coming = new Map<AgentId, number>();
  readonly #known = new Map<AgentId, Worker | undefined>();
  readonly #crowds = new Map<string, Crowd>();
  /** All free agents, by type. Tells which types none of them takes, once there are many different requirements. */
  #asked: Crowd | undefined;
  /** Total of free slots of the known workers. */
  #free = 0;

  constructor({ registry, tokens }: Pick<Work, 'registry' | 'tokens'>, demand: Demand, inFlight: InFlight, wanted: ReadonlySet<string>) {
    this.#registry = registry;
    this.#tokens = tokens;
    this.#demand = demand;
    this.#wanted = wanted;
    for (const id of inFlight.values()) this.#coming.set(id, (this.#coming.get(id) ?? 0) + 1);
  }

  get areFull(): boolean {
    return this.#free === 0 && this.#known.size === this.#demand.size;
  }

  /** The free agents that can do the group's tasks. */
  candidatesFor(group: PendingGroup): readonly Heap<Place>[] {
    const { type, requires, swarm } = group;
    if (this.#crowds.size >= maxCrowds) {
      this.#crowds.clear();
      this.#asked ??= this.#crowdOf([], undefined, () => true);
    }
    const isAsked = this.#asked === undefined || this.#asked.has(type) || this.#asked.has(undefined);
    if (!isAsked) return [];
    const needs = needsOf(group);
    const crowd = this.#crowds.get(needs) ?? this.#crowdOf(requires, swarm, (agent) => this.#mayWorkIn(swarm, agent));
    this.#crowds.set(needs, crowd);
    return [type, undefined].flatMap((each) => crowd.get(each) ?? []);
  }

  #crowdOf(requires: readonly string[], swarm: string | undefined, isAllowed: (agent: Agent) => boolean): Crowd {
    const crowd = new Map<string | undefined, Heap<Place>>();
    const able = this.#registry.rarest(requires, swarm);
    for (const id of able === undefined || able.size > this.#demand.size ? this.#demand.keys() : able) {
      const worker = this.#of(id);
      if (worker === undefined || worker.free === 0 || !isAllowed(worker.agent) || !this.#registry.satisfies(id, requires, swarm)) continue;
      for (const type of worker.types ?? [undefined]) {
        if (type !== undefined && !this.#wanted.has(type)) continue;
        const heap = crowd.get(type) ?? new Heap<Place>(isLessLoaded);
        crowd.set(type, heap);
        heap.push({ worker, load: worker.load });
      }
    }
    return crowd;
  }

  #of(id: AgentId): Worker | undefined {
    if (this.#known.has(id) || !this.#demand.has(id)) return this.#known.get(id);
    const worker = this.#look(id);
    this.#known.set(id, worker);
    this.#free += worker?.free ?? 0;
    return worker;
  }

  #look(id: AgentId): Worker | undefined {
    const [asked, agent] = [this.#demand.get(id), this.#registry.get(id)];
    if (asked === undefined || agent?.state !== 'up' || this.#isIdleBackup(agent)) return undefined;
    const load = agent.load + (this.#coming.get(id) ?? 0);
    return { agent, types: asked.types, load, free: Math.max(0, Math.min(asked.slots, capacityOf(agent) - load)) };
  }

  /** An agent whose token is for one swarm gets no tasks that are of no swarm. */
  #mayWorkIn(swarm: string | undefined, { by }: Agent): boolean {
    return swarm !== undefined || by === undefined || this.#tokens.get(by)?.swarm === undefined;
  }

  #isIdleBackup({ role, group }: Agent): boolean {
    return role === 'backup' && group !== undefined && this.#registry.hasPrimary(group);
  }

  /**
   * Agents that can take the group's tasks, now or once they have less to do. An agent that has never asked for tasks
   * may be there for votes alone. Not all of them: one more than a task can avoid.
   */
  takersFor({ type, requires, swarm }: PendingGroup, version: number): readonly AgentId[] {
    const takers: AgentId[] = [];
    for (const id of this.#registry.able(requires, swarm)) {
      const agent = this.#registry.get(id);
      const asked = this.#demand.get(id);
      const isTaker = agent !== undefined && asked !== undefined && !this.#isIdleBackup(agent) && asked.types?.has(type) !== false;
      // `mayAssign` of version 1 counts them all.
      if ((isTaker && this.#mayWorkIn(swarm, agent)) || version < 2) takers.push(id);
      if (takers.length > maxExcluded) break;
    }
    return takers;
  }

  /** Assigns one more task to the least loaded candidate that the task doesn't avoid. `mayWait`: for a handler. */
  takeLeastLoaded(
    heaps: readonly Heap<Place>[],
    mayWait: boolean,
    isPassed: (agent: Agent) => boolean,
  ): Agent | 'no agent' | 'only passed over' {
    const aside: { readonly heap: Heap<Place>; readonly place: Place }[] = [];
    let found: Agent | undefined;
    while (found === undefined) {
      const heap = leastLoaded(heaps);
      const place = heap?.pop();
      if (heap === undefined || place === undefined) break;
      const { worker } = place;
      if (worker.free === 0) continue;
      if (place.load !== worker.load) {
        // Meanwhile it got a task of another group. Loads only rise, so adding it again with its new load keeps the
        // order correct.
        heap.push({ worker, load: worker.load });
        continue;
      }
      if (isPassed(worker.agent)) {
        aside.push({ heap, place });
        continue;
      }
      if (!mayWait && worker.load >= worker.agent.concurrency) {
        // It gets no later task either, because then no handler would ever be free.
        this.#free -= worker.free;
        worker.free = 0;
        continue;
      }
      worker.load += 1;
      worker.free -= 1;
      this.#free -= 1;
      if (worker.free > 0) heap.push({ worker, load: worker.load });
      found = worker.agent;
    }
    for (const { heap, place } of aside) heap.push(place);
    return found ?? (aside.length > 0 ? 'only passed over' : 'no agent');
  }
}

/** The heap whose first agent has the lowest load. */
function leastLoaded(heaps: readonly Heap<Place>[]): Heap<Place> | undefined {
  let least: Heap<Place> | undefined;
  for (const heap of heaps)
    if (heap.first !== undefined && (least?.first === undefined || isLessLoaded(heap.first, least.first))) least = heap;
  return least;
}

/** Compares loads by cross multiplication, to avoid rounding. */
function isLessLoaded(a: Place, b: Place): boolean {
  const difference = a.load * b.worker.agent.concurrency - b.load * a.worker.agent.concurrency;
  if (difference !== 0) return difference < 0;
  if (a.worker.agent.weight !== b.worker.agent.weight) return a.worker.agent.weight > b.worker.agent.weight;
  return a.worker.agent.id < b.worker.agent.id;
}

/**
 * True if the task avoids this agent because it lost the task before. That holds for a limited time, and only while
 * another agent that is up could take the task. Without the time limit, a task could wait forever for an agent that
 * never claims work.
 */
function isPassedOver(task: StoredTask, agent: Agent, ts: number, takers: () => Iterable<AgentId>): boolean {
  if (ts >= task.exclusionEndsTs || !task.excluded.includes(agent.id)) return false;
  for (const id of takers()) if (!task.excluded.includes(id)) return true;
  return false;
}

/**
 * Whether an assignment is valid when it is applied, whatever the leader knew when it proposed it. Only the leader
 * knows which types an agent takes, so from version 2 on, it alone decides whether a task avoids the agent.
 */
export function mayAssign(
  { version, registry, ts }: Pick<TaskMachine, 'version' | 'registry' | 'ts'>,
  task: StoredTask,
  agent: Agent,
  generation: number,
): boolean {
  return (
    task.state === 'pending' &&
    ts >= task.notBeforeTs &&
    (task.deadlineTs === undefined || task.deadlineTs > ts) &&
    task.attempt < task.maxAttempts &&
    agent.state === 'up' &&
    agent.generation === generation &&
    agent.load < capacityOf(agent) &&
    registry.satisfies(agent.id, task.requires, task.swarm) &&
    (version >= 2 || !isPassedOver(task, agent, ts, () => registry.able(task.requires, task.swarm)))
  );
}
