import type { NodeId } from '../core/ids.ts';
import { jointVote } from './quorum.ts';
import type { Configuration } from './messages.ts';

/**
 * Limit of the sent heartbeats whose time is remembered. Beyond it the oldest is dropped, and an answer to that
 * heartbeat doesn't extend the lease.
 */
const maxSent = 1024;

/**
 * A leader's right to answer reads alone (thesis §6.4.1). A majority has promised to vote for no other node for a time,
 * counted from when the leader sent the heartbeat that they answered.
 *
 * The driver tells the time; without a clock no lease is held. docs/internals/raft.md explains why no other node can
 * lead meanwhile.
 */
export class Lease {
  /** The leader's own limit for a promise, in milliseconds; 0: no lease is ever held. */
  readonly #ms: number;
  #nowMs: number | undefined;
  #isGivenUp = false;
  /** Heartbeats in flight, oldest first. */
  #sent: { readonly round: number; readonly atMs: number }[] = [];
  /** When each voter's newest promise ends. */
  readonly #untilMs = new Map<NodeId, number>();

  constructor(ms: number) {
    this.#ms = ms;
  }

  /**
   * Sets the time. If the clock went back, or the driver was away for half a lease, all promises end: another leader
   * may have been elected meanwhile.
   */
  observe(nowMs: number | undefined): void {
    const before = this.#nowMs;
    this.#nowMs = nowMs;
    if (nowMs === undefined || before === undefined || nowMs < before || nowMs - before > this.#ms / 2) {
      this.#sent = [];
      this.#untilMs.clear();
    }
  }

  /**
   * Records that a heartbeat is about to be sent. Promises count from the time of the last `observe`. That time is
   * never later than the real sending, so the lease can only end early.
   */
  onSend(round: number): void {
    if (this.#ms === 0 || this.#nowMs === undefined) return;
    this.#sent.push({ round, atMs: this.#nowMs });
    if (this.#sent.length > maxSent) this.#sent.shift();
  }

  /** A voter answered the heartbeat of this round and promised `promisedMs` milliseconds. */
  onAck(from: NodeId, round: number, promisedMs: number): void {
    const sent = this.#sent.find((heartbeat) => heartbeat.round === round);
    if (sent === undefined) return;
    const untilMs = sent.atMs + Math.min(promisedMs, this.#ms);
    this.#untilMs.set(from, Math.max(untilMs, this.#untilMs.get(from) ?? untilMs));
  }

  /**
   * Ends the lease for the rest of the term: a node was asked to campaign, and voters may elect it despite their
   * promises.
   */
  giveUp(): void {
    this.#isGivenUp = true;
  }

  /** True if a majority's promises still hold at the time of the last `observe`. A joint configuration needs both. */
  isHeld(configuration: Configuration, self: NodeId): boolean {
    const nowMs = this.#nowMs;
    if (this.#ms === 0 || this.#isGivenUp || nowMs === undefined) return false;
    const isBound = (id: NodeId): boolean => id === self || nowMs < (this.#untilMs.get(id) ?? nowMs);
    return jointVote(configuration, isBound) === 'won';
  }

  /** Drops the promise of a member that was removed, or that lost its disk and so its memory of the promise. */
  forget(id: NodeId): void {
    this.#untilMs.delete(id);
  }
}
