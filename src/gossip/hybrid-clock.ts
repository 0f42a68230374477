import type { NodeId } from '../core/ids.ts';
import { gossipLimits } from './limits.ts';

// A timestamp is the physical time in milliseconds times 2^10, plus a counter. It is an integer below 2^53 until the
// year 2248. If the counter overflows, the timestamp runs into the next millisecond.
const perMs = 1024;

/** The latest timestamp that a clock follows at this time, so that one wrong clock doesn't move all others. */
export const latestStamp = (unixMs: number): number => (unixMs + gossipLimits.driftMs) * perMs;

/** The physical part of a timestamp, in milliseconds since 1970. */
export const stampMs = (stamp: number): number => Math.floor(stamp / perMs);

/**
 * A hybrid logical clock (Kulkarni et al. 2014). Each timestamp is higher than all earlier ones of this node, and than
 * all that `observe` has accepted.
 */
export class HybridClock {
  /**
   * The offset, in milliseconds, from each node's timestamps to this node's monotonic clock. It cancels the error of
   * the other node's wall clock.
   */
  readonly #offsets = new Map<NodeId, number>();
  #last = 0;

  stamp(unixMs: number): number {
    this.#last = Math.max(Math.floor(unixMs) * perMs, this.#last + 1);
    return this.#last;
  }

  /** Records another node's timestamp. Returns false if it is too far ahead; then it is ignored. */
  observe(stamp: number, unixMs: number): boolean {
    if (stamp > latestStamp(unixMs)) return false;
    this.#last = Math.max(this.#last, stamp);
    return true;
  }

  /** Records that a node's clock showed this timestamp at `nowMs` of this node's monotonic clock. */
  hear(node: NodeId, stamp: number, nowMs: number): void {
    this.#offsets.set(node, nowMs - stampMs(stamp));
  }

  /** A node's timestamp by this node's monotonic clock; undefined if the node's clock is not known. */
  localMs(node: NodeId, stamp: number): number | undefined {
    const offsetMs = this.#offsets.get(node);
    return offsetMs === undefined ? undefined : offsetMs + stampMs(stamp);
  }
}
