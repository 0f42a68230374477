/** Successive round trips that make an edge whole. */
const firstRequired = 3;
const maxRequired = 12;
/** How long an unanswered echo holds back the next one. */
const pauseMs = 100;
/** The time limit for a round trip. */
const limitMs = 2000;
/** Enough for the longest streak of echoes, and for those that are under way behind it. */
const keptEchoes = maxRequired + limitMs / pauseMs;
/** An edge that is lost again this soon needs twice as many round trips. */
const relapseMs = 60_000;

interface Echo {
  readonly nonce: number;
  readonly atMs: number;
  /** The start of the peer that has answered it. */
  boot: number | undefined;
}

/**
 * Checks whether a restored edge is reliable (step H1 in docs/internals/network.md). It takes three successive echoes,
 * each in time and from the same start of the peer. A flapping edge takes six, then twelve, so that a bad cable doesn't
 * start a heal at every contact. Both ends check, which covers both directions.
 *
 * Slow echoes overlap, because a peer that is far away or catches up is no sign of a bad cable.
 */
export class EdgeCheck {
  #required = firstRequired;
  #wholeMs = -Infinity;
  /** Oldest first. */
  #echoes: Echo[] = [];

  get required(): number {
    return this.#required;
  }

  onLost(nowMs: number): void {
    this.#required = nowMs - this.#wholeMs < relapseMs ? Math.min(maxRequired, this.#required * 2) : firstRequired;
    this.#echoes = [];
  }

  /** The nonce of an echo to send now, if one is due. */
  next(nowMs: number, newNonce: () => number): number | undefined {
    const last = this.#echoes.at(-1);
    if (last !== undefined && last.boot === undefined && nowMs - last.atMs <= pauseMs) return undefined;
    const nonce = newNonce();
    if (this.#echoes.push({ nonce, atMs: nowMs, boot: undefined }) > keptEchoes) this.#echoes.shift();
    return nonce;
  }

  /** Handles an answer; true if it completes the check. Late or unexpected answers are ignored. */
  onReply(nonce: number, boot: number, nowMs: number): boolean {
    const echo = this.#echoes.find((sent) => sent.nonce === nonce);
    if (echo === undefined || nowMs - echo.atMs > limitMs) return false;
    echo.boot = boot;
    if (!this.#hasStreakFrom(boot)) return false;
    this.#wholeMs = nowMs;
    this.#echoes = [];
    return true;
  }

  #hasStreakFrom(boot: number): boolean {
    let streak = 0;
    for (const echo of this.#echoes) {
      streak = echo.boot === boot ? streak + 1 : 0;
      if (streak === this.#required) return true;
    }
    return false;
  }
}
