import type { LogIndex, NodeId, Term } from '../core/ids.ts';
import type { Entry, HardState, Outgoing, SnapshotMeta } from './messages.ts';

/** A linearizable read may be answered once `index` is applied. */
export interface ReadState {
  readonly context: number;
  readonly index: LogIndex;
}

/**
 * One chunk that the driver reads from its store and sends to a follower as `InstallSnapshot`. The core never holds
 * snapshot bytes.
 */
export interface SnapshotSend {
  readonly to: NodeId;
  readonly term: Term;
  readonly snapshot: SnapshotMeta;
  readonly chunk: number;
}

/** A chunk that the driver has sent: its size, and the number of all chunks of its snapshot. */
export interface SentChunk {
  readonly bytes: number;
  readonly chunks: number;
}

/** Committed entries that a member lacks, and that only the store has. They begin right after `after`. */
export interface EntryRead {
  readonly to: NodeId;
  readonly after: LogIndex;
  readonly upTo: LogIndex;
  /** The driver reads up to this much data, and at least one entry. */
  readonly maxBytes: number;
}

/** One chunk that arrived in order. After the last one the snapshot replaces log and state. */
export interface SnapshotReceived {
  readonly snapshot: SnapshotMeta;
  readonly chunk: number;
  readonly chunks: number;
  readonly data: Uint8Array;
}

/**
 * Outstanding work, handed over as a whole. The driver does it in this order: it sends `messages`; applies
 * `committedEntries`; makes `hardState`, `entries` and `snapshotChunk` durable in one write; sends `messagesAfterSave`.
 * A message addressed to this node itself is stepped like any other.
 */
export interface Ready {
  /** Set if the term, the vote or the `RejoinState` has changed, or if a newer commit index must be saved. */
  readonly hardState: HardState | undefined;
  /** Entries to append. They replace a stored suffix from the position of the first one on. */
  readonly entries: readonly Entry[];
  /** May leave while the disk works: a leader's AppendEntries and heartbeats (Raft thesis §10.2.1). */
  readonly messages: readonly Outgoing[];
  /** Votes and acknowledgements: only once `hardState`, `entries` and `snapshotChunk` are on disk. */
  readonly messagesAfterSave: readonly Outgoing[];
  /** Entries known to be on a majority, in order, each exactly once. */
  readonly committedEntries: readonly Entry[];
  readonly snapshotChunk: SnapshotReceived | undefined;
  readonly snapshotSends: readonly SnapshotSend[];
  /** The driver answers each with `reportEntries`. */
  readonly entryReads: readonly EntryRead[];
  readonly readStates: readonly ReadState[];
  /**
   * Contexts of reads that this node can't serve, because there is no leader or leadership was lost. The caller asks
   * again.
   */
  readonly readsRefused: readonly number[];
}

/** True if this chunk completes the snapshot that is being received. */
export const isLastChunk = ({ snapshotChunk: chunk }: Ready): boolean => chunk !== undefined && chunk.chunk === chunk.chunks - 1;
