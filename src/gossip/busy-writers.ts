import type { NodeId } from '../core/ids.ts';
import type { BatchHeader } from './batch.ts';
import { bootOf } from './dot.ts';

// A batch with at least `busyUpdates` updates marks its writer as busy for `busyMs`.
const busyUpdates = 64;
const busyMs = 1000;
/** While its writer is busy, a batch counts as on its way for one to two of these periods. */
const periodMs = 2000;

interface BusyWriter {
  /** The times of the writer's first and last large batch. They are equal after a single burst. */
  readonly firstMs: number;
  lastMs: number;
  readonly periodEndsMs: number;
  /** The writer's counter before the batches of this period, and before those of the last one. */
  readonly before: number;
  readonly beforeLast: number;
}

/**
 * Tracks which writes are probably still in flight to a peer. Every digest lacks the newest writes of a busy writer. If
 * anti-entropy sent those writes too, it would double the work of nodes that are already behind. Leaving them out is
 * safe, because the writer's next batch reveals a gap.
 */
export class BusyWriters {
  readonly #writers = new Map<NodeId, BusyWriter>();

  /** Notes a batch that this node has sent, or has received in order. */
  onBatch({ origin, low, count }: BatchHeader, nowMs: number): void {
    if (count < busyUpdates) return;
    const writer = this.#busy(origin, nowMs);
    const { firstMs = nowMs, before: beforeLast = low - 1 } = writer ?? {};
    if (writer !== undefined && nowMs < writer.periodEndsMs) writer.lastMs = nowMs;
    else this.#writers.set(origin, { firstMs, lastMs: nowMs, periodEndsMs: nowMs + periodMs, before: low - 1, beforeLast });
  }

  /** True if a peer that has the node's stream up to `counter` lacks only recent batches of a busy writer. */
  isKeepingUp(node: NodeId, counter: number, nowMs: number): boolean {
    const writer = this.#busy(node, nowMs);
    if (writer === undefined || writer.firstMs === writer.lastMs) return false;
    return bootOf(counter) === bootOf(writer.before) && counter >= writer.beforeLast;
  }

  keepOnly(isMember: (node: NodeId) => boolean): void {
    for (const node of this.#writers.keys()) if (!isMember(node)) this.#writers.delete(node);
  }

  #busy(node: NodeId, nowMs: number): BusyWriter | undefined {
    const writer = this.#writers.get(node);
    return writer !== undefined && nowMs < writer.lastMs + busyMs ? writer : undefined;
  }
}
