import type { NodeId } from '../core/ids.ts';
import { majority } from '../core/quorum.ts';

/** Time in which a node that was frozen reads, and tells the others, what has waited in its sockets. */
const backlogMs = 1000;

/**
 * Which peers this node hears. Frames of any kind count. A peer is lost when its connection closes, or after an
 * election timeout of silence. Time in which this node didn't listen, because it was paused or starved, doesn't count
 * as silence (Lifeguard §3).
 */
export class HeardPeers {
  readonly #self: NodeId;
  readonly #silenceMs: number;
  /** In listened time. */
  readonly #heardMs = new Map<NodeId, number>();
  /** When each peer was heard first, or again after it was lost, by the monotonic clock. */
  readonly #backMs = new Map<NodeId, number>();
  /** When each peer last passed on a request of a client, also in listened time. */
  readonly #askedMs = new Map<NodeId, number>();
  #listenedMs = 0;
  #tickedMs: number;
  #isUnheard = false;

  constructor(self: NodeId, silenceMs: number, nowMs: number) {
    this.#self = self;
    this.#silenceMs = silenceMs;
    this.#tickedMs = nowMs;
  }

  /** Must be called several times per `silenceMs`. A pause longer than a quarter of it counts as a quarter. */
  onTick(nowMs: number): void {
    this.#listenedMs = this.#listened(nowMs);
    this.#tickedMs = nowMs;
  }

  heard(peer: NodeId, nowMs: number): void {
    if (!this.isReachable(peer, nowMs)) this.#backMs.set(peer, nowMs);
    this.#heardMs.set(peer, this.#listened(nowMs));
  }

  /** The peer has passed on a request of a client. */
  asked(peer: NodeId): void {
    this.#askedMs.set(peer, this.#listenedMs);
  }

  /** True if it has done so within `silenceMs`. */
  readonly hasClients = (peer: NodeId): boolean => this.#listenedMs - (this.#askedMs.get(peer) ?? -Infinity) < this.#silenceMs;

  lost(peer: NodeId): void {
    this.#askedMs.delete(peer);
    this.#heardMs.delete(peer);
  }

  /** Sets whether too few of the voters that this node hears report that they hear it. */
  onUnheard(isUnheard: boolean): void {
    this.#isUnheard = isUnheard;
  }

  isReachable(peer: NodeId, nowMs: number): boolean {
    return peer === this.#self || this.#listened(nowMs) - (this.#heardMs.get(peer) ?? -Infinity) < this.#silenceMs;
  }

  /** True if the peer came back around that time. If it was frozen, it took old requests for new ones then. */
  readonly wasWaking = (peer: NodeId, atMs: number): boolean => Math.abs(atMs - (this.#backMs.get(peer) ?? -Infinity)) < backlogMs;

  /**
   * True if this node and fewer than a majority of the voters hear each other, so that nothing can be decided here.
   * False until peers have had time to be heard.
   */
  isMinority(voters: readonly NodeId[], nowMs: number): boolean {
    if (this.#isUnheard) return true;
    if (this.#listened(nowMs) < 2 * this.#silenceMs) return false;
    let missing = majority(voters.length);
    for (const voter of voters) if (this.isReachable(voter, nowMs) && --missing === 0) return false;
    return true;
  }

  #listened(nowMs: number): number {
    return this.#listenedMs + Math.min(nowMs - this.#tickedMs, this.#silenceMs / 4);
  }
}
