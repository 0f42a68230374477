import type { Surroundings } from '../surroundings.ts';
import { afterSending } from '../timers.ts';

const tickMs = 50;

export interface PacerParts {
  readonly surroundings: Pick<Surroundings, 'now' | 'after' | 'defer'>;
  /** `lateMs`: for how long the process was blocked or paused. Returns false if no further tick is needed. */
  readonly onTick: (nowMs: number, lateMs: number) => boolean;
  /** For how long the attempts need no tick; 0 if they need each one. */
  readonly restMs: () => number;
  /** Resolves when no report waits to be sent. */
  readonly allSent: () => Promise<void>;
}

/**
 * Shares the event loop between a worker's handlers and its own work. It has the one timer for all attempts.
 *
 * Handlers that only compute follow each other without a turn of the loop, so no timer fires and nothing is sent. The
 * pacer therefore calls a *break*, in which no handler begins until the loop has turned and sent what is ready:
 *
 * - when the loop has been blocked for longer than a tick;
 * - before a task with a longer lease than the last one, because its handler may block for longer than that lasts.
 *   This break also waits for the reports that queue for the link.
 */
export class Pacer {
  readonly #parts: PacerParts;
  /** Undefined while the worker holds no task. */
  #timer: { readonly dueMs: number; readonly cancel: () => void } | undefined;
  /** When the loop was last seen to turn freely. */
  #turnedMs = 0;
  /** The lease of the task that began last, unless all reports have left since. */
  #lastLeaseMs: number | undefined;
  /** The tasks that wait for the end of a break. There is a break while there are any. */
  readonly #waiting: { readonly leaseMs: number; readonly resume: () => void }[] = [];

  constructor(parts: PacerParts) {
    this.#parts = parts;
  }

  /** Ticks from now on, until `onTick` needs no more. */
  start(): void {
    const nowMs = this.#parts.surroundings.now();
    if (this.#timer !== undefined && this.#timer.dueMs <= nowMs + tickMs) return;
    this.#timer?.cancel();
    this.#turnedMs = nowMs;
    this.#schedule(nowMs);
  }

  /** Undefined if a handler may begin. Otherwise resolves after a break. */
  admit(leaseMs: number, nowMs: number): Promise<void> | undefined {
    if (this.#waiting.length === 0) {
      const isBlocked = nowMs > this.#turnedMs + 2 * tickMs;
      if (!isBlocked && !this.#isLonger(leaseMs)) return undefined;
      void this.#takeBreak();
    }
    return new Promise((resume) => this.#waiting.push({ leaseMs, resume }));
  }

  onBegin(leaseMs: number): void {
    this.#lastLeaseMs = leaseMs;
  }

  #isLonger(leaseMs: number): boolean {
    return this.#lastLeaseMs !== undefined && leaseMs > this.#lastLeaseMs;
  }

  async #takeBreak(): Promise<void> {
    const { surroundings, allSent } = this.#parts;
    await afterSending(surroundings);
    if (this.#timer !== undefined && surroundings.now() >= this.#timer.dueMs) this.#tick(this.#timer.dueMs);
    if (this.#waiting.some(({ leaseMs }) => this.#isLonger(leaseMs))) {
      await allSent();
      this.#lastLeaseMs = undefined;
    }
    await afterSending(surroundings);
    this.#turnedMs = surroundings.now();
    // The longest lease first, so that none needs another break.
    for (const { resume } of this.#waiting.splice(0).toSorted((a, b) => b.leaseMs - a.leaseMs)) resume();
  }

  #schedule(nowMs: number): void {
    const afterMs = Math.max(tickMs, this.#parts.restMs());
    const dueMs = nowMs + afterMs;
    this.#timer = { dueMs, cancel: this.#parts.surroundings.after(afterMs, () => this.#tick(dueMs)) };
  }

  #tick(dueMs: number): void {
    const nowMs = this.#parts.surroundings.now();
    this.#timer?.cancel();
    this.#timer = undefined;
    // The renewals of a late tick are urgent, and have yet to leave.
    if (nowMs <= dueMs + tickMs) this.#turnedMs = nowMs;
    if (this.#parts.onTick(nowMs, nowMs - dueMs)) this.#schedule(nowMs);
  }
}
