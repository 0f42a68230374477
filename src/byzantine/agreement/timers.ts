import type { Statement } from './statement.ts';

/** The longest view timeout. */
const maxViewMs = 10_000;

/**
 * The timeout after which members request the next view. Each view gets 1.5 times as long as the one before, so that a
 * view is eventually long enough once the network is stable.
 */
const viewTimeoutMs = (firstMs: number, view: number): number => Math.min(maxViewMs, firstMs * 1.5 ** view);

/** The deadline for ballots and the timeout of the current view. */
export class ViewTimers {
  readonly #viewMs: () => number;
  #deadlineMs: number;
  #view = 0;
  #viewEndsMs = Number.POSITIVE_INFINITY;
  #isViewTimed = false;

  constructor(deadlineMs: number, viewMs: () => number) {
    this.#deadlineMs = deadlineMs;
    this.#viewMs = viewMs;
  }

  get wakeAtMs(): number {
    return Math.min(this.#deadlineMs, this.#viewEndsMs);
  }

  /** Moves the deadline for ballots to this time, unless it has passed. */
  endBallots(nowMs: number): void {
    if (this.#deadlineMs !== Number.POSITIVE_INFINITY) this.#deadlineMs = Math.min(this.#deadlineMs, nowMs);
  }

  /** The timers that have expired; each is reported once. */
  due(nowMs: number): { readonly deadline: boolean; readonly view: boolean } {
    const due = { deadline: nowMs >= this.#deadlineMs, view: nowMs >= this.#viewEndsMs };
    if (due.deadline) this.#deadlineMs = Number.POSITIVE_INFINITY;
    if (due.view) this.#viewEndsMs = Number.POSITIVE_INFINITY;
    return due;
  }

  /**
   * Starts the timer of the statement's view. View 0 waits for ballots, so its timer starts only once this member
   * votes, requests another view, or reaches the deadline for ballots.
   */
  follow({ view, viewChange, current, decided }: Statement, nowMs: number): void {
    if (view !== this.#view) {
      this.#view = view;
      this.#isViewTimed = false;
    }
    if (decided !== undefined) {
      this.#isViewTimed = true;
      this.#viewEndsMs = Number.POSITIVE_INFINITY;
      this.#deadlineMs = Number.POSITIVE_INFINITY;
    }
    const isRunning = view > 0 || viewChange > 0 || current[0] !== undefined || this.#deadlineMs === Number.POSITIVE_INFINITY;
    if (this.#isViewTimed || !isRunning) return;
    this.#isViewTimed = true;
    this.#viewEndsMs = nowMs + viewTimeoutMs(this.#viewMs(), view);
  }
}
