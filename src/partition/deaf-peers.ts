import type { NodeId } from '../core/ids.ts';
import type { Matrix } from './matrix.ts';

/**
 * Tells which peers don't hear this node. Their adverts aren't enough for that: a peer also leaves out a link that it
 * holds down for flapping, and a node that was cut off has not seen those losses. An answer to a probe proves that the
 * peer hears this node, for as long as an advert would be fresh.
 */
export class DeafPeers {
  readonly #self: NodeId;
  readonly #matrix: Matrix;
  readonly #answeredMs = new Map<NodeId, number>();

  constructor(self: NodeId, matrix: Matrix) {
    this.#self = self;
    this.#matrix = matrix;
  }

  /** The peers whose adverts say that they don't hear this node. They are worth a probe. */
  doubters(peers: readonly NodeId[], nowMs: number): readonly NodeId[] {
    return peers.filter((peer) => this.#matrix.isFresh(peer, nowMs) && !this.#matrix.names(peer, this.#self));
  }

  onAck(peer: NodeId, nowMs: number): void {
    for (const other of this.#answeredMs.keys()) if (!this.#hasAnswered(other, nowMs)) this.#answeredMs.delete(other);
    this.#answeredMs.set(peer, nowMs);
  }

  isMissedBy(peer: NodeId, nowMs: number): boolean {
    return this.#matrix.misses(peer, this.#self, nowMs) && !this.#hasAnswered(peer, nowMs);
  }

  #hasAnswered(peer: NodeId, nowMs: number): boolean {
    return nowMs - (this.#answeredMs.get(peer) ?? -Infinity) <= this.#matrix.pace.staleMs;
  }
}
