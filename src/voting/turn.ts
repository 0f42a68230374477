import type { VoteChange } from '../storage/store.ts';

/** Collects a turn's changes, which one write makes durable, and the jobs that wait for that write. */
export class TurnChanges {
  #changes: VoteChange[] = [];
  #afterSave: (() => void)[] = [];

  save(...changes: readonly VoteChange[]): void {
    for (const change of changes) this.#changes.push(change);
  }

  /** Runs the job once this turn's changes are durable and its messages were passed to the links. */
  afterSave(job: () => void): void {
    this.#afterSave.push(job);
  }

  take(): { readonly changes: readonly VoteChange[]; readonly afterSave: readonly (() => void)[] } {
    const taken = { changes: this.#changes, afterSave: this.#afterSave };
    this.#changes = [];
    this.#afterSave = [];
    return taken;
  }
}

/** The minimum timeout of view 0, and its length in message delays (nine in TetraBFT). */
const viewMs = { least: 150, delays: 9 };
/** Longer delays mean that the node was paused, not that it is slow. */
const maxDelayMs = 200;
/**
 * How long a turn waits after the previous one: as long as that one took, and at least this long for each of its votes.
 */
const pauseMs = { perVote: 0.2, most: 10 };

/** Measures this node's current speed, and derives the timeouts of votes and the pauses between turns. */
export class AdaptiveTimeouts {
  /** The highest recent delay; it decays slowly. */
  #delayMs = 0;
  #readyMs = 0;

  /** Called at the end of a turn that took `ms` and handled this many votes. */
  worked(ms: number, votes: number, nowMs: number): void {
    this.#readyMs = nowMs + Math.min(pauseMs.most, Math.max(ms, pauseMs.perVote * votes));
  }

  /**
   * Called when a turn's changes are durable, `ms` after the turn was requested. This approximates a message delay with
   * the write before it.
   */
  took(ms: number): void {
    this.#delayMs = Math.max(0.99 * this.#delayMs, Math.min(ms, maxDelayMs));
  }

  /** The timeout of view 0. */
  readonly viewMs = (): number => Math.max(viewMs.least, viewMs.delays * this.#delayMs);

  /**
   * How long the next turn waits for more messages. Under load, a turn for twice as many votes costs little more,
   * because they share frames, writes and signatures. An idle node doesn't wait.
   */
  pauseMs(nowMs: number): number {
    return Math.max(0, this.#readyMs - nowMs);
  }
}
