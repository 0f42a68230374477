import type { RaftOptions } from './config.ts';
import type { SnapshotMeta } from './messages.ts';
import type { SentChunk } from './ready.ts';

interface Sent {
  readonly bytes: number;
  readonly tick: number;
  /** All bytes in flight after it was sent. */
  readonly inflight: number;
}

/**
 * The chunks of a snapshot on their way to one member, in order. There is one at first, and up to twice as many with
 * each round trip. Heartbeats wait behind them, so there are no more than the link carries in half an election timeout.
 */
export class ChunkWindow {
  readonly snapshot: SnapshotMeta;
  readonly #options: Pick<RaftOptions, 'electionTicks' | 'maxInflightBytes'>;
  /** The first chunk that the member lacks. */
  #wanted = 0;
  /** The chunks in flight, from `#wanted` on. */
  #sent: Sent[] = [];
  #bytes = 0;
  #limit = 0;
  #chunks = Infinity;
  /** The driver reads one chunk at a time, so few are in memory. */
  #isReading = false;
  /** The chunks after `#wanted` were lost, and each that arrives nevertheless says so again. */
  #isBack = false;
  #ticks = 0;
  /** Ticks since a chunk was sent or answered. */
  #idleTicks = 0;

  constructor(snapshot: SnapshotMeta, options: Pick<RaftOptions, 'electionTicks' | 'maxInflightBytes'>) {
    this.snapshot = snapshot;
    this.#options = options;
  }

  get wanted(): number {
    return this.#wanted;
  }

  /** Returns true if nothing has happened for an election timeout: chunks, or their answers, may be lost. */
  tick(): boolean {
    this.#ticks++;
    if (!this.#isReading) this.#idleTicks++;
    return this.#idleTicks >= this.#options.electionTicks;
  }

  /** Returns the chunk to read and send now, if there is room for one. */
  take(): number | undefined {
    // Only a liar asks beyond the end. Its node would get nothing more in this term, not even once it is honest again.
    if (this.#wanted >= this.#chunks) this.goBack(0);
    const next = this.#wanted + this.#sent.length;
    if (this.#isReading || next >= this.#chunks || (this.#bytes > 0 && this.#bytes >= this.#limit)) return undefined;
    this.#isReading = true;
    return next;
  }

  /** The driver has sent the chunk that it took. */
  onSent(chunk: number, { bytes, chunks }: SentChunk): void {
    this.#isReading = false;
    this.#idleTicks = 0;
    this.#chunks = chunks;
    // The member has asked for another one meanwhile.
    if (chunk !== this.#wanted + this.#sent.length) return;
    this.#bytes += bytes;
    this.#sent.push({ bytes, tick: this.#ticks, inflight: this.#bytes });
  }

  /** The member has all chunks before this one. */
  onWanted(chunk: number): void {
    const answered = this.#sent.splice(0, Math.max(0, chunk - this.#wanted));
    const last = answered.at(-1);
    if (last === undefined) {
      if (!this.#isBack || chunk !== this.#wanted) this.goBack(chunk);
      return;
    }
    const bytes = answered.reduce((sum, sent) => sum + sent.bytes, 0);
    const { electionTicks, maxInflightBytes } = this.#options;
    const bytesPerTick = last.inflight / (this.#ticks - last.tick + 1);
    this.#limit = Math.min(this.#limit + bytes, (bytesPerTick * electionTicks) / 2, maxInflightBytes);
    this.#bytes -= bytes;
    this.#wanted = chunk;
    this.#isBack = false;
    this.#idleTicks = 0;
  }

  /** Sends again from this chunk on, by default the first that got no answer. */
  goBack(chunk = this.#wanted): void {
    this.#wanted = chunk;
    this.#sent = [];
    this.#bytes = 0;
    this.#limit = 0;
    this.#isBack = true;
    this.#idleTicks = 0;
  }
}
