import type { RaftOptions } from './config.ts';
import type { SnapshotMeta } from './messages.ts';
import type { SentChunk } from './ready.ts';

interface Sent {
  readonly bytes: number;
  readonly tick: number;
  /** The bytes in flight right after this chunk was sent, its own included. */
  readonly inflight: number;
}

/**
 * The window of snapshot chunks in flight to one member. It starts with one chunk, and may double with each round trip.
 * Heartbeats are queued behind the chunks, so the window holds at most what the link carries in half an election
 * timeout.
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
  /**
   * True from `goBack` until the next acknowledgement. Each chunk that is still in flight makes the member ask for
   * `#wanted` again, and those repeated requests must not cause further retransmissions.
   */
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
    // Only a liar asks for a chunk beyond the last. Starting over lets that member catch up once it is honest again.
    if (this.#wanted >= this.#chunks) this.goBack(0);
    const next = this.#wanted + this.#sent.length;
    if (this.#isReading || next >= this.#chunks || (this.#bytes > 0 && this.#bytes >= this.#limit)) return undefined;
    this.#isReading = true;
    return next;
  }

  /** Records that the driver has sent the chunk that `take` returned. */
  onSent(chunk: number, { bytes, chunks }: SentChunk): void {
    this.#isReading = false;
    this.#idleTicks = 0;
    this.#chunks = chunks;
    // The member has asked for another chunk while the driver was reading this one.
    if (chunk !== this.#wanted + this.#sent.length) return;
    this.#bytes += bytes;
    this.#sent.push({ bytes, tick: this.#ticks, inflight: this.#bytes });
  }

  /** Handles the member's answer: it has all chunks before `chunk`. */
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
