import { BoundedMap } from '../../core/bounded-map.ts';
import type { EndedAttempt } from '../events.ts';

/** The weight of an attempt in the failure rate. */
const attemptWeight = 1 / 16;
/** Failure rates that differ by less count as equal. One failure stays below it. */
const tolerance = 0.1;
/** Tasks that an agent yields between two of its own, for each free agent that fails less. */
const yieldsPerAgent = 2;
/** The time without a task after which an agent is probed: ten times its last attempt, within these limits. */
const minProbeMs = 30_000;
const maxProbeMs = 600_000;
const probeFactor = 10;
/** Limit of the types whose last use is remembered for one agent. */
const maxTypes = 64;

/**
 * The leader's own observations of one agent, with the two rules that limit the strategies
 * (docs/reference/scheduling.md, "Limits on strategies"). An agent that fails more than others yields tasks to them.
 * One that a score keeps idle is probed.
 */
export class TrackRecord {
  /** Moving average of its attempts, in which a failure counts as 1. */
  #failureRate = 0;
  /** Tasks that it has yielded to others since its last one. */
  #yielded = 0;
  #lastAttemptMs = 0;
  /** When it last began or ended a task of each type for which a score has compared it. */
  #usedTs: BoundedMap<string, number> | undefined;

  /** False if it yields to no other agent. */
  get isFailing(): boolean {
    return this.#failureRate > tolerance;
  }

  /**
   * Passes on a task for which the strategy prefers this agent, if it still owes one to those of the free `others` that
   * fail less. An agent that fails at once is always free and looks fastest, so it would attract all the work.
   */
  tryYield(others: readonly TrackRecord[]): boolean {
    const better = others.filter((other) => this.#failureRate > other.#failureRate + tolerance);
    if (this.#yielded >= yieldsPerAgent * better.length) return false;
    this.#yielded++;
    return true;
  }

  /**
   * The time by which a probe with a task of this type is overdue; negative before that. Only a task can correct the
   * figures by which a score passes the agent over. The first call for a type starts its time.
   */
  probeOverdueMs(type: string, ts: number): number {
    this.#usedTs ??= new BoundedMap(maxTypes);
    const usedTs = this.#usedTs.get(type);
    if (usedTs === undefined) this.#usedTs.set(type, ts);
    return ts - (usedTs ?? ts) - Math.min(maxProbeMs, Math.max(minProbeMs, probeFactor * this.#lastAttemptMs));
  }

  onChosen(type: string, ts: number): void {
    this.#yielded = 0;
    this.#usedTs?.set(type, ts);
  }

  onAttemptEnded({ outcome, ms }: EndedAttempt, type: string, ts: number): void {
    if (outcome === 'other') return;
    this.#failureRate += attemptWeight * (Number(outcome === 'failure') - this.#failureRate);
    this.#lastAttemptMs = ms;
    this.#usedTs?.set(type, ts);
  }
}
