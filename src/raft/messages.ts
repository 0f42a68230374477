import type { LogIndex, NodeId, Term } from '../core/ids.ts';
import type { RejoinCode } from './rejoin-state.ts';

/**
 * `noop`: a new leader's first entry (Raft §8). `configuration`: a change of the members. `command`: opaque bytes for
 * the state machine. `rejoin`: a member that lost its disk may vote again (see rejoin.ts). `guarded`: like `command`,
 * but the driver checks it before acknowledging it.
 */
export type EntryKind = 'noop' | 'command' | 'configuration' | 'rejoin' | 'guarded';

/**
 * An entry of the log. It carries `count` commands, encoded together, and covers the indices (index - count, index]. So
 * every command has its own index, while the log, the wire and the disk handle one record for a whole batch.
 *
 * The leader of `term` makes an entry once. It is never split or joined afterwards, so all logs have the same
 * boundaries (Log Matching, §5.3, holds for the last indices of entries).
 */
export interface Entry {
  readonly term: Term;
  /** Index of the entry's last command. */
  readonly index: LogIndex;
  /** Commands in the entry, at least 1; 1 for every kind but `command`. */
  readonly count: number;
  readonly kind: EntryKind;
  /** Opaque to Raft. Owned by the log: never a slice of a larger buffer. */
  readonly data: Uint8Array;
}

/**
 * Limit of entries in one AppendEntries, because tiny entries are not limited by their bytes. A receiver treats a
 * longer message as malformed.
 */
export const maxEntriesPerMessage = 4096;

/**
 * The state besides the log that must survive a crash (§5, figure 2). `commitIndex` is saved along with entries, so
 * that a node never forgets that a configuration was committed.
 */
export interface HardState {
  readonly currentTerm: Term;
  readonly votedFor: NodeId | undefined;
  readonly commitIndex: LogIndex;
  /** The node's `RejoinState`, encoded: whether it has lost its disk or its log. 0 if it has lost nothing. */
  readonly rejoining: RejoinCode;
  /** Only in the state `lost-log`: where the lost log ended. */
  readonly held?: Position;
}

/** The end of an entry. Logs are compared only at these indices. */
export interface Position {
  readonly index: LogIndex;
  readonly term: Term;
}

/** The voters and learners. `outgoing` is not empty during joint consensus (§6), which needs both majorities. */
export interface Configuration {
  readonly voters: readonly NodeId[];
  readonly outgoing: readonly NodeId[];
  readonly learners: readonly NodeId[];
  /** Voters of `outgoing` that become learners when the joint configuration is left. */
  readonly learnersNext: readonly NodeId[];
  /** The leader leaves the joint configuration by itself once it is applied. */
  readonly autoLeave: boolean;
}

/** Identifies a snapshot of the state machine, which covers everything up to and including `index` (§7). */
export interface SnapshotMeta {
  readonly index: LogIndex;
  readonly term: Term;
  readonly configuration: Configuration;
  /** The hash chain over the log up to `index`, 32 bytes. The driver continues it from here. Opaque to Raft. */
  readonly chain: Uint8Array;
}

export interface RequestVote {
  readonly type: 'RequestVote';
  readonly term: Term;
  /** A pre-vote asks "would you vote for me?" and changes no term and no vote (Raft thesis §9.6). */
  readonly preVote: boolean;
  readonly lastLogIndex: LogIndex;
  readonly lastLogTerm: Term;
  /**
   * The leader itself asked for this election (leadership transfer, thesis §3.10), so voters ignore leader stickiness.
   */
  readonly transfer: boolean;
  /** The end of the last entry that the sender knows to be committed. */
  readonly commitIndex: LogIndex;
  readonly commitTerm: Term;
}

export interface RequestVoteResponse {
  readonly type: 'RequestVoteResponse';
  readonly term: Term;
  readonly preVote: boolean;
  readonly voteGranted: boolean;
  /** As in `RequestVote`. */
  readonly commitIndex: LogIndex;
  readonly commitTerm: Term;
}

export interface AppendEntries {
  readonly type: 'AppendEntries';
  readonly term: Term;
  readonly prevLogIndex: LogIndex;
  readonly prevLogTerm: Term;
  readonly leaderCommit: LogIndex;
  readonly entries: readonly Entry[];
}

export interface AppendEntriesResponse {
  readonly type: 'AppendEntriesResponse';
  readonly term: Term;
  readonly success: boolean;
  /** On success the last index known to match; otherwise the `prevLogIndex` that was rejected. */
  readonly index: LogIndex;
  /**
   * On rejection: the largest index at which the follower's log may still match, and its term there (fast back-up,
   * §5.3).
   */
  readonly conflictIndex: LogIndex;
  readonly conflictTerm: Term;
  /**
   * The sender's `RejoinState`, encoded. If the sender may have lost its disk, the leader uses this answer only for
   * flow control, and counts it for no majority.
   */
  readonly rejoining: RejoinCode;
}

/**
 * The leader's heartbeat (an empty AppendEntries in the paper). `context` is echoed, for ReadIndex (thesis §6.4); 0 if
 * there is none.
 */
export interface Heartbeat {
  readonly type: 'Heartbeat';
  readonly term: Term;
  /** Never beyond what the follower is known to match. */
  readonly leaderCommit: LogIndex;
  readonly context: number;
}

export interface HeartbeatResponse {
  readonly type: 'HeartbeatResponse';
  readonly term: Term;
  readonly context: number;
  /** As in `AppendEntriesResponse`. */
  readonly rejoining: RejoinCode;
  /**
   * Milliseconds, from the sending of the heartbeat, in which the sender of this answer votes for no other node (thesis
   * §6.4.1); 0 is no promise.
   */
  readonly leaseMs: number;
}

/** One chunk of a snapshot (§7). Chunks are sent in order. The follower saves and acknowledges one after the other. */
export interface InstallSnapshot {
  readonly type: 'InstallSnapshot';
  readonly term: Term;
  readonly snapshot: SnapshotMeta;
  /** From 0. */
  readonly chunk: number;
  readonly chunks: number;
  readonly data: Uint8Array;
}

export interface InstallSnapshotResponse {
  readonly type: 'InstallSnapshotResponse';
  readonly term: Term;
  readonly index: LogIndex;
  /** The chunk that the follower wants next. The last chunk is answered with an `AppendEntriesResponse` instead. */
  readonly nextChunk: number;
}

/** Asks the receiver to campaign at once, so that it takes over the leadership (thesis §3.10). */
export interface TimeoutNow {
  readonly type: 'TimeoutNow';
  readonly term: Term;
  /** As in `Heartbeat`. With it the receiver applies a committed change of the members before it campaigns. */
  readonly leaderCommit: LogIndex;
}

/** A follower asks its leader for an index that a linearizable read must wait for. */
export interface ReadIndex {
  readonly type: 'ReadIndex';
  readonly term: Term;
  readonly context: number;
}

export interface ReadIndexResponse {
  readonly type: 'ReadIndexResponse';
  readonly term: Term;
  readonly context: number;
  readonly index: LogIndex;
}

export type RaftMessage =
  | RequestVote
  | RequestVoteResponse
  | AppendEntries
  | AppendEntriesResponse
  | Heartbeat
  | HeartbeatResponse
  | InstallSnapshot
  | InstallSnapshotResponse
  | TimeoutNow
  | ReadIndex
  | ReadIndexResponse;

/** The types of messages. A type's position is its number on the wire. */
export const messageTypes = [
  'RequestVote',
  'RequestVoteResponse',
  'AppendEntries',
  'AppendEntriesResponse',
  'Heartbeat',
  'HeartbeatResponse',
  'InstallSnapshot',
  'InstallSnapshotResponse',
  'TimeoutNow',
  'ReadIndex',
  'ReadIndexResponse',
] as const satisfies readonly RaftMessage['type'][];

export interface Outgoing {
  readonly to: NodeId;
  readonly message: RaftMessage;
}

/** Only the leader of its term sends these. */
export const isFromLeader = ({ type }: RaftMessage): boolean =>
  type === 'AppendEntries' || type === 'Heartbeat' || type === 'InstallSnapshot';

/** False if the entries have gaps or impossible terms. No correct leader sends such a message, so it is rejected. */
export function isContiguous({ prevLogIndex, prevLogTerm, entries, term }: AppendEntries): boolean {
  let index = prevLogIndex;
  let lastTerm = prevLogTerm;
  for (const entry of entries) {
    if (entry.index - entry.count !== index || entry.term < lastTerm || entry.term > term) return false;
    index = entry.index;
    lastTerm = entry.term;
  }
  return true;
}
