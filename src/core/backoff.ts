import type { NodeId } from './ids.ts';

/** Pauses that double after each failure, from `firstMs` up to `maxMs`. */
export interface Backoff {
  readonly firstMs: number;
  readonly maxMs: number;
}

/** The pause after so many failures in a row; `failures >= 1`. */
export const retryPauseMs = ({ firstMs, maxMs }: Backoff, failures: number): number => Math.min(firstMs * 2 ** (failures - 1), maxMs);

/** 0.5 to 1.5 times the pause, so that clients that failed together don't retry together; `0 <= random < 1`. */
export const jittered = (pauseMs: number, random: number): number => pauseMs * (0.5 + random);

/** Exponential backoff for each node: a node may repeat an action only after a pause, which doubles each time. */
export class NodeBackoff {
  readonly #firstMs: number;
  readonly #longestMs: number;
  readonly #next = new Map<NodeId, { readonly dueMs: number; readonly pauseMs: number }>();

  constructor(firstMs: number, maxMs: number) {
    this.#firstMs = firstMs;
    this.#longestMs = maxMs;
  }

  /** `waitMs`: the pause before the first time. */
  allows(node: NodeId, nowMs: number, waitMs: number): boolean {
    const known = this.#next.get(node);
    // A node that could have done it for so long, and didn't, starts over.
    const isKnown = known !== undefined && nowMs < known.dueMs + this.#longestMs;
    const { dueMs, pauseMs } = isKnown ? known : { dueMs: nowMs + waitMs, pauseMs: Math.max(waitMs, this.#firstMs) };
    const isDue = nowMs >= dueMs;
    this.#next.set(node, isDue ? { dueMs: nowMs + pauseMs, pauseMs: Math.min(2 * pauseMs, this.#longestMs) } : { dueMs, pauseMs });
    return isDue;
  }
}
