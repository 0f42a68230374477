/** The times without an acknowledged write in a span of time. */
export interface WriteGapFigures {
  readonly longestMs: number;
  /** Time that counts against an error budget: the pauses that were no usual ones, and one that was expected. */
  readonly downMs: number;
}

/** Measures the pauses between the acknowledged writes of all clients together. */
export class WriteGaps {
  readonly #usualMs: number;
  readonly #isOneExpected: boolean;
  #lastMs: number;
  #longestMs = 0;
  #unusualMs = 0;

  /**
   * @param usualMs the longest pause that the clients' own pace and their distance explain.
   * @param isOneExpected true if a fault must cause a pause. Then the longest one counts, however short it is.
   */
  constructor(usualMs: number, nowMs: number, isOneExpected = true) {
    this.#isOneExpected = isOneExpected;
    this.#usualMs = usualMs;
    this.#lastMs = nowMs;
  }

  onWritten(nowMs: number): void {
    const pauseMs = nowMs - this.#lastMs;
    this.#lastMs = nowMs;
    this.#longestMs = Math.max(this.#longestMs, pauseMs);
    if (pauseMs > this.#usualMs) this.#unusualMs += pauseMs;
  }

  /** Includes the pause that has not ended yet. */
  at(nowMs: number): WriteGapFigures {
    const openMs = nowMs - this.#lastMs;
    const longestMs = Math.max(this.#longestMs, openMs);
    const downMs = Math.max(this.#isOneExpected ? longestMs : 0, this.#unusualMs + (openMs > this.#usualMs ? openMs : 0));
    return { longestMs: Math.round(longestMs), downMs: Math.round(downMs) };
  }
}
