import type { NodeId } from './ids.ts';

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
