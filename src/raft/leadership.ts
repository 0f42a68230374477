import { emptyBytes } from '../core/bytes.ts';
import type { LogIndex, NodeId, Term } from '../core/ids.ts';
import type { RaftOptions } from './config.ts';
import { changeConfiguration, isJoint, members } from './configuration.ts';
import { type ConfigurationChange, encodeConfigurationChange, leaveJoint } from './configuration-change.ts';
import { patience } from './election-timer.ts';
import { Lease } from './lease.ts';
import type { AppendEntriesResponse, Configuration, Entry, EntryKind, HeartbeatResponse, InstallSnapshotResponse } from './messages.ts';
import type { Outbox } from './outbox.ts';
import { Progress } from './progress.ts';
import { jointReached, jointVote } from './quorum.ts';
import { dataBytes, entriesAfter, type RaftLog } from './raft-log.ts';
import { maxQueuedReads, ReadIndexRounds, type ReadRequest } from './read-index.ts';
import type { SentChunk, SnapshotSend } from './ready.ts';
import { encodeRejoin, endsRejoining } from './rejoin.ts';
import { rejoinCodeOf, type RejoinState, rejoinStateOf, wholeNode } from './rejoin-state.ts';
import type { Snapshots } from './snapshots.ts';
import type { MemberStatus, ProposeResult } from './status.ts';

/** The state and duties of a leader during one term. Created when the node is elected, discarded when it steps down. */
export class Leadership {
  readonly #id: NodeId;
  readonly #options: RaftOptions;
  readonly #term: Term;
  readonly #log: RaftLog;
  readonly #snapshots: Snapshots;
  readonly #outbox: Outbox;
  #configuration: Configuration;
  readonly #progress = new Map<NodeId, Progress>();
  #heartbeatElapsed = 0;
  /** Ticks since a transfer began. */
  #transferElapsed = 0;
  #uncommittedBytes = 0;
  /** No configuration change is proposed before this index is applied. */
  #pendingChangeIndex: LogIndex;
  #transferee: NodeId | undefined;
  readonly #rounds = new ReadIndexRounds();
  #readRequests: ReadRequest[] = [];
  readonly #lease: Lease;

  /** The log, the snapshots and the outbox are shared with the node. */
  constructor(
    options: RaftOptions,
    term: Term,
    configuration: Configuration,
    parts: { readonly log: RaftLog; readonly snapshots: Snapshots; readonly outbox: Outbox },
  ) {
    this.#id = options.id;
    this.#options = options;
    this.#term = term;
    this.#log = parts.log;
    this.#snapshots = parts.snapshots;
    this.#outbox = parts.outbox;
    this.#configuration = configuration;
    this.#lease = new Lease(options.leaseMs);
    this.#followProgress();
    // An unapplied change may be anywhere in the log: none is proposed until all of it is applied.
    this.#pendingChangeIndex = this.#log.lastIndex;
    // Entries of earlier terms are committed only together with one of this term (§5.4.2, §8).
    this.#append('noop', emptyBytes, 1);
  }

  status(): ReadonlyMap<NodeId, MemberStatus> {
    return new Map(
      [...this.#progress].map(([id, p]) => [
        id,
        {
          match: p.match,
          next: p.next,
          state: p.state,
          inflight: p.inflights.count,
          pendingSnapshot: p.chunks?.snapshot.index ?? 0,
          wantedChunk: p.chunks?.wanted ?? 0,
          silentTicks: Math.min(p.silentTicks, p.unansweredTicks),
          isRejoining: p.readmission.isLeftOut,
        },
      ]),
    );
  }

  /** Advances time by one tick. Returns false if the leader has lost contact with a majority, and must step down. */
  tick(): boolean {
    const { heartbeatTicks, electionTicks, checkQuorum } = this.#options;
    // The transfer times out: the target may be dead, and proposals are rejected meanwhile (thesis §3.10).
    if (++this.#transferElapsed >= electionTicks) this.#transferee = undefined;
    for (const progress of this.#progress.values()) {
      progress.tick(electionTicks);
      // The follower answers heartbeats but no chunks, so chunks or their acknowledgements were lost.
      if (progress.chunks?.tick() === true && progress.hasAnswered) progress.chunks.goBack();
    }
    if (checkQuorum && !this.#hearsMajority()) return false;
    if (++this.#heartbeatElapsed >= heartbeatTicks) {
      this.#heartbeatElapsed = 0;
      this.#broadcastHeartbeat();
    }
    return true;
  }

  /**
   * Thesis §6.2: a leader that hasn't heard from a majority for an election timeout steps down, so that its clients can
   * turn to the new one.
   */
  #hearsMajority(): boolean {
    const { electionTicks } = this.#options;
    const isHeard = (progress: Progress | undefined): boolean =>
      progress !== undefined && isAlive(progress, electionTicks) && !progress.readmission.isLeftOut;
    return jointVote(this.#configuration, (id) => id === this.#id || isHeard(this.#progress.get(id))) === 'won';
  }

  /** Runs once before each `Ready`: starts the turn's reads, and sends the turn's entries together. */
  finishTurn(nowMs: number | undefined): void {
    this.#lease.observe(nowMs);
    this.#leaveJoint();
    this.#beginReads();
    this.#replicate();
  }

  /**
   * Acknowledges the leader's own entries up to `index` once they are on disk, with the same message that a follower
   * sends.
   */
  acknowledgeOwn(index: LogIndex): void {
    this.#outbox.sendAfterSave(this.#id, {
      type: 'AppendEntriesResponse',
      term: this.#term,
      success: true,
      index,
      conflictIndex: 0,
      conflictTerm: 0,
      rejoining: rejoinCodeOf(wholeNode),
    });
  }

  /** Records that these entries are handed out to be applied: frees their bytes, and notes `rejoin` entries. */
  noteCommitted(entries: readonly Entry[]): void {
    for (const entry of entries) {
      // `#uncommittedBytes` includes only the entries that this leader has appended.
      if (entry.term === this.#term) this.#uncommittedBytes -= entry.data.length;
      if (entry.kind !== 'rejoin') continue;
      for (const [id, { readmission }] of this.#progress) if (endsRejoining(entry, id, readmission.state)) readmission.onEnded(entry.index);
    }
  }

  /** Refuses this node's pending reads, because it steps down. */
  end(): void {
    this.#refuse(this.#rounds.clear());
    this.#refuse(this.#readRequests.splice(0));
  }

  // Replication (§5.3).

  /** Appends `count` commands, encoded together. Rejected during a transfer, or if too many bytes are uncommitted. */
  propose(data: Uint8Array, count: number, kind: 'command' | 'guarded'): ProposeResult {
    if (!this.#progress.has(this.#id)) return { ok: false, refused: 'not-leader' };
    if (this.#transferee !== undefined) return { ok: false, refused: 'transferring' };
    // An empty queue accepts any size, so that a single large proposal always gets through.
    if (this.#uncommittedBytes > 0 && this.#uncommittedBytes + data.length > this.#options.maxUncommittedBytes)
      return { ok: false, refused: 'busy' };
    return { ok: true, index: this.#append(kind, data, count), term: this.#term };
  }

  #append(kind: EntryKind, data: Uint8Array, count: number): LogIndex {
    const index = this.#log.lastIndex + count;
    this.#uncommittedBytes += data.length;
    this.#log.append({ term: this.#term, index, count, kind, data });
    return index;
  }

  /**
   * Records that bytes from the member have arrived. They show that the member is alive, although on a slow link its
   * answers may be queued behind the writes that it forwards.
   */
  heard(id: NodeId): void {
    const progress = this.#progress.get(id);
    if (progress !== undefined) progress.silentTicks = 0;
  }

  onAppendEntriesResponse(from: NodeId, message: AppendEntriesResponse): void {
    const { success, index, conflictIndex, conflictTerm, rejoining } = message;
    const progress = this.#progress.get(from);
    if (progress === undefined) return;
    progress.unansweredTicks = 0;
    this.#hearRejoining(from, progress, rejoinStateOf(rejoining), success ? index : 0);
    if (!success) {
      // Goes back to the last position where both logs may agree. That position is not past the follower's conflict,
      // and its term is not above the follower's term there.
      const agree = this.#log.lastWithTermAtMost(Math.min(conflictIndex, this.#log.endBefore(index)), conflictTerm).index;
      progress.onRejected(index, agree);
      return;
    }
    // A follower acknowledges only indices at which this leader's entries end, so any other index is ignored. Compacted
    // indices can't be checked, but they are committed, so the logs are equal there.
    if (index >= this.#log.firstIndex && this.#log.termAt(index) === undefined) return;
    const isNews = progress.update(index);
    progress.inflights.freeTo(index);
    const isDone = progress.state === 'probe' || (progress.state === 'snapshot' && progress.match + 1 >= this.#log.firstIndex);
    if (isDone) progress.becomeReplicate();
    // The follower has the snapshot, but the log was compacted beyond it meanwhile. Send the next one at once (openraft
    // afd6508b).
    else if (progress.chunks !== undefined && progress.match >= progress.chunks.snapshot.index) progress.becomeProbe();
    if (isNews && index > this.#log.committed) this.#maybeCommit();
    if (isNews || isDone) this.#continueTransfer(from, progress);
  }

  /**
   * Handles the state that a member reports, and proposes a `rejoin` entry once a member without a disk has caught up.
   * The member may vote again when it applies that entry, which a majority without it has then committed.
   */
  #hearRejoining(id: NodeId, progress: Progress, reported: RejoinState, held: LogIndex): void {
    const { readmission } = progress;
    const wasLeftOut = readmission.isLeftOut;
    progress.hearRejoining(reported, this.#log.committed, held);
    if (readmission.isLeftOut) this.#lease.forget(id);
    // The acknowledgements that the member sent while it was left out count from now on.
    if (wasLeftOut && !readmission.isLeftOut) this.#maybeCommit();
    if (this.#transferee !== undefined || !readmission.isDue(progress.match, this.#options.electionTicks)) return;
    this.#append('rejoin', encodeRejoin(id, rejoinCodeOf(readmission.state)), 1);
  }

  /** The last index that a member is known to hold; 0 while it must not be counted. */
  #counted(id: NodeId): LogIndex {
    const progress = this.#progress.get(id);
    return progress === undefined || progress.readmission.isLeftOut ? 0 : progress.match;
  }

  /** §5.4.2: only entries of the current term are committed by counting; earlier ones with them. */
  #maybeCommit(): void {
    const reached = jointReached(this.#configuration, (id) => this.#counted(id));
    if (reached > this.#log.committed && this.#log.termAt(reached) === this.#term) this.#log.commitTo(reached);
  }

  /**
   * Sends the followers all that they lack, as far as their windows allow. Runs once, at the end of a turn, so that a
   * turn's entries leave together.
   */
  #replicate(): void {
    for (const [id, progress] of this.#progress) {
      if (id === this.#id) continue;
      while (!progress.isPaused && this.#sendAppend(id, progress));
      if (progress.state === 'snapshot') this.#sendChunk(id, progress);
    }
  }

  /** Sends the follower one AppendEntries, if one is due. Returns false if there are no further entries to send. */
  #sendAppend(to: NodeId, progress: Progress): boolean {
    if (progress.state === 'replicate' && progress.next > this.#log.lastIndex && progress.sentCommit >= this.#log.committed) return false;
    const prevLogIndex = progress.next - 1;
    const prevLogTerm = this.#log.termAt(prevLogIndex);
    if (prevLogTerm === undefined) {
      if (this.#snapshots.newest !== undefined) progress.becomeSnapshot(this.#snapshots.newest, this.#options);
      return false;
    }
    const entries =
      prevLogIndex < this.#log.released ? this.#takeStored(to, progress) : this.#log.after(prevLogIndex, this.#options.maxSizePerMessage);
    if (entries === undefined) return false;
    const last = entries.at(-1);
    if (last === undefined && progress.state === 'replicate' && !this.#isCommitDue(to, progress)) return false;
    progress.wasNotified ||= last === undefined;
    progress.sentCommit = this.#log.committed;
    progress.sentAfter = this.#rounds.last;
    if (last !== undefined) progress.onSent(last.index, dataBytes(entries));
    if (progress.state === 'probe') {
      progress.probeSent = true;
    } else if (last !== undefined) {
      progress.next = last.index + 1;
      progress.inflights.add(last.index, dataBytes(entries));
    }
    this.#outbox.send(to, {
      type: 'AppendEntries',
      term: this.#term,
      prevLogIndex,
      prevLogTerm,
      leaderCommit: this.#log.committed,
      entries,
    });
    return last !== undefined;
  }

  /** The next entries for a member that needs entries which only the store has. Undefined until they are read. */
  #takeStored(to: NodeId, progress: Progress): readonly Entry[] | undefined {
    const { state, next, fromStore } = progress;
    // A probe finds where the logs agree without entries. So nothing is read for a member that is down.
    if (state === 'probe') return [];
    if (fromStore === 'reading') return undefined;
    const [first] = fromStore;
    if (first !== undefined && first.index - first.count === next - 1) {
      const entries = entriesAfter(fromStore, next - 1, this.#options.maxSizePerMessage);
      progress.fromStore = fromStore.slice(entries.length);
      return entries;
    }
    progress.fromStore = 'reading';
    this.#outbox.readEntries({ to, after: next - 1, upTo: this.#log.released, maxBytes: this.#options.maxInflightBytes });
    return undefined;
  }

  /** Takes entries that the driver has read from the store. They are committed, so a late answer is still right. */
  reportEntries(to: NodeId, entries: readonly Entry[]): void {
    const progress = this.#progress.get(to);
    if (progress !== undefined) progress.fromStore = entries;
  }

  /**
   * True if the follower should get a message that carries only a new commit index. One such message for each commit
   * would double the messages of a write. So a follower gets one per tick, unless clients may wait there, or a change
   * of the members is pending.
   */
  #isCommitDue(to: NodeId, { sentCommit, wasNotified }: Progress): boolean {
    if (sentCommit >= this.#log.committed) return false;
    return !wasNotified || sentCommit < this.#pendingChangeIndex || (this.#options.hasClients?.(to) ?? true);
  }

  #broadcastHeartbeat(): void {
    const context = this.#rounds.next();
    this.#lease.onSend(context);
    for (const [id, progress] of this.#progress) {
      if (id === this.#id) continue;
      // The commit index stops at the follower's `match`, because its later entries may differ from the leader's.
      this.#outbox.send(id, { type: 'Heartbeat', term: this.#term, leaderCommit: Math.min(progress.match, this.#log.committed), context });
    }
  }

  onHeartbeatResponse(from: NodeId, { context, rejoining, leaseMs }: HeartbeatResponse): void {
    const progress = this.#progress.get(from);
    if (progress === undefined) return;
    progress.unansweredTicks = 0;
    this.#hearRejoining(from, progress, rejoinStateOf(rejoining), 0);
    progress.answered = context;
    if (progress.hasAnswered) this.#noticeLoss(progress);
    if (progress.readmission.isLeftOut) return;
    this.#lease.onAck(from, context, leaseMs);
    this.#rounds.onAck(from, context);
    this.#answerReads();
    this.#continueTransfer(from, progress);
  }

  /**
   * Called when the follower has answered a heartbeat that was sent after all entries. A link keeps messages in order,
   * so the unacknowledged entries were lost. If no further entries follow, no rejection would reveal that loss. If the
   * entries were only late, the leader sends them twice, which is harmless.
   */
  #noticeLoss(progress: Progress): void {
    progress.probeSent = false;
    const isAllSent = progress.inflights.full || progress.next > this.#log.lastIndex;
    if (progress.state === 'replicate' && progress.match < this.#log.lastIndex && isAllSent) progress.becomeProbe();
  }

  /** Handles a lost connection: entries in flight may be lost, so the leader probes that follower again. */
  reportUnreachable(id: NodeId): void {
    const progress = this.#progress.get(id);
    if (progress?.state === 'replicate') progress.becomeProbe();
  }

  // Snapshots (§7).

  #sendChunk(to: NodeId, progress: Progress): void {
    let chunk = progress.isGreedy ? undefined : progress.chunks?.take();
    const { newest } = this.#snapshots;
    if (chunk === undefined || newest === undefined) return;
    if (newest.index !== progress.chunks?.snapshot.index) {
      // A newer snapshot has replaced the one being sent, whose chunks are gone.
      progress.becomeSnapshot(newest, this.#options);
      chunk = progress.chunks?.take() ?? 0;
    }
    progress.sentAfter = this.#rounds.last;
    this.#outbox.sendChunk({ to, term: this.#term, snapshot: newest, chunk });
  }

  /**
   * Records that the driver has sent the chunk; `sent` is undefined if it could not be read. Heartbeats may have left
   * while the driver was reading, so the chunk counts as sent after the newest heartbeat.
   */
  reportSnapshot({ to, term, snapshot, chunk }: SnapshotSend, sent: SentChunk | undefined): void {
    const progress = this.#progress.get(to);
    if (progress?.chunks?.snapshot.index !== snapshot.index || term !== this.#term) return;
    progress.sentAfter = this.#rounds.last;
    if (sent !== undefined) {
      progress.onChunkSent(snapshot.index, chunk, sent.bytes);
      return progress.chunks.onSent(chunk, sent);
    }
    // Starts again once the member has answered another heartbeat.
    progress.becomeProbe();
    progress.probeSent = true;
  }

  onInstallSnapshotResponse(from: NodeId, { index, nextChunk }: InstallSnapshotResponse): void {
    const progress = this.#progress.get(from);
    if (progress === undefined) return;
    progress.unansweredTicks = 0;
    if (progress.chunks?.snapshot.index === index) progress.chunks.onWanted(nextChunk);
  }

  // Linearizable reads (thesis §6.4).

  queueRead(request: ReadRequest): void {
    if (this.#readRequests.length < maxQueuedReads) this.#readRequests.push(request);
  }

  /**
   * Starts one round for all reads of a turn. They wait for the first commit of this term: before it, the leader may
   * not know what is committed (thesis §6.4).
   */
  #beginReads(): void {
    if (this.#readRequests.length === 0 || this.#log.termAt(this.#log.committed) !== this.#term) return;
    const alone = jointVote(this.#configuration, (id) => (id === this.#id ? true : undefined)) === 'won';
    if (alone || (this.#transferee === undefined && this.#lease.isHeld(this.#configuration, this.#id))) {
      this.#answer(this.#readRequests.splice(0), this.#log.committed);
      return;
    }
    if (this.#rounds.isFull) return;
    const requests = this.#readRequests.splice(0);
    this.#rounds.begin(this.#log.committed, requests, this.#id);
    this.#broadcastHeartbeat();
  }

  #answerReads(): void {
    for (const round of this.#rounds.takeConfirmed(this.#configuration)) this.#answer(round.requests, round.index);
  }

  #answer(requests: readonly ReadRequest[], index: LogIndex): void {
    for (const { from, context } of requests) {
      if (from === this.#id) this.#outbox.answerRead(context, index);
      else this.#outbox.send(from, { type: 'ReadIndexResponse', term: this.#term, context, index });
    }
  }

  /** Rejects this node's own reads. Other nodes notice the change of leader and ask again. */
  #refuse(requests: readonly ReadRequest[]): void {
    for (const { from, context } of requests) if (from === this.#id) this.#outbox.refuseRead(context);
  }

  // Leadership transfer (thesis §3.10).

  /**
   * Transfers leadership. False if the target is this node or not a voter. Proposals are rejected until the transfer is
   * done or an election timeout has passed.
   */
  transfer(to: NodeId): boolean {
    const progress = this.#progress.get(to);
    if (progress === undefined || to === this.#id || !this.#configuration.voters.includes(to)) return false;
    if (progress.readmission.isLeftOut) return false;
    // A repeated request must not extend the timeout, because proposals are rejected until then.
    if (to !== this.#transferee) this.#transferElapsed = 0;
    this.#transferee = to;
    this.#continueTransfer(to, progress);
    return true;
  }

  /**
   * Asks the target to campaign once it has the whole log, and again after each heartbeat, because the message may be
   * lost. A target in `probe` must answer first: after a restart it may know no leader yet, or be unable to send.
   */
  #continueTransfer(id: NodeId, { state, match }: Progress): void {
    if (id === this.#transferee && state === 'replicate' && match === this.#log.lastIndex) this.#sendTimeoutNow(id);
  }

  /**
   * Ends the lease for the rest of the term: however late the message arrives, voters may then elect the target
   * despite their promises.
   */
  #sendTimeoutNow(to: NodeId): void {
    this.#lease.giveUp();
    const leaderCommit = Math.min(this.#progress.get(to)?.match ?? 0, this.#log.committed);
    this.#outbox.send(to, { type: 'TimeoutNow', term: this.#term, leaderCommit });
  }

  /**
   * Steps down: this leader is no longer a voter (thesis §4.2.2), or has lost contact with a majority. It asks the most
   * up-to-date voter to campaign at once, so that the others don't have to time out first. The message may arrive,
   * because perhaps only the way back is broken.
   */
  resign({ voters }: Configuration): void {
    const [best] = voters.filter((voter) => voter !== this.#id).toSorted((a, b) => this.#counted(b) - this.#counted(a));
    if (best !== undefined) this.#sendTimeoutNow(best);
  }

  // Membership (§6; thesis §4).

  /** Proposes a change of the members, one at a time. It takes effect when it is applied. */
  proposeConfigChange(change: ConfigurationChange): ProposeResult {
    if (this.#transferee !== undefined) return { ok: false, refused: 'transferring' };
    if (this.#pendingChangeIndex > this.#log.applied) return { ok: false, refused: 'change-pending' };
    const changed = changeConfiguration(this.#configuration, change);
    if (!changed.ok) return { ok: false, refused: 'invalid-change', reason: changed.reason };
    const index = this.#append('configuration', encodeConfigurationChange(change), 1);
    this.#pendingChangeIndex = index;
    return { ok: true, index, term: this.#term };
  }

  /** Adopts a configuration that has come into force, and in which this node is still a voter. */
  follow(configuration: Configuration): void {
    this.#configuration = configuration;
    this.#followProgress();
    if (this.#transferee !== undefined && !configuration.voters.includes(this.#transferee)) this.#transferee = undefined;
    // A smaller majority may have been reached already, for entries and for reads.
    this.#maybeCommit();
    this.#answerReads();
    this.#leaveJoint();
  }

  /** Creates a progress for each new member and drops those of members that left. */
  #followProgress(): void {
    const { maxInflight, maxInflightBytes } = this.#options;
    const current = new Set(members(this.#configuration));
    for (const [id, progress] of this.#progress) {
      if (current.has(id)) continue;
      // The last message tells a removed member of its removal. It is sent even if the window is full, because nothing
      // follows it.
      progress.inflights.reset();
      if (id !== this.#id && progress.state !== 'snapshot') this.#sendAppend(id, progress);
      this.#progress.delete(id);
      this.#lease.forget(id);
    }
    for (const id of current) {
      if (this.#progress.has(id)) continue;
      this.#progress.set(id, new Progress(this.#log.lastIndex + 1, maxInflight, maxInflightBytes));
    }
  }

  /**
   * Leaves a joint configuration with `autoLeave`. Any leader does this, because the one that entered it may be gone.
   */
  #leaveJoint(): void {
    if (!isJoint(this.#configuration) || !this.#configuration.autoLeave || this.#pendingChangeIndex > this.#log.applied) return;
    this.#pendingChangeIndex = this.#append('configuration', encodeConfigurationChange(leaveJoint), 1);
  }
}

/**
 * True if the member has answered within an election timeout. While other bytes arrive from it, its answers may take
 * `patience` timeouts. There is a limit, because the member may be answering another leader.
 */
const isAlive = ({ unansweredTicks, silentTicks }: Progress, electionTicks: number): boolean =>
  unansweredTicks < electionTicks || (silentTicks < electionTicks && unansweredTicks < patience * electionTicks);
