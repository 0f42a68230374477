import { byzantineQuorum } from '../../byzantine/quorum.ts';
import { failure, type Failure, type FailureCode } from '../../core/errors.ts';
import type { LogIndex, NodeId } from '../../core/ids.ts';
import { majority } from '../../core/quorum.ts';
import { prices } from '../../intake/budgets.ts';
import { type ConfigurationChange, leaveJoint } from '../../raft/configuration-change.ts';
import { changeConfiguration, isJoint, isVoter, members } from '../../raft/configuration.ts';
import type { Raft } from '../../raft/raft.ts';
import type { MemberInfo, MemberTable } from '../../state/members.ts';
import type { QuestionOf, Reply } from '../../wire/questions.ts';
import type { Divergence } from '../audit/divergence.ts';
import type { Context } from '../context.ts';
import type { CommandPipeline } from '../requests/command-pipeline.ts';
import { refusalOfSender } from '../senders.ts';
import type { Respond } from '../work/ports.ts';
import { ApprovedExchange } from './approved-exchange.ts';
import { afterLeaving, flawOfExchange, isInForce, promotionOf } from './changes.ts';

/**
 * An entry that is written after a change was asked for. A voter counts only if it has saved it: one that was heard a
 * moment ago may be frozen or have lost its disk since, and one whose disk hangs is still heard.
 */
interface Probe {
  readonly index: LogIndex;
  /** How many more maintenance runs the voters have for it. */
  readonly maintenanceRuns: number;
}

interface ChangeRequest {
  /** Undefined if the leader wants the change itself. */
  readonly asker?: NodeId;
  readonly change: ConfigurationChange;
  readonly respond: Respond;
  readonly probe?: Probe | undefined;
  /** Called when the change has passed all checks, just before it enters the log. */
  readonly onProposing?: () => void;
}

interface PendingChange {
  /** The change as JSON, to recognise a repeat. */
  readonly change: string;
  readonly index: LogIndex;
  readonly waiting: Respond[];
}

interface PendingTransfer {
  readonly to: NodeId;
  readonly deadlineMs: number;
  readonly respond: Respond;
}

const voiding = 'void the approval: approve the `membership` vote that keeps the members (`quorate vote list`), or open it';

/** A learner counts as caught up if it lacks no more than this many commands. */
const maxBehind = 4096;
/** Limit of clients that wait for one change; others have to retry. */
const maxWaiting = 256;
/** How long a node that got another leader from this one waits for the next. */
const transferPauseMs = 60_000;
/** How long a node may take from its record in the table until it is a member. */
const joiningMs = 120_000;
/** How long a join that is under way may still take once the join tokens are revoked. */
const revokedJoiningMs = 10_000;
/** How much too early the time of a member's event may be. */
const maxStaleMs = 1000;

/**
 * The leader's part in membership changes (thesis §4) and leadership transfer (§3.10). A client may repeat a request,
 * also to another leader. If the change is already made, the answer comes at once. If it is under way, the request
 * joins it.
 */
export class Membership {
  readonly #context: Context;
  readonly #divergence: Divergence;
  readonly #pipeline: CommandPipeline;
  readonly #exchange: ApprovedExchange;
  #change: PendingChange | undefined;
  #beganMs = 0;
  /** Requests for the next maintenance run: they wait for the voters' answers, or for the end of a transfer. */
  #postponed: ChangeRequest[] = [];
  #transfer: PendingTransfer | undefined;
  /** When a transfer last timed out. */
  #notTakenMs = -Infinity;
  /** When each node last asked for a transfer that failed. */
  readonly #failedMs = new Map<NodeId, number>();
  /** Nodes that want another leader, until this one has led for a while. */
  readonly #wishes = new Map<NodeId, { readonly question: QuestionOf<'transfer'>; readonly respond: Respond }>();
  /** When this node last handed over because another one asked. */
  readonly #askedMs = new Map<NodeId, number>();
  /** Nodes that have a record but are no members, and when this leader last got one. */
  readonly #strangers = new Map<NodeId, number>();
  /** Nodes that had only a record when the join tokens were revoked, and when they lose it. No repeat delays that. */
  readonly #revoked = new Map<NodeId, number>();
  /** Members of the configuration that was applied last. */
  #members: readonly NodeId[];
  /** Nodes that have left or never came, until the log forgets their addresses. Their leader may be lost before. */
  readonly #departed = new Set<NodeId>();

  constructor(context: Context, divergence: Divergence, pipeline: CommandPipeline) {
    this.#context = context;
    this.#divergence = divergence;
    this.#pipeline = pipeline;
    this.#exchange = new ApprovedExchange(context);
    this.#members = members(context.raft.configuration);
  }

  answer(asker: NodeId, question: QuestionOf<'members' | 'transfer'>, nowMs: number, respond: Respond): void {
    // One frame may have thousands of questions, and each change writes an entry. An honest node asks again.
    if (this.#context.budgets.isOverdrawn) return;
    if (question.kind === 'members') this.#answerChange({ asker, change: question.change, respond }, nowMs);
    else if (asker === this.#context.raft.id || !this.#isYoung(nowMs) || this.#isDone(question))
      this.#answerTransfer(asker, question, nowMs, respond);
    // Each transfer holds up writes, and each new leader would grant a liar its wish.
    else this.#wishes.set(asker, { question, respond });
  }

  /** True while a change or a transfer is under way, or waits for its turn. */
  get isBusy(): boolean {
    return this.#change !== undefined || this.#postponed.length > 0 || this.#transfer !== undefined;
  }

  /** Makes a change that this leader wants itself. No later leader goes on with it. */
  make(change: ConfigurationChange, nowMs: number, listener: Pick<ChangeRequest, 'respond' | 'onProposing'>): void {
    this.#answerChange({ change, ...listener }, nowMs);
  }

  #isYoung(nowMs: number): boolean {
    return nowMs - this.#beganMs < 2 * this.#context.electionTimeoutMs;
  }

  /** True if this node is the leader that the transfer should bring. */
  #isDone({ from, to }: QuestionOf<'transfer'>): boolean {
    const { id } = this.#context.raft;
    return to === undefined ? id !== from : id === to;
  }

  /** Leadership begins. */
  begin(nowMs: number): void {
    this.#beganMs = nowMs;
    this.#strangers.clear();
    this.#noteStrangers(this.#context.applier.state.members, nowMs);
    // Before any `JoinMember`: a removed node that still has its record could repeat its join.
    this.#forgetDeparted();
  }

  /** Leadership is over. Clients retry with the next leader. */
  end(): void {
    this.#postponed = [];
    this.#wishes.clear();
    this.#change = undefined;
    this.#transfer = undefined;
  }

  /** Handles a configuration entry that was applied at `index`. */
  onApplied(index: LogIndex): void {
    const { raft, leader } = this.#context;
    const { configuration } = raft;
    this.#exchange.onConfiguration();
    for (const node of this.#members) this.#departed.add(node);
    this.#members = members(configuration);
    for (const node of this.#members) this.#departed.delete(node);
    for (const node of this.#members) this.#revoked.delete(node);
    if (leader.isServing) this.#forgetDeparted();
    if (this.#change === undefined || index < this.#change.index || (isJoint(configuration) && configuration.autoLeave)) return;
    for (const respond of this.#change.waiting) respond({ kind: 'members', configuration });
    this.#change = undefined;
  }

  /**
   * Handles a node's record, as a leader proposes it and as it is applied. The node is about to become a member. If the
   * log forgot its past only now, it would forget this record too, and no member would find the node.
   */
  onRecorded(node: NodeId): void {
    const { raft, clock, applier } = this.#context;
    this.#departed.delete(node);
    // A voter can have any number of records refused, and each would cost an entry to forget it.
    const isKnown = (applier.state.members.get(node) ?? applier.state.secrets.keyOf(node)) !== undefined;
    if (raft.role === 'leader' && isKnown) this.#strangers.set(node, clock.monotonicMs());
  }

  /** A member has announced new addresses. A founder may have no record to change, and the state lacks the genesis. */
  onMoved(node: NodeId, { http, peer }: Pick<MemberInfo, 'http' | 'peer'>): void {
    const { leader, applier, placing } = this.#context;
    const founder = applier.state.members.get(node) === undefined ? placing?.infoOf(node) : undefined;
    if (founder === undefined || !leader.isServing || !this.#members.includes(node)) return;
    const { name, labels, spare } = founder;
    this.#pipeline.proposeNow({ op: 'PutMember', member: { nodeId: node, name, http, peer, labels, spare, promote: false } });
  }

  /** A node with a record joins without a token, so a liar's records must end with its tokens. */
  onJoinTokensRevoked(): void {
    const { raft, applier, clock } = this.#context;
    const present = new Set(members(raft.configuration));
    for (const { nodeId } of applier.state.members.all())
      if (!present.has(nodeId) && !this.#revoked.has(nodeId)) this.#revoked.set(nodeId, clock.monotonicMs() + revokedJoiningMs);
  }

  /** A node whose join has stopped halfway could complete it with its record alone. */
  onMachineRevoked(machine: string): void {
    const { applier, leader } = this.#context;
    for (const { nodeId, name } of applier.state.members.all())
      if (name === machine && !this.#members.includes(nodeId)) this.#departed.add(nodeId);
    if (leader.isServing) this.#forgetDeparted();
  }

  /** The log has forgotten a node's addresses. */
  onForgotten(node: NodeId): void {
    this.#revoked.delete(node);
    this.#departed.delete(node);
    this.#strangers.delete(node);
  }

  #forgetDeparted(): void {
    const { raft, applier } = this.#context;
    const present = members(raft.configuration);
    // The keys of nodes that anyone can make up would take the room of the members' at once.
    const unknown = [...applier.state.secrets.keys()].flatMap(({ node }) => (this.#strangers.has(node) ? [] : node));
    for (const node of new Set([...this.#departed, ...unknown]))
      if (!present.includes(node)) this.#pipeline.proposeNow({ op: 'ForgetMember', node });
  }

  /**
   * Fails a transfer that has timed out, and promotes learners that have caught up. Called once per heartbeat interval
   * on a serving leader.
   */
  maintain(table: MemberTable, nowMs: number): void {
    // Approved changes go first. Otherwise a liar could begin a change of learners at every maintenance run.
    if (this.#change === undefined) this.#makeOwnChanges(table, nowMs);
    const postponed = this.#postponed.splice(0);
    const approved = new Set(postponed.filter(({ change }) => this.#isApproved(change)));
    for (const asked of new Set([...approved, ...postponed])) this.#answerChange(asked, nowMs);
    for (const [asker, { question, respond }] of this.#isYoung(nowMs) ? [] : this.#wishes) {
      this.#wishes.delete(asker);
      this.#answerTransfer(asker, question, nowMs, respond);
    }
    if (this.#transfer !== undefined && nowMs >= this.#transfer.deadlineMs) {
      const { to, respond } = this.#transfer;
      this.#transfer = undefined;
      this.#notTakenMs = nowMs;
      respond(refused('timeout', `node ${to} did not take over within an election timeout; node ${this.#context.raft.id} still leads`));
    }
    this.#noteStrangers(table, nowMs);
    this.#forgetDeparted();
  }

  #makeOwnChanges(table: MemberTable, nowMs: number): void {
    const { raft } = this.#context;
    if (isJoint(raft.configuration)) {
      // No one can change the members until it is left, and a dishonest voter may have entered it for that.
      if (!raft.configuration.autoLeave && this.#context.guard?.guardsMembership === true) raft.proposeConfigChange(leaveJoint);
      return;
    }
    for (const node of raft.configuration.voters) {
      // Clears the request to become a voter once it is fulfilled. Otherwise it would undo a later demotion.
      const member = table.get(node);
      if (member?.promote === true) this.#pipeline.proposeNow({ op: 'PutMember', member: { ...member, promote: false } });
    }
    this.#renew(nowMs);
    const exchange = this.#exchange.ofLeft(nowMs);
    if (exchange !== undefined) this.#postpone({ change: exchange, respond: () => {} });
    // The change that waits may end the guard, and with it the requests in the table.
    if (this.#context.applier.hasChangeWaiting) return;
    for (const node of raft.configuration.learners) {
      const promotion = promotionOf(node);
      if (table.get(node)?.promote !== true) continue;
      const certified = this.#certified(promotion, this.#refusal(promotion, nowMs) === undefined);
      if (certified === undefined || (this.#refusal(certified, nowMs) ?? this.#forbids(certified)) !== undefined) continue;
      this.#propose(certified);
      return;
    }
  }

  /** Anyone can make up nodes. Their names and records would take the room of the members' for good. */
  #noteStrangers(table: MemberTable, nowMs: number): void {
    for (const { nodeId } of table.all()) if (!this.#strangers.has(nodeId)) this.#strangers.set(nodeId, nowMs);
    for (const node of this.#members) this.#strangers.delete(node);
    for (const [node, sinceMs] of this.#strangers) {
      if (nowMs - sinceMs < joiningMs && nowMs < (this.#revoked.get(node) ?? Infinity)) continue;
      this.#strangers.delete(node);
      this.#departed.add(node);
    }
  }

  /**
   * Begins an epoch with the same members once they approve. Then a voter that lost its disk votes again, and an
   * approved change that couldn't be made is void.
   */
  #renew(nowMs: number): void {
    const { raft, guard, approvalOf, applier } = this.#context;
    const { epochs } = applier.state;
    const isDue = epochs.lost.length > 0 && epochs.current === guard?.current.epoch;
    const renewal = guard?.renewal;
    if (renewal === undefined) return;
    // Those that are still being repaired would miss the beginning. But no liar may hold up a voiding so.
    const mayAsk = (isDue && !raft.configuration.voters.some((node) => this.#isRejoining(node))) || this.#isStuck(nowMs);
    // An approved change must be made in any case: until then the members approve no other, not even an eviction.
    const context = approvalOf?.(renewal, mayAsk, isDue);
    if (context !== undefined) raft.proposeConfigChange({ ...promotionOf(raft.id), context });
  }

  #answerChange(asked: ChangeRequest, nowMs: number): void {
    const { change, respond } = asked;
    const { raft } = this.#context;
    const { configuration } = raft;
    const text = JSON.stringify(change);
    if (this.#change !== undefined) {
      if (this.#change.change === text) {
        if (this.#change.waiting.length < maxWaiting) this.#change.waiting.push(respond);
      } else if (this.#isApproved(change)) this.#postpone(asked);
      else respond({ kind: 'failure', failure: this.#busy(change, 'another membership change is under way; try again when it is done') });
      return;
    }
    if (isInForce(configuration, change)) return respond({ kind: 'members', configuration });
    if (isJoint(configuration) && configuration.autoLeave && isInForce(afterLeaving(configuration), change)) {
      // An earlier leader seems to have begun this change. The next configuration entry leaves the joint configuration
      // and answers the request.
      this.#change = { change: text, index: raft.appliedIndex, waiting: [respond] };
      return undefined;
    }
    // The asker may have been evicted while its change waited.
    const noRight = asked.asker && refusalOfSender(this.#context, asked.asker, { kind: 'members', change });
    if (noRight !== undefined) return respond({ kind: 'failure', failure: noRight });
    if (isJoint(configuration) && this.#isApproved(change)) return this.#postpone(asked);
    const wrong = flawOfExchange(configuration, change) ?? this.#refusal(change, nowMs, asked.probe?.index ?? Infinity);
    // The exchange of a leader comes to its successor, which doesn't know yet how far the spare is.
    const mayPass = wrong?.code === 'would_lose_quorum' || (wrong?.code === 'not_caught_up' && change.changes.length > 1);
    if (mayPass && asked.probe?.maintenanceRuns !== 0) {
      const { index, maintenanceRuns } = asked.probe ?? this.#probe();
      return this.#postpone({ ...asked, probe: { index, maintenanceRuns: maintenanceRuns - 1 } });
    }
    const postpone = (): void => this.#postpone({ ...asked, probe: undefined });
    const forbidden = wrong ?? this.#forbids(change);
    if (forbidden !== undefined) return respond({ kind: 'failure', failure: forbidden });
    const successor = this.#successor(change, nowMs);
    if (successor !== undefined) return this.#handOver(successor, nowMs, postpone);
    asked.onProposing?.();
    const proposed = this.#propose(change);
    if (proposed.ok) this.#change = { change: text, index: proposed.index, waiting: [respond] };
    else if (proposed.refused === 'transferring') postpone();
    else if (proposed.refused === 'invalid-change')
      respond(refused('invalid_argument', proposed.reason ?? 'the change is not valid for the current members'));
    else if (proposed.refused !== 'not-leader') respond(refused('change_pending', `the change can't be made now: ${proposed.refused}`));
    return undefined;
  }

  /** A configuration entry has no time, so its events have that of the command before it. */
  #propose(change: ConfigurationChange): ReturnType<Raft['proposeConfigChange']> {
    const { raft, applier } = this.#context;
    if (this.#pipeline.now() - applier.state.ts > maxStaleMs) this.#pipeline.proposeNow({ op: 'Tick' });
    return raft.proposeConfigChange(change);
  }

  #probe(): Probe {
    const { raft, budgets, electionTimeoutMs, heartbeatMs } = this.#context;
    budgets.charge(prices.idleCommand);
    const index = this.#pipeline.proposeNow({ op: 'Tick' }) ?? raft.status().lastIndex;
    return { index, maintenanceRuns: Math.ceil(electionTimeoutMs / heartbeatMs) };
  }

  #postpone(asked: ChangeRequest): void {
    if (this.#postponed.length < maxWaiting) this.#postponed.push(asked);
    else asked.respond(refused('change_pending', 'too many membership changes are waiting; try again later'));
  }

  /** A liar can always have a change under way, so the refusal of an eviction says what to vote on. */
  #busy(change: ConfigurationChange, detail: string, data?: Failure['data']): Failure {
    const action = this.#context.guard?.requirementAfterJoint(change);
    return failure('change_pending', detail, action?.kind === 'evict' ? { ...data, ...action } : data);
  }

  #isApproved(change: ConfigurationChange): boolean {
    return change.context !== '' && this.#context.guard?.isCertified(change) === true;
  }

  /** Reason why the change lacks a valid certificate, if it needs one. */
  #forbids(change: ConfigurationChange): Failure | undefined {
    return this.#context.guard?.refusalOf(change) ?? (change.context === '' ? undefined : this.#divergence.refusal());
  }

  /**
   * Adds the certificate to a promotion, if it needs one. Undefined until the members have approved it, which they are
   * asked to do if `mayAsk`.
   */
  #certified(promotion: ConfigurationChange, mayAsk: boolean): ConfigurationChange | undefined {
    const { guard, approvalOf } = this.#context;
    const action = guard?.requirementOf(promotion);
    const context = action === undefined ? '' : approvalOf?.(action, mayAsk);
    return context === undefined ? undefined : { ...promotion, context };
  }

  /**
   * Returns the reason if the change could leave a cluster that can't make decisions. Voters count if they have
   * acknowledged the entry at `index`: one that has not answered this leader yet may have lost its log.
   */
  #refusal(change: ConfigurationChange, nowMs: number, index: LogIndex = 1): Failure | undefined {
    const { raft, links } = this.#context;
    const { configuration } = raft;
    if (isJoint(configuration) && change.changes.length > 0)
      return this.#busy(change, 'the cluster is in a joint configuration; leave it first', { configuration });
    const next = changeConfiguration(configuration, change);
    if (!next.ok) return failure('invalid_argument', next.reason);
    const { voters } = next.configuration;
    const leaving = configuration.learners.filter((node) => !members(next.configuration).includes(node));
    const [exchange] = leaving.flatMap((node) => this.#exchange.of(node) ?? []);
    if (exchange !== undefined)
      return failure('change_pending', `the members have approved ${exchange.new} in place of ${exchange.old}; exchange them first`);
    const approved = leaving.find((node) => this.#approved(node) !== undefined);
    // The leader may open no vote on it, so the refusals say what to vote on.
    const renewal = { ...this.#context.guard?.renewal };
    // The members void only the approval of a learner.
    if (approved !== undefined)
      return failure('change_pending', `the members have approved ${approved} as a voter; promote it, or ${voiding}`, renewal);
    // An approved change must be made, because its epoch can have no other successor. So it doesn't wait for a new
    // voter, which may be lost for good.
    const isApproved = this.#isApproved(change);
    const behind = isApproved ? undefined : voters.find((node) => !isVoter(configuration, node) && !this.isCaughtUp(node));
    if (behind !== undefined) {
      const detail = configuration.learners.includes(behind)
        ? `learner ${behind} has not caught up yet; try again later`
        : `node ${behind} must first be added as a learner and catch up`;
      return failure('not_caught_up', detail, { node: behind });
    }
    const { progress } = raft.status();
    // A node that lost its disk needs the others to rejoin, so it can't count towards the majority.
    const rejoining = voters.filter((node) => this.#isRejoining(node) && links.isReachable(node, nowMs));
    const unreachable = voters.filter(
      (node) => !rejoining.includes(node) && (!links.isReachable(node, nowMs) || (progress.get(node)?.match ?? 0) < index),
    );
    // If a majority can write, but too few are left for a vote, the members could never change again.
    const needed = this.#context.guard?.isGuarded === true ? byzantineQuorum(voters.length) : majority(voters.length);
    if (voters.length - unreachable.length - rejoining.length >= needed) return undefined;
    const missing = [
      ...(unreachable.length === 0 ? [] : [`${unreachable.length} can't be reached or can't write: ${unreachable.join(', ')}`]),
      ...(rejoining.length === 0 ? [] : [`${rejoining.length} lost their disks and have no vote yet: ${rejoining.join(', ')}`]),
    ];
    const mayBeVoid = isApproved && change.changes.length === 1 && voters.length > configuration.voters.length;
    if (mayBeVoid) missing.push(`start one of them, or ${voiding}`);
    const data = { unreachable, rejoining, ...(mayBeVoid && renewal) };
    return failure('would_lose_quorum', `of the ${voters.length} voters there would be, ${missing.join('; ')}`, data);
  }

  /** The promotion of a learner with its certificate, if the members have approved it. */
  #approved(learner: NodeId): ConfigurationChange | undefined {
    const promotion = this.#certified(promotionOf(learner), false);
    return promotion?.context === '' ? undefined : promotion;
  }

  /** True if an approved promotion would leave too few members for a vote. */
  #isStuck(nowMs: number): boolean {
    const { raft, links } = this.#context;
    const { voters, learners } = raft.configuration;
    if (learners.length === 0) return false;
    const { progress } = raft.status();
    const counts = (voter: NodeId): boolean => {
      const { match = 0, isRejoining = false } = progress.get(voter) ?? {};
      return links.isReachable(voter, nowMs) && match > 0 && !isRejoining;
    };
    if (voters.every(counts)) return false;
    return learners
      .flatMap((node) => this.#approved(node) ?? [])
      .some((change) => this.#refusal(change, nowMs)?.code === 'would_lose_quorum');
  }

  #isRejoining(node: NodeId): boolean {
    return this.#context.raft.status().progress.get(node)?.isRejoining === true;
  }

  isCaughtUp(node: NodeId): boolean {
    const { raft } = this.#context;
    const progress = raft.status().progress.get(node);
    return progress?.state === 'replicate' && !progress.isRejoining && raft.commitIndex - progress.match <= maxBehind;
  }

  #answerTransfer(asker: NodeId, question: QuestionOf<'transfer'>, nowMs: number, respond: Respond): void {
    const { raft } = this.#context;
    const { to } = question;
    if (this.#isDone(question)) return respond({ kind: 'transfer', leader: raft.id });
    if (this.#transfer !== undefined) {
      // For a repeated request, the first answer is still to come.
      if (to !== undefined && to !== this.#transfer.to) respond(refused('change_pending', 'another leadership transfer is under way'));
      return undefined;
    }
    if (to !== undefined && !raft.configuration.voters.includes(to))
      return respond(refused(raft.configuration.learners.includes(to) ? 'wrong_state' : 'not_found', `node ${to} is not a voter`));
    // Each transfer holds up writes, so a member that always asks for another leader must not get one each time.
    if (asker !== raft.id && nowMs - (this.#askedMs.get(asker) ?? -Infinity) < transferPauseMs)
      return respond(refused('change_pending', `node ${asker} asked for a transfer less than a minute ago; try again later`));
    const target = this.#mostUpToDate(to === undefined ? raft.configuration.voters : [to], nowMs);
    if (target === undefined)
      return respond(refused('unavailable', to === undefined ? 'no other voter can be reached' : `node ${to} can't be reached`));
    this.#askedMs.set(asker, nowMs);
    // It answers only if the transfer fails; otherwise the next leader does.
    return this.#handOver(target, nowMs, (reply) => {
      // One failure is free. A liar could otherwise ask again and again, and never take over.
      if (nowMs - (this.#failedMs.get(asker) ?? -Infinity) >= transferPauseMs) this.#askedMs.delete(asker);
      this.#failedMs.set(asker, nowMs);
      respond(reply);
    });
  }

  /** The reachable voter among these, other than this node, that should lead most, or whose log is most up to date. */
  #mostUpToDate(voters: readonly NodeId[], nowMs: number): NodeId | undefined {
    const { raft, links } = this.#context;
    const { progress } = raft.status();
    const matchOf = (node: NodeId): number => progress.get(node)?.match ?? 0;
    const rank = (node: NodeId): number => (raft.commitIndex - matchOf(node) > maxBehind ? 2 ** 30 : (this.#context.rankOf?.(node) ?? 0));
    return voters
      .filter((node) => node !== raft.id && links.isReachable(node, nowMs) && !this.#isRejoining(node))
      .toSorted((a, b) => rank(a) - rank(b) || matchOf(b) - matchOf(a))[0];
  }

  /**
   * Chooses the node that should make a change which removes this leader as a voter. Otherwise the cluster would have
   * no leader until an election timeout has passed. Handing over first costs only a round trip (thesis §4.2.2 allows
   * either). If a transfer has just failed, this leader makes the change itself.
   */
  #successor(change: ConfigurationChange, nowMs: number): NodeId | undefined {
    const { raft, electionTimeoutMs } = this.#context;
    if (nowMs - this.#notTakenMs < 2 * electionTimeoutMs) return undefined;
    const next = changeConfiguration(raft.configuration, change);
    if (!next.ok || next.configuration.voters.includes(raft.id)) return undefined;
    return this.#mostUpToDate(
      next.configuration.voters.filter((node) => raft.configuration.voters.includes(node)),
      nowMs,
    );
  }

  /** Hands over, although this leader may not serve yet. Called again until it is done. */
  leave(nowMs: number): void {
    const { raft } = this.#context;
    const to = this.#mostUpToDate(raft.configuration.voters, nowMs);
    if (to !== undefined) raft.transferLeadership(to);
  }

  /** Replies only on failure. On success the client retries with the new leader. */
  #handOver(to: NodeId, nowMs: number, respond: Respond): void {
    const { raft, electionTimeoutMs } = this.#context;
    if (this.#transfer !== undefined) return respond(refused('change_pending', 'another leadership transfer is under way'));
    if (!raft.transferLeadership(to)) return respond(refused('wrong_state', `node ${to} can't take over`));
    this.#transfer = { to, deadlineMs: nowMs + electionTimeoutMs, respond };
    return undefined;
  }
}

const refused = (code: FailureCode, detail: string): Reply => ({ kind: 'failure', failure: failure(code, detail) });
