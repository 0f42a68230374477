import { maxAhead } from '../../state/bounds.ts';
import { maxSlotWaitMs } from './attempt.ts';
import type { HandlerOutcome } from './outcome.ts';

/** The worker holds as many tasks ahead as its handlers will begin within this time. */
export const prefetchMs = 50;
/** Failures in a row after which tasks ahead go back. The agent's breaker opens only once the log has them. */
const maxFailures = 3;

/** A worker's tasks at one moment. */
export interface WorkerLoad {
  readonly concurrency: number;
  /** Tasks that have a slot or wait for one. */
  readonly held: number;
  /** Slots that have been taken for longer than `prefetchMs`. */
  readonly slow: number;
  /** Results that wait until the cluster has room. */
  readonly refused: number;
  /** Further reports for which the link has room. */
  readonly linkRoom: number;
}

/**
 * The only owner of the size of a claim (decision 18). Pure. A worker claims for its free slots. If its handlers are
 * quick, it also claims ahead, so that the next one begins while the last result is on its way.
 */
export class Prefetch {
  /** Moving average of the time for which a task takes up a slot. */
  #slotMs: number | undefined;
  #failuresInRow = 0;
  /** Limit of the tasks ahead: the successes since the handlers last kept failing. */
  #credit = maxAhead;

  /** True while handlers keep failing. Those that fail at once are quick, and would spoil a thousand tasks ahead. */
  get isSuspended(): boolean {
    return this.#credit === 0;
  }

  /** Number of further tasks that would begin within this time; 0 or less if the worker has enough. */
  roomWithin(withinMs: number, { concurrency, held, slow, refused, linkRoom }: WorkerLoad): number {
    const free = concurrency - held;
    if (refused > 0) return free - refused;
    // A task ahead of slow handlers would be returned each time, and be dead in the end.
    if (this.#slotMs === undefined || this.#slotMs > maxSlotWaitMs) return free;
    const soonFree = ((concurrency - slow) * withinMs) / Math.max(this.#slotMs, 0.01);
    return free + Math.floor(Math.min(soonFree, this.#credit, linkRoom));
  }

  onSlotFreed(takenMs: number): void {
    this.#slotMs = (7 * (this.#slotMs ?? takenMs) + takenMs) / 8;
  }

  onOutcome(outcome: HandlerOutcome): void {
    if (outcome.is === 'result') {
      this.#failuresInRow = 0;
      this.#credit = Math.min(maxAhead, this.#credit + 1);
    } else if (outcome.is === 'unavailable' || (outcome.isRetryable && ++this.#failuresInRow >= maxFailures)) this.#credit = 0;
  }
}
