import type { Sizes } from '../../core/collections.ts';
import type { LogIndex, NodeId } from '../../core/ids.ts';
import { nonceOf } from '../../core/random.ts';
import { priceOfCertificate, prices } from '../../intake/budgets.ts';
import { members } from '../../raft/configuration.ts';
import type { Command } from '../../state/commands.ts';
import type { CommandResult } from '../../state/results.ts';
import { floorVersion } from '../../state/versions.ts';
import type { StateEvent } from '../../tasks/events.ts';
import { SchedulerMemory } from '../../tasks/scheduler-memory.ts';
import { indexOfFence } from '../../tasks/task.ts';
import type { Question, QuestionOf, Reply } from '../../wire/questions.ts';
import type { Divergence } from '../audit/divergence.ts';
import type { Context } from '../context.ts';
import { shortageLevels } from '../disk-room.ts';
import type { ReplicaPorts } from '../replica-options.ts';
import type { CommandPipeline } from '../requests/command-pipeline.ts';
import { isChanging, type LeaderQuestions } from '../requests/leader-questions.ts';
import type { Reads } from '../requests/reads.ts';
import { refusalBelowFloor, refusalOfSender } from '../senders.ts';
import type { SnapshotKeeper } from '../snapshots/snapshots.ts';
import { type DispatchParts, Dispatch } from '../work/dispatch.ts';
import type { Propose, Proposed } from '../work/ports.ts';
import type { TaskProgress } from '../work/task-progress.ts';
import { Autopilot } from './autopilot.ts';
import { isInForce } from './changes.ts';
import { expiringKeys, expiringTickets } from './expiring.ts';
import { GuardedProposer } from './guarded-proposer.ts';
import { Membership } from './membership.ts';
import { CommitTimes, replicationOf } from './replication.ts';
import { ReplyCache } from './reply-cache.ts';
import { RoleKeeper } from './role-keeper.ts';
import { ScheduleTrigger } from './schedule-trigger.ts';
import { TtlTimers } from './ttl-timers.ts';
import { auditCommand, Upgrade } from './upgrade.ts';

export interface LeaderParts {
  readonly pipeline: CommandPipeline;
  readonly questions: LeaderQuestions;
  readonly reads: Reads;
  readonly progress: TaskProgress;
  readonly divergence: Divergence;
  readonly snapshots: SnapshotKeeper;
}

/** The duty of a node as the leader: none, only raising the state version to the floor, or all the work. */
type Duty = 'none' | 'raising' | 'working';

/** How long a node may lack the entry that assigns a task to it before others get the task. */
const lagMs = 5000;
/** Limit of questions that wait; nodes repeat the rest. */
const maxEarly = 16_384;

/** True if the reply tells an agent that it may keep or inherit a seat, or that it has lost all. */
const isVerdict = (reply: Reply): boolean => reply.kind === 'failure' || (reply.kind === 'beat' && reply.seat?.holder !== undefined);

/**
 * Everything that a node does only while it leads. A leader serves once it has applied an entry of its own term, and so
 * everything committed before it. Each question waits until then, and until the leader has applied what was committed
 * when it arrived. The node that asks may have applied it already, and its agents know of it. All state here is lost
 * with the leadership.
 *
 * Below the floor of state versions it only keeps the members and raises the version. No client is served then, so the
 * times of agents, leases, keys and tickets begin only at the floor.
 */
export class Leader {
  /** Every node keeps what is learned there. */
  readonly memory: SchedulerMemory;
  /** Every node observes the members for it. */
  readonly autopilot: Autopilot;
  readonly #scheduleTrigger = new ScheduleTrigger();
  readonly #commitTimes = new CommitTimes();
  readonly #replyCache = new ReplyCache();
  readonly #context: Context;
  readonly #parts: LeaderParts;
  readonly #dispatchParts: DispatchParts;
  /** Replaced as a whole, so that nothing of one term lasts into the next. */
  #dispatch: Dispatch;
  /** Without it, a queue with a rate would start at most one burst in each maintenance run. */
  readonly #refill: Alarm;
  readonly #keyTimers: TtlTimers<string, QuestionOf<'ttl'>>;
  readonly #ticketTimers: TtlTimers<LogIndex, QuestionOf<'ticket'>>;
  readonly #membership: Membership;
  readonly #roles: RoleKeeper;
  readonly #guardedProposer: GuardedProposer;
  readonly #upgrade: Upgrade;
  readonly #propose: Propose;
  #hasProposedKey = false;
  #duty: Duty = 'none';
  /** Questions that wait, and the index that must be applied before each. */
  #early: { readonly from: NodeId; readonly id: number; readonly question: Question; readonly index: LogIndex }[] = [];

  constructor(context: Context, parts: LeaderParts) {
    const { pipeline, progress, divergence } = parts;
    this.#context = context;
    this.#parts = parts;
    this.#propose = (command) => pipeline.proposeNow(command);
    // A removed node that doesn't know of it can still be heard, but delivers nothing.
    const isReachable = (node: NodeId, nowMs: number): boolean =>
      members(context.raft.configuration).includes(node) && context.links.isReachable(node, nowMs);
    // A node that has yet to catch up may have the assignment only in minutes.
    const mayDeliver: DispatchParts['links']['mayDeliver'] = (node, { fence, sinceMs }, nowMs) =>
      isReachable(node, nowMs) &&
      (nowMs < sinceMs + lagMs || (context.raft.status().progress.get(node)?.match ?? Infinity) >= indexOfFence(fence));
    this.memory = new SchedulerMemory((agent) => context.liveness.sign(agent)?.said?.report);
    this.#dispatchParts = { ...context, links: { isReachable, mayDeliver }, pipeline, progress, memory: this.memory };
    this.#dispatch = new Dispatch(this.#dispatchParts);
    this.#refill = new Alarm(context, () => {
      this.#dispatch.onRefilled();
      context.turns.request();
    });
    this.#upgrade = new Upgrade(context, divergence, pipeline);
    this.#keyTimers = new TtlTimers(context, parts.reads, expiringKeys);
    this.#ticketTimers = new TtlTimers(context, parts.reads, expiringTickets);
    this.#guardedProposer = new GuardedProposer(context, divergence, pipeline);
    this.#membership = new Membership(context, divergence, pipeline);
    this.#roles = new RoleKeeper(context, pipeline, this.#membership);
    this.autopilot = new Autopilot(context, { divergence, pipeline, membership: this.#membership });
  }

  get sizes(): Sizes {
    return { ...this.#dispatch.sizes, ...this.#keyTimers.sizes, ...this.#ticketTimers.sizes, earlyQuestions: this.#early.length };
  }

  /** Each is 0 on a follower, which the simulator checks. */
  get sizesOfTerm(): Sizes {
    return {
      ...this.sizes,
      handleKeys: Number(this.#hasProposedKey),
      commitTimes: this.#commitTimes.size,
      changes: Number(this.#membership.isBusy),
      firstReplies: this.#replyCache.size,
      autopilot: this.autopilot.size,
      enactments: this.#guardedProposer.size,
      upgrade: this.#upgrade.size,
    };
  }

  /** Starts serving. */
  begin(nowMs: number): void {
    this.#beginWork(nowMs);
    this.#membership.begin(nowMs);
    this.#commitTimes.note(this.#context.raft.commitIndex, nowMs);
    this.#answerEarly(nowMs);
  }

  #beginWork(nowMs: number): void {
    const { id, raft, applier, placing } = this.#context;
    this.#duty = applier.state.version < floorVersion ? 'raising' : 'working';
    if (this.#duty === 'raising') return;
    this.#propose({ op: 'BeginTerm', node: id, name: placing?.infoOf(id)?.name ?? id, term: raft.term });
    this.#dispatch.begin(applier.state, nowMs);
    this.#keyTimers.begin();
    this.#ticketTimers.begin();
  }

  /** Stops serving. Clients retry with the next leader. */
  end(): void {
    this.#duty = 'none';
    this.#hasProposedKey = false;
    this.#dispatch = new Dispatch(this.#dispatchParts);
    this.memory.forget();
    this.#keyTimers.end();
    this.#ticketTimers.end();
    this.#scheduleTrigger.end();
    this.#commitTimes.clear();
    this.#membership.end();
    this.#replyCache.clear();
    this.autopilot.end();
    this.#roles.end();
    this.#guardedProposer.end();
    this.#upgrade.end();
  }

  /** Hands over, because this node's state is not fit to lead. */
  leave(nowMs: number): void {
    this.#membership.leave(nowMs);
  }

  /** Begins an audit. Returns its index, or undefined if this node can't propose one. */
  audit(): LogIndex | undefined {
    return this.#duty === 'working' ? this.#propose(auditCommand) : undefined;
  }

  /** Drops the waiting questions, because this node doesn't lead any more. */
  forget(): void {
    this.#early = [];
  }

  /**
   * Handles a question of this node or another. Nodes ask a new leader as soon as they know it, which is before it may
   * answer.
   */
  onQuestion(from: NodeId, id: number, question: Question, nowMs: number): void {
    const { leader, raft, applier, budgets } = this.#context;
    // Paid now, because no one pays for a question that has waited. An honest node asks again.
    const price = this.#priceOf(question);
    if (price > 0 && !budgets.afford(price)) return;
    if (leader.isServing && applier.isUpToDate) this.#answer(from, id, question, nowMs);
    else if (raft.role === 'leader' && this.#early.length < maxEarly)
      this.#early.push({ from, id, question, index: applier.committedIndex });
  }

  /** The price of the answer, beyond that of any question. */
  #priceOf(question: Question): number {
    const { registry } = this.#context.applier.state;
    if (question.kind === 'beat') return Math.floor(prices.heldTask * (registry.get(question.agent)?.load ?? 0));
    if (question.kind === 'enact') return priceOfCertificate(question.certificate.length);
    if (question.kind !== 'members') return 0;
    // The key of each new voter is taken from its id.
    return priceOfCertificate(question.change.context.length) + prices.signature * question.change.changes.length;
  }

  #answerEarly(nowMs: number): void {
    if (this.#early.length === 0) return;
    const { index: applied } = this.#context.applier;
    const waiting = this.#early.findIndex(({ index }) => index > applied);
    for (const { from, id, question } of this.#early.splice(0, waiting < 0 ? Infinity : waiting)) this.#answer(from, id, question, nowMs);
  }

  #answer(from: NodeId, id: number, question: Question, nowMs: number): void {
    const { outbox } = this.#context;
    const { questions } = this.#parts;
    const respond = (reply: Reply): void =>
      from === this.#context.id ? questions.onReply(from, id, reply) : outbox.reply(from, id, reply);
    // One frame may have thousands of questions, and these answers name all members. An honest node asks again.
    if ((question.kind === 'upgrade' || question.kind === 'members') && this.#context.budgets.isOverdrawn) return;
    if (!isChanging(question)) return this.#judge(from, id, question, nowMs, respond);
    // A transfer gets no answer while another one is under way, and relies on its repeat.
    return this.#replyCache.once(from, id, question.kind === 'transfer', respond, (first) => this.#judge(from, id, question, nowMs, first));
  }

  #judge(from: NodeId, id: number, question: Question, nowMs: number, respond: (reply: Reply) => void): void {
    const { raft, turns, applier } = this.#context;
    const confirm = (reply: Reply): void => this.#onceConfirmed(() => respond(reply));
    const refusal = refusalBelowFloor(question, applier.state.version) ?? refusalOfSender(this.#context, from, question);
    // The repeat of a voter that asked for its own demotion comes from a learner.
    if (refusal !== undefined && question.kind === 'members' && isInForce(raft.configuration, question.change))
      confirm({ kind: 'members', configuration: raft.configuration });
    else if (refusal !== undefined) respond({ kind: 'failure', failure: refusal });
    // A change that needs no entry has no commit to show that this node leads.
    else if (question.kind === 'members')
      this.#membership.answer(from, question, nowMs, isInForce(raft.configuration, question.change) ? confirm : respond);
    else if (question.kind === 'transfer')
      this.#membership.answer(from, question, nowMs, (reply) => (reply.kind === 'transfer' ? confirm(reply) : respond(reply)));
    else if (question.kind === 'upgrade') this.#upgrade.answer(question, from, nowMs, (reply) => respond(this.#withReplication(reply)));
    else if (question.kind === 'ttl' && !question.renews) respond(this.#keyTimers.replyAbout(question.key, nowMs));
    else if (question.kind === 'ttl') this.#keyTimers.renew(question, nowMs, respond);
    else if (question.kind === 'ticket') this.#ticketTimers.renew(question, nowMs, respond);
    else if (question.kind === 'autopilot') this.autopilot.answer(from, respond);
    else if (question.kind === 'enact') this.#guardedProposer.answer(question, respond);
    else if (question.kind === 'taskBeat') this.#dispatch.answer(question, from, id, applier.state, nowMs, this.#confirming(respond));
    else if (question.kind !== 'state')
      this.#dispatch.answer(question, from, id, applier.state, nowMs, (reply) => (isVerdict(reply) ? confirm(reply) : respond(reply)));
    else {
      this.#parts.snapshots.give(from, question, (reply) => {
        respond(reply);
        turns.request();
      });
    }
  }

  /**
   * Calls back once a majority has confirmed that this node still leads, or never: then the node asks again. A leader
   * that was frozen or cut off would renew a lease or a seat that its successor has given to another agent, and would
   * know nothing of the agents and members that came since.
   */
  #onceConfirmed(then: () => void): void {
    const { raft, clock, turns, requestTimeoutMs } = this.#context;
    const { term } = raft;
    this.#parts.reads.add(clock.monotonicMs() + requestTimeoutMs, ({ ok }) => {
      // The round may have gone on under another leader.
      if (ok && raft.role === 'leader' && raft.term === term) then();
    });
    turns.request();
  }

  /**
   * Begins the confirmation now, so that it overlaps with the write that starts a task, and holds the reply until then.
   * That commit alone proves nothing: an earlier heartbeat may have caused it, before this node was deposed.
   */
  #confirming(respond: (reply: Reply) => void): (reply: Reply) => void {
    let held: Reply | undefined;
    let isConfirmed = false;
    this.#onceConfirmed(() => {
      isConfirmed = true;
      if (held !== undefined) respond(held);
    });
    return (reply) => {
      if (isConfirmed) respond(reply);
      else held = reply;
    };
  }

  #withReplication(reply: Reply): Reply {
    if (reply.kind !== 'upgrade') return reply;
    this.#context.budgets.charge(prices.item * reply.known.length);
    return { ...reply, replication: this.replication() };
  }

  /** How far each member has come. */
  replication(): ReturnType<typeof replicationOf> {
    return replicationOf(this.#context, this.#commitTimes, this.#context.clock.monotonicMs());
  }

  /** Matches tasks with free agents. */
  schedule(nowMs: number): void {
    const { applier, room } = this.#context;
    if (this.#duty !== 'working' || this.#upgrade.isRaising || !this.#dispatch.needsSchedule(applier.state)) return;
    // Without room for results, attempts would only lengthen the histories of their tasks.
    const propose = (command: Command) =>
      command.op === 'AssignTasks' && room.ofCluster === shortageLevels.noResults ? undefined : this.#propose(command);
    const ts = this.#parts.pipeline.now();
    this.#dispatch.schedule(applier.state, ts, nowMs, propose);
    const refillMs = this.memory.takeRefillTs() - ts;
    // The round after the next maintenance run finds a later one again.
    if (refillMs <= this.#context.heartbeatMs) this.#refill.set(Math.max(1, refillMs));
  }

  /** The leader's own commands that must precede these in the log. */
  preceding(commands: readonly Command[]): readonly Command[] {
    return this.#dispatch.preceding(commands, this.#context.applier.state);
  }

  /** Follows up on commands in the same write as the commands themselves. */
  onProposed(proposed: readonly Proposed[], nowMs: number): void {
    if (proposed.length === 0) return;
    const { applier } = this.#context;
    for (const { commands } of proposed) for (const command of commands) this.#onRecord(command);
    if (this.#duty === 'working')
      this.#dispatch.onProposed(proposed, applier.state, nowMs, this.#upgrade.isRaising ? undefined : this.#propose);
  }

  /**
   * Handles silent agents, expired leases, membership changes, upgrades and audits. Called once per heartbeat interval.
   */
  maintain(nowMs: number): void {
    const { state } = this.#context.applier;
    const { pipeline, divergence } = this.#parts;
    this.autopilot.maintain(nowMs);
    if (this.#duty === 'none') return;
    if (this.#duty === 'raising') {
      this.#membership.maintain(state.members, nowMs);
      this.#upgrade.maintain(nowMs);
      return;
    }
    const ts = pipeline.now();
    this.#dispatch.maintain(state, ts, nowMs, this.#propose);
    this.#keyTimers.maintain(nowMs, this.#propose);
    this.#ticketTimers.maintain(nowMs, this.#propose);
    // Like a client's tasks, those of schedules have to wait while there is no room.
    if (this.#context.room.ofCluster === shortageLevels.none) this.#scheduleTrigger.maintain(state.schedules.values(), ts, this.#propose);
    this.#membership.maintain(state.members, nowMs);
    this.#roles.maintain(nowMs);
    this.#upgrade.maintain(nowMs);
    this.#makeHandleKey();
    if (divergence.audit.takeDue(ts)) this.audit();
  }

  /** The time until `maintain` has something to do that must not be late, in a cluster of one member. */
  restMs(nowMs: number): number {
    const { state } = this.#context.applier;
    if (state.version < floorVersion) return 0;
    const ts = this.#parts.pipeline.now();
    let restMs = Math.min(this.#dispatch.restMs(state, ts, nowMs), this.#keyTimers.restMs(nowMs), this.#ticketTimers.restMs(nowMs));
    for (const { nextTs = Infinity } of state.schedules.values()) restMs = Math.min(restMs, nextTs - ts);
    return restMs;
  }

  /** Proposes the key once in a term, if the cluster has none. A daemon's random source is that of the system. */
  #makeHandleKey(): void {
    const { applier, random } = this.#context;
    if (this.#hasProposedKey || applier.state.handleKey !== undefined) return;
    this.#hasProposedKey = this.#propose({ op: 'PutHandleKey', hex: nonceOf(random) + nonceOf(random) }) !== undefined;
  }

  /** Notes that the link to a node is lost. */
  onLinkLost(node: NodeId): void {
    this.#upgrade.lost(node);
  }

  // As the log is applied.

  onCommand(command: Command): void {
    // Followers have no leases to name a node for, and would remember every task.
    if (command.op === 'AssignTasks' && this.#context.leader.isServing)
      this.#dispatch.onAssignApplied(command, this.#context.applier.state);
    else if (command.op === 'ReservePaths' && this.#context.leader.isServing)
      this.#dispatch.onReserveApplied(command, this.#context.applier.state);
    else if (command.op === 'Tick') this.#dispatch.onTickApplied();
    else if (command.op === 'RevokeToken' || command.op === 'RevokeAllTokens' || command.op === 'RevokeMachine') this.#onRevoked(command);
    else if (command.op === 'SetStateVersion') this.#upgrade.onRaised();
    else if (command.op === 'ForgetMember') this.#membership.onForgotten(command.node);
    else if (command.op === 'RevokeJoinTokens') this.#membership.onJoinTokensRevoked();
    else if (command.op === 'MoveMember') this.#membership.onMoved(command.node, command);
    else this.#onRecord(command);
  }

  #onRevoked(command: Command): void {
    if (command.op === 'RevokeMachine') this.#membership.onMachineRevoked(command.machine);
    // Nodes save their commit index only with entries. Without one, the token would be valid again after a restart.
    if (this.#context.leader.isServing) this.#parts.pipeline.add({ op: 'Tick' });
  }

  #onRecord(command: Command): void {
    if (command.op === 'PutMember' || command.op === 'JoinMember') this.#membership.onRecorded(command.member.nodeId);
  }

  onGuarded(index: LogIndex, result: CommandResult): void {
    this.#guardedProposer.onApplied(index, result);
  }

  onConfiguration(index: LogIndex): void {
    this.#membership.onApplied(index);
  }

  onApplied(events: readonly StateEvent[], nowMs: number): void {
    this.memory.onApplied(events, this.#context.applier.state.queues);
    if (!this.#context.leader.isServing) return;
    this.#commitTimes.note(this.#context.raft.commitIndex, nowMs);
    if (this.#duty === 'working') {
      this.#keyTimers.onApplied(events, nowMs);
      this.#ticketTimers.onApplied(events, nowMs);
      this.#dispatch.onApplied(events, this.#context.applier.state, nowMs);
    } else this.#beginWork(nowMs);
    this.#answerEarly(nowMs);
  }
}

/** One timer, which rings at the earliest of the times that were set since it last rang. */
class Alarm {
  readonly #ports: Pick<ReplicaPorts, 'clock' | 'after'>;
  readonly #ring: () => void;
  #dueMs = Infinity;
  #cancel = (): void => {};

  constructor(ports: Pick<ReplicaPorts, 'clock' | 'after'>, ring: () => void) {
    this.#ports = ports;
    this.#ring = ring;
  }

  set(inMs: number): void {
    const dueMs = this.#ports.clock.monotonicMs() + inMs;
    if (dueMs >= this.#dueMs) return;
    this.#cancel();
    this.#dueMs = dueMs;
    this.#cancel = this.#ports.after(inMs, () => {
      this.#dueMs = Infinity;
      this.#ring();
    });
  }
}
