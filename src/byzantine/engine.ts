import { Agreement } from './agreement/agreement.ts';
import type { Statement } from './agreement/statement.ts';
import { contradictionIn, firstStatement, isNewer, regressionOf, valuesOf } from './agreement/statement.ts';
import { ViewTimers } from './agreement/timers.ts';
import { Witnesses } from './agreement/witnesses.ts';
import type { StepVerdict } from './ballots/ballot-box.ts';
import { BallotBox, ignored, rejected, taken } from './ballots/ballot-box.ts';
import {
  type Ballot,
  bitmapOf,
  type Expiry,
  hasBit,
  isBallotFor,
  isBitmap,
  isWithin,
  type ProposalFacts,
  type SignedBallot,
  type SignedExpiry,
} from './ballots/ballot.ts';
import type { VoteCrypto, Value, Witness } from './ballots/witness.ts';
import type { MemberIndex } from './epoch.ts';
import type { Evidence } from './evidence.ts';
import type { ByzantineMessage, OutgoingVoteMessage, StatementMessage } from './messages.ts';
import type { Peer } from './peers.ts';
import { VotePeers } from './peers.ts';
import { faultTolerance } from './quorum.ts';
import type { DurableVoteState, EngineReady } from './ready.ts';

/**
 * Fraction of the view timeout after which unanswered messages are sent again, so that a retry comes before the
 * timeout.
 */
const reminderShare = 2 / 3;

export interface EngineOptions {
  readonly proposalFacts: ProposalFacts;
  readonly self: MemberIndex;
  /** The node's count of its starts, from 1. It is durable. */
  readonly boot: number;
  readonly voteCrypto: VoteCrypto;
  /** How long this member waits for ballots. After a restart it is the time that is left. */
  readonly timeoutMs: number;
  /** The timeout of view 0: at least 150 ms, and 9 times the p99 of the time to save and deliver a message. */
  readonly viewMs: () => number;
  /**
   * The state saved before a restart, or `emptyVoteState` if only the proposal is known. If given, the engine asks the
   * other members for their statements.
   */
  readonly memory?: DurableVoteState;
}

/**
 * One member's part in one Byzantine vote: it gathers ballots, derives an outcome, and agrees on it with the other
 * members. It tolerates F Byzantine members.
 *
 * After a restart it never contradicts what it sent before: the state to save is in the same `EngineReady` as the
 * messages that wait for it. Its memory is bounded: for each member the newest statement, two ballots, two expiries and
 * one witness, plus `maxWitnesses` witnesses.
 *
 * Times are in milliseconds of a monotonic clock.
 */
export class Engine {
  readonly #proposalFacts: ProposalFacts;
  readonly #self: MemberIndex;
  readonly #box: BallotBox;
  readonly #witnesses: Witnesses;
  readonly #agreement: Agreement;
  readonly #peers: VotePeers;
  readonly #timers: ViewTimers;
  #ballot: SignedBallot | undefined;
  #expiry: SignedExpiry | undefined;
  #deadlineMs: number;
  #hasCast = false;
  /** True once the deadline for ballots has passed, here or at an honest member that learned of the vote earlier. */
  #isOver = false;
  /** The bitmap of the items in this member's newest expiry, which may still await its signature. */
  #expiring: Uint8Array | undefined;
  #toSign: (Ballot | Expiry)[] = [];
  #messages: OutgoingVoteMessage[] = [];
  #evidence: Evidence[] = [];
  /** The statement as last broadcast. */
  #said: Statement;
  #mustSave = false;
  #hasReported = false;
  #hasStopped = false;

  constructor({ proposalFacts, self, boot, voteCrypto, timeoutMs, viewMs, memory }: EngineOptions, nowMs: number) {
    const { n, proposal } = proposalFacts;
    this.#proposalFacts = proposalFacts;
    this.#self = self;
    this.#box = new BallotBox(proposalFacts, voteCrypto);
    this.#witnesses = new Witnesses(proposalFacts, voteCrypto, this.#box, memory?.witnesses ?? []);
    this.#said = { ...(memory?.statement ?? firstStatement(boot)), boot };
    const firstLeader = Number.parseInt(proposal.slice(0, 8), 16);
    this.#agreement = new Agreement({ n, self, firstLeader, statement: this.#said, candidates: this.#witnesses });
    this.#peers = new VotePeers(n, self, () => viewMs() * reminderShare);
    this.#deadlineMs = nowMs + timeoutMs;
    this.#timers = new ViewTimers(this.#deadlineMs, viewMs);
    if (memory !== undefined) this.#resume(memory, nowMs);
    this.#settle(nowMs);
  }

  get statement(): Statement {
    return this.#agreement.own;
  }

  /** The deadline for ballots. From then on this member signs an expiry for the items that are still open. */
  get deadlineMs(): number {
    return this.#deadlineMs;
  }

  /** This member's ballot, once it is signed. */
  get ownBallot(): Ballot | undefined {
    return this.#ballot?.ballot;
  }

  /** The known ballots, by member index; undefined where there is none. */
  get ballots(): readonly (Ballot | undefined)[] {
    return Array.from({ length: this.#proposalFacts.n }, (_, voter) => this.#box.ballotOf(voter)?.ballot);
  }

  /** The time at which `tick` next has work; infinity if it has none. */
  get wakeAtMs(): number {
    return this.#hasStopped ? Number.POSITIVE_INFINITY : Math.min(this.#timers.wakeAtMs, this.#peers.wakeAtMs);
  }

  /**
   * The time that this member still has for its ballot. It has none once it has made an expiry, whatever its clock
   * says.
   */
  leftMs(nowMs: number): number {
    return this.#isOver || this.#expiring !== undefined ? 0 : Math.max(0, this.deadlineMs - nowMs);
  }

  /**
   * Casts this member's ballot, with one choice per item. Returns false if the ballot is malformed, one was cast
   * before, or the member's time is up. The ballots of other members still count after that: they were cast in their
   * own time.
   */
  cast(choices: Uint8Array, nowMs: number): boolean {
    const ballot: Ballot = { proposal: this.#proposalFacts.proposal, voter: this.#self, choices };
    if (this.#hasCast || this.leftMs(nowMs) === 0 || !isBallotFor(this.#proposalFacts, ballot)) return false;
    this.#hasCast = true;
    this.#toSign.push(ballot);
    return true;
  }

  /** Receives a ballot or expiry from `toSign` with its signature. */
  signed(signed: SignedBallot | SignedExpiry, nowMs: number): void {
    if ('ballot' in signed) {
      if (this.#ballot !== undefined) return;
      this.#ballot = signed;
      this.#box.addBallot(signed, 'checked');
      this.#broadcast({ type: 'ballot', ballot: signed });
    } else {
      if (this.#expiry !== undefined && !isWithin(this.#expiry.expiry.items, signed.expiry.items)) return;
      this.#expiry = signed;
      this.#box.addExpiry(signed, 'checked');
      this.#broadcast({ type: 'expiry', expiry: signed });
    }
    this.#mustSave = true;
    for (const [, peer] of this.#peers) peer.arm(nowMs);
    this.#settle(nowMs);
  }

  /** Handles a message from another member. The caller has authenticated the sender. */
  step(from: MemberIndex, message: ByzantineMessage, nowMs: number): StepVerdict {
    const peer = this.#peers.get(from);
    if (this.#hasStopped || peer === undefined) return ignored;
    const verdict = this.#take(from, peer, message, nowMs);
    if (verdict.type === 'taken') this.#settle(nowMs);
    return verdict;
  }

  tick(nowMs: number): void {
    if (this.#hasStopped) return;
    const due = this.#timers.due(nowMs);
    if (due.deadline) this.#isOver = true;
    if (due.view) this.#agreement.timeOut();
    this.#settle(nowMs);
    for (const [member, peer] of this.#peers) if (peer.remindAtMs <= nowMs) this.#remind(member, peer, nowMs);
  }

  /** Moves the deadline for ballots to this time, unless it has passed. */
  endBallots(nowMs: number): void {
    this.#deadlineMs = Math.min(this.#deadlineMs, nowMs);
    this.#timers.endBallots(nowMs);
  }

  /** The link to the member was restored: the next tick, due now, sends what the member lacks. */
  reconnected(member: MemberIndex, nowMs: number): void {
    this.#peers.get(member)?.hurry(nowMs);
  }

  /** The outstanding work; undefined if there is none. */
  takeReady(): EngineReady | undefined {
    const decided = this.#hasReported ? undefined : this.#witnesses.of(this.statement.decided);
    if (decided !== undefined) this.#hasReported = true;
    const breach = this.#hasStopped ? undefined : this.#agreement.breach;
    if (breach !== undefined) this.#hasStopped = true;
    for (const [member, peer] of this.#peers) this.#tell(member, peer);
    const evidence = this.#box.hasEvidence ? [...this.#evidence, ...this.#box.takeEvidence()] : this.#evidence;
    const toSign = this.#toSign;
    const messages = this.#messages;
    const isEmpty = toSign.length + messages.length + evidence.length === 0 && !this.#mustSave;
    if (isEmpty && decided === undefined && breach === undefined) return undefined;
    const save = this.#mustSave ? this.#memory() : undefined;
    this.#toSign = [];
    this.#messages = [];
    this.#evidence = [];
    this.#mustSave = false;
    return { toSign, save, messages, decided, evidence, breach };
  }

  #resume({ ballot, expiry }: DurableVoteState, nowMs: number): void {
    this.#ballot = ballot;
    this.#expiry = expiry;
    this.#expiring = expiry?.expiry.items;
    this.#hasCast = ballot !== undefined;
    if (ballot !== undefined) this.#box.addBallot(ballot, 'checked');
    if (expiry !== undefined) this.#box.addExpiry(expiry, 'checked');
    // Messages sent before the restart may be lost, and received statements are not stored.
    for (const [, peer] of this.#peers) peer.hurry(nowMs);
  }

  #memory(): DurableVoteState {
    return { statement: this.statement, ballot: this.#ballot, expiry: this.#expiry, witnesses: this.#witnesses.kept };
  }

  #take(from: MemberIndex, peer: Peer, message: ByzantineMessage, nowMs: number): StepVerdict {
    switch (message.type) {
      case 'statement':
        return this.#takeStatement(from, peer, message, nowMs);
      case 'ballot':
        return this.#remember(this.#box.addBallot(message.ballot));
      case 'expiry':
        return this.#remember(this.#box.addExpiry(message.expiry));
      case 'witness':
        return this.#takeWitness(from, message.witness);
      case 'want': {
        const witness = this.#witnesses.of(message.value);
        if (witness === undefined || !peer.mayAnswer(nowMs)) return ignored;
        this.#messages.push({ to: from, message: { type: 'witness', witness } });
        return taken;
      }
    }
  }

  /**
   * Adopts this member's own ballot and expiry if they arrive from another member but are missing in its memory. That
   * happens if its files were restored from an old copy. Without this it might cast a second ballot, which would be
   * evidence against it.
   */
  #remember(verdict: StepVerdict): StepVerdict {
    const ballot = this.#box.ballotOf(this.#self);
    const expiry = this.#box.expiryOf(this.#self);
    if (verdict.type !== 'taken' || (ballot === this.#ballot && expiry === this.#expiry)) return verdict;
    this.#ballot = ballot;
    this.#expiry = expiry;
    this.#hasCast ||= ballot !== undefined;
    if (expiry !== undefined) this.#expiring = expiry.expiry.items;
    this.#mustSave = true;
    return verdict;
  }

  #takeWitness(from: MemberIndex, witness: Witness): StepVerdict {
    // The witness may contain a ballot of this member that is missing in its memory.
    const verdict = this.#remember(this.#witnesses.offer(from, witness));
    if (verdict.type === 'taken' && this.#witnesses.keep(this.statement)) this.#mustSave = true;
    return verdict;
  }

  /**
   * Stores a peer's statement if it is well formed and newer. A statement that contradicts the last one is evidence.
   */
  #takeStatement(from: MemberIndex, peer: Peer, message: StatementMessage, nowMs: number): StepVerdict {
    const { statement, ballots, expiries, asks } = message;
    if (!isBitmap(ballots, this.#proposalFacts.n) || !isBitmap(expiries, this.#proposalFacts.n)) return rejected('malformed bitmap');
    const why = contradictionIn(statement, this.#agreement.leaderOf(statement.view) === from);
    if (why !== undefined) return rejected(`malformed statement: ${why}`);
    const before = this.#agreement.statementOf(from);
    // Stale: a newer statement arrived first.
    if (before !== undefined && isNewer(before, statement)) return ignored;
    peer.heard(message);
    if (asks && peer.telling === 'nothing' && peer.mayAnswer(nowMs)) peer.telling = 'statement';
    if (this.#isOwed(from, peer)) peer.armIfIdle(nowMs);
    if (!isNewer(statement, before)) return ignored;
    const lie = before && !peer.hasLied ? regressionOf(before, statement) : undefined;
    if (before !== undefined && lie !== undefined) {
      peer.hasLied = true;
      const { proposal } = this.#proposalFacts;
      this.#evidence.push({ kind: 'equivocation_mac', proposal, member: from, before, after: statement, why: lie });
    }
    this.#agreement.receive(from, statement);
    return taken;
  }

  /** Applies the rules after a change, updates the timers, and queues the messages that result. */
  #settle(nowMs: number): void {
    const before = this.#said;
    this.#agreement.settle();
    const now = this.statement;
    if (now !== before) {
      this.#said = now;
      this.#mustSave = true;
      this.#witnesses.keep(now);
      const hasOutcome = now.decided !== undefined || this.#box.conclusive !== undefined || this.#box.afterExpiry !== undefined;
      if (now.view > before.view && !hasOutcome) this.#shareAll();
      const proposed = now.proposed === before.proposed ? undefined : this.#witnesses.of(now.proposed);
      if (proposed !== undefined) this.#broadcast({ type: 'witness', witness: proposed });
      for (const [, peer] of this.#peers) {
        if (peer.telling === 'nothing') peer.telling = 'statement';
        peer.arm(nowMs);
      }
    }
    this.#timers.follow(now, nowMs);
    // Among more than F expiries one is honest. So a member that learns of the vote late gets no new time for its
    // ballot.
    if (this.#box.expiryCount > faultTolerance(this.#proposalFacts.n)) this.#isOver = true;
    if (this.#isOver) this.#expire();
    this.#askForWitness(nowMs);
  }

  #broadcast(message: ByzantineMessage): void {
    for (const [to] of this.#peers) this.#messages.push({ to, message });
  }

  /** Sends only the newest statement, even if there were several since the last `Ready`. */
  #tell(to: MemberIndex, peer: Peer): void {
    if (peer.telling === 'nothing') return;
    const seen = this.#agreement.statementOf(to);
    const message: StatementMessage = {
      type: 'statement',
      statement: this.statement,
      seen: seen && { boot: seen.boot, revision: seen.revision },
      ballots: this.#box.ballotBits,
      expiries: this.#box.expiryBits,
      asks: peer.telling === 'question',
    };
    peer.telling = 'nothing';
    this.#messages.push({ to, message });
  }

  /** If a witness is missing, asks each member whose statement names its value. Asks again only with a reminder. */
  #askForWitness(nowMs: number): void {
    const value = this.#missing();
    for (const [to, peer] of this.#peers) {
      const statement = value === undefined || peer.asked === value ? undefined : this.#agreement.statementOf(to);
      if (value === undefined) peer.asked = undefined;
      else if (statement !== undefined && valuesOf(statement).has(value)) {
        peer.asked = value;
        peer.armIfIdle(nowMs);
        this.#messages.push({ to, message: { type: 'want', value } });
      }
    }
  }

  /** The value whose missing witness is needed most urgently. */
  #missing(): Value | undefined {
    const { decided, current, view, proposed, frozen } = this.statement;
    const isMissing = (value: Value | undefined): boolean => value !== undefined && !this.#witnesses.isValid(value);
    if (isMissing(decided)) return decided;
    const offered = current[0] === undefined ? this.#agreement.proposal : undefined;
    if (isMissing(offered)) return offered;
    const leads = proposed === undefined && this.#agreement.leaderOf(view) === this.#self;
    const wished = leads ? this.#agreement.safeValues().find(isMissing) : undefined;
    if (wished !== undefined) return wished;
    // This member voted for these values in phase 3 because a quorum did in phase 2, so it may lack their witnesses. It
    // fetches them, because a later leader may have to propose one of these values again.
    return [current[2], frozen[2]?.value].find(isMissing);
  }

  /**
   * Signs an expiry for the items without a conclusive result. If a voter later turns out to have cast two ballots,
   * more items may be open: then it signs a larger expiry.
   */
  #expire(): void {
    const { proposal, items } = this.#proposalFacts;
    const open = this.#box.openItems;
    const before = this.#expiring;
    const hasNews = open !== undefined && (before === undefined || (this.#box.afterExpiry === undefined && !isWithin(open, before)));
    if (!hasNews || this.statement.decided !== undefined) return;
    this.#expiring = bitmapOf(items, (item) => hasBit(open, item) || (before !== undefined && hasBit(before, item)));
    this.#toSign.push({ proposal, voter: this.#self, items: this.#expiring });
  }

  /**
   * Sends every ballot and expiry to all members. Used in a later view without an outcome: members may hold different
   * subsets, or different ballots of a voter that cast two.
   */
  #shareAll(): void {
    for (const signed of this.#box.contents)
      this.#broadcast('ballot' in signed ? { type: 'ballot', ballot: signed } : { type: 'expiry', expiry: signed });
  }

  /** Sends what the peer has not acknowledged, and asks again for missing witnesses. */
  #remind(to: MemberIndex, peer: Peer, nowMs: number): void {
    const isOwed = this.#isOwed(to, peer);
    if (!isOwed && peer.asked === undefined) {
      peer.remindAtMs = Number.POSITIVE_INFINITY;
      return;
    }
    peer.reminded(nowMs);
    if (isOwed) {
      this.#messages.push(...this.#lackedBy(to, peer).map((message) => ({ to, message })));
      peer.telling = 'question';
    }
    peer.asked = undefined;
    this.#askForWitness(nowMs);
  }

  /** True if the peer needs a reminder: it lacks something of this member, or this member waits for its statement. */
  #isOwed(member: MemberIndex, peer: Peer): boolean {
    if (peer.mustAsk) return true;
    const { boot, revision, view, viewChange, decided } = this.statement;
    // After asking for the next view, this member runs no timer, so only reminders keep the vote moving. They also go
    // to a peer that has decided. That peer answers only when asked, and the next view may need it for a quorum.
    if (viewChange > view && decided === undefined) return true;
    if (this.#agreement.statementOf(member)?.decided !== undefined) return false;
    return (revision > 0 && isNewer({ boot, revision }, peer.seen)) || this.#lackedBy(member, peer).length > 0;
  }

  /**
   * The ballots and expiries that the peer has not acknowledged. For a peer that has sent no statement, only this
   * member's own.
   */
  #lackedBy(member: MemberIndex, peer: Peer): ByzantineMessage[] {
    const isSilent = this.#agreement.statementOf(member) === undefined;
    const lacked: ByzantineMessage[] = [];
    for (let voter = 0; voter < this.#proposalFacts.n; voter++) {
      if (isSilent && voter !== this.#self) continue;
      const ballot = peer.hasBallotOf(voter) ? undefined : this.#box.ballotOf(voter);
      const expiry = peer.hasExpiryOf(voter) ? undefined : this.#box.expiryOf(voter);
      if (ballot !== undefined) lacked.push({ type: 'ballot', ballot });
      if (expiry !== undefined) lacked.push({ type: 'expiry', expiry });
    }
    return lacked;
  }
}
