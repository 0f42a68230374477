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
  /** Ticks since anything of it arrived, perhaps only a part of a frame. */
  silentTicks = 0;
  /** A probe is in flight: nothing more is sent until it is answered. */
  probeSent = false;
  /** The newest commit index that was sent to this member. */
  sentCommit: LogIndex = 0;
  /** A commit index was sent without entries since the last tick. */
  wasNotified = false;
  /**
   * Number of the last heartbeat before the newest AppendEntries or chunk. On a long link, several are in flight, and
   * their answers say nothing of what was sent after them.
   */
  sentAfter = 0;
  /** Number of the last heartbeat that the member has answered. */
  answered = 0;
  readonly inflights: Inflights;
  /** End of the entries that this member was ever sent. */
  #sentTo: LogIndex = 0;
  /** The newest snapshot that it was sent, and the last chunk. */
  #sentChunk = { index: 0, chunk: -1 };
  /** Bytes that it was sent again, less what has passed since. */
  #againBytes = 0;
  readonly #maxAgainBytes: number;
  /** Only in the state `snapshot`. */
  chunks: ChunkWindow | undefined;
  /** Entries that were read from the store for it, and that are not all sent yet. */
  fromStore: readonly Entry[] | 'reading' = [];
  readonly readmission = new Readmission();

  constructor(next: LogIndex, maxInflight: number, maxInflightBytes: number) {
    this.next = next;
    this.inflights = new Inflights(maxInflight, maxInflightBytes);
    // Two full windows may be lost in a row before it has to wait.
    this.#maxAgainBytes = 2 * maxInflightBytes;
  }

  /** Called once per tick. In an election timeout, a member may get twice as many bytes again as may be in flight. */
  tick(electionTicks: number): void {
    this.unansweredTicks++;
    this.silentTicks++;
    this.wasNotified = false;
    this.readmission.tick();
    this.#againBytes = Math.max(0, this.#againBytes - this.#maxAgainBytes / electionTicks);
  }

  /**
   * Notes entries that are sent, up to `last`. A few bytes of a dishonest member would otherwise have the leader send
   * it the same megabytes at once, again and again.
   */
  onSent(last: LogIndex, bytes: number): void {
    if (last <= this.#sentTo) this.#againBytes += bytes;
    this.#sentTo = Math.max(this.#sentTo, last);
  }

  /** The same for a chunk of the snapshot at `index`. */
  onChunkSent(index: LogIndex, chunk: number, bytes: number): void {
    if (index === this.#sentChunk.index && chunk <= this.#sentChunk.chunk) this.#againBytes += bytes;
    else this.#sentChunk = { index, chunk };
  }

  /** True while it gets nothing, because it was sent too much again. */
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
   * Handles `rejoining` of an answer; `held` is the last index that the answer acknowledges. A member that lost its
   * disk holds nothing of what it acknowledged before.
   */
  hearRejoining(reported: RejoinState, committed: LogIndex, held: LogIndex): void {
    if (!this.readmission.hear(reported, committed, Math.max(held, this.match))) return;
    this.#forgetMatch();
  }

  #forgetMatch(): void {
    this.match = 0;
    this.becomeProbe();
  }

  /** Handles an acknowledgement up to `index`; false if it is not news. */
  update(index: LogIndex): boolean {
    this.next = Math.max(this.next, index + 1);
    if (index <= this.match) return false;
    this.match = index;
    this.probeSent = false;
    return true;
  }

  /**
   * Handles a rejection of entries after `rejected`. `next` goes back to right after `agree`, where the logs may still
   * be the same. So does `match`: the member's log may have been replaced by an older copy. If the rejection was only
   * late, the next answer raises it again. False if the rejection is stale.
   */
  onRejected(rejected: LogIndex, agree: LogIndex): boolean {
    if (this.readmission.state.kind !== 'whole' && rejected <= this.match) {
      // A late acknowledgement from before the disk loss had raised `match`.
      this.#forgetMatch();
      return true;
    }
    if (this.state === 'replicate') {
      if (rejected <= this.match) return false;
      this.becomeProbe();
      return true;
    }
    if (this.next - 1 !== rejected) return false;
    this.match = Math.min(agree, this.match);
    this.next = agree + 1;
    this.probeSent = false;
    return true;
  }

  #become(state: ProgressState): void {
    this.state = state;
    this.probeSent = false;
    this.inflights.reset();
    this.chunks = undefined;
  }
}
