import { equalBytes } from '../../core/bytes.ts';
import type { LogIndex, NodeId, TaskId, Term } from '../../core/ids.ts';

/** Limit of leases in one summary. Agents of further ones learn that their fence is old when they next use it. */
export const maxLeases = 1024;

/**
 * Limit of gossip counters in one summary: several for every member of the largest cluster. The heal doesn't wait for
 * further ones.
 */
export const maxDots = 4096;

export interface HeldLease {
  readonly task: TaskId;
  readonly fence: number;
}

/** A node's state when it meets another again (step H2 in docs/internals/network.md). */
export interface Summary {
  /** The epoch of the Byzantine votes: the number of certified membership changes that it knows. */
  readonly epoch: number;
  readonly term: Term;
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
  readonly commitIndex: LogIndex;
  /** The term of the entry at `commitIndex`. By the Log Matching property it identifies all entries before it. */
  readonly commitTerm: Term;
  /** The hash chain over the applied log. */
  readonly head: { readonly index: LogIndex; readonly chain: Uint8Array };
  readonly snapshotIndex: LogIndex;
  /** How much of each node's gossip it has: the last counter of every start of a node (`Digest` of the gossip). */
  readonly gossip: readonly { readonly node: NodeId; readonly counter: number }[];
  readonly openVotes: number;
  /** Leases of its attached agents when its split began. */
  readonly leases: readonly HeldLease[];
}

/** A node's own log, for the comparison. */
export interface OwnLog {
  readonly commitIndex: LogIndex;
  readonly termAt: (index: LogIndex) => Term | undefined;
  /**
   * The hash chain up to the index. `none` if no entry of this log ends there; undefined if it is not applied yet or no
   * longer known.
   */
  readonly chainAt: (index: LogIndex) => Uint8Array | 'none' | undefined;
}

/**
 * False if the other node has committed a different entry at the same index (a violation of Raft §5.3). Then nothing
 * may be merged. Equal hash chains prove equal logs. If this node's chain is not available, the terms are compared. If
 * that isn't possible either, because this log is shorter or compacted, the result is true.
 */
export function isPrefix(theirs: Summary, ours: OwnLog): boolean {
  const { index, chain } = theirs.head;
  const own = ours.chainAt(index);
  if (own !== undefined) return own !== 'none' && equalBytes(own, chain);
  if (theirs.commitIndex > ours.commitIndex || theirs.commitIndex === 0) return true;
  const term = ours.termAt(theirs.commitIndex);
  return term === undefined || term === theirs.commitTerm;
}
