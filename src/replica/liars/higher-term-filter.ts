import { NodeBackoff } from '../../core/backoff.ts';
import type { LogIndex, NodeId } from '../../core/ids.ts';

/** Longest time for which one node can't end a leader's term again. */
const longestMs = 10 * 60_000;

/**
 * Decides which nodes may end a leader's term by naming a later one. In Raft every node may (§5.1), so one liar could
 * depose each leader. Here 2F+1 voters together may: F liars with one honest voter that they led astray are fewer. So
 * nothing changes in a cluster that tolerates no liar.
 *
 * A single node in a later term follows no leader until the leader has a term above it. An honest voter can wait while
 * the leader commits without it. So the leader stands again for one node only after pauses that double. Liars lead
 * some into later terms before each election, so even the first time has a pause.
 *
 * A liar can keep a leader in office by answering its heartbeats, and acknowledge no entry. Then that voter is needed,
 * and the pauses stay short.
 */
export class HigherTermFilter {
  readonly #timeoutMs: number;
  readonly #pauses: NodeBackoff;
  readonly #shortPauses: NodeBackoff;
  /** An entry that the leader has yet to commit, and since when it waits. */
  #waiting: { readonly index: LogIndex; readonly sinceMs: number } | undefined;
  /** When each voter last named a later term than the leader's. */
  readonly #namedMs = new Map<NodeId, number>();

  constructor(electionTimeoutMs: number) {
    this.#timeoutMs = electionTimeoutMs;
    this.#pauses = new NodeBackoff(2 * electionTimeoutMs, longestMs);
    this.#shortPauses = new NodeBackoff(2 * electionTimeoutMs, 2 * electionTimeoutMs);
  }

  /** Notes the log of this node, or undefined if it neither leads nor stands. */
  watch(log: { readonly commitIndex: LogIndex; readonly lastIndex: LogIndex } | undefined, nowMs: number): void {
    if (log === undefined || log.commitIndex === log.lastIndex) this.#waiting = undefined;
    else if (log.commitIndex >= (this.#waiting?.index ?? 0)) this.#waiting = { index: log.lastIndex, sinceMs: nowMs };
  }

  /** A voter names a later term. True if `enough` voters have done so in the last election timeout. */
  areNamedBy(voter: NodeId, enough: number, nowMs: number): boolean {
    this.#namedMs.set(voter, nowMs);
    return [...this.#namedMs.values()].filter((ms) => nowMs - ms < this.#timeoutMs).length >= enough;
  }

  /**
   * True if the leader should stand again for this node alone. One that never had a vote waits longest. It may be stuck
   * in a later term if the voters were put back from older copies.
   */
  isDue(node: NodeId, isVoter: boolean, nowMs: number): boolean {
    const isStalled = nowMs - (this.#waiting?.sinceMs ?? nowMs) >= this.#timeoutMs;
    if (isVoter && isStalled) return this.#shortPauses.allows(node, nowMs, 0);
    return this.#pauses.allows(node, nowMs, isVoter ? 2 * this.#timeoutMs : longestMs);
  }
}
