import type { NodeId } from '../core/ids.ts';
import { bootOf, type Dot } from './dot.ts';
import { type GossipEntry, isTombstone, resolve } from './entry.ts';
import { countersOf, type StreamDigest } from './streams.ts';

/** The most conflicts that are listed; further ones only count as values. */
const maxConflicts = 1000;

/** A key with concurrent writes from both sides of a split. */
interface Conflict {
  readonly key: string;
  /** The value that counts (`resolve`). */
  readonly winner: Dot;
  readonly losers: readonly Dot[];
}

/** The entries received from peers after a split. */
export interface ResyncReport {
  /** The number of accepted values. */
  readonly values: number;
  /** The number of keys that the other side had removed. */
  readonly removed: number;
  readonly conflicts: readonly Conflict[];
}

/**
 * Tracks the exchange with lost peers after a split. A peer counts as apart from its loss until this node has
 * everything that the peer had when it came back. The digest of that moment is the target, because under load two
 * current digests are never equal.
 */
export class ResyncTracker {
  /** For each peer that is apart, the part of its digest that is still missing here; undefined until it is back. */
  readonly #missing = new Map<NodeId, StreamDigest | undefined>();
  #values = 0;
  #removed = 0;
  #conflicts = new Map<string, Conflict>();

  get merged(): ResyncReport {
    return { values: this.#values, removed: this.#removed, conflicts: [...this.#conflicts.values()] };
  }

  /** The peers that are back but whose writes are not all here yet. */
  get awaited(): readonly NodeId[] {
    return [...this.#missing].filter(([, missing]) => missing !== undefined).map(([peer]) => peer);
  }

  isApart(peer: NodeId): boolean {
    return this.#missing.has(peer);
  }

  /** Called when a split begins: resets the counts of earlier splits. */
  begin(): void {
    this.#values = 0;
    this.#removed = 0;
    this.#conflicts = new Map();
  }

  onLost(peer: NodeId): void {
    this.#missing.set(peer, undefined);
  }

  /** Called when the peer is back, with its digest. */
  onMet(peer: NodeId, have: StreamDigest, isHere: (dot: Dot) => boolean): void {
    this.#missing.set(peer, have);
    this.settle(peer, isHere);
  }

  /** Removes the dots that have arrived from the peer's target. Once the target is empty, the peer is merged. */
  settle(peer: NodeId, isHere: (dot: Dot) => boolean): void {
    const missing = this.#missing.get(peer)?.filter((dot) => !isHere(dot));
    if (missing === undefined) return;
    if (missing.length === 0) this.#missing.delete(peer);
    else this.#missing.set(peer, missing);
  }

  /**
   * Called when the peer has sent these streams up to their counters. They leave the target even if this node's digest
   * lacks them, because a stream is dropped once all its values are replaced.
   */
  onTold(peer: NodeId, told: StreamDigest): void {
    const places = countersOf(told);
    this.settle(peer, ({ node, counter }) => counter <= (places.get(node)?.get(bootOf(counter)) ?? 0));
  }

  /**
   * Updates the target with the peer's current digest. The peer may have less than before: it drops a stream once all
   * its values are replaced, and it may have restarted. This node doesn't wait for writes that the peer can no longer
   * send.
   */
  onDigest(peer: NodeId, have: StreamDigest): void {
    const missing = this.#missing.get(peer);
    if (missing === undefined) return;
    const places = countersOf(have);
    const left = missing.flatMap(({ node, counter }) => {
      const now = places.get(node)?.get(bootOf(counter));
      return now === undefined ? [] : [{ node, counter: Math.min(counter, now) }];
    });
    this.#missing.set(peer, left);
  }

  /** Called when an entry from this peer changed a key. */
  onTaken(peer: NodeId, key: string, before: GossipEntry | undefined, after: GossipEntry | undefined): void {
    if (!this.#missing.has(peer)) return;
    this.#values++;
    if (before !== undefined && !isTombstone(before) && (after === undefined || isTombstone(after))) this.#removed++;
    const resolved = after === undefined || after.siblings.length < 2 ? undefined : resolve(after.siblings);
    if (resolved === undefined || (this.#conflicts.size >= maxConflicts && !this.#conflicts.has(key))) return;
    this.#conflicts.set(key, { key, winner: resolved.winner.dot, losers: resolved.conflicts.map(({ dot }) => dot) });
  }

  keepOnly(isMember: (node: NodeId) => boolean): void {
    for (const peer of this.#missing.keys()) if (!isMember(peer)) this.#missing.delete(peer);
  }
}
