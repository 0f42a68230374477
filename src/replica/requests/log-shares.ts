import type { LogIndex, NodeId } from '../../core/ids.ts';
import type { Clock } from '../../core/time.ts';
import { type BucketLimits, TokenBucket } from '../../core/token-bucket.ts';

/** Bytes that each node may always have in the log: some ten small commands. */
const minShare = 4 * 1024;
/** A node counts as a writer for one or two of these periods after its last command. */
const periodMs = 200;
/** Milliseconds that busy nodes may cost the modest ones: an eighth of their time. */
const delayLimits: BucketLimits = { perSecond: 125, burst: 100, maxDebt: 250 };
/** Bytes beyond its share that a node may have for each of those milliseconds: with all, a follower's widest window. */
const bytesPerMs = 20 * 1024;
/** A time in the log that counts as no delay. */
const promptMs = 10;
/** Entries that are measured each time that the allowed delay is spent. Meanwhile all nodes keep to their shares. */
const samples = 8;
/** In each period, the usual time falls to this part of itself. One that is too high would never be measured again. */
const usualDecay = 0.99;

/** The bytes that one node has in the log. */
interface Writer {
  bytes: number;
  /** The most in this period, and in the one before. */
  peak: number;
  peakBefore: number;
}

interface Entry {
  readonly index: LogIndex;
  readonly proposedMs: number;
  readonly bytes: ReadonlyMap<Writer, number>;
  /** Whether a node had filled its share. */
  readonly isContended: boolean;
}

const peakOf = ({ peak, peakBefore }: Writer): number => Math.max(peak, peakBefore);

/** The bytes that another node may have in the log beside this one. */
const shareBeside = (writer: Writer): number => Math.max(minShare, 2 * peakOf(writer));

/**
 * Shares a leader's unapplied log among the nodes. No command overtakes another in the log, so the thousands of writes
 * of one node would delay each single write of the others.
 *
 * A node's share is twice as much as the most modest of the other writers has had in the log lately. A node may go
 * beyond its share while the modest nodes are hardly delayed. As their delay grows, more of its commands wait at the
 * leader. So nothing is held back from a node that writes alone, or whose commands delay no one.
 */
export class LogShares {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #writers = new Map<NodeId, Writer>();
  readonly #allowedDelay: TokenBucket;
  #entries: Entry[] = [];
  /** The bytes of the entry that is being made. */
  #next = new Map<Writer, number>();
  /** The last entry with a command beyond its node's share: `next`, an index, or undefined once it is applied. */
  #beyondShare: 'next' | LogIndex | undefined;
  /** When the log last had such an entry. */
  #crowdedMs = -Infinity;
  /** The time of an entry in the log while all nodes keep to their shares. */
  #usualMs = promptMs;
  #samplesDue = 0;
  /** The delay up to this time is paid for. */
  #paidMs = 0;
  #periodEndMs = 0;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
    this.#allowedDelay = new TokenBucket(delayLimits, clock.monotonicMs());
  }

  /** Whether the node's next command may enter the log. */
  admits(node: NodeId): boolean {
    const writer = this.#writers.get(node);
    if (writer === undefined) return true;
    if (this.#samplesDue === 0 && this.#allowedDelay.tokens > 0)
      return this.#fits(writer, writer.bytes - bytesPerMs * this.#allowedDelay.tokens);
    // A write to the disks costs more than the commands of a share. So a busy node waits for one that is made anyway.
    const addsWrite = this.#next.size === 0 && this.#entries.length > 0;
    return this.#fits(writer, addsWrite ? peakOf(writer) : writer.bytes);
  }

  /** Counts a command of the next entry. */
  add(node: NodeId, bytes: number): void {
    const writer = this.#writers.getOrInsertComputed(node, () => ({ bytes: 0, peak: 0, peakBefore: 0 }));
    if (this.#beyondShare !== 'next' && !this.#fits(writer)) this.#beyondShare = 'next';
    writer.bytes += bytes;
    writer.peak = Math.max(writer.peak, writer.bytes);
    this.#next.set(writer, (this.#next.get(writer) ?? 0) + bytes);
  }

  /** The commands that were counted leave the log once it is applied up to `index`. */
  onProposed(index: LogIndex): void {
    if (this.#next.size === 0) return;
    const isContended = this.#writers.values().some((writer) => !this.#fits(writer));
    this.#entries.push({ index, proposedMs: this.#clock.monotonicMs(), bytes: this.#next, isContended });
    this.#next = new Map();
    if (this.#beyondShare === 'next') this.#beyondShare = index;
  }

  /** Called in each turn of a leader, before it proposes. */
  onApplied(index: LogIndex): void {
    if (this.#writers.size === 0) return;
    const nowMs = this.#clock.monotonicMs();
    if (this.#beyondShare !== undefined) this.#crowdedMs = nowMs;
    if (typeof this.#beyondShare === 'number' && this.#beyondShare <= index) this.#beyondShare = undefined;
    this.#allowedDelay.refill(nowMs);
    for (let entry = this.#entries[0]; entry !== undefined && entry.index <= index; entry = this.#entries[0]) {
      this.#entries.shift();
      this.#measure(entry, nowMs);
      for (const [writer, bytes] of entry.bytes) writer.bytes -= bytes;
    }
    if (nowMs >= this.#periodEndMs) this.#beginPeriod(nowMs);
  }

  /** This node no longer leads. */
  clear(): void {
    if (this.#writers.size === 0) return;
    this.#writers.clear();
    this.#entries = [];
    this.#next.clear();
    this.#beyondShare = undefined;
  }

  /** Whether the node's share has room beyond so many bytes. */
  #fits(writer: Writer, bytes = writer.bytes): boolean {
    return bytes < minShare || this.#writers.values().every((other) => other === writer || bytes < shareBeside(other));
  }

  #isModest(writer: Writer): boolean {
    return this.#writers.values().some((other) => peakOf(other) > shareBeside(writer));
  }

  /** Learns the usual time from an applied entry, or makes the busy nodes pay for its delay. */
  #measure({ proposedMs, bytes, isContended }: Entry, nowMs: number): void {
    const tookMs = Math.max(promptMs, nowMs - proposedMs);
    if (proposedMs >= this.#crowdedMs) {
      // A node that writes alone fills the log too, and the time of its entries is not the usual one.
      if (!isContended) return;
      this.#usualMs += (tookMs - this.#usualMs) / 4;
      this.#samplesDue = Math.max(0, this.#samplesDue - 1);
    } else if (tookMs > this.#usualMs && bytes.keys().some((writer) => this.#isModest(writer))) {
      // Entries wait together, and that time counts once.
      this.#allowedDelay.spend((nowMs - Math.max(proposedMs, this.#paidMs)) * (1 - this.#usualMs / tookMs));
      this.#paidMs = nowMs;
      if (this.#allowedDelay.tokens <= 0) this.#samplesDue = samples;
    }
  }

  #beginPeriod(nowMs: number): void {
    const periods = 1 + Math.floor((nowMs - this.#periodEndMs) / periodMs);
    this.#periodEndMs = nowMs + periodMs;
    this.#usualMs = Math.max(promptMs, this.#usualMs * usualDecay ** periods);
    for (const [node, writer] of this.#writers) {
      writer.peakBefore = periods > 1 ? writer.bytes : writer.peak;
      writer.peak = writer.bytes;
      if (writer.peakBefore === 0) this.#writers.delete(node);
    }
  }
}
