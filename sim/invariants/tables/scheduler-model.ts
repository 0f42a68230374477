import type { AgentId } from '../../../src/core/ids.ts';
import { type Random, sample } from '../../../src/core/random.ts';
import { type Agent, isBroken } from '../../../src/registry/agent.ts';
import type { ClusterState } from '../../../src/state/state.ts';
import { isAble, isAgentClosed, isBackup, isForOther } from '../../../src/tasks/gates/agent.ts';
import { closedGates, roomIn } from '../../../src/tasks/gates/all.ts';
import { roomInBudget } from '../../../src/tasks/gates/batch-budget.ts';
import { handedLength, textsOf } from '../../../src/tasks/handed-texts.ts';
import { maxReturns } from '../../../src/tasks/limits.ts';
import { raceOf } from '../../../src/tasks/races.ts';
import { hasRested, restAt } from '../../../src/tasks/resting.ts';
import type { StoredTask } from '../../../src/tasks/stored-task.ts';
import { owningBatchOf, type Task } from '../../../src/tasks/task.ts';
import type { DemandEntry } from '../../../src/tasks/workers.ts';

/** Claims of most agents: for all types or some, with slots by type, or with a limit of text. */
export function drawClaims({ registry, tasks }: ClusterState, random: Random): ReadonlyMap<AgentId, DemandEntry> {
  const all = [...new Set([...tasks].map(({ type }) => type))];
  const draw = (): DemandEntry => {
    const slots = random.below(5);
    const types = sample(all, 1 + random.below(2), random);
    const kind = random.below(6);
    if (kind > 0) return { slots, types: kind === 1 ? new Set(types) : undefined, maxText: kind === 2 ? 1 + random.below(20) : undefined };
    return { slots: types.length + 1, types: undefined, byType: new Map([undefined, ...types].map((type) => [type, 1])) };
  };
  return new Map([...registry.all()].filter(() => random.below(4) > 0).map(({ id }) => [id, draw()]));
}

/**
 * Says which task may go to which agent, pair by pair, without the scheduler's lanes and pools (docs/guide/queues.md,
 * "Which task is next"). It asks the gates, which have invariants of their own.
 */
export class SchedulerModel {
  readonly claims: Map<AgentId, DemandEntry>;
  readonly agents: readonly Agent[];
  readonly #state: ClusterState;
  /** Agents for whose slot a task has waited. They may be refused work ahead of need. */
  readonly #awaited = new Set<Agent>();
  #starts = 0;

  constructor(state: ClusterState, claims: ReadonlyMap<AgentId, DemandEntry>) {
    this.#state = state;
    this.claims = new Map(claims);
    this.agents = [...state.registry.all()];
  }

  /** The ready tasks. Also notes for whose slots they wait. */
  ready(): readonly StoredTask[] {
    const ready = readyTasks(this.#state);
    for (const agent of this.agents)
      if (ready.some((task) => this.lacksSlot(task, agent) && this.suits(task, agent))) this.#awaited.add(agent);
    return ready;
  }

  /** True if nothing speaks against the pair, except perhaps `lacksSlot`. */
  suits(task: StoredTask, agent: Agent): boolean {
    const { slots = 0, types, byType } = this.claims.get(agent.id) ?? {};
    if (slots < 1 || types?.has(task.type) === false) return false;
    if (byType !== undefined && !byType.has(task.type) && !byType.has(undefined)) return false;
    return !isAgentClosed(this.#state, task, agent, this.#state.ts, true, this.#breakerApplies(task, agent)) && !this.#avoids(task, agent);
  }

  #breakerApplies(task: StoredTask, agent: Agent): boolean {
    if (!isBroken(agent)) return false;
    const counted = this.#state.version < 9 ? this.agents.filter(({ state }) => state === 'up') : this.#takersFor(task);
    return counted.filter(isBroken).length <= counted.length / 2;
  }

  /** True if the task would come ahead of need, and may not. */
  lacksSlot(task: Task, { load, concurrency }: Agent): boolean {
    const state = this.#state;
    if (load < concurrency) return false;
    if (roomInBudget(state, task) < Infinity) return true;
    return task.extras?.key !== undefined || task.releases >= maxReturns / 2 || roomIn(state, state.queues.of(task), state.ts) < Infinity;
  }

  /** The same, and the scheduler has no leeway: only it knows whether another agent is between two tasks. */
  isOwed(task: StoredTask, agent: Agent): boolean {
    if (this.#mayBeSpared(task, agent) || this.#mayWaitForBudget(task)) return false;
    return this.suits(task, agent) && !(isDistrusted(task, agent) && this.#takersFor(task).some((other) => isBetter(task, other, agent)));
  }

  /** The agents beside which the task must not wait. */
  freeFor(task: StoredTask): readonly Agent[] {
    return this.agents.filter((agent) => !this.#awaited.has(agent) && this.isOwed(task, agent));
  }

  /** Takes the task off the agent's claim. A drawn claim has one slot for each type that it counts. */
  give(task: Task, agent: AgentId): void {
    this.#starts++;
    const { slots = 0, types, byType, maxText } = this.claims.get(agent) ?? {};
    const textLeft = maxText === undefined ? undefined : maxText - handedLength(textsOf(task, this.#state));
    const rest = byType && new Map(byType);
    if (rest?.delete(task.type) === false) rest.delete(undefined);
    this.claims.set(agent, { slots: (textLeft ?? 1) > 0 ? slots - 1 : 0, types, byType: rest, maxText: textLeft });
  }

  /**
   * True if the budget of its batch may end the task's lane: a round counts all starts of a batch alike, and stops at
   * the first task that the budget holds back.
   */
  #mayWaitForBudget(task: StoredTask): boolean {
    const state = this.#state;
    const isOfBatch = (other: Task): boolean => owningBatchOf(other) === owningBatchOf(task);
    if (roomInBudget(state, task) === Infinity) return false;
    const isHeldBack = (other: Task): boolean => other.state === 'pending' && roomInBudget(state, other) <= this.#starts;
    return [...state.tasks].some((other) => isOfBatch(other) && isHeldBack(other));
  }

  /** True if the agent could answer for another runner of a race with `agree`, and another agent for this runner. */
  #mayBeSpared(task: StoredTask, agent: Agent): boolean {
    const { agree, race = [] } = raceOf(this.#state, task)?.extras ?? {};
    if (agree === undefined || race.filter((each) => agent.capabilities.includes(each)).length < 2) return false;
    return this.#takersFor(task).some(({ id }) => id !== agent.id);
  }

  #avoids(task: StoredTask, agent: Agent): boolean {
    const { ts } = this.#state;
    const others = task.excluded.includes(agent.id) ? this.#takersFor(task).filter(({ id }) => !task.excluded.includes(id)) : [];
    const isAtWork = (other: Agent): boolean =>
      other.load > 0 || restAt(this.#state, other, ts) !== undefined || (this.claims.get(other.id)?.slots ?? 0) > 0;
    return others.length > 0 && (ts < task.exclusionEndsTs || (isDistrusted(task, agent) && others.every(isAtWork)));
  }

  /** The agents that could take the task. */
  #takersFor(task: StoredTask): readonly Agent[] {
    const state = this.#state;
    return this.agents.filter((other) => {
      const claim = this.claims.get(other.id);
      const asks =
        claim === undefined ? other.soft === true || other.load > 0 || hasRested(state, other) : claim.types?.has(task.type) !== false;
      const mayTake =
        other.state === 'up' && !isBackup(state, other) && isAble(state, task, other) && !isForOther(state, task, other, state.ts);
      return asks && mayTake;
    });
  }
}

const isDistrusted = ({ excluded, attempt, maxAttempts, extras }: Task, { id, breaker }: Agent): boolean =>
  excluded.includes(id) &&
  breaker !== undefined &&
  (breaker.trialTs !== undefined || attempt - (extras?.attemptsBefore ?? 0) === maxAttempts - 1);

const isBetter = ({ excluded }: Task, other: Agent, agent: Agent): boolean =>
  !excluded.includes(other.id) || (other.breaker?.failures ?? 0) < (agent.breaker?.failures ?? 0);

/** The tasks with open gates, longest due first. Of those with one key and of one kind, only the first counts. */
export function readyTasks(state: ClusterState): readonly StoredTask[] {
  const open = [...state.tasks]
    .filter((task) => task.state === 'pending' && closedGates(state, task, undefined, state.ts).length === 0)
    .toSorted((a, b) => a.notBeforeTs - b.notBeforeTs);
  return open.filter(
    (task) =>
      (task.deadlineTs ?? Infinity) > state.ts && (task.extras?.key === undefined || open.find((each) => isAlike(each, task)) === task),
  );
}

const isAlike = (a: StoredTask, b: StoredTask): boolean =>
  a.signature === b.signature &&
  a.priority === b.priority &&
  a.extras?.key === b.extras?.key &&
  (a.extras?.inOrder === true) === (b.extras?.inOrder === true);
