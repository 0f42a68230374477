import type { AgentId, LogIndex, TaskId } from '../../src/core/ids.ts';
import type { Entry } from '../../src/raft/messages.ts';
import { leaderLeaseMs } from '../../src/replica/work/task-leases.ts';
import { maxAhead, maxConcurrency } from '../../src/state/bounds.ts';
import { type Command, type CommandOf, commandsIn, type SessionCommand, submissionsIn } from '../../src/state/commands.ts';
import { Flaw } from '../../src/state/field.ts';
import { ClusterState } from '../../src/state/state.ts';
import type { Submission } from '../../src/state/work-fields.ts';
import type { StateEvent } from '../../src/tasks/events.ts';
import { defaultQueue } from '../../src/tasks/task.ts';
import { decodeEntry } from '../../src/wire/commands.ts';
import { registrationOf } from '../balance/bare-leader.ts';
import { splitBatch } from '../invariants/command-batches.ts';
import type { AppliedCommand } from '../invariants/invariant.ts';
import { isWrite } from '../model/step-model.ts';

/** A command with its place and time in the log. */
export interface Logged {
  readonly index: LogIndex;
  readonly ts: number;
  readonly command: Command;
  readonly idempotencyKey?: string | undefined;
}

/** A command with which an agent ends its attempt. */
export type Reply = CommandOf<'CompleteTask' | 'FailTask' | 'ReleaseTask'>;

/** One registration of an agent. */
export interface Life {
  /** Its last sign of life in the log. */
  activeTs: number;
  /** Since when it was probably dead, if it was lost. */
  silentTs: number;
  endedIndex: LogIndex;
  /** Its attempts in order of arrival. Only the first `concurrency` are being worked on. */
  readonly held: Attempt[];
  readonly concurrency: number;
  readonly ttlMs: number;
  freedTs: number;
}

export interface Attempt {
  readonly agent: AgentId;
  readonly life: Life;
  readonly type: string;
  /** When the agent had a free slot for it. */
  beganTs: number | undefined;
  endedTs: number | undefined;
  /** If its lease expired: the time from its beginning to the last renewal. */
  renewedMs: number | undefined;
  /** Also a reply that came too late. */
  reply: { readonly command: Reply; readonly afterMs: number } | undefined;
  /** False if it says nothing about the task, because the agent left or returned it untouched. */
  isTelling: boolean;
}

/** The behaviour of an agent, over all its registrations. */
export interface AgentBehaviour {
  readonly types: Set<string>;
  /** Times from a free slot to the next task, while one was waiting. */
  readonly restsMs: number[];
  /** True if it was seen to renew a lease, or uses the client library, which does. */
  hasRenewed: boolean;
  wasLate: boolean;
  /** The most tasks that it held at once, and the most that the log had as running. */
  mostHeld: number;
  mostRunning: number;
}

/** Commands that are not the result of scheduling, and so would have come under any strategy. */
const inputs: ReadonlySet<Command['op']> = new Set([
  'SubmitTask',
  'SubmitTasks',
  'SubmitRows',
  'ReviveRows',
  'SteerBatch',
  'CancelTask',
  'RetryTask',
  'RewindTask',
  'PutBatchBudget',
  'PurgeTask',
  'OpenGate',
  'PickAnswer',
  'PutTaskBudget',
  'PutQueue',
  'DeleteQueue',
  'PutRoutes',
  'PutSchedule',
  'DeleteSchedule',
  'PauseSchedule',
  'FireSchedule',
  'RegisterAgent',
  'DrainAgent',
  'WakeAgent',
  'DeregisterAgent',
  'AgentsDown',
  'MoveSeat',
  'NameHeirs',
]);

/**
 * The work in a stretch of a real log. The production state machine applies its commands, without sessions and tokens,
 * which may have begun before the stretch. The events tell what happened, and how agents and tasks behave.
 */
export class RecordedWork {
  readonly inputs: readonly Logged[];
  readonly events: StateEvent[] = [];
  readonly attempts = new Map<TaskId, Attempt[]>();
  readonly behaviour = new Map<AgentId, AgentBehaviour>();
  /** By generation. */
  readonly lives = new Map<number, Life>();
  /** Agents and queues from before the stretch, whose settings are guessed. */
  readonly guessed: readonly Logged[];
  /** A task with steps or runners, if any. The model can't play it, because its attempts begin from scratch. */
  readonly taskWithSteps: TaskId | undefined;
  readonly fromTs: number;
  readonly toTs: number;
  readonly #inputs: Logged[] = [];
  readonly #state = new ClusterState();
  readonly #byFence = new Map<number, Attempt>();
  readonly #lifeOf = new Map<AgentId, Life>();

  /** The entries must follow each other without a gap. */
  static of(entries: readonly Entry[]): RecordedWork {
    const log = loggedIn(entries);
    const first = new RecordedWork(
      log,
      guessEarlier(log, () => maxConcurrency),
    );
    if (first.guessed.length === 0) return first;
    // The first pass shows how much the earlier agents do at once. Quick tasks are held ahead, and never `running`.
    return new RecordedWork(
      log,
      guessEarlier(log, (agent) => {
        const { mostHeld, mostRunning } = first.#behaviourOf(agent);
        return Math.max(1, mostHeld - maxAhead, mostRunning === 0 ? mostHeld : mostRunning);
      }),
    );
  }

  private constructor(log: readonly Logged[], guessed: readonly Logged[]) {
    this.guessed = guessed;
    const commands = log.flatMap(({ command }) => commandsIn(command));
    this.taskWithSteps = (
      commands.find(isWrite) ?? commands.flatMap(submissionsIn).find(({ options }) => options?.race !== undefined)
    )?.task;
    for (const logged of [...this.guessed, ...log]) this.#apply(logged);
    this.fromTs = log[0]?.ts ?? 0;
    this.toTs = this.#state.ts;
    // Agents that left after the last work would have stayed if there had been more.
    const lastWork = this.events.findLast(({ kind }) => kind === 'task')?.index ?? 0;
    this.inputs = this.#inputs.filter(({ index }) => index <= lastWork);
    for (const life of this.lives.values()) if (life.endedIndex > lastWork) life.silentTs = Infinity;
  }

  /** The tasks that were submitted after the index `from` and up to `to`, with their times, the oldest first. */
  submissions(from: LogIndex, to: LogIndex): ReadonlyMap<string, number> {
    const first = new Map<string, StateEvent>();
    for (const event of this.events) if (event.kind === 'task' && !first.has(event.task)) first.set(event.task, event);
    return new Map([...first].filter(([, { index }]) => index > from && index <= to).map(([task, { ts }]) => [task, ts]));
  }

  #apply({ index, ts, command, idempotencyKey }: Logged): void {
    const events: StateEvent[] = [];
    const sent = { session: 0, seq: 0, acked: 0, idempotencyKey, command };
    const result = this.#state.apply(index, ts, sent, events);
    for (const applied of splitBatch({ index, command: sent, result, effects: events, isFirst: true })) this.#record(applied);
  }

  #record({ index, command: { command, idempotencyKey }, result: { ok }, effects: events }: AppliedCommand): void {
    const now = this.#state.ts;
    if (inputs.has(command.op)) this.#inputs.push({ index, ts: now, command, idempotencyKey });
    if (command.op === 'ReceiveTasks') for (const { fence } of command.tasks) this.#onReceived(this.#byFence.get(fence));
    if (command.op === 'CompleteTask' || command.op === 'FailTask' || command.op === 'ReleaseTask') this.#onReply(command, ok, now);
    // The agent's events come first, while it still holds the tasks that it loses.
    for (const event of events) if (event.kind === 'agent' && event.state !== 'draining') this.#onAgent(event);
    for (const event of events) if (event.kind === 'task') this.#onTask(event);
    for (const event of events) this.events.push(event);
  }

  #onReceived(attempt: Attempt | undefined): void {
    if (attempt === undefined) return;
    this.#behaviourOf(attempt.agent).hasRenewed = true;
    attempt.life.activeTs = this.#state.ts;
  }

  #onReply(command: Reply, isAccepted: boolean, ts: number): void {
    const attempt = this.#byFence.get(command.fence);
    if (attempt === undefined || attempt.reply !== undefined) return;
    const afterMs = ts - (attempt.beganTs ?? ts);
    const behaviour = this.#behaviourOf(attempt.agent);
    attempt.reply = { command, afterMs };
    attempt.life.activeTs = ts;
    behaviour.wasLate ||= attempt.renewedMs !== undefined;
    behaviour.hasRenewed ||= isAccepted && afterMs > leaderLeaseMs(this.#state.tasks.get(command.task)?.leaseMs ?? Infinity);
    if (command.op !== 'ReleaseTask') return;
    const isDraining = this.#state.registry.get(attempt.agent)?.state === 'draining';
    if (isDraining || command.begun === false || command.unsent === true || attempt.beganTs === undefined) attempt.isTelling = false;
  }

  #onAgent({ agent: id, generation, state, index, ts }: Extract<StateEvent, { readonly kind: 'agent' }>): void {
    const before = this.#lifeOf.get(id);
    if (before !== undefined && (state === 'down' || before.held.length > 0))
      before.silentTs = Math.max(before.activeTs, ts - before.ttlMs);
    if (before !== undefined) before.endedIndex = index;
    this.#lifeOf.delete(id);
    const agent = this.#state.registry.get(id);
    if (state !== 'up' || agent === undefined) return;
    const life = {
      activeTs: ts,
      silentTs: Infinity,
      endedIndex: Infinity,
      held: [],
      concurrency: agent.concurrency,
      ttlMs: agent.ttlMs,
      freedTs: 0,
    };
    this.#lifeOf.set(id, life);
    this.lives.set(generation, life);
    this.#behaviourOf(id);
  }

  #onTask({ task, type, state, fence, agent, reason, ran, waitedMs = 0, ts }: Extract<StateEvent, { readonly kind: 'task' }>): void {
    const life = agent === undefined ? undefined : this.#lifeOf.get(agent);
    if (state === 'assigned' && agent !== undefined && life !== undefined) {
      const beganTs = life.held.length < life.concurrency ? ts : undefined;
      const attempt = { agent, life, type, beganTs, endedTs: undefined, renewedMs: undefined, reply: undefined, isTelling: true };
      const behaviour = this.#behaviourOf(agent);
      if (life.held.length === life.concurrency - 1 && ts - waitedMs < life.freedTs) behaviour.restsMs.push(ts - life.freedTs);
      life.activeTs = ts;
      behaviour.types.add(type);
      behaviour.mostHeld = Math.max(behaviour.mostHeld, life.held.push(attempt));
      this.#byFence.set(fence, attempt);
      this.attempts.set(task, [...(this.attempts.get(task) ?? []), attempt]);
    }
    if (state === 'running' && agent !== undefined) {
      const running = [...this.#state.tasks.assignedTo(agent)].filter((one) => one.state === 'running').length;
      this.#behaviourOf(agent).mostRunning = Math.max(this.#behaviourOf(agent).mostRunning, running);
    }
    const ended = ran === undefined ? undefined : this.#byFence.get(fence);
    if (ended === undefined) return;
    const { held, concurrency } = ended.life;
    ended.endedTs = ts;
    ended.life.freedTs = ts;
    held.splice(held.indexOf(ended), 1);
    const next = held[concurrency - 1];
    if (next !== undefined) next.beganTs ??= ts;
    const leaseMs = leaderLeaseMs(this.#state.tasks.get(task)?.leaseMs ?? 0);
    if (reason === 'lease_expired') ended.renewedMs = Math.max(0, ts - leaseMs - (ended.beganTs ?? ts));
    else if (ended.reply === undefined) ended.isTelling = false;
  }

  #behaviourOf(agent: AgentId): AgentBehaviour {
    return this.behaviour.getOrInsertComputed(agent, () => ({
      types: new Set(),
      restsMs: [],
      hasRenewed: false,
      wasLate: false,
      mostHeld: 0,
      mostRunning: 0,
    }));
  }
}

/** The commands of the entries. Of those that a session sent twice, only the first took effect. */
function loggedIn(entries: readonly Entry[]): readonly Logged[] {
  const seen = new Set<string>();
  const isNew = ({ session, seq }: SessionCommand): boolean => session === 0 || seen.size < seen.add(`${session} ${seq}`).size;
  return entries.flatMap(({ kind, index, count, data }) => {
    const { ts = 0, commands = [] } = (kind === 'command' ? decodeEntry(data) : undefined) ?? {};
    if (commands.length !== count) return [];
    return commands.flatMap((one, i) =>
      one instanceof Flaw || !isNew(one)
        ? []
        : { index: index - count + 1 + i, ts, command: one.command, idempotencyKey: one.idempotencyKey },
    );
  });
}

/** Commands that create the agents and queues which the log uses, but which were created before it begins. */
function guessEarlier(log: readonly Logged[], concurrencyOf: (agent: AgentId) => number): readonly Logged[] {
  const { index: first, ts } = log[0] ?? { index: 0, ts: 0 };
  const submitted = new Map<TaskId, Submission>();
  const agents = new Map<number, { readonly agent: AgentId; readonly capabilities: Set<string>; readonly swarms: Set<string> }>();
  const queues = new Set<string>();
  const known = new Set([defaultQueue]);
  for (const command of log.flatMap((logged) => commandsIn(logged.command))) {
    if (command.op === 'PutQueue') known.add(command.queue);
    for (const one of command.op === 'PutSchedule' ? [] : submissionsIn(command)) submitted.set(one.task, one);
    for (const { task, agent, generation } of command.op === 'AssignTasks'
      ? command.assignments
      : command.op === 'TakeTask'
        ? [command]
        : []) {
      const { queue = defaultQueue, requires = [], swarm } = submitted.get(task) ?? {};
      if (!known.has(queue)) queues.add(queue);
      // A generation is the index of its registration.
      if (generation < 1 || generation >= first) continue;
      const found = agents.get(generation) ?? { agent, capabilities: new Set(), swarms: new Set() };
      for (const capability of requires) found.capabilities.add(capability);
      if (swarm !== undefined) found.swarms.add(swarm);
      agents.set(generation, found);
    }
  }
  return [
    // Their indices don't matter, so they stand between 0 and 1.
    ...[...queues].map((queue, i) => ({ index: (i + 1) / (queues.size + 1), ts, command: settingsFor(queue, {}) })),
    ...[...agents]
      .toSorted(([a], [b]) => a - b)
      .map(([index, { agent, capabilities, swarms }]) => ({
        index,
        ts,
        command: {
          ...registrationOf(agent),
          capabilities: [...capabilities],
          swarms: [...swarms],
          concurrency: concurrencyOf(agent),
          ahead: maxAhead,
        },
      })),
  ];
}

export const settingsFor = (queue: string, settings: object): Command => ({
  op: 'PutQueue',
  queue,
  patch: JSON.stringify(settings),
  paused: undefined,
  who: undefined,
  reason: undefined,
});
