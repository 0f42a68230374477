import { faultTolerance } from '../../byzantine/quorum.ts';
import type { LogIndex, NodeId } from '../../core/ids.ts';
import type { Context } from '../context.ts';

/** How far the log's time may be ahead. Members whose clocks differ by more can't connect anyway. */
const leadMs = 3_600_000;
/** Indices that all snapshots together may skip on a leader's word: days of full load, and 1/2000 of all there are. */
const maxSkipped = 2 ** 32;
/** Time between two warnings. */
const warningMs = 60_000;

/**
 * Limits how far a leader alone can advance the log's time and index. Neither ever goes back, so one lie could expire
 * all later decisions, or use up the fences. Beyond the limit, a node accepts only what an honest voter has applied. So
 * a node with a wrong clock still follows, a moment after the others.
 */
export class JumpLimit {
  readonly #context: Context;
  /** The index up to which each peer says that it has applied the log. */
  readonly #applied = new Map<NodeId, LogIndex>();
  /** The latest time that is taken, minus the monotonic clock. */
  #offsetMs = -Infinity;
  #raisedMs = -Infinity;
  #skipped = 0;
  #warnedMs = -Infinity;

  constructor(context: Context) {
    this.#context = context;
  }

  hear(peer: NodeId, index: LogIndex): void {
    this.#applied.set(peer, index);
  }

  followClock(): void {
    const { clock } = this.#context;
    this.#offsetMs = Math.max(this.#offsetMs, clock.unixMs() + leadMs - clock.monotonicMs());
  }

  /** Whether the log may reach this index at this time, by a snapshot that skips so many indices or by an entry. */
  admits(index: LogIndex, ts: number, skipped = 0): boolean {
    const members = this.#context.guard?.current.members ?? [];
    const liars = faultTolerance(Math.max(1, members.length));
    if (liars === 0) return true;
    if (ts <= this.#latestTs() && this.#skipped + skipped <= maxSkipped) {
      this.#skipped += skipped;
      return true;
    }
    const { id, isVoter, raft, clock, logger } = this.#context;
    const { voters } = raft.configuration;
    // A new node knows the present voters only from a roster.
    const votes = (peer: NodeId): boolean => voters.includes(peer) || (!voters.includes(id) && isVoter?.(peer) === true);
    if ([...this.#applied].filter(([peer, applied]) => applied >= index && votes(peer)).length > liars) return true;
    if (clock.monotonicMs() - this.#warnedMs >= warningMs) {
      this.#warnedMs = clock.monotonicMs();
      logger.warn(
        { index, aheadMs: ts - clock.unixMs(), skipped },
        "the leader's log is far ahead; waiting until other voters have applied it",
      );
    }
    return false;
  }

  #latestTs(): number {
    const { clock, applier } = this.#context;
    const nowMs = clock.monotonicMs();
    this.followClock();
    if (applier.state.ts > nowMs + this.#offsetMs) {
      // The clocks were wrong before, or this one is now. The lead grows slowly, so that a liar can't climb by it.
      this.#offsetMs = applier.state.ts + Math.min(leadMs, nowMs - this.#raisedMs) - nowMs;
      this.#raisedMs = nowMs;
    }
    return nowMs + this.#offsetMs;
  }
}
