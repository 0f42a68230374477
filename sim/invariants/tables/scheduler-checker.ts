import { defined } from '../../../src/core/assert.ts';
import type { AgentId, TaskId } from '../../../src/core/ids.ts';
import type { Random } from '../../../src/core/random.ts';
import type { Agent } from '../../../src/registry/agent.ts';
import type { Command } from '../../../src/state/commands.ts';
import { ClusterState } from '../../../src/state/state.ts';
import { hasWork } from '../../../src/tasks/candidates.ts';
import type { Assignment } from '../../../src/tasks/choices.ts';
import type { StateEvent } from '../../../src/tasks/events.ts';
import { hasOutage } from '../../../src/tasks/gates/outage.ts';
import type { QueueSettings } from '../../../src/tasks/queues.ts';
import { SchedulerMemory } from '../../../src/tasks/scheduler-memory.ts';
import { knownBreakersOf, schedule } from '../../../src/tasks/scheduler.ts';
import type { StoredTask } from '../../../src/tasks/stored-task.ts';
import type { Task } from '../../../src/tasks/task.ts';
import { hold } from '../../violation.ts';
import { drawClaims, SchedulerModel, readyTasks } from './scheduler-model.ts';

/** Up to so many unfinished tasks, no limit on the cost of a round changes its choices. */
export const maxJudged = 60;
/** A score compares so many agents. */
const maxScored = 16;
/** The shortest time without a task after which a score lets an agent be probed. */
const probeMs = 30_000;

const right = 'choices-are-right';
const complete = 'no-pair-is-left';

const reportOf = ({ generation }: Agent) => ({
  load: generation % 7,
  latencyMs: 1 + 300 * (generation % 5),
  successRate: 1 - (generation % 3) / 10,
});

const taskOf = ({ tasks }: ClusterState, id: TaskId): StoredTask => defined(tasks.record(id), 'the scheduler chooses tasks that exist');

const isFirstOfLane = (task: StoredTask, ready: readonly StoredTask[]): boolean =>
  ready.find(({ signature, priority }) => signature === task.signature && priority === task.priority) === task;

/** A task past its deadline keeps its place in its lane until a `Tick` ends it. */
const overdueTasks = ({ tasks, ts }: ClusterState): readonly StoredTask[] =>
  [...tasks].filter(({ state, deadlineTs }) => state === 'pending' && (deadlineTs ?? Infinity) <= ts);

/**
 * Runs the scheduler with drawn claims, and judges each choice by docs/guide/queues.md, "Which task is next" and
 * "Strategies". A world's log can't show a wrong choice, because claims and assignments in flight are not in it.
 */
export class SchedulerChecker {
  readonly #random: Random;
  readonly #memory = new SchedulerMemory(reportOf);
  /** That of a second scheduler, which groups its choices as in production. */
  readonly #groupingMemory = new SchedulerMemory(reportOf);
  /** The number of each agent's last start, and its tasks / weight. */
  readonly #given = new Map<AgentId, { readonly turn: number; readonly share: number }>();
  /** The share at which an agent last got a task of each kind. */
  readonly #levels = new Map<string, number>();
  /** The number of the last trial, by queue and type. */
  readonly #trials = new Map<string, Map<string, number>>();
  /** The agents at which an attempt has failed. They may yield to others. */
  readonly #failed = new Set<AgentId>();
  /** By agent and type. Before the first start, the time of the first round stands for it. */
  readonly #lastStartTs = new Map<string, number>();
  #firstTs: number | undefined;
  readonly #aging = new PriorityAging();
  #starts = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  onApplied(events: readonly StateEvent[], { queues }: ClusterState): void {
    for (const memory of [this.#memory, this.#groupingMemory]) memory.onApplied(events, queues);
    for (const event of events)
      if (event.kind === 'agent' && (event.state === 'down' || event.state === 'gone')) this.#given.delete(event.agent);
      else if (event.kind === 'task' && event.reason === 'budget_raised') this.#aging.onReturn(event.task, event.ts);
      else if (event.kind === 'task' && event.ran?.outcome === 'failure') this.#failed.add(event.ran.agent);
  }

  /** Assigns all that can be assigned. `apply` must not move the state's time. */
  assignAll(state: ClusterState, apply: (command: Command) => void): void {
    this.#firstTs ??= state.ts;
    const claims = drawClaims(state, this.#random);
    const model = new SchedulerModel(state, claims);
    for (const assignment of this.#choose(state, new SchedulerModel(state, claims))) {
      const task = taskOf(state, assignment.task);
      const agent = defined(state.registry.get(assignment.agent), 'a chosen agent exists');
      const flaw = this.#flawOf(state, model, task, agent);
      hold(flaw === undefined, right, () => `${task.id} goes to ${agent.id}, but ${flaw}`);
      this.#count(state, task, agent);
      this.#aging.onStart(
        task,
        readyTasks(state).filter((other, _, all) => isFirstOfLane(other, [...overdueTasks(state), ...all]) && model.suits(other, agent)),
        state.ts,
      );
      model.give(task, agent.id);
      apply({ op: 'AssignTasks', assignments: [assignment], nodes: ['n1'], ...knownBreakersOf(state, [assignment]) });
      hold(task.state === 'assigned', right, () => `the state refuses to give ${task.id} to ${agent.id}`);
    }
    for (const task of model.ready()) {
      const [free] = model.freeFor(task);
      hold(free === undefined, complete, () => `${task.id} waits, although ${free?.id} is free for it`);
    }
  }

  /** Runs rounds until one stays below its limit. The choices of earlier ones are in flight. */
  #choose(state: ClusterState, model: SchedulerModel): readonly Assignment[] {
    const all: Assignment[] = [];
    for (let isFull = hasWork(state); isFull;) {
      const limit = 1 + this.#random.below(8);
      const inFlight = new Map(all.map(({ task, agent }) => [task, agent]));
      // Each choice is judged by those before it, so none may move up.
      const chosen = schedule(state, model.claims, state.ts, inFlight, limit, { memory: this.#memory, windowSize: 1 });
      checkGrouping(state, all, chosen, schedule(state, model.claims, state.ts, inFlight, limit, { memory: this.#groupingMemory }));
      hold(chosen.length <= limit, right, () => `a round of ${limit} has ${chosen.length} assignments`);
      for (const { task, agent } of chosen) model.give(taskOf(state, task), agent);
      isFull = all.push(...chosen) <= maxJudged && chosen.length === limit;
    }
    return all;
  }

  #flawOf(state: ClusterState, model: SchedulerModel, task: StoredTask, agent: Agent): string | undefined {
    const line = model.ready().filter(({ queue }) => queue === task.queue);
    if (!line.includes(task)) return 'it is not ready';
    if (!model.suits(task, agent) || model.lacksSlot(task, agent)) return 'that agent may not get it';
    const isEarlier = (other: StoredTask, at: number): boolean =>
      other !== task && (this.#byUrgency(state, other, task) || at - line.indexOf(task)) < 0;
    const earlier = line.filter(isEarlier).find((other) => model.isOwed(other, agent) || model.freeFor(other).length > 0);
    if (earlier !== undefined) return `${earlier.id} comes first`;
    if (model.agents.length > maxScored) return undefined;
    const { settings } = state.queues.of(task);
    const isScored = settings.strategy === 'adaptive' || settings.strategy === 'load-aware';
    if (isScored && state.ts >= (this.#lastStartTs.get(`${agent.id} ${task.type}`) ?? this.#firstTs ?? 0) + probeMs) return undefined;
    const rivals = model.freeFor(task).filter(({ id }) => settings.strategy === 'round-robin' || !this.#failed.has(id));
    const better = rivals.find((other) => this.#figureOf(other, settings) < this.#figureOf(agent, settings) - 1e-9);
    if (better !== undefined) return `${settings.strategy} prefers ${better.id}`;
    const turnOf = ({ id }: Agent): number => this.#given.get(id)?.turn ?? 0;
    const isTied = (other: Agent): boolean =>
      other.weight === agent.weight && this.#figureOf(other, settings) === this.#figureOf(agent, settings);
    const idler = rivals.find((other) => settings.strategy.startsWith('least-') && isTied(other) && turnOf(other) < turnOf(agent));
    return idler && `it is the turn of ${idler.id}`;
  }

  /** Negative only if `a` is certainly more urgent. */
  #byUrgency(state: ClusterState, a: StoredTask, b: StoredTask): number {
    const trialOf = ({ queue, type }: Task): number => this.#trials.get(queue)?.get(type) ?? 0;
    const triesOf = ({ attempt, extras }: Task): number => attempt + (extras?.trials ?? 0);
    if (hasOutage(state.queues.of(a))) return trialOf(a) - trialOf(b) || triesOf(a) - triesOf(b);
    if (a.signature === b.signature && a.priority === b.priority) return 0;
    return this.#aging.urgencyOf(state, b).most - this.#aging.urgencyOf(state, a).least;
  }

  /** The lowest wins. The strategies that learn may choose any agent. */
  #figureOf(agent: Agent, { strategy, weights }: QueueSettings): number {
    const { turn = 0, share = 0 } = this.#given.get(agent.id) ?? {};
    const { load, latencyMs, successRate } = reportOf(agent);
    return {
      'round-robin': turn,
      weighted: share,
      'least-connections': agent.load,
      'least-used': agent.load / agent.concurrency,
      'load-aware': (weights.load * load) / 10 + (weights.latency * latencyMs) / 1000 + weights.failures * (1 - successRate) * 10,
      adaptive: ((agent.load + 1) / agent.concurrency) * latencyMs,
      learned: 0,
      'q-learning': 0,
    }[strategy];
  }

  #count({ queues, ts }: ClusterState, task: StoredTask, { id, weight }: Agent): void {
    this.#lastStartTs.set(`${id} ${task.type}`, ts);
    const queue = queues.of(task);
    const turn = ++this.#starts;
    const share = this.#given.get(id)?.share ?? 0;
    const level = queue.settings.strategy === 'weighted' ? Math.max(share, this.#levels.get(task.signature) ?? 0) : undefined;
    if (level !== undefined) this.#levels.set(task.signature, level);
    this.#given.set(id, { turn, share: level === undefined ? share : level + 1 / weight });
    if (hasOutage(queue)) this.#trials.set(queue.name, new Map(this.#trials.get(queue.name)).set(task.type, turn));
    else this.#trials.delete(queue.name);
  }
}

const name = 'grouping-keeps-choices';

const textOf = (assignments: readonly Assignment[]): string => assignments.map(({ task, agent }) => `${task} to ${agent}`).join(', ');

/**
 * In production the scheduler reorders the choices of a round, to bring tasks together that are alike
 * (`src/tasks/choices.ts`). Each agent must get the same tasks as without that, tasks that are alike must keep their
 * order, and the state must accept the new order.
 */
function checkGrouping(
  state: ClusterState,
  inFlight: readonly Assignment[],
  chosen: readonly Assignment[],
  grouped: readonly Assignment[],
): void {
  const like = (model: Assignment, all: readonly Assignment[]): string =>
    textOf(
      all.filter(({ task, agent }) => agent === model.agent && state.tasks.record(task)?.shared === state.tasks.record(model.task)?.shared),
    );
  const isSame = grouped.length === chosen.length && chosen.every((model) => like(model, chosen) === like(model, grouped));
  hold(isSame, name, () => `the choices ${textOf(chosen)} have become ${textOf(grouped)}`);
  if (textOf(chosen) === textOf(grouped)) return;
  const copy = ClusterState.restore(state.snapshot(), state.limits);
  const assignments = [...inFlight, ...grouped];
  const command = { op: 'AssignTasks', assignments, nodes: ['n1'], ...knownBreakersOf(state, assignments) } as const;
  copy.apply(copy.index + 1, copy.ts, { session: 0, seq: 0, acked: 0, idempotencyKey: undefined, command }, []);
  const skipped = grouped.filter(({ task, agent }) => copy.tasks.get(task)?.agent !== agent);
  hold(skipped.length === 0, name, () => `of ${textOf(grouped)}, the state refuses ${textOf(skipped)}`);
}

interface Start extends Pick<StoredTask, 'queue' | 'signature' | 'priority'> {
  readonly ts: number;
  /** The tasks that could have started in its place. */
  readonly rivals: readonly string[];
}

/** A release may move a task to another lane. */
const placeOf = ({ id, signature }: StoredTask): string => id + signature;

/** Says by the starts so far how urgent a task has become (docs/guide/queues.md, "Which task is next"). */
class PriorityAging {
  readonly #starts: Start[] = [];
  readonly #returnedTs = new Map<string, number>();

  /** Lanes age, and not tasks. While a budget held this task back, a younger one may have reset its lane's clock. */
  onReturn(id: string, ts: number): void {
    this.#returnedTs.set(id, ts);
  }

  onStart({ queue, signature, priority }: StoredTask, rivals: readonly StoredTask[], ts: number): void {
    this.#starts.push({ queue, signature, priority, ts, rivals: rivals.map(placeOf) });
  }

  /** Bounds, because the scheduler notes an overtaking once a round, and only for the tasks that it sees. */
  urgencyOf({ queues, ts }: ClusterState, task: StoredTask): { readonly least: number; readonly most: number } {
    const { agingMs = 30_000 } = queues.of(task).settings;
    const own = this.#starts.findLast(({ signature, priority }) => signature === task.signature && priority === task.priority);
    const sinceTs = Math.max(task.notBeforeTs, own?.ts ?? 0);
    const higher = this.#starts.filter((start) => start.queue === task.queue && start.priority > task.priority && start.ts >= sinceTs);
    const presentTs = Math.max(sinceTs, this.#returnedTs.get(task.id) ?? 0);
    const certain =
      task.extras?.key === undefined ? higher.find((start) => start.ts > presentTs && start.rivals.includes(placeOf(task))) : undefined;
    const since = (start: Start | undefined): number =>
      start === undefined || agingMs === 0 ? task.priority : Math.min(9, task.priority + Math.floor((ts - start.ts) / agingMs));
    return { least: since(certain), most: since(higher[0]) };
  }
}
