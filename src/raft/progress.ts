import type { LogIndex } from '../core/ids.ts';
import { ChunkWindow } from './chunk-window.ts';
import type { RaftOptions } from './config.ts';
import { Inflights } from './inflights.ts';
import type { Entry, SnapshotMeta } from './messages.ts';
import { Readmission } from './rejoin.ts';
import type { RejoinState } from './rejoin-state.ts';

/**
 * `probe`: one message at a time, to find where the logs agree. `replicate`: a stream. `snapshot`: the log no longer
 * has what the member needs.
 */
export type ProgressState = 'probe' | 'replicate' | 'snapshot';

/**
 * The leader's view of one member (§5.3: nextIndex, matchIndex); `0 <= match < next`. The leader decides what to
 * send.
 */
export class Progress {
  state: ProgressState = 'probe';
  match: LogIndex = 0;
  next: LogIndex;
  /** Ticks since the member last answered, or since it was added. */
  unansweredTicks = 0;
  /** Ticks since any bytes from the member arrived, even a part of a frame. */
  silentTicks = 0;
  /** A probe is in flight: nothing more is sent until it is answered. */
  probeSent = false;
  /** The newest commit index that was sent to this member. */
  sentCommit: LogIndex = 0;
  /** True if the member was sent a commit index without entries since the last tick. */
  wasNotified = false;
  /**
   * Number of the last heartbeat that left before the newest AppendEntries or chunk. Only the answer to a later
   * heartbeat shows that this AppendEntries or chunk should have arrived.
   */
  sentAfter = 0;
  /** Number of the last heartbeat that the member has answered. */
  answered = 0;
  readonly inflights: Inflights;
  /** The highest index that was ever sent to this member. Entries up to it are retransmissions. */
  #sentTo: LogIndex = 0;
  /** The index of the newest snapshot that was sent to this member, and the last chunk that was sent. */
  #sentChunk = { index: 0, chunk: -1 };
  /**
   * The budget that retransmissions to this follower have used. It drains with each tick. While it is spent, the leader
   * sends the follower no entries or chunks, so a follower that rejects every message can't make it resend megabytes.
   */
  #againBytes = 0;
  readonly #maxAgainBytes: number;
  /** Only in the state `snapshot`. */
  chunks: ChunkWindow | undefined;
  /** Entries that were read from the store for this member, and are not sent yet. */
  fromStore: readonly Entry[] | 'reading' = [];
  readonly readmission = new Readmission();

  constructor(next: LogIndex, maxInflight: number, maxInflightBytes: number) {
    this.next = next;
    this.inflights = new Inflights(maxInflight, maxInflightBytes);
    // Two full windows may be lost in a row before the leader pauses.
    this.#maxAgainBytes = 2 * maxInflightBytes;
  }

  /** Called once per tick. The budget of retransmissions drains completely in one election timeout. */
  tick(electionTicks: number): void {
    this.unansweredTicks++;
    this.silentTicks++;
    this.wasNotified = false;
    this.readmission.tick();
    this.#againBytes = Math.max(0, this.#againBytes - this.#maxAgainBytes / electionTicks);
  }

  /** Records that entries up to `last` are sent, and charges them to the budget if they were sent before. */
  onSent(last: LogIndex, bytes: number): void {
    if (last <= this.#sentTo) this.#againBytes += bytes;
    this.#sentTo = Math.max(this.#sentTo, last);
  }

  /** Records that a chunk of the snapshot at `index` is sent, and charges it to the budget if it was sent before. */
  onChunkSent(index: LogIndex, chunk: number, bytes: number): void {
    if (index === this.#sentChunk.index && chunk <= this.#sentChunk.chunk) this.#againBytes += bytes;
    else this.#sentChunk = { index, chunk };
  }

  /** True while the budget of retransmissions is spent. */
  get isGreedy(): boolean {
    return this.#againBytes >= this.#maxAgainBytes;
  }

  get isPaused(): boolean {
    if (this.isGreedy) return true;
    switch (this.state) {
      case 'probe':
        return this.probeSent;
      case 'replicate':
        return this.inflights.full;
      case 'snapshot':
        return true;
    }
  }

  /** True if an answer to the newest AppendEntries or chunk would have arrived, because messages arrive in order. */
  get hasAnswered(): boolean {
    return this.answered > this.sentAfter;
  }

  becomeProbe(): void {
    this.next = this.match + 1;
    this.#become('probe');
  }

  becomeReplicate(): void {
    this.next = this.match + 1;
    this.#become('replicate');
  }

  becomeSnapshot(snapshot: SnapshotMeta, options: RaftOptions): void {
    this.#become('snapshot');
    this.chunks = new ChunkWindow(snapshot, options);
  }

  /**
   * Handles the state that an answer reports; `held` is the last index that the answer acknowledges. A new loss resets
   * `match`, because the member has lost the entries that it acknowledged before.
   */
  hearRejoining(reported: RejoinState, committed: LogIndex, held: LogIndex): void {
    if (!this.readmission.hear(reported, committed, Math.max(held, this.match))) return;
    this.#forgetMatch();
  }

  #forgetMatch(): void {
    this.match = 0;
    this.becomeProbe();
  }

  /** Handles an acknowledgement up to `index`. Returns true if it raises `match`. */
  update(index: LogIndex): boolean {
    this.next = Math.max(this.next, index + 1);
    if (index <= this.match) return false;
    this.match = index;
    this.probeSent = false;
    return true;
  }

  /**
   * Handles a rejection of the entries after `rejected`. The logs may still be equal up to `agree`, so `next` goes back
   * to `agree + 1`. `match` goes back too, because the member's log may have been replaced by an older copy. If the
   * rejection was only late, the next answer raises `match` again. A stale rejection changes nothing.
   */
  onRejected(rejected: LogIndex, agree: LogIndex): void {
    if (this.readmission.state.kind !== 'whole' && rejected <= this.match) {
      // A late acknowledgement from before the disk loss had raised `match`.
      this.#forgetMatch();
    } else if (this.state === 'replicate') {
      if (rejected > this.match) this.becomeProbe();
    } else if (this.next - 1 === rejected) {
      this.match = Math.min(agree, this.match);
      this.next = agree + 1;
      this.probeSent = false;
    }
  }

  #become(state: ProgressState): void {
    this.state = state;
    this.probeSent = false;
    this.inflights.reset();
    this.chunks = undefined;
  }
}
