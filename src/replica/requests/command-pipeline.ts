import { copyBytes } from '../../core/bytes.ts';
import { empty, type Sizes } from '../../core/collections.ts';
import { type Answer, failure } from '../../core/errors.ts';
import type { LogIndex, NodeId } from '../../core/ids.ts';
import { TransientMap } from '../../core/transient-map.ts';
import { TokenBucket } from '../../core/token-bucket.ts';
import { prices } from '../../intake/budgets.ts';
import { FairQueue } from '../../intake/fair-queue.ts';
import { SharedCapacity } from '../../intake/shared-capacity.ts';
import { maxNewSessions } from '../../intake/stream-limits.ts';
import { registrationLength } from '../../registry/agent.ts';
import { type Command, commandsIn, type SessionCommand } from '../../state/commands.ts';
import { Flaw } from '../../state/field.ts';
import type { CommandResult } from '../../state/results.ts';
import { openingOf } from '../../state/sessions.ts';
import { Durations } from '../../tasks/figures.ts';
import { commandChecksum, encodeEntry, encodeSessionCommand, refusalOfEncoded } from '../../wire/commands.ts';
import { maxEntryBytes } from '../../wire/limits.ts';
import { maxRelayedBytes } from '../../wire/partition.ts';
import type { Context } from '../context.ts';
import { shortageLevels } from '../disk-room.ts';
import { isTooEarly, mayForward, withoutEvicted } from '../senders.ts';
import type { Proposed, Proposer } from '../work/ports.ts';
import { ApplyBacklog } from './apply-backlog.ts';
import { batchOf } from './batch.ts';
import { CongestionWindow, fillsWindow, sizeOnWay, slowestMs } from './congestion-window.ts';
import { DecodeBudget } from './decode-budget.ts';
import { LogShares } from './log-shares.ts';
import { isForeignSession, nodeNonce } from './node-sessions.ts';
import type { Draft, OnAnswer, Pending, Queued, Sender } from './waiting-commands.ts';

/** The session in which this node numbers the commands of clients that have none. Until it is open, they are drafts. */
type OwnSession = { readonly is: 'closed' } | { readonly is: 'opening' } | OpenSession;

interface OpenSession {
  readonly is: 'open';
  readonly id: number;
  nextSeq: number;
}

/**
 * Limits of waiting commands. One sender may use half of each: the 16,384 commands that a stream may have in flight,
 * and 64 MiB.
 */
const defaultPending = 32_768;
const maxPendingBytes = 128 * 1024 * 1024;
/**
 * Sessions that each node may open: a little more than an honest node lets its clients open. Beyond 10,000, each new
 * one ends the least recently used, so that one node could end those of all others.
 */
const openingLimits = { burst: maxNewSessions, perSecond: 200 };
/** The size of each command of a batch, besides its text. */
const batchedBytes = 128;

/**
 * Carries commands into the log. It keeps each command until this node has applied it. It packs commands into entries
 * for Raft if this node leads, and forwards them otherwise. The answer is the result of this node's own apply, so no
 * reply can be lost.
 *
 * If Raft rejects a command, it stays queued until the next tick. If a command may have been lost on its way to the
 * leader, it is sent again. The pause before that follows the measured latency and doubles each time, as in TCP (RFC
 * 6298), so that retries don't flood a slow cluster. Commands of clients without a session (HTTP) are numbered in this
 * node's own session.
 */
export class CommandPipeline implements Proposer {
  /** From the arrival of a client's command until this node has applied it. */
  readonly durations = new Durations();
  readonly #context: Context;
  /** The leader's own commands that must precede these in the log. */
  readonly #preceding: (commands: readonly Command[]) => readonly Command[];
  readonly #capacity: SharedCapacity<Sender>;
  /** By session, then by number. A command that opens a session is found by its nonce and token. */
  readonly #pending = new Map<number, TransientMap<number | string, Pending>>();
  /** Commands of clients that are yet to be passed on to the leader, which may be this node. */
  readonly #unsent: FairQueue<Sender, Pending>;
  /** Commands of all nodes that wait at this leader, and its own decisions. A follower may have one window there. */
  readonly #proposalQueue: FairQueue<NodeId, Queued>;
  /** The leader's own commands in that queue, as JSON. */
  readonly #queuedOwnCommands = new Set<string>();
  readonly #openings = new Map<NodeId, TokenBucket>();
  readonly #decodeBudget: DecodeBudget;
  #isRefused = false;
  /** The batch that Raft has refused. It comes before the queue. */
  #refused: readonly Queued[] = [];
  /** Commands that were passed on and not answered yet. */
  readonly #window: CongestionWindow;
  readonly #applyBacklog: ApplyBacklog;
  readonly #shares: LogShares;
  /** Moving average of the time from first sending a command until it is applied. */
  #latencyMs = 0;
  #session: OwnSession = { is: 'closed' };
  #usedMs = 0;
  #drafts: Draft[] = [];

  constructor(context: Context, preceding = (_commands: readonly Command[]): readonly Command[] => []) {
    const { maxPending = defaultPending } = context;
    this.#context = context;
    this.#preceding = preceding;
    this.#capacity = new SharedCapacity(maxPending, maxPendingBytes);
    this.#unsent = new FairQueue(maxPending, maxPendingBytes);
    this.#proposalQueue = new FairQueue(4 * maxPending, 2 * maxPendingBytes);
    this.#decodeBudget = new DecodeBudget(context.clock);
    this.#applyBacklog = new ApplyBacklog(context);
    this.#shares = new LogShares(context.clock);
    this.#window = new CongestionWindow(context.clock, context.electionTimeoutMs);
  }

  get sizes(): Sizes {
    return { commands: this.size, sessions: this.#pending.size, decisions: this.#queuedOwnCommands.size, windowBytes: this.#window.bytes };
  }

  /** Number of commands that clients of this node wait for. */
  get size(): number {
    return this.#capacity.items;
  }

  /** The leader's time, for timestamps of entries. */
  now(): number {
    const { time, applier, raft } = this.#context;
    return time.now(applier.state.ts, raft.configuration.voters);
  }

  // Commands with a waiting client.

  /** Submits a command in this node's own session, which the first command opens. */
  submit(command: Command, idempotencyKey: string | undefined, deadlineMs: number, done: OnAnswer, by?: string): void {
    if (this.#session.is === 'open' && this.#isSpent(this.#session, deadlineMs)) this.#session = { is: 'closed' };
    this.#usedMs = deadlineMs;
    if (this.#session.is === 'open') return this.#submitNumbered(this.#session, { command, idempotencyKey, by, deadlineMs, done });
    const bytes = encodeSessionCommand({ ...unnumbered(command), idempotencyKey, by }).length;
    if (!this.#capacity.take(by ?? 0, bytes)) return done({ ok: false, failure: overloaded });
    this.#drafts.push({ command, idempotencyKey, by, deadlineMs, done, bytes });
    return this.#session.is === 'opening' ? undefined : this.#openSession();
  }

  /** Submits a command of a client's own session. The bytes are those that the log will hold. */
  submitEncoded(command: SessionCommand, bytes: Uint8Array, deadlineMs: number, done: OnAnswer): void {
    const { session } = command;
    const key = keyOf(command);
    const known = this.#pending.get(session)?.get(key);
    if (known !== undefined) {
      // The client has reconnected: the newer request gets the answer.
      const before = known.done;
      known.done = done;
      known.deadlineMs = deadlineMs;
      return before({ ok: false, failure: failure('aborted', 'the same command was sent again; the newer request gets the answer') });
    }
    const from = command.by ?? this.#context.applier.state.sessions.ownerOf(session) ?? session;
    if (!this.#capacity.take(from, sizeInRoom(command, bytes))) return done({ ok: false, failure: overloaded });
    const beganMs = this.#context.clock.monotonicMs();
    const pending: Pending = {
      from,
      session,
      key,
      sent: command,
      bytes,
      beganMs,
      deadlineMs,
      sinceMs: beganMs,
      done,
      isOpen: true,
      sentMs: undefined,
      resendMs: Infinity,
      pauseMs: 0,
      isDoubtful: false,
      link: undefined,
    };
    const ofSession = this.#pending.get(session);
    if (ofSession === undefined) this.#pending.set(session, new TransientMap([[key, pending]]));
    else ofSession.set(key, pending);
    this.#unsent.add(pending);
    return undefined;
  }

  /** Handles a command that was applied here, no matter which node it came from. */
  onApplied(command: SessionCommand, result: CommandResult): void {
    const pending = this.#pending.get(command.session)?.get(keyOf(command));
    if (pending === undefined) return;
    // Another member has used this number. The session refuses the command itself, which then gets another one.
    if (command.checksum !== undefined && command.checksum !== (pending.sent.checksum ?? commandChecksum(pending.bytes))) return;
    const nowMs = this.#context.clock.monotonicMs();
    this.durations.observe(nowMs - pending.beganMs, commandsIn(command.command).length);
    if (pending.sentMs !== undefined) this.#latencyMs += (nowMs - pending.sentMs - this.#latencyMs) / 16;
    this.#window.hear(pending.sinceMs);
    this.#answer(pending, result);
  }

  #answer(pending: Pending, result: CommandResult): void {
    // Clients repeat a command after `session_expired`, so it is reported only if the command has had no effect.
    const isExpired = !result.ok && result.failure.code === 'session_expired';
    if (isExpired && this.#session.is === 'open' && pending.session === this.#session.id) this.#session = { is: 'closed' };
    const unknown = failure('outcome_unknown', 'the session expired; the command may have taken effect');
    this.#end(pending, isExpired && pending.isDoubtful ? { ok: false, failure: unknown } : { ok: true, value: result });
  }

  /** Fails all waiting commands, because this node can't get a decision. */
  failAll(code: 'no_quorum' | 'unavailable', detail: string): void {
    for (const { done } of this.#takeDrafts()) done({ ok: false, failure: failure(code, detail) });
    for (const pending of this.#all()) this.#giveUp(pending, code, detail);
  }

  // Commands without a waiting client.

  /** Proposes one of the leader's own decisions at once. */
  proposeNow(command: Command): LogIndex | undefined {
    for (const first of this.#preceding([command])) this.proposeNow(first);
    const proposed = this.#context.raft.propose(encodeEntry(this.now(), [encodeSessionCommand(unnumbered(command))]), 1);
    return proposed.ok ? proposed.index : undefined;
  }

  /** Adds a command without a session to the next batch. Losing or repeating it must do no harm. */
  add(command: Command): void {
    // A member can ask for the same one thousands of times, and this node's clients would wait behind them.
    const text = JSON.stringify(command);
    if (this.#queuedOwnCommands.has(text)) return;
    this.#queuedOwnCommands.add(text);
    const sent = unnumbered(command);
    this.#proposalQueue.add({ from: this.#context.id, sent, bytes: encodeSessionCommand(sent) });
  }

  /**
   * Accepts a command that another node forwards to its leader. The bytes go into the log, so they are checked here.
   * Returns false if followers may not send such a command, or if the sender has no room or budget left. Then the
   * command isn't even read, and an honest node sends it again.
   */
  takeForwarded(from: NodeId, forwarded: Uint8Array): boolean {
    // If this node doesn't lead, the sender retries.
    const { raft, applier, budgets, leader } = this.#context;
    if (raft.role !== 'leader') return true;
    if (budgets.isOverdrawn || !this.#proposalQueue.fits(from, forwarded.length)) return false;
    // More would keep the cluster busy long after the sender has stopped. An honest node sends only copies beyond it.
    if (fillsWindow(this.#proposalQueue.heldBy(from))) {
      budgets.charge(prices.surplus);
      return false;
    }
    // A command that waits must not keep its whole frame in memory.
    const bytes = copyBytes(forwarded);
    const command = this.#decodeBudget.decode(from, bytes);
    if (command === undefined) return false;
    if (command instanceof Flaw || !mayForward(this.#context, from, command)) {
      budgets.blame();
      return false;
    }
    const { sessions, version } = applier.state;
    const { session, command: sent, by } = command;
    if (isTooEarly(sent, bytes, version)) return false;
    // A new leader first forgets the nodes that were removed (`Membership.begin`).
    if (sent.op === 'JoinMember' && !leader.isServing) return false;
    // Honest nodes refuse these themselves, and the first half of the reserve is for those on their way.
    if (this.#context.room.ofCluster === shortageLevels.noResults && this.#context.refusalOf?.(sent) !== undefined) return false;
    if (sent.op === 'OpenSession' && !sessions.knows(sent.nonce, by) && !this.#admitOpening(from)) return false;
    const isUnchecked = session > applier.index;
    // A session beyond the log may be the next one that another node opens.
    const isForeign = isUnchecked ? session > raft.status().lastIndex : isForeignSession(sessions, session, from);
    // Its only effect is the answer that the session has expired. A new leader may have yet to apply its opening.
    const isIdle = session !== 0 && leader.isServing && applier.isUpToDate && !sessions.has(session);
    if (isIdle || isForeign) budgets.charge(prices.idleCommand);
    if (isForeign) return false;
    this.#proposalQueue.add({ from, sent: command, bytes, isUnchecked });
    return true;
  }

  #admitOpening(from: NodeId): boolean {
    const { budgets, clock } = this.#context;
    const nowMs = clock.monotonicMs();
    const isAdmitted = this.#openings.getOrInsertComputed(from, () => new TokenBucket(openingLimits, nowMs)).take(1, nowMs);
    budgets.charge(prices.opening + (isAdmitted ? 0 : prices.surplus));
    return isAdmitted;
  }

  // Sending.

  /** Passes on what waits here: to the leader, and to Raft if this node leads. Returns what Raft has taken. */
  flush(leader: NodeId | undefined): readonly Proposed[] {
    const { id, applier, leader: known } = this.#context;
    const isLeader = leader === id;
    if (isLeader) this.#shares.onApplied(applier.index);
    else this.#forget();
    // Once this leader serves, it gets the commands again that it has sent to others before.
    if (leader !== undefined && (!isLeader || known.isServing))
      while (!this.#unsent.isEmpty && !this.#isRefused && this.#passOn(leader)) continue;
    return isLeader && this.#hasProposals ? this.#propose() : [];
  }

  get #hasProposals(): boolean {
    return !this.#proposalQueue.isEmpty || this.#refused.length > 0;
  }

  /** Sends all commands again after a snapshot has replaced the state, which may already include some of them. */
  onInstalled(): void {
    for (const pending of this.#all()) pending.isDoubtful = pending.sentMs !== undefined;
    this.resend();
  }

  /** Sends all commands again, to a new leader or after the state was replaced. */
  resend(): void {
    this.#window.forget();
    for (const pending of this.#all()) {
      // Those that wait come after those that were sent before them.
      this.#unsent.delete(pending);
      this.#queueAgain(pending);
      pending.sinceMs = this.#context.clock.monotonicMs();
    }
  }

  onTick(): void {
    this.#isRefused = false;
  }

  /** Fails commands that have waited too long, and retries those that may have been lost. Called once per heartbeat. */
  maintain(nowMs: number, mayBeLost: boolean): void {
    if (this.size === 0) return;
    this.expire(nowMs);
    for (const pending of this.#all()) {
      if (this.#hasWaitedLong(pending, nowMs)) this.#end(pending, { ok: false, failure: overloaded });
      else if (mayBeLost && nowMs >= pending.resendMs) this.#retry(pending, nowMs);
    }
    if (this.#drafts.length > 0 && this.#session.is === 'closed') this.#openSession();
  }

  expire(nowMs: number): void {
    for (const pending of this.#all()) if (nowMs >= pending.deadlineMs) this.#giveUp(pending, 'no_leader', late);
    for (const { done } of this.#takeDrafts(({ deadlineMs }) => nowMs >= deadlineMs))
      done({ ok: false, failure: failure('no_leader', late) });
  }

  /** Passes on some commands of clients. Returns false if there are none, or too many on their way. */
  #passOn(leader: NodeId): boolean {
    const { id, applier, clock, outbox } = this.#context;
    const nowMs = clock.monotonicMs();
    // A third node may have to relay the frame. A larger command goes alone.
    const taken = batchOf<Pending>(applier.state, leader === id ? maxEntryBytes : maxRelayedBytes / 2, (isWanted) => {
      const mayGo = leader === id ? isWanted : (item: Pending) => isWanted(item) && (this.#decodeBudget.pay(leader, item) || 'later');
      const next = this.#window.isFull ? undefined : this.#unsent.take(mayGo);
      if (next !== undefined) this.#notePassedOn(next, nowMs);
      return next;
    });
    const batch = taken.filter((pending) => !this.#answerExpired(pending) && !this.#refuseGrowth(pending));
    if (leader === id) {
      for (const pending of batch)
        this.#proposalQueue.add({ from: id, sent: pending.sent, bytes: pending.bytes, pending, link: undefined });
    } else if (batch.length > 0) {
      for (const pending of batch) pending.sentMs ??= nowMs;
      outbox.frame(leader, { kind: 'forward', commands: batch.map(({ bytes }) => bytes) });
    }
    return taken.length > 0;
  }

  #propose(): readonly Proposed[] {
    const { raft, applier, clock } = this.#context;
    const proposed: Proposed[] = [];
    const mustWait = ({ isUnchecked, sent, from }: Queued) =>
      (isUnchecked === true && sent.session > applier.index) || (sent.session !== 0 && !this.#shares.admits(from));
    const isForeign = ({ isUnchecked, sent, from }: Queued) =>
      isUnchecked === true && isForeignSession(applier.state.sessions, sent.session, from);
    const weigh = (item: Queued): number => {
      if (isForeign(item)) return 0;
      const work = this.#applyBacklog.weigh(item.sent.command);
      // The leader's own decisions, and openings of sessions, have other limits.
      if (item.sent.session !== 0) this.#shares.add(item.from, sizeOnWay(sizeInWindow(item).length) + Math.ceil(work));
      return work;
    };
    const take = (isWanted: (item: Queued) => boolean) =>
      this.#proposalQueue.take((item) => (mustWait(item) ? 'later' : isWanted(item)), weigh);
    while (this.#hasProposals && !this.#isRefused && !this.#applyBacklog.isFull) {
      const taken = this.#refused.length > 0 ? this.#refused : batchOf(applier.state, maxEntryBytes, take);
      if (taken.length === 0) break;
      this.#refused = [];
      const batch = withoutEvicted(this.#context, taken).filter((item) => item.pending?.isOpen !== false && !isForeign(item));
      if (batch.length === 0) {
        this.#shares.onProposed(raft.status().lastIndex);
        continue;
      }
      const bare = batch.map(({ sent }) => sent.command);
      for (const first of this.#preceding(bare)) this.proposeNow(first);
      const ts = this.now();
      const nowMs = clock.monotonicMs();
      const bytes = batch.map((item) => item.bytes);
      const data = encodeEntry(ts, bytes);
      const commands = batch.map(({ sent }) => sent);
      const answer = raft.propose(data, bytes.length);
      if (!answer.ok) {
        this.#isRefused = true;
        this.#refused = batch;
        break;
      }
      for (const { pending } of batch) if (pending !== undefined) pending.sentMs ??= nowMs;
      for (const { session, command } of commands) if (session === 0) this.#queuedOwnCommands.delete(JSON.stringify(command));
      this.#applyBacklog.onProposed(answer.index);
      this.#shares.onProposed(answer.index);
      applier.expect(data, commands);
      proposed.push({ index: answer.index, ts, commands: bare });
    }
    return proposed;
  }

  /** Another leader gets the commands from their nodes again, and takes no decisions of this one. */
  #forget(): void {
    this.#applyBacklog.clear();
    this.#shares.clear();
    empty(this.#queuedOwnCommands);
    empty(this.#openings);
    this.#refused = [];
    while (!this.#proposalQueue.isEmpty) this.#proposalQueue.take();
  }

  /**
   * Answers a command whose session has expired here. The log would give the same answer, but a leader takes few such
   * commands, and thousands of clients may write at once after an idle hour.
   */
  #answerExpired(pending: Pending): boolean {
    const { state, index } = this.#context.applier;
    const end = state.sessions.endOf(pending.session, index);
    if (end !== undefined) this.#answer(pending, end);
    return end !== undefined;
  }

  /** The node had room for the command when it arrived, but thousands may have gone before it since. */
  #refuseGrowth(pending: Pending): boolean {
    const refusal = pending.sentMs === undefined ? this.#context.refusalOf?.(pending.sent.command) : undefined;
    if (refusal !== undefined) this.#end(pending, { ok: false, failure: refusal });
    return refusal !== undefined;
  }

  #notePassedOn(pending: Pending, nowMs: number): void {
    pending.pauseMs = 2 * pending.pauseMs || this.#context.electionTimeoutMs + 2 * this.#latencyMs + slowestMs(pending.bytes);
    pending.resendMs = nowMs + pending.pauseMs;
    pending.sinceMs = nowMs;
    this.#window.add(sizeInWindow(pending));
  }

  /**
   * Perhaps the cluster has become slow. The next commands then wait at least as long, because copies of them all would
   * keep it so.
   */
  #retry(pending: Pending, nowMs: number): void {
    this.#latencyMs = Math.max(this.#latencyMs, nowMs - (pending.sentMs ?? nowMs));
    this.#queueAgain(pending);
  }

  #queueAgain(pending: Pending): void {
    this.#noteBack(pending);
    this.#unsent.add(pending);
  }

  #noteBack(pending: Pending): void {
    if (pending.resendMs !== Infinity) this.#window.free(sizeInWindow(pending), pending.sinceMs, pending.deadlineMs);
    pending.resendMs = Infinity;
  }

  /**
   * Whether a command has waited for half of its time, because clients write more than the cluster takes. It then makes
   * way for newer ones. If it were sent, it would time out, and so would all that follow.
   */
  #hasWaitedLong({ sentMs, sinceMs, deadlineMs }: Pending, nowMs: number): boolean {
    const { id, leader } = this.#context;
    return sentMs === undefined && (leader.id === id ? leader.isServing : leader.id !== undefined) && nowMs - sinceMs >= deadlineMs - nowMs;
  }

  *#all(): Generator<Pending> {
    for (const ofSession of this.#pending.values()) yield* ofSession.values();
  }

  #giveUp(pending: Pending, code: 'no_quorum' | 'no_leader' | 'unavailable', detail: string): void {
    const isUnknown = pending.sentMs !== undefined;
    const why = isUnknown ? failure('outcome_unknown', `${detail}; the command was sent and may still take effect`) : failure(code, detail);
    this.#end(pending, { ok: false, failure: why });
  }

  #end(pending: Pending, answer: Answer<CommandResult>): void {
    const { session, key, from, bytes } = pending;
    const ofSession = this.#pending.get(session);
    ofSession?.delete(key);
    if (ofSession?.size === 0) this.#pending.delete(session);
    this.#capacity.free(from, sizeInRoom(pending.sent, bytes));
    this.#noteBack(pending);
    this.#unsent.delete(pending);
    pending.isOpen = false;
    pending.done(answer);
  }

  // This node's own session.

  /** The session has its own deadline: under load, the oldest command always has little time left. */
  #openSession(): void {
    this.#session = { is: 'opening' };
    const { id, clock, random, requestTimeoutMs } = this.#context;
    const command = unnumbered({ op: 'OpenSession', nonce: nodeNonce(id, random) });
    this.submitEncoded(command, encodeSessionCommand(command), clock.monotonicMs() + requestTimeoutMs, (answer) => this.#onOpened(answer));
  }

  #onOpened(answer: Answer<CommandResult>): void {
    if (!answer.ok || !answer.value.ok || answer.value.value.kind !== 'session') {
      // The next maintenance run retries for the drafts that haven't timed out.
      this.#session = { is: 'closed' };
      return;
    }
    const session: OpenSession = { is: 'open', id: answer.value.value.session, nextSeq: 1 };
    this.#session = session;
    for (const draft of this.#takeDrafts()) this.#submitNumbered(session, draft);
  }

  /** True if a command with this deadline needs a new session. */
  #isSpent(session: OpenSession, deadlineMs: number): boolean {
    const { sessionTtlMs, maxSessionResults } = this.#context.applier.state.limits;
    // The deadline serves as the clock: after a long idle time, the session may have expired.
    if (deadlineMs - this.#usedMs > sessionTtlMs / 2 && !this.#pending.has(session.id)) return true;
    // The state machine refuses commands beyond the results that it keeps: one that waits long would cost all others
    // their writes.
    return session.nextSeq - this.#lowestOf(session) > maxSessionResults / 2;
  }

  /** The lowest open number. All commands below it have been answered. */
  #lowestOf({ id, nextSeq }: OpenSession): number {
    return Number(this.#pending.get(id)?.oldest ?? nextSeq);
  }

  /** Removes drafts and frees their room. */
  #takeDrafts(isTaken: (draft: Draft) => boolean = () => true): readonly Draft[] {
    const taken = this.#drafts.filter(isTaken);
    this.#drafts = this.#drafts.filter((draft) => !isTaken(draft));
    for (const { bytes, by } of taken) this.#capacity.free(by ?? 0, bytes);
    return taken;
  }

  #submitNumbered(own: OpenSession, { command, idempotencyKey, by, deadlineMs, done }: Omit<Draft, 'bytes'>): void {
    const { id: session, nextSeq: seq } = own;
    const acked = this.#lowestOf(own) - 1;
    const numbered: SessionCommand = { session, seq, acked, idempotencyKey, by, command };
    const bytes = encodeSessionCommand(numbered);
    // Followers drop an entry that they can't read, and its leader would never commit another one.
    const refusal = refusalOfEncoded(bytes);
    if (refusal !== undefined) return done({ ok: false, failure: refusal });
    own.nextSeq++;
    return this.submitEncoded(numbered, bytes, deadlineMs, (answer) => {
      // After a pause of the machine, for example. The command has had no effect, so it may have another session.
      const isExpired = answer.ok && !answer.value.ok && answer.value.failure.code === 'session_expired';
      return isExpired ? this.submit(command, idempotencyKey, deadlineMs, done, by) : done(answer);
    });
  }
}

const late = 'no leader accepted the command in time';
const overloaded = failure('overloaded', 'too many commands are waiting at this node; try again later');
const unnumbered = (command: Command): SessionCommand => ({ session: 0, seq: 0, acked: 0, idempotencyKey: undefined, command });

/** A decoded batch may take many times its bytes, because those have equal fields once. */
const sizeInRoom = ({ command }: SessionCommand, { length }: Uint8Array): number =>
  command.op === 'Batch' ? Math.max(length, command.textLength ?? 0) + batchedBytes * command.commands.length : length;

/** A registration may take a hundred times its bytes in the state. No node refuses what is on its way. */
const sizeInWindow = ({ bytes, sent }: Pick<Queued, 'bytes' | 'sent'>): { readonly length: number } => ({
  length: sizeInRoom(sent, bytes) + (sent.command.op === 'RegisterAgent' ? registrationLength(sent.command) : 0),
});

const keyOf = ({ seq, by, command }: SessionCommand): number | string =>
  command.op === 'OpenSession' ? openingOf(command.nonce, by) : seq;
