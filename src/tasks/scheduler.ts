import type { AgentId } from '../core/ids.ts';
import { versionWith } from '../core/state-rules.ts';
import { type Agent, isBroken } from '../registry/agent.ts';
import { isPassedOver, waitsForOther } from './avoidance.ts';
import { candidateGroups } from './candidates.ts';
import { type Assignment, Choices } from './choices.ts';
import { roomAt } from './gates/agent.ts';
import { closedGates, roomIn } from './gates/all.ts';
import { roomInBudget } from './gates/batch-budget.ts';
import type { GateTables } from './gates/gate.ts';
import { hasOutage } from './gates/outage.ts';
import { Heap } from './heap.ts';
import { keyOf } from './key-lines.ts';
import { maxReturns } from './limits.ts';
import type { PendingGroup } from './open-groups.ts';
import type { PendingView } from './pending-tasks.ts';
import { type FreeAgent, Pool } from './pool.ts';
import type { Queue } from './queues.ts';
import { RunnerSpread } from './runner-spread.ts';
import { areSiblings, type Run } from './runs.ts';
import { type QueueTurns, SchedulerMemory } from './scheduler-memory.ts';
import type { StoredTask } from './stored-task.ts';
import { strategies } from './strategies/all.ts';
import { hasFreeSlot, type Strategy } from './strategies/strategy.ts';
import { byTurn, isSuspect, lastAttemptOf, owningBatchOf, type Task } from './task.ts';
import { hasSlot, takeSlot } from './typed-slots.ts';
import { type Demand, type RoundFacts, Workers } from './workers.ts';

/**
 * Limit of tasks in one lane that one call skips because they avoid every free agent. The agent that lost so many gets
 * the next ones after all, unless they distrust it: otherwise it would be idle, whatever waits behind them.
 */
const maxPassedOver = 64;
/** Limit of the tasks with attempts in one lane that the search for a trial looks at. */
const maxTried = 1000;
/** A task that was returned so often no longer comes ahead of need. Otherwise it could be dead without having begun. */
const maxReturnsAhead = maxReturns / 2;

/**
 * Limit of the tasks that one call skips because their key is about to be taken. Each of thousands of keys may have 64
 * in the lanes. Beyond it, a lane ends at such a task. They leave the lanes when the assignments are applied.
 */
const maxSkipped = 2 ** 14;
/** A skip takes as long as so many lookups. */
const lookupsPerSkip = 32;
/** With more lanes for each agent that asks, it is cheaper to find out first which types the agents accept. */
const lanesPerAgent = 4;
/** Limit of the chosen agents that are examined for each waiting lane. With more, the lane counts as overtaken. */
const maxRivals = 16;

/** A queue with open gates and ready tasks. */
interface Line {
  readonly queue: Queue;
  readonly turns: QueueTurns;
  readonly heads: Heap<Head>;
  readonly groups: PendingGroup[];
  /** How many more tasks may start; Infinity if there is no limit. */
  room: number;
  /** The highest priority of the tasks that this round has chosen. */
  highest: number;
  /** The same for each agent that has got one. */
  readonly highestAt: Map<Agent, number>;
}

/** The first task of a lane, and those behind it. */
interface Head {
  readonly task: StoredTask;
  readonly urgency: number;
  readonly lane: Lane;
}

interface Lane {
  readonly rest: Iterator<StoredTask, void>;
  readonly group: GroupAgents;
  passedOver: number;
}

interface GroupAgents {
  readonly pending: PendingGroup;
  /** Looked up when the first task of the group has its turn. */
  pools?: readonly Pool[];
  /** Built when a task of the group meets an agent that lost it. */
  takers?: readonly AgentId[];
}

/**
 * Chooses at most `limit` assignments from the leader's current knowledge; `apply` checks each again. Queues take turns
 * by their weights. Within a queue, tasks are taken by priority, which rises while they are overtaken, and then by
 * how long they have been due. The queue's strategy chooses the agent.
 *
 * The cost depends on the number of suitable agents with open claims, of kinds of tasks that they could start, and on
 * `limit`. It doesn't depend on the number of tasks.
 */
export function schedule(
  work: GateTables,
  demand: Demand,
  ts: number,
  inFlight: RoundFacts['inFlight'],
  limit: number,
  {
    memory = new SchedulerMemory(),
    pending = work.tasks.pending,
    windowSize,
  }: { memory?: SchedulerMemory; pending?: PendingView; windowSize?: number } = {},
): Assignment[] {
  if (demand.size === 0) return [];
  // A round for new tasks alone doesn't see the tasks for which agents are reserved.
  if (pending === work.tasks.pending && memory.reserved.size > 0) memory.reserved.clear();
  const examined = candidateGroups(pending, { work, demand, ts });
  return new Round({ work, demand, ts, inFlight, memory }, examined, new Choices(windowSize)).choose(limit);
}

/** One call of `schedule`. */
class Round {
  readonly #facts: RoundFacts;
  readonly #workers: Workers;
  readonly #lines = new Map<string, Line>();
  /** The keys that assignments in flight or of this round will take. */
  readonly #takenKeys = new Set<string>();
  /** How many tasks of each batch with a budget they will start. */
  readonly #budgetedStarts = new Map<string | undefined, number>();
  #coming: Map<string, number> | undefined;
  #skipped = 0;
  readonly #chosen: Choices;
  readonly #spread: RunnerSpread;

  constructor(facts: RoundFacts, groups: readonly PendingGroup[], chosen: Choices) {
    this.#facts = facts;
    this.#chosen = chosen;
    this.#spread = new RunnerSpread(facts);
    this.#workers = new Workers(facts, new Set(groups.map(({ type }) => type)));
    const hasManyLanes = groups.reduce((sum, { lanes }) => sum + lanes.size, 0) > lanesPerAgent * facts.demand.size;
    for (const pending of groups) {
      const line = this.#lineOf(pending.queue);
      if (line.room < 1) continue;
      line.groups.push(pending);
      // A backlog of other types would slow down every round. One head is enough for the queue to count in `closeGaps`.
      if (hasManyLanes && line.heads.first !== undefined && !this.#workers.accept(pending.type)) continue;
      const group = { pending };
      for (const tasks of pending.lanes.values())
        this.#advance(line, { rest: hasOutage(line.queue) ? leastTriedFirst(tasks) : tasks[Symbol.iterator](), group, passedOver: 0 });
    }
  }

  choose(limit: number): Assignment[] {
    const chosen = this.#chosen;
    const lines = new Heap<Line>((a, b) => a.turns.pass < b.turns.pass);
    const waiting = [...this.#lines.values()].filter(({ heads }) => heads.first !== undefined);
    closeGaps(waiting);
    for (const line of waiting) lines.push(line);
    while (chosen.size < limit && !this.#workers.areFull && !(chosen.size > 0 && this.#workers.areSpent)) {
      const line = lines.pop();
      const head = line?.heads.pop();
      if (line === undefined || head === undefined) break;
      // With one lane and one agent, the next choices would all be the same.
      const isContested = this.#facts.demand.size > 1 || lines.first !== undefined || line.heads.first !== undefined;
      this.#serve(line, head, isContested ? 1 : limit - chosen.size);
      if (line.room >= 1 && line.heads.first !== undefined) lines.push(line);
    }
    for (const line of waiting)
      if (line.highest > 0)
        line.turns.aging.onOvertaken(line.groups, line.highest, this.#facts.ts, (group, first) => this.#hasLost(line, group, first));
    return chosen.all();
  }

  /** False if the more urgent tasks have only gone to agents for other work, and share no limit with this one. */
  #hasLost({ room, highestAt }: Line, group: PendingGroup, first: StoredTask): boolean {
    if (room < Infinity || first.extras?.key !== undefined || group.batch !== undefined || highestAt.size > maxRivals) return true;
    return [...highestAt].some(([agent, priority]) => priority > first.priority && this.#workers.takes(agent, group));
  }

  #lineOf(name: string): Line {
    const known = this.#lines.get(name);
    if (known !== undefined) return known;
    const { work, ts, memory } = this.#facts;
    const queue = work.queues.of({ queue: name });
    const room = roomIn(work, queue, ts);
    if (room < 1) memory.onClosed(queue, ts);
    const turns = memory.ofQueue(name);
    if (turns.trials.size > 0 && !hasOutage(queue)) turns.trials.clear();
    const line = {
      queue,
      turns,
      heads: new Heap(hasTurnBefore),
      groups: [],
      highest: 0,
      highestAt: new Map(),
      room: room < Infinity ? room - this.#comingIn(name) : room,
    };
    this.#lines.set(name, line);
    return line;
  }

  /** Number of the queue's assignments in flight. Also notes what else they take. Plain work needs none of this. */
  #comingIn(queue: string): number {
    if (this.#coming === undefined) {
      this.#coming = new Map();
      for (const [id, agent] of this.#facts.inFlight) {
        const task = this.#facts.work.tasks.get(id);
        if (task === undefined) continue;
        this.#coming.set(task.queue, (this.#coming.get(task.queue) ?? 0) + 1);
        this.#noteTaken(task, agent);
      }
    }
    return this.#coming.get(queue) ?? 0;
  }

  #noteTaken(task: Task, agent: AgentId): void {
    if (task.extras?.key !== undefined) this.#takenKeys.add(keyOf(task));
    if (isSuspect(task)) this.#workers.onSuspect(agent);
    const batch = this.#facts.work.batches.owning(task);
    if (batch?.budget !== undefined) this.#budgetedStarts.set(batch.id, (this.#budgetedStarts.get(batch.id) ?? 0) + 1);
  }

  #nextIn({ rest }: Lane): StoredTask | undefined {
    const { inFlight, ts } = this.#facts;
    for (let next = rest.next(); next.done !== true; next = rest.next()) {
      const task = next.value;
      if (inFlight.has(task.id) || (task.deadlineTs !== undefined && task.deadlineTs <= ts)) continue;
      return task;
    }
    return undefined;
  }

  /** Adds the lane's next task to the heads. */
  #advance({ queue, turns, heads }: Line, lane: Lane, task = this.#nextIn(lane)): void {
    if (task === undefined) return;
    const { ts } = this.#facts;
    const urgency = hasOutage(queue) ? trialUrgencyOf(task, turns) : turns.aging.urgencyOf(task, ts, queue.settings.agingMs);
    heads.push({ task, urgency, lane });
  }

  /** Chooses the agent for a task, and for up to `most` like it. The lane goes on unless no agent is free for it. */
  #serve(line: Line, { task, lane }: Head, most: number): void {
    const { work, ts } = this.#facts;
    const { group } = lane;
    const hasKey = task.extras?.key !== undefined;
    const affordableStarts = roomInBudget(work, task);
    const isBudgeted = affordableStarts < Infinity;
    if (hasKey || isSuspect(task) || isBudgeted) this.#comingIn(task.queue);
    if (isBudgeted && affordableStarts <= (this.#budgetedStarts.get(owningBatchOf(task)) ?? 0)) return;
    if (hasKey && this.#takenKeys.has(keyOf(task))) {
      this.#facts.memory.lookups += lookupsPerSkip;
      if (++this.#skipped <= maxSkipped) this.#advance(line, lane);
      return;
    }
    const needsSlot = hasKey || line.room < Infinity || task.releases >= maxReturnsAhead || isBudgeted;
    // `mayAssign` of version 1 would reject the next ones.
    const isLast = lane.passedOver === maxPassedOver;
    const mayAvoid = !isLast || work.version < versionWith.leaderAvoidsAgents;
    const takers = (): Iterable<AgentId> => (group.takers ??= this.#workers.takersFor(group.pending, task));
    const busy: FreeAgent[] = [];
    let wasAvoided = false;
    const chosen = this.#take(line, task, group, (worker) => {
      const { agent, byType } = worker;
      if (byType !== undefined && !hasSlot(byType, task.type)) return false;
      const isAvoided =
        !this.#workers.suits(agent, group.pending, task) ||
        (mayAvoid && isPassedOver(task, agent, ts, takers)) ||
        waitsForOther(this.#facts, task, agent, takers) ||
        this.#spread.avoids(task, agent, takers);
      wasAvoided ||= isAvoided;
      if (isAvoided || !needsSlot || worker.load < agent.concurrency) return !isAvoided;
      busy.push(worker);
      return false;
    });
    // They get no later task either, because then no slot would ever be free.
    if (chosen === undefined) for (const worker of busy) this.#workers.reserve(worker);
    if (chosen === undefined && (!wasAvoided || isLast)) return;
    if (chosen === undefined) {
      lane.passedOver++;
      this.#advance(line, lane);
      return;
    }
    const fillsSlot = needsSlot || isBroken(chosen.agent);
    this.#chosen.add(this.#slice(line, lane, task, chosen, fillsSlot || chosen.byType !== undefined ? 1 : most), chosen.agent, fillsSlot);
  }

  /** Returns a task with those like it that follow, as far as the chosen worker has room for them. */
  #slice(line: Line, lane: Lane, first: StoredTask, worker: FreeAgent, most: number): Run {
    const run: [StoredTask, ...StoredTask[]] = [first];
    let next = this.#nextIn(lane);
    for (; next !== undefined && run.length < most && worker.free > 0 && areSiblings(first, next); next = this.#nextIn(lane)) {
      worker.load++;
      worker.free--;
      this.#countStart(line, next, worker);
      run.push(next);
    }
    this.#advance(line, lane, next);
    return run;
  }

  /** Lets the queue's strategy choose among the agents that `accepts`, and counts the start. */
  #take(line: Line, task: StoredTask, group: GroupAgents, accepts: (worker: FreeAgent) => boolean): FreeAgent | undefined {
    const { memory, ts } = this.#facts;
    const { queue, turns } = line;
    const { strategy: name, weights } = queue.settings;
    const strategy: Strategy = strategies[name];
    const isScored = strategy.score !== undefined && (strategy.learns !== true || turns.guard.mayLearn);
    const knowledge = { weights, learning: memory.learning, reportOf: memory.reportOf };
    const mayProbe = isScored && memory.mayProbe(task.signature);
    const overdueMsOf = (worker: FreeAgent): number => {
      const overdueMs = worker.given.record.probeOverdueMs(task.type, ts);
      return mayProbe && hasFreeSlot(worker) ? overdueMs : -1;
    };
    // No strategy's score is negative, so the probe that is most overdue comes first.
    const score = (worker: FreeAgent): number => {
      const overdueMs = overdueMsOf(worker);
      return overdueMs < 0 ? (strategy.score?.(worker, task, knowledge) ?? 0) : -1 - overdueMs;
    };
    const pools = (group.pools ??= this.#workers.poolsFor(group.pending, task, name));
    return Pool.choose(pools, accepts, isScored ? score : undefined, (worker) => {
      if (isScored) memory.onScoredChoice(task.signature, overdueMsOf(worker) >= 0);
      this.#countStart(line, task, worker);
    });
  }

  #countStart(line: Line, task: StoredTask, worker: FreeAgent): void {
    const { memory } = this.#facts;
    const { queue, turns } = line;
    const { strategy: name, weight } = queue.settings;
    const strategy: Strategy = strategies[name];
    const { agent, byType } = worker;
    if (byType !== undefined) takeSlot(byType, task.type);
    const given = memory.ofAgent(agent.id);
    given.turn = ++memory.choices;
    given.activeTs = this.#facts.ts;
    given.record.onChosen(task.type, this.#facts.ts);
    if (name === 'weighted') {
      // An agent that is new, or was busy, starts level with the others that get such tasks.
      given.share = memory.levelled(task.signature, given.share) + 1 / agent.weight;
    }
    // A queue that comes back starts level with those that the agent has served: it has saved up no turns.
    given.level = Math.max(given.level, turns.pass);
    turns.pass = given.level + 1 / weight;
    if (strategy.learns === true) memory.onGuardedChoice(turns, task.id);
    if (hasOutage(queue)) memory.onTrial(turns, task.type);
    turns.aging.onStarted(task);
    line.highest = Math.max(line.highest, task.priority);
    if (task.priority > (line.highestAt.get(agent) ?? 0)) line.highestAt.set(agent, task.priority);
    line.room--;
    this.#workers.onChosen(worker, task);
    this.#spread.onChosen(task, agent.id);
    this.#noteTaken(task, agent.id);
  }
}

/**
 * Takes from queues the turns that they have saved up: while they had no work, or while other agents served the rest.
 * Each queue spans the passes from its last start to its next one. The spans of queues that take turns overlap. So all
 * queues below a gap move up together, and keep their places among each other.
 */
function closeGaps(lines: readonly Line[]): void {
  if (lines.length < 2) return;
  let lowest = Infinity;
  let shift = 0;
  for (const { queue, turns } of lines.toSorted((a, b) => b.turns.pass - a.turns.pass)) {
    if (lowest < Infinity) shift = Math.max(shift, lowest - turns.pass);
    turns.pass += shift;
    lowest = Math.min(lowest, turns.pass - 1 / queue.settings.weight);
  }
}

/** Its attempts, and the trials that cost it none. */
const triesOf = ({ attempt, extras }: Task): number => attempt + (extras?.trials ?? 0);

/** Trials go through the types in turn, and then by the fewest attempts, so that one good task soon ends the outage. */
const trialUrgencyOf = (task: Task, { trials }: QueueTurns): number => -(trials.get(task.type) ?? 0) - triesOf(task) / (triesOf(task) + 1);

/** A lane in the order of trials. It ends after `maxTried` tasks that have had an attempt. */
function* leastTriedFirst(tasks: Iterable<StoredTask>): Generator<StoredTask, void> {
  const tried: StoredTask[] = [];
  for (const task of tasks) {
    if (triesOf(task) === 0) yield task;
    else if (tried.push(task) === maxTried) break;
  }
  yield* tried.toSorted((a, b) => triesOf(a) - triesOf(b));
}

/** The order within a lane is the same: the task that has been due longest comes first. */
const hasTurnBefore = (a: Head, b: Head): boolean => (a.urgency === b.urgency ? byTurn(a.task, b.task) < 0 : a.urgency > b.urgency);

/** The field of `AssignTasks` that names the chosen agents with an open breaker. */
export function knownBreakersOf(
  { version, registry }: GateTables,
  assignments: readonly Assignment[],
): { readonly knownBreakers?: readonly AgentId[] } {
  if (registry.broken === 0 || version < versionWith.breakersByTask) return {};
  const knownBreakers = [...new Set(assignments.map(({ agent }) => agent))].filter((id) => {
    const agent = registry.get(id);
    return agent !== undefined && isBroken(agent);
  });
  return knownBreakers.length === 0 ? {} : { knownBreakers };
}

/**
 * Whether an assignment is valid when it is applied, whatever the leader knew when it proposed it. Only the leader
 * knows which types an agent takes, so from version 2 on, it alone decides whether a task avoids the agent.
 */
export function mayAssign(
  context: GateTables & { readonly ts: number },
  task: StoredTask,
  agent: Agent,
  generation: number,
  breakerApplies?: boolean,
): boolean {
  const { version, registry, ts } = context;
  return (
    task.state === 'pending' &&
    (task.deadlineTs === undefined || task.deadlineTs > ts) &&
    task.attempt < lastAttemptOf(task) &&
    agent.generation === generation &&
    closedGates(context, task, agent, ts, breakerApplies).length === 0 &&
    (version >= versionWith.leaderAvoidsAgents || !isPassedOver(task, agent, ts, () => registry.able(task.requires, task.swarm)))
  );
}

/**
 * How many tasks like this one may be assigned together, if `mayAssign` holds for it. A queue with a limit counts each
 * start before it allows the next.
 */
export const assignableOf = (context: GateTables & { readonly ts: number }, task: Task, agent: Agent, breakerApplies: boolean): number =>
  roomIn(context, context.queues.of(task), context.ts) < Infinity
    ? 1
    : Math.min(roomAt(context, agent, context.ts, true, breakerApplies), roomInBudget(context, task));
