import { minPauseMs } from '../../core/awake-timer.ts';
import type { Sizes } from '../../core/collections.ts';
import type { LogIndex, NodeId } from '../../core/ids.ts';
import type { Command, CommandOf } from '../../state/commands.ts';
import type { Holding } from '../../state/holding.ts';
import type { ClusterState } from '../../state/state.ts';
import type { StateEvent } from '../../tasks/events.ts';
import type { SchedulerMemory } from '../../tasks/scheduler-memory.ts';
import type { Question, QuestionOf, Reply } from '../../wire/questions.ts';
import type { HeardPeers } from '../heard-peers.ts';
import { beatReply } from './heartbeat-relay.ts';
import { Heirs } from './heirs.ts';
import { heartbeatSign, type Liveness } from './liveness.ts';
import { Matcher } from './matcher.ts';
import { ordersFor, refusalOfAgent } from './orders.ts';
import type { Propose, Proposed, Respond } from './ports.ts';
import { SilentAgents } from './silent-agents.ts';
import { type LeaseParts, maxMoves, TaskLeases } from './task-leases.ts';

export interface DispatchParts extends LeaseParts {
  readonly liveness: Liveness;
  readonly links: LeaseParts['links'] & Pick<HeardPeers, 'isReachable'>;
  readonly memory: SchedulerMemory;
  readonly countPauses?: boolean | undefined;
}

/**
 * The leader's side of tasks and agents, for one term. It passes questions, events and time to the part that they
 * concern: `Matcher` gives tasks out, `TaskLeases` takes them back, and `SilentAgents` marks agents down.
 *
 * All of them only propose; `apply` checks every condition again. A new leader restarts the full timeout of every agent
 * and every lease, as Chubby's does.
 */
export class Dispatch {
  readonly #liveness: Liveness;
  readonly #pipeline: DispatchParts['pipeline'];
  readonly #heirs = new Heirs();
  readonly #matcher: Matcher;
  readonly #silent: SilentAgents;
  readonly #leases: TaskLeases;
  readonly #pauses: PauseWatch | undefined;
  /** Index of the `Tick` that is in flight. One at a time is enough, because it handles whatever is due. */
  #tickAt: LogIndex | undefined;

  constructor(parts: DispatchParts) {
    this.#liveness = parts.liveness;
    this.#pipeline = parts.pipeline;
    this.#matcher = new Matcher(parts.links, parts.memory, parts.liveness);
    this.#silent = new SilentAgents(parts.liveness, this.#heirs);
    this.#leases = new TaskLeases(parts, this.#silent.accused, this.#matcher);
    this.#pauses = parts.countPauses === true ? undefined : new PauseWatch();
  }

  get sizes(): Sizes {
    return { ...this.#matcher.sizes, ...this.#silent.sizes, seqs: this.#heirs.size, leases: this.#leases.size };
  }

  /** Starts the leader's work, once all entries of older terms are applied. */
  begin(state: ClusterState, nowMs: number): void {
    this.#matcher.begin(state);
    this.#silent.begin(state, nowMs);
    this.#leases.begin(state, nowMs);
  }

  answer(
    question: Extract<Question, { readonly kind: 'beat' | 'taskBeat' | 'claim' }>,
    from: NodeId,
    questionId: number,
    state: ClusterState,
    nowMs: number,
    respond: Respond,
  ): void {
    if (question.kind === 'taskBeat') return this.#leases.renew(question, from, state, nowMs, respond);
    const refused = refusalOfAgent(question, state);
    if (refused !== undefined) return respond(refused);
    if (question.kind === 'beat') return respond(this.#onBeat(question, from, state, nowMs));
    // A node reports open claims again by itself, so a report is no sign of life. Without slots, the agent may be gone.
    if (question.slots > 0) this.#liveness.waitAnew(question.agent, question.generation, nowMs);
    return this.#matcher.onClaim(question, from, questionId, state, nowMs, respond);
  }

  #onBeat({ agent, generation, report, seq }: QuestionOf<'beat'>, from: NodeId, state: ClusterState, nowMs: number): Reply {
    this.#liveness.beat(agent, generation, heartbeatSign(from, nowMs, report));
    // The agent wants no more work. Only a command in the log can keep new tasks from it.
    if (report.status === 'draining' && state.registry.get(agent)?.state === 'up')
      this.#pipeline.add({ op: 'DrainAgent', agent, generation });
    if (seq !== undefined) this.#heirs.onReport(agent, seq);
    return { ...beatReply(state, agent), ...ordersFor(agent, state, this.#silent.accused, this.#pipeline.now()) };
  }

  // In each turn.

  /** False if `schedule` would do nothing, as in most turns. */
  needsSchedule(state: ClusterState): boolean {
    return this.#matcher.isDue || (this.#tickAt === undefined && state.tasks.graph.due !== undefined);
  }

  /** Matches claims with tasks. */
  schedule(state: ClusterState, ts: number, nowMs: number, propose: Propose): void {
    this.#pauses?.look(state, ts, propose);
    // The end of a task may have thousands of successors to reach.
    if (state.tasks.graph.due !== undefined) this.#tickAt ??= propose({ op: 'Tick' });
    this.#matcher.match(state, ts, nowMs, propose);
  }

  /** Names the heirs of the seats that these commands may free. */
  preceding(commands: readonly Command[], state: ClusterState): readonly Command[] {
    return this.#heirs.namingsBefore(commands, state, this.#pipeline.now());
  }

  /** Follows up on commands that were just proposed, and are not applied yet. Assigns only with `propose`. */
  onProposed(proposed: readonly Proposed[], state: ClusterState, nowMs: number, propose?: Propose): void {
    for (const { commands } of proposed)
      for (const command of commands) if (command.op === 'ReceiveTasks') this.#leases.onReceived(command, state, nowMs);
    if (propose !== undefined) this.#matcher.matchNew(proposed, state, nowMs, propose);
  }

  // As time passes.

  /**
   * Proposes to mark silent agents down, to expire leases and to advance the log's time when a task is due. Called once
   * per heartbeat interval.
   */
  maintain(state: ClusterState, ts: number, nowMs: number, propose: Propose): void {
    this.#pauses?.look(state, ts, propose);
    if (!this.#silent.maintain(state, ts, nowMs, propose)) return;
    this.#leases.maintain(state, ts, nowMs, propose);
    for (const move of this.#heirs.movesDue(state, ts, this.#silent.accused)) this.#pipeline.add(move);
    const dueTs = state.nextDueTs();
    if (dueTs !== undefined && dueTs <= ts) this.#tickAt ??= propose({ op: 'Tick' });
    // Waiting raises a task's effective priority, so the scheduler has to look again even if nothing has changed.
    this.#matcher.wake();
  }

  /** The time until `maintain` has something to do. For tasks that wait or run, and for seats, that may be any time. */
  restMs(state: ClusterState, ts: number, nowMs: number): number {
    if (state.tasks.counts().pending + this.#leases.size > 0 || state.registry.hasGroups) return 0;
    return Math.min(this.#silent.restMs(nowMs), (state.nextDueTs() ?? Infinity) - ts);
  }

  /** A queue's rate allows further starts. */
  onRefilled(): void {
    this.#matcher.wake();
  }

  // As the log is applied.

  onApplied(events: readonly StateEvent[], state: ClusterState, nowMs: number): void {
    for (const event of events) {
      if (event.kind !== 'key' && event.kind !== 'lock') this.#matcher.wake();
      if (event.kind === 'task') {
        if (event.state === 'assigned') this.#matcher.onAssigned(event.task);
        else if (event.agent !== undefined) this.#matcher.onSettled(event.agent);
      } else if (event.kind === 'agent' && event.state !== 'draining') {
        this.#matcher.forget(event.agent);
        this.#heirs.forget(event.agent);
        this.#silent.onRegistration(event, nowMs);
      }
    }
    this.#heirs.onEvents(events, state);
    this.#leases.onEvents(events, state, nowMs);
  }

  onAssignApplied(command: CommandOf<'AssignTasks'>, state: ClusterState): void {
    this.#matcher.onAssignApplied(command, state);
  }

  onReserveApplied(command: CommandOf<'ReservePaths'>, state: ClusterState): void {
    this.#silent.onReserveApplied(command, state);
  }

  onTickApplied(): void {
    this.#tickAt = undefined;
    this.#matcher.wake();
  }
}

/**
 * Keeps a pause of the whole cluster, as on a laptop that sleeps, out of the timeouts of attempts. A leader sees a
 * pause as a jump of the log's time. If only the leader was paused, it has a successor, and its proposal is lost.
 */
class PauseWatch {
  #lookedTs: number | undefined;

  /** Call it once per heartbeat interval, and before proposing a `Tick`. */
  look(state: ClusterState, ts: number, propose: Propose): void {
    const pausedMs = ts - (this.#lookedTs ?? ts);
    this.#lookedTs = ts;
    if (pausedMs < minPauseMs) return;
    const attempts: Holding[] = [];
    for (const { id, fence, extras } of state.tasks.held()) if (extras?.attemptTimeoutMs !== undefined) attempts.push({ task: id, fence });
    for (let at = 0; at < attempts.length; at += maxMoves)
      propose({ op: 'ExtendAttempts', attempts: attempts.slice(at, at + maxMoves), pausedMs });
  }
}
