import { defined } from '../../src/core/assert.ts';
import { type AgentId, type LogIndex, type TaskId, taskId } from '../../src/core/ids.ts';
import type { AgentState, AgentProfile } from '../../src/registry/agent.ts';
import type { Heir } from '../../src/registry/seats.ts';
import { type Command, type CommandOf, submissionsIn as namedIn } from '../../src/state/commands.ts';
import type { ClusterState } from '../../src/state/state.ts';
import { queuedFields, type Submission } from '../../src/state/work-fields.ts';
import type { StateEvent } from '../../src/tasks/events.ts';
import { defaultSettings, type QueueSettings } from '../../src/tasks/queues.ts';
import type { Rule } from '../../src/tasks/rule.ts';
import type { TaskOptions } from '../../src/tasks/task-options.ts';
import { indexOfFence, isFailure, isHeld, isTerminal, type TaskState } from '../../src/tasks/task.ts';
import { RestModel } from './rest-model.ts';
import { StepModel, type StepState, isWrite, millionths } from './step-model.ts';

export type EventOf<Kind extends StateEvent['kind']> = Extract<StateEvent, { readonly kind: Kind }>;

/** The settings of a task as of its submission: its own, or else its queue's. */
interface Terms extends Pick<Submission, 'requires' | 'swarm' | 'priority' | 'maxAttempts' | 'backoff'> {
  readonly queue: string;
  readonly dueTs: number;
  readonly attemptTimeoutMs: number | undefined;
}

/** A task as its queue sees it. */
export interface QueuedTask {
  readonly id: TaskId;
  readonly queue: string;
  /** Rises with every task. */
  readonly number: number;
  readonly stepState: StepState;
  readonly submission: Submission;
  /** The runners that its race has got since its last retry. */
  runners: number;
  options: TaskOptions;
  terms: Terms;
  readonly waitsFor: Set<TaskId>;
  isApproved: boolean;
  /** An agent has once released it to another. */
  wasPassed: boolean;
  /** Its newest event. */
  last: EventOf<'task'>;
  /** Since its newest assignment: what its agent has said, and the usage in millionths. */
  attempt: { isReceived: boolean; hasBegun: boolean; hasLastReport: boolean; readonly used: Map<string, number> };
  /** Attempts that were taken back: before they began, and after. */
  returns: { unbegun: number; begun: number };
}

export interface ModelledQueue {
  settings: QueueSettings;
  isPaused: boolean;
  /** When its rate was set, and the times of its starts since. */
  rate: { readonly sinceTs: number; readonly starts: number[] };
  /** Millionths by unit, in the period that contains `ts`. */
  spent: { readonly ts: number; readonly amounts: Map<string, number> };
  readonly streak: Streak;
}

export interface ModelledAgent {
  readonly registration: AgentProfile;
  readonly generation: number;
  state: AgentState;
  readonly streak: Streak;
  /** The entry of its last counted failure. */
  failedAt: LogIndex;
}

/** Failures in a row. `trialTs` is set once they are too many: nothing may start before it. */
interface Streak {
  count: number;
  lastTask: TaskId | undefined;
  trialTs: number | undefined;
  /** When the outage of a queue began to spare attempts. */
  sinceTs: number | undefined;
}

const noStreak = (): Streak => ({ count: 0, lastTask: undefined, trialTs: undefined, sinceTs: undefined });
const newAttempt = (): QueuedTask['attempt'] => ({ isReceived: false, hasBegun: false, hasLastReport: false, used: new Map() });
const losses: ReadonlySet<unknown> = new Set(['lease_expired', 'agent_down', 'agent_replaced']);

/**
 * The layer of `TaskModel` for queues, gates, attempts, agents and seats, by the rules in docs/guide. It is
 * kept from commands and events, and uses no code of the gates. From the state it takes only the version, the settings
 * of queues, and which tasks were removed.
 */
export class QueueModel {
  version = 0;
  /** Index of the first command at state version 6. */
  upgradedAt = Infinity;
  rules: readonly Rule[] = [];
  /** Without those that were dropped. */
  readonly tasks = new Map<TaskId, QueuedTask>();
  readonly live = new Set<QueuedTask>();
  readonly stepModel = new StepModel();
  readonly agents = new Map<AgentId, ModelledAgent>();
  readonly rests = new RestModel();
  readonly seats = new Map<string, EventOf<'seat'> & { readonly generation: number | undefined }>();
  readonly heirs = new Map<string, readonly Heir[]>();
  readonly #queues = new Map<string, ModelledQueue>();
  readonly #scheduled = new Map<string, Submission>();
  #created = 0;
  /** Those of the present command. */
  #knownBreakers: readonly string[] = [];

  queue(name: string): ModelledQueue {
    return this.#queues.getOrInsertComputed(name, () => ({
      settings: defaultSettings,
      isPaused: false,
      rate: { sinceTs: 0, starts: [] },
      spent: { ts: 0, amounts: new Map() },
      streak: noStreak(),
    }));
  }

  /** The unfinished tasks of a queue in such a state. */
  liveIn(queue: string, is: (state: TaskState) => boolean): readonly QueuedTask[] {
    return [...this.live].filter((task) => task.queue === queue && is(task.last.state));
  }

  heldBy(agent: AgentId): number {
    return [...this.live].filter(({ last }) => last.agent === agent && isHeld(last.state)).length;
  }

  /** Each unit of the queue's budget at `ts`, in millionths. */
  accounts(name: string, ts: number): readonly { unit: string; limit: number; reserve: number; spent: number }[] {
    const { settings, spent } = this.queue(name);
    const { perMs = Infinity, units = {} } = settings.budget ?? {};
    const isCurrent = Math.floor(ts / perMs) === Math.floor(spent.ts / perMs);
    return Object.entries(units).map(([unit, { limit, reserve = limit / 20 }]) => ({
      unit,
      limit: millionths(limit),
      reserve: millionths(Math.min(reserve, limit)),
      spent: isCurrent ? (spent.amounts.get(unit) ?? 0) : 0,
    }));
  }

  /** The time before which the agent's breaker lets nothing through; undefined if it is closed or may be ignored. */
  trialTsOf({ streak, registration }: ModelledAgent, task: QueuedTask): number | undefined {
    if (streak.trialTs === undefined) return undefined;
    const up = [...this.agents.values()].filter(({ state }) => state === 'up');
    const sound = up.filter((agent) => agent.streak.trialTs === undefined);
    if (this.version < 9) return 2 * sound.length < up.length ? undefined : streak.trialTs;
    // The leader's choices depend on types that the log lacks, so `SchedulerModel` checks those.
    if (this.#knownBreakers.includes(registration.agent)) return undefined;
    const mayBeForOne = task.wasPassed || task.options.to !== undefined || task.stepState.checkpoint?.stay === true;
    const peers = mayBeForOne ? [] : sound.filter((other) => isPlainTwin(other.registration, registration));
    return peers.length < up.length - sound.length ? undefined : streak.trialTs;
  }

  /** Takes an accepted command, before its events. */
  onCommand(command: Command, { version, queues, tasks: kept, ts, index }: ClusterState): void {
    this.version = version;
    this.#knownBreakers = command.op === 'AssignTasks' ? (command.knownBreakers ?? []) : [];
    if (version >= 6) this.upgradedAt = Math.min(this.upgradedAt, index);
    this.stepModel.onCommand(command, { ts, version }, (task) => kept.get(task));
    if (command.op === 'PutQueue') {
      const queue = this.queue(command.queue);
      const { settings } = queues.of(command);
      if (JSON.stringify(settings.rate) !== JSON.stringify(queue.settings.rate)) queue.rate = { sinceTs: ts, starts: [] };
      const { perMs = Infinity } = queue.settings.budget ?? {};
      const hasEnded = Math.floor(ts / perMs) > Math.floor(queue.spent.ts / perMs);
      if (version >= 5 && hasEnded && settings.budget?.perMs === undefined) queue.spent.amounts.clear();
      queue.settings = settings;
      queue.isPaused = command.paused ?? queue.isPaused;
    } else if (command.op === 'DeleteQueue') this.#queues.delete(command.queue);
    // Before version 3, no event tells of it.
    else if (command.op === 'PurgeTask' && version < 3) this.tasks.delete(command.task);
    else if (command.op === 'RetryTask') this.#onRetried(this.#task(command.task), kept);
    else if (command.op === 'WakeAgent') this.rests.onWoken(defined(this.agents.get(command.agent), 'it has registered').registration);
    else if (command.op === 'RegisterAgent' && (command.resumes ?? -1) !== this.agents.get(command.agent)?.generation)
      this.rests.onRestart(command.agent);
    else if (command.op === 'NameHeirs') this.heirs.set(command.group, command.heirs);
    else if (command.op === 'PutRoutes') this.rules = command.rules;
    else if (command.op === 'PutSchedule') {
      const { name, overlap, tasks } = command;
      const task = defined(tasks[0], 'a schedule has a task');
      this.#scheduled.set(
        name,
        overlap === 'queue' ? { ...task, options: { key: `schedule:${name}`, ...task.options, inOrder: true } } : task,
      );
    } else if (command.op === 'OpenGate' && command.open) {
      const task = this.#task(command.task);
      if (command.gate === 'after') this.#passOver(task);
      else task.isApproved = true;
    } else if (command.op === 'ReceiveTasks') for (const { task } of command.tasks) this.#task(task).attempt.isReceived = true;
    else if (isWrite(command)) {
      const task = this.#task(command.task);
      const isLast = command.op === 'WaitTask' || command.op === 'SuspendTask';
      if (task.last.fence === command.fence && (isLast || command.usage !== undefined))
        this.#onUsage(task, command.usage ?? {}, isLast, ts);
    } else if ('usage' in command && command.usage !== undefined)
      this.#onUsage(this.#task(command.task), command.usage, command.op !== 'ReportUsage', ts);
    else if (isRest(command)) this.#onUsage(this.#task(command.task), {}, true, ts);
  }

  onEvent(event: StateEvent, command: Command): void {
    if (event.kind === 'task') this.#onTask(event, command);
    else if (event.kind === 'step') this.stepModel.onStep(event);
    else if (event.kind === 'agent') this.#onAgent(event, command);
    else if (event.kind === 'seat') {
      const holder = event.holder === undefined ? undefined : this.agents.get(event.holder);
      this.seats.set(event.group, { ...event, generation: holder?.generation });
      // A person who moves the seat to an agent vouches for it. From version 9 on, so does the end of its open time.
      const isForgiven = command.op === 'MoveSeat' || (this.version >= 9 && event.ts >= (holder?.streak.trialTs ?? Infinity));
      if (isForgiven && holder?.streak.trialTs !== undefined) Object.assign(holder.streak, noStreak());
    } else if (event.kind === 'queue' && event.change === 'dropped') this.tasks.delete(taskId(event.task ?? ''));
  }

  /** A new task may have the id of a removed one, as a row has that returns from the history. */
  forgetNamesake({ task, reason }: EventOf<'task'>): void {
    if (reason !== 'retried' && isTerminal(this.tasks.get(task)?.last.state ?? 'pending')) this.tasks.delete(task);
  }

  /** The ends of a command reach their successors after it. A gate that has opened stays open. */
  afterCommand(): void {
    for (const { waitsFor, options } of this.live) {
      for (const id of waitsFor) {
        const state = this.tasks.get(id)?.last.state ?? 'blocked';
        if (state === 'succeeded' || (isTerminal(state) && options.afterFailure === 'run')) waitsFor.delete(id);
      }
    }
  }

  #passOver({ waitsFor, options: { after = [] } }: QueuedTask): void {
    const failed = after.filter((id) => isFailure(this.tasks.get(id)?.last.state ?? 'blocked'));
    for (const id of this.version >= 6 && failed.length > 0 ? failed : waitsFor) waitsFor.delete(id);
  }

  #task(id: TaskId): QueuedTask {
    return defined(this.tasks.get(id), 'a task that a command changes had an event');
  }

  #onAgent({ agent: id, state, generation }: EventOf<'agent'>, command: Command): void {
    const known = this.agents.get(id);
    if (state === 'gone') this.agents.delete(id);
    else if (command.op === 'RegisterAgent')
      this.agents.set(id, { registration: command, generation, state, streak: known?.streak ?? noStreak(), failedAt: 0 });
    else if (known !== undefined) known.state = state;
  }

  #onTask(event: EventOf<'task'>, command: Command): void {
    const stepState = this.stepModel.onEvent(event, command);
    const task = this.tasks.get(event.task) ?? this.#add(event, command, stepState);
    if (isHeld(task.last.state) && !isHeld(event.state)) this.#onLeft(task, event, command);
    if (event.state === 'assigned') this.#onAssigned(task, event);
    if (command.op === 'ReleaseTask' && command.to !== undefined) task.wasPassed = true;
    if (event.state === 'running') task.attempt.hasBegun = true;
    task.last = event;
    this.live[isTerminal(event.state) ? 'delete' : 'add'](task);
  }

  /** It forgets a failed predecessor that it has passed over, once that is removed. */
  #onRetried(task: QueuedTask, kept: ClusterState['tasks']): void {
    const isNamed = (id: TaskId): boolean =>
      this.version < 6 || task.waitsFor.has(id) || kept.get(id) !== undefined || this.tasks.get(id)?.last.state === 'succeeded';
    task.options = { ...task.options, after: task.options.after?.filter(isNamed) };
    this.#extendTimeout(task);
    task.runners = 0;
    task.isApproved = false;
    task.returns = { unbegun: 0, begun: 0 };
  }

  /** A retry gets the timeout of its queue if that is longer. */
  #extendTimeout(task: QueuedTask): void {
    const own = task.terms.attemptTimeoutMs;
    const usual = this.queue(task.queue).settings.task.attemptTimeoutMs ?? 0;
    task.terms = { ...task.terms, attemptTimeoutMs: own && Math.max(own, usual) };
  }

  #add(event: EventOf<'task'>, command: Command, stepState: StepState): QueuedTask {
    const submission = defined(
      command.op === 'FireSchedule'
        ? this.#scheduled.get(command.schedule)
        : command.op === 'Tick'
          ? (stepState.cleanUp?.submission ?? this.#nextRunner(event.task))
          : submissionsIn(command).find(({ task }) => task === event.task),
      'the first event of a task is of its submission',
    );
    const { parent } = stepState.link ?? stepState.cleanUp ?? {};
    const { options = {}, swarm = parent && this.#task(parent.id).terms.swarm } = submission;
    const task = {
      id: event.task,
      queue: event.queue,
      number: this.#created++,
      stepState,
      submission,
      runners: 0,
      options,
      terms: termsOf({ ...submission, swarm }, this.queue(event.queue).settings, event),
      waitsFor: new Set(options.after),
      isApproved: false,
      wasPassed: false,
      last: event,
      attempt: newAttempt(),
      returns: { unbegun: 0, begun: 0 },
    };
    if (command.op === 'ReviveRows') this.#extendTimeout(task);
    this.tasks.set(task.id, task);
    return task;
  }

  /** A runner is a copy of its race for the next capability. It names the predecessors that have ended. */
  #nextRunner(id: TaskId): Submission | undefined {
    const race = [...this.live].findLast((each) => each.options.race !== undefined && id.startsWith(`${each.id}.`));
    const capability = race?.options.race?.[race.runners++];
    if (race === undefined || capability === undefined) return undefined;
    const { requires, attemptTimeoutMs, ...terms } = race.terms;
    const after = race.options.after?.filter((before) => isTerminal(this.#task(before).last.state));
    const options = { attemptTimeoutMs, after, afterFailure: 'run' } as const;
    const start = { delayMs: 0, deadlineMs: undefined };
    return { ...race.submission, ...terms, ...start, task: id, requires: [...requires, capability], own: queuedFields, options };
  }

  #onAssigned(task: QueuedTask, { agent: id, ts }: EventOf<'task'>): void {
    const { rate, streak, settings } = this.queue(task.queue);
    const agent = id === undefined ? undefined : this.agents.get(id);
    task.attempt = newAttempt();
    if (settings.rate !== undefined) rate.starts.push(ts);
    if (streak.trialTs !== undefined) streak.trialTs = ts + settings.breaker.trialMs;
    if (agent === undefined) return;
    const isTrial = this.version >= 9 ? ts >= (agent.streak.trialTs ?? Infinity) : this.trialTsOf(agent, task) !== undefined;
    if (isTrial) agent.streak.trialTs = ts + settings.breaker.trialMs;
  }

  #onLeft(task: QueuedTask, event: EventOf<'task'>, command: Command): void {
    const { last, attempt } = task;
    if (event.attempt < last.attempt && event.state === 'pending' && !isRest(command))
      task.returns[attempt.hasBegun ? 'begun' : 'unbegun']++;
    if (event.reason === 'waiting') task.returns = { unbegun: 0, begun: 0 };
    const agent = last.agent === undefined ? undefined : this.agents.get(last.agent);
    if (this.version < 3 || agent === undefined) return;
    if (isRest(command) && last.state !== 'cancelling') this.rests.onRest(agent.registration, command.rest, event.ts);
    if ((attempt.hasBegun || isAnswer(command)) && !attempt.hasLastReport)
      this.#spend(task.queue, event.ts, (unit, reserve) => reserve - (attempt.used.get(unit) ?? 0));
    else if ((attempt.hasBegun || isAnswer(command)) && this.version >= 10 && Math.max(0, ...attempt.used.values()) > 0)
      this.#spend(task.queue, event.ts, (unit, reserve) => (attempt.used.has(unit) ? 0 : reserve));
    const queue = this.queue(task.queue);
    if (event.state === 'succeeded' || event.reason === 'waiting')
      for (const streak of [agent.streak, queue.streak]) Object.assign(streak, noStreak());
    const hasFailed =
      last.state !== 'cancelling' && (command.op === 'FailTask' ? command.retryable : command.op === 'Tick' || losses.has(event.reason));
    if (!hasFailed || agent.failedAt === event.index) return;
    if (losses.has(event.reason) && agent.streak.count > 0 && indexOfFence(last.fence) < agent.failedAt) return;
    agent.failedAt = event.index;
    const { failures, openMs, trialMs } = queue.settings.breaker;
    extend(agent.streak, task.id, failures, event.ts + openMs);
    if (this.version >= 7 && losses.has(event.reason) && event.state === 'pending' && event.attempt <= 1) return;
    const { count } = queue.streak;
    extend(queue.streak, task.id, 100, event.ts + trialMs);
    if (this.version >= 6 && queue.streak.count > Math.max(count, 99)) queue.streak.sinceTs ??= event.ts;
  }

  #onUsage({ queue, last, attempt }: QueuedTask, usage: Readonly<Record<string, number>>, isLast: boolean, ts: number): void {
    if (!isHeld(last.state)) return;
    const before = new Map(attempt.used);
    for (const [given, amount] of Object.entries(usage)) {
      const unit = this.version < 6 ? given : given.toLowerCase();
      attempt.used.set(unit, Math.max(before.get(unit) ?? 0, millionths(amount)));
    }
    attempt.hasLastReport = isLast;
    this.#spend(queue, ts, (unit) => (attempt.used.get(unit) ?? 0) - (before.get(unit) ?? 0));
  }

  #spend(name: string, ts: number, costOf: (unit: string, reserve: number) => number): void {
    const sums = this.accounts(name, ts).map(({ unit, reserve, spent }) => [unit, spent + Math.max(0, costOf(unit, reserve))] as const);
    if (sums.length > 0) this.queue(name).spent = { ts, amounts: new Map(sums) };
  }
}

function termsOf(submission: Submission, { task, requires, swarm }: QueueSettings, { queue, ts }: EventOf<'task'>): Terms {
  const sourceOf = (field: 'priority' | 'maxAttempts' | 'backoff') =>
    submission.own?.includes(field) === true || JSON.stringify(submission[field]) !== JSON.stringify(defaultSettings.task[field])
      ? submission
      : task;
  return {
    requires: [...submission.requires, ...requires],
    swarm: submission.swarm ?? swarm,
    priority: sourceOf('priority').priority,
    maxAttempts: sourceOf('maxAttempts').maxAttempts,
    backoff: sourceOf('backoff').backoff,
    queue,
    dueTs: ts + submission.delayMs,
    attemptTimeoutMs: submission.options?.attemptTimeoutMs ?? task.attemptTimeoutMs,
  };
}

/** True if the first agent can surely take all tasks that the second can: it has no role, and no token confines it. */
const isPlainTwin = (twin: AgentProfile, { capabilities, swarms, queues }: AgentProfile): boolean =>
  twin.role === undefined &&
  twin.swarms.length + swarms.length === 0 &&
  JSON.stringify([twin.capabilities, twin.queues]) === JSON.stringify([capabilities, queues]);

/** The same task counts once in a row. */
function extend(streak: Streak, task: TaskId, limit: number, trialTs: number): void {
  if (streak.lastTask !== task) streak.count++;
  streak.lastTask = task;
  if (streak.count >= limit) streak.trialTs ??= trialTs;
}

/** True for a command with which an agent reports the end of its work. */
export const isAnswer = ({ op }: Command): boolean => op === 'CompleteTask' || op === 'FailTask';

/** True for the release of an agent that can't work. */
export const isRest = (command: Command): command is CommandOf<'ReleaseTask'> & { readonly rest: object } =>
  command.op === 'ReleaseTask' && command.rest !== undefined;

/** The tasks that the command submits at once. */
export const submissionsIn = (command: Command): readonly Submission[] =>
  command.op === 'Batch' || command.op === 'PutSchedule' || command.op === 'SaveCleanUp' ? [] : namedIn(command);

/** True for a command whose new tasks belong to work that was admitted before. A full queue takes them too. */
export const isReadmission = ({ op }: Command): boolean => op === 'Tick' || op === 'ReviveRows';

/** The tasks that an unfinished one keeps from removal: its predecessors, and the ancestor with its budget. */
export const namedBy = ({ id, options: { after = [] }, stepState: { payer } }: QueuedTask): readonly TaskId[] =>
  payer === undefined || payer.id === id ? after : [...after, payer.id];
