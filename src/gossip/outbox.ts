import type { NodeId } from '../core/ids.ts';
import type { Update } from './batch.ts';
import { numberOf } from './dot.ts';
import { gossipLimits } from './limits.ts';

/** The content of a batch before it is sealed. */
interface UnsealedBatch {
  readonly low: number;
  readonly high: number;
  readonly updates: readonly Update[];
}

/**
 * This node's updates that wait for the next flush: the newest of each key, as it was written. The queue is limited in
 * bytes. If it is full, the oldest are dropped, which leaves a gap that other nodes notice.
 */
export class UpdateOutbox {
  readonly #updates = new Map<string, Update>();
  #bytes = 0;
  /** The last counter that has been flushed or dropped. */
  #spentTo: number;

  constructor(spentTo: number) {
    this.#spentTo = spentTo;
  }

  get size(): number {
    return this.#updates.size;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Adds an update. Returns how many older ones were dropped to make room. */
  add(update: Update): number {
    // Deleted first, so that updates stay sorted by counter.
    this.#drop(update.key);
    this.#updates.set(update.key, update);
    this.#bytes += sizeOf(update);
    if (this.#bytes <= gossipLimits.pendingBytes) return 0;
    let dropped = 0;
    for (const [key, oldest] of this.#updates) {
      if (this.#bytes <= gossipLimits.pendingBytes) break;
      this.#spentTo = oldest.counter;
      this.#drop(key);
      dropped++;
    }
    return dropped;
  }

  /** Removes and returns all updates, in batches within the limits. */
  take(): UnsealedBatch[] {
    const flushes: UnsealedBatch[] = [];
    let updates: Update[] = [];
    let bytes = 0;
    const close = (): void => {
      const last = updates.at(-1);
      if (last === undefined) return;
      flushes.push({ low: this.#spentTo + 1, high: last.counter, updates });
      this.#spentTo = last.counter;
      updates = [];
      bytes = 0;
    };
    for (const update of this.#updates.values()) {
      const size = sizeOf(update);
      if (updates.length === gossipLimits.batchEntries || bytes + size > gossipLimits.batchBytes - headerBytes) close();
      updates.push(update);
      bytes += size;
    }
    close();
    this.#updates.clear();
    this.#bytes = 0;
    return flushes;
  }

  #drop(key: string): void {
    const update = this.#updates.get(key);
    if (update === undefined) return;
    this.#updates.delete(key);
    this.#bytes -= sizeOf(update);
  }
}

const headerBytes = 256;

/** An upper bound of the encoded size: UTF-8 has up to three bytes per character, and numbers take up to nine bytes. */
const sizeOf = ({ key, vector, value }: Update): number => 48 + 3 * key.length + 140 * vector.length + (value?.length ?? 0);

/** Identifies a batch: no two batches of an origin end with the same counter. */
export const batchId = (origin: NodeId, high: number): string => `${origin}/${Math.floor(high / 2 ** 32)}/${numberOf(high)}`;

/**
 * The longest flush intervals of a writer whose flushes are late, and of a writer with many updates. With longer
 * intervals, values would be too old when they arrive.
 */
const longestMs = { late: 50, busy: 80 };
/** A busy writer's interval grows by this many milliseconds for each 1,000 updates a second. */
const busyMsPerThousand = 20;

/**
 * Decides when this node's updates are sent. After a pause the first one is sent at once; others wait until the
 * interval since the last flush is over.
 *
 * If flushes are late, the node is overloaded. Then the interval grows to up to 50 ms, because larger batches cost all
 * nodes less. It shrinks again once flushes are on time. The interval also grows with the rate of updates, because
 * each batch costs every node a frame and a signature, as much as some hundred updates.
 */
export class FlushPace {
  readonly #shortestMs: number;
  #intervalMs: number;
  #busyMs = 0;
  #lastMs = Number.NEGATIVE_INFINITY;

  constructor(shortestMs: number) {
    this.#shortestMs = shortestMs;
    this.#intervalMs = shortestMs;
  }

  /** The time at which an update written now is sent. */
  nextMs(nowMs: number): number {
    return Math.max(nowMs, this.#lastMs + Math.max(this.#intervalMs, this.#busyMs));
  }

  onFlush(nowMs: number, updates: number): void {
    this.#busyMs = Math.min(longestMs.busy, (busyMsPerThousand * updates) / Math.max(this.#shortestMs, nowMs - this.#lastMs));
    this.#lastMs = nowMs;
  }

  /** Called when a flush was `lateMs` late. */
  onLate(lateMs: number): void {
    const wantedMs = Math.min(longestMs.late, this.#shortestMs + 2 * lateMs);
    this.#intervalMs = wantedMs > this.#intervalMs ? wantedMs : Math.max(this.#shortestMs, 0.9 * this.#intervalMs + 0.1 * wantedMs);
  }
}
