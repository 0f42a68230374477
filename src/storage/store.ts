import type { LogIndex } from '../core/ids.ts';
import type { Entry, HardState, SnapshotMeta } from '../raft/messages.ts';
import type { EntryRead, SnapshotReceived } from '../raft/ready.ts';

/** The content of a store when it is opened, from which Raft and the state machine are rebuilt. */
export interface StoredState {
  readonly hardState: HardState;
  /** The newest complete snapshot, if any, with the number of its chunks. Read them with `readChunk`. */
  readonly snapshot: { readonly meta: SnapshotMeta; readonly chunks: number } | undefined;
  /**
   * The entries after the compaction point, without gaps. They may begin before the snapshot's index, for slow
   * followers.
   */
  readonly entries: readonly Entry[];
  /** Index and term of the entry just before the first of `entries`; 0, 0 if nothing was compacted. */
  readonly compactedIndex: LogIndex;
  readonly compactedTerm: number;
}

/** One atomic write, on stable storage before `done` is called. */
export interface SaveBatch {
  readonly hardState?: HardState | undefined;
  /** Replaces any stored suffix from the first entry's position on. */
  readonly entries?: readonly Entry[] | undefined;
  /**
   * A chunk of an arriving snapshot. Chunk 0 begins a new snapshot and discards an unfinished one. The last chunk makes
   * it current. The same write discards the whole log, which is older than the snapshot or conflicts with it.
   */
  readonly snapshotChunk?: SnapshotReceived | undefined;
}

export type EntryRange = Omit<EntryRead, 'to'>;

export type Done = (error: Error | undefined) => void;

/**
 * Raft's stable storage. The driver has at most one write (`save`, `saveSnapshot`, `compact`) in flight, except that it
 * may save while a local snapshot is written in the background. `done` is called once, asynchronously. After an error
 * the node must stop, because memory and disk may disagree.
 */
export interface RaftStore {
  save(batch: SaveBatch, done: Done): void;
  /**
   * Writes a snapshot of the local state machine, chunk by chunk, and makes it current. It replaces the older one.
   * Saves may run meanwhile.
   */
  saveSnapshot(meta: SnapshotMeta, chunks: Iterable<Uint8Array>, done: Done): void;
  /** Discards the entries up to `index`, which must be the end of an entry that the current snapshot covers. */
  compact(index: LogIndex, term: number, done: Done): void;
  /**
   * Reads a chunk of the current snapshot and the number of its chunks. Both are undefined if `index` is not the
   * current snapshot's or the chunk doesn't exist.
   */
  readChunk(
    index: LogIndex,
    chunk: number,
    done: (error: Error | undefined, data: Uint8Array | undefined, chunks: number | undefined) => void,
  ): void;
  /** Reads the first entries of a range that was saved; none if they have been compacted. */
  readEntries(range: EntryRange, done: (error: Error | undefined, entries: readonly Entry[]) => void): void;
  /** Bytes of entries since the compaction point, for the decision to take a snapshot. */
  readonly logBytes: number;
  close(): Promise<void>;
}

/** A record that a node keeps of its votes. Only their driver knows its meaning. */
export interface VoteRecord {
  /** 1 to 254 bytes. */
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** One change of a write; without a value the record is deleted. */
export interface VoteChange {
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
}

/**
 * Stable storage of a node's votes, beside Raft's and protected by the same guard. If an acknowledged write is lost,
 * the next start notices it, so the node knows that it has forgotten votes. At most one write is in flight. After an
 * error the node must stop.
 */
export interface VoteStore {
  /** Writes all changes or none, on stable storage before `done`, which is called once, asynchronously. */
  saveVotes(changes: readonly VoteChange[], done: Done): void;
}

/** Called after each part of a check with its size. Calls `goOn` when the check may continue. */
export type CheckPace = (bytes: number, goOn: () => void) => void;

/** A store that can be checked while it is in use. */
export interface Checkable {
  /** Writes a head that changes nothing. A log that has lost its end looks whole, until a write leaves a hole in it. */
  touch(done: Done): void;
  /**
   * Reads everything that lies on the disk, and fails with the damage that it finds. `snapshot` is the index of the
   * current snapshot if that alone is damaged.
   */
  check(pace: CheckPace, done: (error: Error | undefined, snapshot?: LogIndex) => void): void;
}
