import { assert } from '../core/assert.ts';
import type { LogIndex, NodeId, Term } from '../core/ids.ts';
import { type RaftInitialState, type RaftOptions, validateRaftOptions } from './config.ts';
import { type ConfigurationChange, decodeConfigurationChange } from './configuration-change.ts';
import { changeConfiguration, changesMajorities, isVoter, members, validateConfiguration } from './configuration.ts';
import { ElectionTimer } from './election-timer.ts';
import { Leadership } from './leadership.ts';
import {
  type AppendEntries,
  type Configuration,
  type Entry,
  type HardState,
  type Heartbeat,
  type InstallSnapshot,
  isContiguous,
  isFromLeader,
  type Position,
  type RaftMessage,
  type RequestVote,
  type RequestVoteResponse,
  type SnapshotMeta,
} from './messages.ts';
import { Outbox } from './outbox.ts';
import { jointVote, type VoteResult } from './quorum.ts';
import { isAsNew, type RaftLogView, RaftLog } from './raft-log.ts';
import { ForwardedReads } from './read-index.ts';
import type { Ready, SentChunk, SnapshotSend } from './ready.ts';
import { knowsItsVotes, mayBeNew } from './rejoin-state.ts';
import { RejoinTracker } from './rejoin.ts';
import { type ChunkFilter, isCredibleSnapshot, Snapshots } from './snapshots.ts';
import type { ProposeResult, RaftStatus, Role } from './status.ts';
import { maxNumber } from './terms.ts';

/**
 * One node of Raft (Ongaro & Ousterhout 2014; thesis 2014), as a plain state machine without clock, disk or socket.
 * `tick`, `step` and `propose` are its input; `takeReady` returns what to send, save and apply. Guarantees the
 * properties of figure 3 if its driver keeps the order that `Ready` asks for. A leader counts its own entries, and a
 * candidate its own vote, only through a message that the driver steps after the save.
 */
export class Raft {
  readonly #options: RaftOptions;
  readonly #log: RaftLog;
  #configuration: Configuration;
  #role: Role = 'follower';
  #term: Term;
  #votedFor: NodeId | undefined;
  readonly #loss: RejoinTracker;
  /** The last term in which the leader has asked this node to campaign (`TimeoutNow`). */
  #askedTerm: Term | undefined;
  #leader: NodeId | undefined;
  #savedHardState: HardState;

  readonly #timer: ElectionTimer;
  readonly #votes = new ElectionTally();
  readonly #snapshots = new Snapshots();
  readonly #outbox = new Outbox();
  /** Set while this node leads. */
  #leadership: Leadership | undefined;
  readonly #forwardedReads = new ForwardedReads(this.#outbox);

  /** @throws RangeError if the options or the initial configuration are invalid. */
  constructor(options: RaftOptions, initial: RaftInitialState) {
    const fault = validateRaftOptions(options) ?? validateConfiguration(initial.configuration);
    if (fault !== undefined) throw new RangeError(fault);
    this.#options = options;
    this.#log = new RaftLog(initial.entries, initial.compacted, initial.hardState.commitIndex, initial.appliedIndex);
    this.#configuration = initial.configuration;
    this.#term = initial.hardState.currentTerm;
    this.#votedFor = initial.hardState.votedFor;
    this.#loss = new RejoinTracker(initial.hardState);
    this.#savedHardState = initial.hardState;
    this.#timer = new ElectionTimer(options);
  }

  get id(): NodeId {
    return this.#options.id;
  }

  get role(): Role {
    return this.#role;
  }

  get term(): Term {
    return this.#term;
  }

  get leader(): NodeId | undefined {
    return this.#leader;
  }

  /** True if this node leads, or has heard from its leader within the shortest election timeout. */
  get isLed(): boolean {
    return this.#role === 'leader' || (this.#leader !== undefined && this.#timer.hasHeardLately);
  }

  /** True while this node has promised not to vote, not even for itself. A leader's lease may rely on that. */
  get isBound(): boolean {
    return this.#timer.isBound;
  }

  get commitIndex(): LogIndex {
    return this.#log.committed;
  }

  /** The last index that a `Ready` has handed out to be applied. */
  get appliedIndex(): LogIndex {
    return this.#log.applied;
  }

  get log(): RaftLogView {
    return this.#log;
  }

  get configuration(): Configuration {
    return this.#configuration;
  }

  /** The configuration entries up to `index` that are not applied yet, and so are not in force. */
  changesUpTo(index = this.#log.lastIndex): readonly Entry[] {
    return this.#log.unapplied(index).filter((entry) => entry.kind === 'configuration');
  }

  /** The term of the entry that ends at `index`, or undefined if none in this log does. */
  termAt(index: LogIndex): Term | undefined {
    return this.#log.termAt(index);
  }

  /** Counts how many of `entries`, which follow `index`, this log has already. Compares only indices and terms. */
  countKnown(index: LogIndex, entries: readonly Entry[]): number {
    return this.#log.countKnown(index, entries);
  }

  /** The entries that were truncated since the last call, so that the driver can tell their proposers. */
  takeTruncated(): readonly Entry[] {
    return this.#log.takeTruncated();
  }

  status(): RaftStatus {
    return {
      id: this.id,
      role: this.#role,
      term: this.#term,
      votedFor: this.#votedFor,
      leader: this.#leader,
      commitIndex: this.#log.committed,
      appliedIndex: this.#log.applied,
      firstIndex: this.#log.firstIndex,
      lastIndex: this.#log.lastIndex,
      configuration: this.#configuration,
      ...this.#loss.status(this.#log.last),
      progress: this.#leadership?.status() ?? new Map(),
    };
  }

  /** Advances time by one tick. A leader sends heartbeats and checks its majority; any other node may campaign. */
  tick(): void {
    if (this.#leadership === undefined) {
      if (!this.#timer.tick()) return;
      // A non-voter never campaigns, so it must clear a leader that it has stopped hearing from.
      if (!this.#mayVote) this.#setLeader(undefined);
      this.campaign();
    } else if (!this.#leadership.tick()) {
      this.resign();
    }
  }

  /** Sets the current randomised election timeout, so that a test can choose which node campaigns. */
  setRandomizedElectionTimeout(ticks: number): void {
    this.#timer.fix(ticks);
  }

  // Elections (§5.2, §5.4.1; pre-vote: thesis §9.6).

  /** Campaigns now. Does nothing on a leader, a node that may not vote, or one with a committed change to apply. */
  campaign(): void {
    this.#timer.backOff();
    if (this.#role === 'leader' || !this.#mayVote || this.#log.hasUnappliedChange) return;
    if (this.#options.preVote || this.#loss.awaitsFounders) this.#becomePreCandidate();
    else this.#becomeCandidate(false);
  }

  /**
   * Makes this leader campaign for the term after `term`. A voter that has reached `term` can't follow a leader of an
   * earlier term, so the leader needs a later term to win that voter back.
   */
  standAbove(term: Term): void {
    if (this.#role !== 'leader' || !this.#mayVote || this.#log.hasUnappliedChange) return;
    this.#becomeFollower(term, undefined);
    this.#becomeCandidate(true);
  }

  /** Campaigns if the leader asked for it. If the leader was removed, this node applies that removal first. */
  #campaignAsAsked(): void {
    if (this.#askedTerm !== this.#term || this.#role !== 'follower' || !this.#mayVote || this.#log.hasUnappliedChange) return;
    this.#becomeCandidate(true);
  }

  get #mayVote(): boolean {
    return !this.#abstainsFromFounding && this.#loss.allowsCampaign(this.#log.last) && isVoter(this.#configuration, this.id);
  }

  /**
   * True while this node may have lost its disk, and a member that is no founder may have the log. Even a refused
   * pre-vote would tell the other founders that this node is empty, and they would then found a second cluster.
   */
  get #abstainsFromFounding(): boolean {
    return mayBeNew(this.#loss.state) && this.#options.mayFound?.() === false;
  }

  #becomePreCandidate(): void {
    assert(this.#role !== 'leader', 'a leader does not become a pre-candidate');
    this.#role = 'precandidate';
    this.#setLeader(undefined);
    this.#askForVotes(true, this.#term + 1, false);
  }

  #becomeCandidate(transfer: boolean): void {
    assert(this.#role !== 'leader', 'a leader does not become a candidate');
    this.#role = 'candidate';
    this.#setLeader(undefined);
    this.#term++;
    this.#votedFor = this.id;
    this.#timer.reset();
    this.#askForVotes(false, this.#term, transfer);
  }

  #askForVotes(preVote: boolean, term: Term, transfer: boolean): void {
    this.#votes.clear();
    const { lastIndex: lastLogIndex, lastTerm: lastLogTerm } = this.#log;
    const known = this.#known();
    // The candidate's own vote counts once it is durable, like any other.
    this.#outbox.sendAfterSave(this.id, { type: 'RequestVoteResponse', term, preVote, voteGranted: true, ...known });
    for (const id of members(this.#configuration)) {
      if (id === this.id || !(isVoter(this.#configuration, id) || this.#loss.awaitsFounders)) continue;
      this.#outbox.sendAfterSave(id, { type: 'RequestVote', term, preVote, lastLogIndex, lastLogTerm, transfer, ...known });
    }
  }

  /** Grants at most one vote per term, and only to a log at least as up to date as this one (§5.2, §5.4.1). */
  #onRequestVote(from: NodeId, message: RequestVote): void {
    const { term, preVote, lastLogIndex, lastLogTerm } = message;
    this.#learnCommit(from, message);
    // One vote per term, first come first served (§5.2). A pre-vote for a later term commits the voter to nothing.
    const canVote =
      this.#votedFor === from || (this.#votedFor === undefined && this.#leader === undefined) || (preVote && term > this.#term);
    const last = { index: lastLogIndex, term: lastLogTerm };
    const voteGranted = this.#loss.allowsVoteFor(last) && canVote && isAsNew(last, this.#log.last);
    if (voteGranted && !preVote) {
      // Gives the candidate time to win. Only the first request restarts the timer. Otherwise a liar could keep this
      // node from campaigning by repeating its request.
      if (this.#votedFor !== from) this.#timer.restart();
      this.#votedFor = from;
      this.#loss.onFounding();
    }
    // A granted pre-vote carries the requested term. A rejection carries ours, to update a stale candidate.
    this.#vote(from, voteGranted ? term : this.#term, preVote, voteGranted);
  }

  #vote(to: NodeId, term: Term, preVote: boolean, voteGranted: boolean): void {
    this.#send(to, { type: 'RequestVoteResponse', term, preVote, voteGranted, ...this.#known() });
  }

  /** This node's commit index with its term, as election messages carry them. */
  #known(): Pick<RequestVote, 'commitIndex' | 'commitTerm'> {
    const commitIndex = this.#log.committed;
    return { commitIndex, commitTerm: this.#log.termAt(commitIndex) ?? 0 };
  }

  /**
   * Takes over the commit index of an election message, if it covers a change of the voters that this log has too.
   * Otherwise elections could stall (etcd #12359; the fix is raft-rs's). The voters of a new configuration may not know
   * that it is in force. They would then need the votes of former voters, which have longer logs and don't campaign.
   *
   * Any other commit index is ignored until a leader confirms it, because the sender may be dishonest.
   */
  #learnCommit(from: NodeId, message: RequestVote | RequestVoteResponse): void {
    const { commitIndex, commitTerm } = message;
    if (this.#loss.hear(from, message, this.id, this.#configuration)) this.#becomeFollower(this.#term, undefined);
    if (this.isLed || !this.#log.matches({ index: commitIndex, term: commitTerm })) return;
    if (!changesMajorities(this.#configuration, this.changesUpTo(commitIndex))) return;
    this.#log.commitTo(commitIndex);
    // This node may be counting votes under a configuration that has just been replaced.
    if (this.#role !== 'follower') this.#becomeFollower(this.#term, undefined);
  }

  #onVote(from: NodeId, message: RequestVoteResponse): void {
    const { preVote, voteGranted } = message;
    this.#learnCommit(from, message);
    if (this.#role !== (preVote ? 'precandidate' : 'candidate')) return;
    this.#votes.record(from, voteGranted);
    const result = this.#loss.awaitsFounders ? undefined : this.#votes.result(this.#configuration);
    if (result === 'won') {
      if (preVote) this.#becomeCandidate(false);
      else this.#becomeLeader();
    } else if (result === 'lost') {
      this.#becomeFollower(this.#term, undefined);
    }
  }

  // Roles.

  #becomeFollower(term: Term, leader: NodeId | undefined): void {
    assert(term >= this.#term, 'the term never goes back');
    if (term > this.#term) {
      this.#term = term;
      this.#votedFor = undefined;
      // Refuses the forwarded reads. Even if the same node leads again, it has forgotten the reads of its last term.
      this.#setLeader(undefined);
    }
    this.#role = 'follower';
    if (leader !== undefined) this.#timer.restoreTimeouts();
    this.#setLeader(leader);
    this.#timer.reset();
    this.#leadership?.end();
    this.#leadership = undefined;
  }

  #becomeLeader(): void {
    assert(this.#role === 'candidate', 'only a candidate becomes leader');
    this.#role = 'leader';
    this.#loss.onFounding();
    this.#timer.restoreTimeouts();
    this.#timer.restart();
    this.#setLeader(this.id);
    const parts = { log: this.#log, snapshots: this.#snapshots, outbox: this.#outbox };
    this.#leadership = new Leadership(this.#options, this.#term, this.#configuration, parts);
  }

  #setLeader(leader: NodeId | undefined): void {
    if (leader === this.#leader) return;
    this.#leader = leader;
    this.#forwardedReads.refuseAll();
  }

  // Messages.

  /** Handles a message from a peer, or from this node itself (see `Ready`). No message can crash the node. */
  step(from: NodeId, message: RaftMessage, maySave?: ChunkFilter): void {
    if (message.term > maxNumber) return undefined;
    const isElection = message.type === 'RequestVote' || message.type === 'RequestVoteResponse';
    if (isElection && message.commitIndex === 0 && this.#abstainsFromFounding) return undefined;
    // A node that has promised a lease ignores candidates. This comes before the terms are compared, because the
    // promise must outlast a change of term (docs/internals/raft.md).
    if (message.type === 'RequestVote' && message.term >= this.#term && !message.transfer && this.#timer.isBound) return undefined;
    if (message.term < this.#term) return this.#onLowerTerm(from, message);
    if (message.term > this.#term && !this.#onHigherTerm(from, message)) return undefined;
    // A term has one leader (Election Safety, figure 3), so another node's claim to lead this term is ignored.
    if (this.#role === 'leader' && isFromLeader(message)) return undefined;
    switch (message.type) {
      case 'RequestVote':
        return this.#onRequestVote(from, message);
      case 'RequestVoteResponse':
        return this.#onVote(from, message);
      case 'AppendEntries':
        return this.#onAppendEntries(from, message);
      case 'AppendEntriesResponse':
        return this.#leadership?.onAppendEntriesResponse(from, message);
      case 'Heartbeat':
        return this.#onHeartbeat(from, message);
      case 'HeartbeatResponse':
        return this.#leadership?.onHeartbeatResponse(from, message);
      case 'InstallSnapshot':
        return this.#onInstallSnapshot(from, message, maySave);
      case 'InstallSnapshotResponse':
        return this.#leadership?.onInstallSnapshotResponse(from, message);
      case 'TimeoutNow':
        if (from !== this.#leader) return undefined;
        this.#commitAsTold(message.leaderCommit);
        this.#askedTerm = this.#term;
        return this.#campaignAsAsked();
      case 'ReadIndex':
        return this.#leadership?.queueRead({ from, context: message.context });
      case 'ReadIndexResponse':
        if (from === this.#leader) this.#forwardedReads.answer(message.context, message.index);
        return undefined;
    }
  }

  /** Moves this node to the message's term, unless it is a pre-vote. Returns false if the message must be ignored. */
  #onHigherTerm(from: NodeId, message: RaftMessage): boolean {
    if (message.type === 'RequestVote') {
      // Leader stickiness (thesis §4.2.3): while this node hears its leader, it ignores candidates. The exception is a
      // candidate that the leader has asked to campaign.
      const hearsLeader = this.#options.checkQuorum && this.#leader !== undefined && this.#timer.hasHeardLately;
      if (hearsLeader && !message.transfer) return false;
      if (message.preVote) return true;
    }
    // A granted pre-vote carries the term that the candidate asked for, which no node has reached yet.
    if (message.type === 'RequestVoteResponse' && message.preVote && message.voteGranted) return message.term === this.#term + 1;
    this.#becomeFollower(message.term, isFromLeader(message) ? from : undefined);
    return true;
  }

  #onLowerTerm(from: NodeId, message: RaftMessage): void {
    if (isFromLeader(message)) {
      // This node ignores a leader of an earlier term, and with pre-vote it can't win an election either. The rejection
      // makes that leader step down, so that the next election includes this node.
      this.#reject(from, 0, { index: 0, term: 0 });
    } else if (message.type === 'RequestVote' && message.preVote) {
      // Tells a pre-candidate with an old term the current one. Without an answer it could stay behind indefinitely.
      this.#vote(from, this.#term, true, false);
    }
  }

  /** Records a message from this term's leader: follows that leader, and restarts the election timer. */
  #hear(leader: NodeId): void {
    if (this.#role !== 'follower') this.#becomeFollower(this.#term, leader);
    this.#setLeader(leader);
    this.#timer.hear();
  }

  // Replication (§5.3).

  /** Appends `count` commands, encoded together. Rejected on a follower, during a transfer, or above the size limit. */
  propose(data: Uint8Array, count = 1, kind: 'command' | 'guarded' = 'command'): ProposeResult {
    return this.#leadership?.propose(data, count, kind) ?? notLeader;
  }

  /** Takes the driver's answer to an `EntryRead`: the first of the requested entries, or none. */
  reportEntries(to: NodeId, entries: readonly Entry[]): void {
    this.#leadership?.reportEntries(to, entries);
  }

  /**
   * Appends a leader's entries if the entry before them matches (Log Matching, §5.3). The answer waits for the save.
   */
  #onAppendEntries(from: NodeId, message: AppendEntries): void {
    this.#hear(from);
    const { prevLogIndex, prevLogTerm, entries, leaderCommit } = message;
    // Committed entries are the same everywhere, so there is no need to compare what may be compacted away.
    if (prevLogIndex < this.#log.committed) return this.#acknowledge(from, this.#log.committed);
    if (!this.#log.matches({ index: prevLogIndex, term: prevLogTerm }) || !isContiguous(message)) {
      const conflict = this.#log.lastWithTermAtMost(Math.min(prevLogIndex, this.#log.lastIndex), prevLogTerm);
      return this.#reject(from, prevLogIndex, conflict);
    }
    const matched = this.#log.merge({ index: prevLogIndex, term: prevLogTerm }, entries);
    // Not `leaderCommit` itself: later entries here may differ from the leader's (figure 2, AppendEntries 5).
    const commit = Math.min(leaderCommit, matched);
    if (this.#log.termAt(commit) !== undefined) this.#log.commitTo(commit);
    return this.#acknowledge(from, matched);
  }

  #acknowledge(to: NodeId, index: LogIndex): void {
    this.#answerAppend(to, true, index, { index: 0, term: 0 });
  }

  #reject(to: NodeId, index: LogIndex, conflict: Position): void {
    this.#answerAppend(to, false, index, conflict);
  }

  #answerAppend(to: NodeId, success: boolean, index: LogIndex, { index: conflictIndex, term: conflictTerm }: Position): void {
    const rejoining = this.#loss.code;
    this.#send(to, { type: 'AppendEntriesResponse', term: this.#term, success, index, conflictIndex, conflictTerm, rejoining });
  }

  #commitAsTold(leaderCommit: LogIndex): void {
    // The leader limits `leaderCommit` to the entries that this node has acknowledged. After a loss, or on an old copy
    // of the disk, this log may lack those entries. Then only AppendEntries may commit, because it compares the logs.
    if (this.#loss.isWhole && this.#log.termAt(leaderCommit) !== undefined) this.#log.commitTo(leaderCommit);
  }

  #onHeartbeat(from: NodeId, { leaderCommit, context }: Heartbeat): void {
    this.#hear(from);
    this.#commitAsTold(leaderCommit);
    const rejoining = this.#loss.code;
    const leaseMs = knowsItsVotes(this.#loss.state) ? this.#options.leaseMs : 0;
    this.#send(from, { type: 'HeartbeatResponse', term: this.#term, context, rejoining, leaseMs });
  }

  /**
   * Records that bytes from `id` have arrived. `isRest` is true if they continue a large frame. The leader's heartbeats
   * are queued behind that frame, so these bytes must delay the election timer in their place.
   */
  heard(id: NodeId, isRest: boolean): void {
    this.#leadership?.heard(id);
    if (isRest && id === this.#leader) this.#timer.hearPart();
  }

  /**
   * Handles a lost connection to `id`. A leader probes that follower again. If `id` leads, this node campaigns early.
   */
  reportUnreachable(id: NodeId): void {
    this.#leadership?.reportUnreachable(id);
    // An early pre-vote can't depose a live leader, because a majority must have lost that leader too. With leases no
    // voter campaigns early, because the leader relies on the full timeout.
    if (this.#role !== 'follower' || id !== this.#leader || this.#options.leaseMs > 0 || !this.#options.preVote) return;
    this.#timer.shortenTimeouts();
  }

  // Snapshots (§7).

  /** A snapshot of the local state machine is durable and can be sent to followers that are behind. */
  snapshotTaken(meta: SnapshotMeta): void {
    this.#snapshots.taken(meta);
  }

  /** Discards the log up to `index`, except its last `keepBytes`. Returns the last discarded entry. */
  compact(index: LogIndex, keepBytes: number): Position {
    assert(index <= (this.#snapshots.newest?.index ?? 0), 'a log is compacted only up to its snapshot');
    return this.#log.compact(index, keepBytes);
  }

  /** The driver has sent the chunk of a snapshot, or could not read it. */
  reportSnapshot(send: SnapshotSend, sent: SentChunk | undefined): void {
    this.#leadership?.reportSnapshot(send, sent);
  }

  #onInstallSnapshot(from: NodeId, message: InstallSnapshot, maySave: ChunkFilter | undefined): void {
    this.#hear(from);
    const { snapshot, chunk, chunks, data } = message;
    if (snapshot.index <= this.#log.committed) return this.#acknowledge(from, this.#log.committed);
    if (this.#log.matches(snapshot)) {
      // The log has all of it already and only lacked the commit index.
      this.#log.commitTo(snapshot.index);
      return this.#acknowledge(from, this.#log.committed);
    }
    const wanted = this.#snapshots.wanted(snapshot, chunk);
    if (chunk !== wanted || chunk >= chunks || this.#outbox.hasChunk) return this.#wantChunk(from, snapshot, wanted);
    if (!isCredibleSnapshot(snapshot, message.term)) return undefined;
    if (maySave?.(from, message) === false) return this.#snapshots.abandon();
    const next = this.#snapshots.advance();
    this.#outbox.saveChunk({ snapshot, chunk, chunks, data });
    if (next < chunks) return this.#wantChunk(from, snapshot, next);
    this.#snapshots.arrived(snapshot);
    this.#log.restore(snapshot);
    this.#configuration = snapshot.configuration;
    return this.#acknowledge(from, snapshot.index);
  }

  #wantChunk(from: NodeId, { index }: SnapshotMeta, nextChunk: number): void {
    this.#send(from, { type: 'InstallSnapshotResponse', term: this.#term, index, nextChunk });
  }

  // Linearizable reads (thesis §6.4).

  /** Asks for a linearizable read's index. `readStates` or `readsRefused` answers under the caller's `context`. */
  readIndex(context: number): void {
    if (this.#leadership !== undefined) {
      this.#leadership.queueRead({ from: this.id, context });
    } else if (this.#leader === undefined) {
      this.#outbox.refuseRead(context);
    } else {
      this.#forwardedReads.add(context);
      this.#send(this.#leader, { type: 'ReadIndex', term: this.#term, context });
    }
  }

  // Leadership transfer (thesis §3.10).

  /** Transfers leadership to a voter; false if impossible. Rejects proposals until it is done or has timed out. */
  transferLeadership(to: NodeId): boolean {
    return this.#leadership?.transfer(to) ?? false;
  }

  /** Steps down: this leader is no longer a voter, or has lost contact with a majority. */
  resign(): void {
    if (this.#leadership === undefined) return;
    this.#leadership.resign(this.#configuration);
    this.#becomeFollower(this.#term, undefined);
  }

  /** Called when the driver hears a majority again. If there is no leader, this node starts a pre-vote early. */
  campaignSoon(): void {
    if (this.#leader === undefined && this.#options.leaseMs === 0 && this.#options.preVote) this.#timer.shortenTimeouts();
  }

  // Membership (§6; thesis §4).

  /** Proposes a change of the members, one at a time. It takes effect when it is applied. */
  proposeConfigChange(change: ConfigurationChange): ProposeResult {
    return this.#leadership?.proposeConfigChange(change) ?? notLeader;
  }

  /** Applies a committed configuration entry. If the change is invalid by now, every node ignores it. */
  applyConfigChange(entry: Entry): Configuration {
    const change = decodeConfigurationChange(entry.data);
    const changed = change === undefined ? undefined : changeConfiguration(this.#configuration, change);
    if (changed?.ok === true) this.#enter(changed.configuration);
    this.#campaignAsAsked();
    return this.#configuration;
  }

  #enter(configuration: Configuration): void {
    this.#configuration = configuration;
    if (isVoter(configuration, this.id)) {
      this.#leadership?.follow(configuration);
    } else if (this.#leadership !== undefined) {
      // A removed leader steps down once its removal is committed (thesis §4.2.2).
      this.resign();
    }
  }

  // Handing out.

  /**
   * Hands over the outstanding work, or undefined if there is none. `nowMs` is the driver's monotonic clock, read after
   * the pending reads were requested and before any of this is sent. Without it there are no leases.
   */
  takeReady(nowMs?: number): Ready | undefined {
    this.#log.release(this.#options.tailBytes ?? Infinity);
    this.#leadership?.finishTurn(nowMs);
    if (this.#isSettled) return undefined;
    const entries = this.#log.takeUnsaved();
    const last = entries.at(-1);
    if (last !== undefined) this.#leadership?.acknowledgeOwn(last.index);
    const committedEntries = this.#log.takeCommitted();
    this.#leadership?.noteCommitted(committedEntries);
    // If a loss ends here, the state `whole` is saved below, and never before the `rejoin` entry itself.
    this.#loss.onTurn(this.id, committedEntries, this.#log.last);
    // A committed change forces a write of the commit index. Otherwise this node could restart with the previous
    // configuration, and wait for the votes of nodes that are gone.
    const hasChange = committedEntries.some(({ kind }) => kind === 'configuration');
    const hardState = this.#takeHardState(entries.length > 0 || this.#outbox.hasChunk || hasChange);
    if (hardState === undefined && entries.length === 0 && committedEntries.length === 0 && this.#outbox.isEmpty) return undefined;
    return this.#outbox.take({ hardState, entries, committedEntries });
  }

  /** True if there is nothing to save, apply or send, as in most turns. */
  get #isSettled(): boolean {
    const log = this.#log;
    return this.#outbox.isEmpty && !log.hasUnsaved && log.applied === log.committed && this.#loss.isWhole && !this.#isVoteChanged;
  }

  get #isVoteChanged(): boolean {
    const { currentTerm, votedFor, rejoining } = this.#savedHardState;
    return this.#term !== currentTerm || this.#votedFor !== votedFor || this.#loss.code !== rejoining;
  }

  /**
   * The hard state to save, if any. A new commit index alone causes no write, but it is saved with every entry, because
   * it may prove that a configuration is in force. A node that forgot this in a crash could win an election with the
   * previous voters.
   */
  #takeHardState(isSaving: boolean): HardState | undefined {
    const commitIndex = this.#log.committed;
    if (!this.#isVoteChanged && !(isSaving && commitIndex !== this.#savedHardState.commitIndex)) return undefined;
    this.#savedHardState = { currentTerm: this.#term, votedFor: this.#votedFor, commitIndex, ...this.#loss.saved };
    return this.#savedHardState;
  }

  /** Only a leader's messages may leave before the save (thesis §10.2.1). All others promise what must be durable. */
  #send(to: NodeId, message: RaftMessage): void {
    if (this.#leadership === undefined) this.#outbox.sendAfterSave(to, message);
    else this.#outbox.send(to, message);
  }
}

const notLeader: ProposeResult = { ok: false, refused: 'not-leader' };

/**
 * The answers in one election. Counts the first answer of each node, and only those of current voters: a duplicate, a
 * learner or a removed node adds nothing. Holds at most one answer per node that was a voter when it answered.
 */
class ElectionTally {
  readonly #answers = new Map<NodeId, boolean>();

  clear(): void {
    this.#answers.clear();
  }

  record(id: NodeId, granted: boolean): void {
    if (!this.#answers.has(id)) this.#answers.set(id, granted);
  }

  result(configuration: Configuration): VoteResult {
    return jointVote(configuration, (id) => this.#answers.get(id));
  }
}
