import type { AgentReport } from '../types.ts';

/** The figures begin from scratch after a pause of at least this time, and of five times the latency. */
const minPauseMs = 10_000;
const pauseFactor = 5;

/**
 * The moving averages that a worker reports about its handlers. Pure. They begin from scratch after a pause. A worker
 * that a strategy passes over gets only single tasks, and would otherwise need dozens to correct an old figure.
 */
export class HandlerFigures {
  #latencyMs: number | undefined;
  #successRate = 1;
  #lastEndMs = 0;

  /** Rounded, because a report that differs from the last one costs the cluster more. */
  get measured(): Pick<AgentReport, 'latencyMs' | 'successRate'> {
    if (this.#latencyMs === undefined) return {};
    return { latencyMs: Number(Math.max(1, this.#latencyMs).toPrecision(2)), successRate: Math.round(100 * this.#successRate) / 100 };
  }

  onSlotFreed(sinceMs: number, nowMs: number): void {
    const takenMs = nowMs - sinceMs;
    const before = this.#isAfterPause(sinceMs) ? undefined : this.#latencyMs;
    this.#latencyMs = (7 * (before ?? takenMs) + takenMs) / 8;
    this.#lastEndMs = nowMs;
  }

  /** Must be called before the slot that the task has had since `sinceMs` is freed. */
  onOutcome(hasSucceeded: boolean, sinceMs: number): void {
    if (this.#isAfterPause(sinceMs)) this.#successRate = 1;
    this.#successRate += (Number(hasSucceeded) - this.#successRate) / 16;
  }

  #isAfterPause(sinceMs: number): boolean {
    return this.#latencyMs !== undefined && sinceMs - this.#lastEndMs >= Math.max(minPauseMs, pauseFactor * this.#latencyMs);
  }
}
