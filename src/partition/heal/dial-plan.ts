import type { NodeId } from '../../core/ids.ts';
import type { Random } from '../../core/random.ts';

const firstMs = 150;
const jitter = 0.3;
/**
 * Longer intervals for peers that have been lost for longer. Dialling never stops, because a configured member may
 * always return.
 */
const calmer = [
  { afterMs: 60_000, everyMs: 1000 },
  { afterMs: 120_000, everyMs: 5000 },
] as const;
/** In each pair the node with the lower id dials at once, the other one after this delay. */
const politeMs = 1000;
/** Limit of dials at a time, so that the loss of half a large cluster doesn't cause a storm. */
const maxDials = 16;

interface Lost {
  readonly sinceMs: number;
  nextMs: number;
}

/**
 * Plans dials to all lost members (step H0 in docs/internals/network.md). Each dial uses a new connection, because the
 * old one may wait for its retransmissions for tens of seconds.
 */
export class DialPlan {
  readonly #self: NodeId;
  readonly #random: Random;
  readonly #lost = new Map<NodeId, Lost>();

  constructor(self: NodeId, random: Random) {
    this.#self = self;
    this.#random = random;
  }

  get lost(): readonly NodeId[] {
    return [...this.#lost.keys()];
  }

  get isEmpty(): boolean {
    return this.#lost.size === 0;
  }

  has(peer: NodeId): boolean {
    return this.#lost.has(peer);
  }

  onLost(peer: NodeId, nowMs: number): void {
    if (this.#lost.has(peer)) return;
    this.#lost.set(peer, { sinceMs: nowMs, nextMs: nowMs + (this.#self < peer ? 0 : politeMs) });
  }

  /** The peer is back. Nodes that it hears are probably reachable too, and are dialled at once. */
  onBack(peer: NodeId, hears: readonly NodeId[], nowMs: number): void {
    this.#lost.delete(peer);
    for (const other of hears) {
      const lost = this.#lost.get(other);
      if (lost !== undefined) lost.nextMs = nowMs;
    }
  }

  forget(peer: NodeId): void {
    this.#lost.delete(peer);
  }

  /** The peers to dial now. */
  due(nowMs: number): NodeId[] {
    const due: (readonly [NodeId, Lost])[] = [];
    for (const entry of this.#lost) if (nowMs >= entry[1].nextMs) due.push(entry);
    if (due.length === 0) return [];
    // Starts at a random place, so that every lost peer gets its turn.
    const from = due.length <= maxDials ? 0 : this.#random.below(due.length);
    return [...due.slice(from), ...due.slice(0, from)].slice(0, maxDials).map(([peer, lost]) => {
      lost.nextMs = nowMs + this.#delayMs(nowMs - lost.sinceMs);
      return peer;
    });
  }

  #delayMs(lostForMs: number): number {
    const everyMs = calmer.findLast(({ afterMs }) => lostForMs >= afterMs)?.everyMs ?? firstMs;
    return everyMs * (1 - jitter + (2 * jitter * this.#random.below(1000)) / 1000);
  }
}
