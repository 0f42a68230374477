/** Successive round trips that make an edge whole. */
const firstRequired = 3;
const maxRequired = 12;
/** The time limit for a round trip: the first one, and the longest one for nodes that are far apart. */
const nearMs = 100;
const farMs = 2000;
/** An edge that is lost again this soon needs twice as many round trips. */
const relapseMs = 60_000;

interface Echo {
  readonly nonce: number;
  readonly atMs: number;
}

/**
 * Checks whether a restored edge is reliable (step H1 in docs/internals/network.md). It takes three successive echoes,
 * each in time and from the same start of the peer. A flapping edge takes six, then twelve, so that a bad cable doesn't
 * start a heal at every contact. Both ends check, which covers both directions.
 */
export class EdgeCheck {
  #required = firstRequired;
  #wholeMs = -Infinity;
  #boot: number | undefined;
  #trips = 0;
  #sent: Echo | undefined;
  /** An echo without an answer in time. If one still comes, it shows how far away the peer is. */
  #late: Echo | undefined;
  #limitMs = nearMs;

  get required(): number {
    return this.#required;
  }

  onLost(nowMs: number): void {
    this.#required = nowMs - this.#wholeMs < relapseMs ? Math.min(maxRequired, this.#required * 2) : firstRequired;
    this.#late = undefined;
    this.#limitMs = nearMs;
    this.#restart();
  }

  /** The nonce of an echo to send now, if one is due. A late answer restarts the check. */
  next(nowMs: number, newNonce: () => number): number | undefined {
    if (this.#sent !== undefined) {
      if (nowMs - this.#sent.atMs <= this.#limitMs) return undefined;
      if (this.#late === undefined || nowMs - this.#late.atMs > farMs) this.#late = this.#sent;
      this.#restart();
    }
    const nonce = newNonce();
    this.#sent = { nonce, atMs: nowMs };
    return nonce;
  }

  /**
   * Handles an answer; true if it completes the check. Late or unexpected answers are ignored. If the peer has
   * restarted, the count begins again.
   */
  onReply(nonce: number, boot: number, nowMs: number): boolean {
    if (this.#late?.nonce === nonce) {
      this.#limitMs = Math.min(farMs, 2 * (nowMs - this.#late.atMs));
      this.#late = undefined;
    }
    if (this.#sent?.nonce !== nonce || nowMs - this.#sent.atMs > this.#limitMs) return false;
    if (this.#boot !== boot) this.#trips = 0;
    this.#boot = boot;
    this.#sent = undefined;
    if (++this.#trips < this.#required) return false;
    this.#wholeMs = nowMs;
    this.#restart();
    return true;
  }

  #restart(): void {
    this.#trips = 0;
    this.#sent = undefined;
    this.#boot = undefined;
  }
}
