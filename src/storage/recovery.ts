import { equalBytes } from '../core/bytes.ts';
import type { Entry } from '../raft/messages.ts';
import type { Operation, StorageEngine } from './engine.ts';
import type { GuardSlot } from './guard.ts';
import { entryIndex, headKey, identityKey, kinds, snapshotFile, type SnapshotId, snapshotKey } from './keys.ts';
import {
  type ChainPoint,
  checksumOf,
  chunkDigest,
  decodeChunk,
  decodeEntryRecord,
  decodeHead,
  decodeSnapshot,
  decodeVote,
  type Head,
  type SnapshotHead,
  VoteLedger,
} from './records.ts';
import { call, type Routine } from './routine.ts';
import { Damage } from './storage-error.ts';
import type { VoteRecord } from './store.ts';

/** An entry's position and the chain up to it, without its data. */
export interface EntryPosition extends ChainPoint {
  readonly count: number;
  readonly bytes: number;
}

/** The whole content of a store, with every record checked. */
export interface Recovered {
  readonly head: Head;
  readonly headChecksum: number;
  readonly snapshot: SnapshotHead | undefined;
  readonly entries: readonly Entry[];
  readonly places: readonly EntryPosition[];
  readonly votes: readonly VoteRecord[];
  readonly ledger: VoteLedger;
  /** Obsolete keys: compacted entries, records of old snapshots, and all chunks, which belong in files now. */
  readonly garbage: readonly Uint8Array[];
}

/** How the database compares to the guard. */
type WriteStanding =
  /** Nothing was ever written. */
  | { readonly type: 'new' }
  /** LevelDB has the last write. `isGuarded` is false if the guard's slot for it is not intact. */
  | { readonly type: 'whole'; readonly isGuarded: boolean }
  /** LevelDB lacks the last write, but the guard has a copy of it. */
  | { readonly type: 'replay'; readonly operations: readonly Operation[] };

/** A head and the checksum of its record. */
export interface StoredHead {
  readonly head: Head;
  readonly checksum: number;
}

/** Decodes the head, if there is a record. Throws Damage. */
export function readHead(record: Uint8Array | undefined): StoredHead | undefined {
  if (record === undefined) return undefined;
  const head = decodeHead(record);
  if (head === undefined) throw new Damage('the head record is corrupt');
  return { head, checksum: checksumOf(record) };
}

/**
 * Compares the last write of the database and of the guard.
 *
 * A write that was in flight during a power cut may be in either, in both or in neither. All four are correct, because
 * it was not acknowledged. An acknowledged write was in both. So they differ by one write at most. If LevelDB is
 * behind, because its last write was torn or damaged, the guard restores it. Throws Damage.
 */
export function compare(stored: StoredHead | undefined, slots: readonly GuardSlot[]): WriteStanding {
  const sequence = stored?.head.sequence ?? 0;
  const checksum = stored?.checksum ?? 0;
  const [newest] = slots;
  const guarded = newest?.sequence ?? 0;
  if (sequence === 0 && guarded === 0) return { type: 'new' };
  if (guarded === sequence) {
    if (newest?.head !== checksum) throw new Damage(`the database and the guard files differ in write ${sequence}`);
    return { type: 'whole', isGuarded: true };
  }
  if (guarded === sequence + 1 && newest?.operations !== undefined && newest.previous === checksum) {
    return { type: 'replay', operations: newest.operations };
  }
  if (guarded > sequence) throw new Damage(`the guard files end with write ${guarded}, but the database with write ${sequence}`);
  const isNext = guarded === sequence - 1 && (newest === undefined || stored?.head.previous === newest.head);
  if (!isNext) throw new Damage(`the database ends with write ${sequence}, but the guard files with write ${guarded}`);
  return { type: 'whole', isGuarded: false };
}

/**
 * The head of the last write, from the guard alone. Reliable if both slots are intact and the database has no later
 * write.
 */
export function guardedHead([newest, before]: readonly GuardSlot[], stored: Head | undefined): Head | undefined {
  if (newest === undefined || before?.sequence !== newest.sequence - 1 || before.head !== newest.previous) return undefined;
  if (stored !== undefined && stored.sequence > newest.sequence) return undefined;
  const written = newest.operations?.find(({ key }) => equalBytes(key, headKey));
  return written?.type === 'put' ? decodeHead(written.value) : undefined;
}

/**
 * Checks everything in the database that the head covers. Receives every record once, in key order, and keeps only what
 * is needed. Throws Damage.
 */
export class Recovery {
  readonly #stored: StoredHead;
  readonly #snapshot: SnapshotHead | undefined;
  readonly #log: LogReader;
  readonly #garbage: Uint8Array[] = [];
  readonly #votes = new VoteReader();

  /** `snapshot` is the record under the key of the head's snapshot. */
  constructor(stored: StoredHead, snapshot: Uint8Array | undefined) {
    this.#stored = stored;
    this.#snapshot = readSnapshot(stored.head, snapshot);
    this.#log = new LogReader(stored.head);
  }

  take(key: Uint8Array, value: Uint8Array): void {
    const { snapshot } = this.#stored.head;
    const [kind = 0] = key;
    switch (kind) {
      case kinds.entry:
        if (!this.#log.take(key, value)) this.#garbage.push(key);
        break;
      case kinds.chunk:
        this.#garbage.push(key);
        break;
      case kinds.snapshot:
        if (snapshot === undefined || !equalBytes(key, snapshotKey(snapshot.id))) this.#garbage.push(key);
        break;
      case kinds.vote:
        this.#votes.take(key, value);
        break;
      default:
        if (!equalBytes(key, headKey) && !equalBytes(key, identityKey)) throw new Damage('a record has a key of an unknown kind');
    }
  }

  finish(): Recovered {
    this.#log.finish();
    const { head, checksum } = this.#stored;
    const { records: votes, ledger } = this.#votes;
    if (!this.#votes.isWhole(head)) {
      throw new Damage(`${head.votes?.count} vote records were written, but ${votes.length} were found or some are outdated`);
    }
    const { entries, places } = this.#log;
    return {
      head,
      headChecksum: checksum,
      snapshot: this.#snapshot,
      entries,
      places,
      votes,
      ledger,
      garbage: this.#garbage,
    };
  }
}

/** Collects the records of the votes and checks that none is missing. */
export class VoteReader {
  readonly records: VoteRecord[] = [];
  readonly ledger = new VoteLedger();

  take(key: Uint8Array, value: Uint8Array): void {
    this.records.push(readVote(key.slice(1), value));
    this.ledger.note({ type: 'put', key, value });
  }

  /** False if a record is missing or outdated. */
  isWhole({ votes }: Head): boolean {
    const { count, sum } = this.ledger.total;
    return votes === undefined || (votes.count === count && votes.sum === sum);
  }
}

function readVote(key: Uint8Array, record: Uint8Array): VoteRecord {
  const value = decodeVote(key, record);
  if (value === undefined) throw new Damage('a vote record is corrupt');
  return { key, value };
}

/** Decodes the record of the head's snapshot. Throws Damage. */
export function readSnapshot(head: Head, record: Uint8Array | undefined): SnapshotHead | undefined {
  if (head.snapshot === undefined) return undefined;
  if (record === undefined) throw new Damage('the current snapshot is missing');
  const snapshot = checksumOf(record) === head.snapshot.checksum ? decodeSnapshot(record) : undefined;
  if (snapshot === undefined) throw new Damage('the record of the current snapshot is corrupt');
  return snapshot;
}

/** Follows the chain from the head's base to its end. */
export class LogReader {
  readonly entries: Entry[] = [];
  readonly places: EntryPosition[] = [];
  readonly #head: Head;
  #at: ChainPoint;

  constructor(head: Head) {
    this.#head = head;
    this.#at = head.base;
  }

  /** The last entry that was taken. */
  get end(): ChainPoint {
    return this.#at;
  }

  /** False for a compacted entry that is not deleted yet. */
  take(key: Uint8Array, record: Uint8Array): boolean {
    const index = entryIndex(key);
    if (index !== undefined && index <= this.#head.base.index) return false;
    if (index === undefined || index > this.#head.last.index)
      throw new Damage(`an entry lies beyond the end of the log at index ${this.#head.last.index}`);
    const entry = decodeEntryRecord(record, this.#at.chain);
    if (entry?.index !== index || entry.index - entry.count !== this.#at.index) {
      throw new Damage(`the entry after index ${this.#at.index} is missing or corrupt`);
    }
    const { term, count, data } = entry;
    this.#at = { index, term, chain: checksumOf(record) };
    this.entries.push(entry);
    this.places.push({ ...this.#at, count, bytes: data.length });
    return true;
  }

  finish(): void {
    const { index, chain } = this.#head.last;
    if (this.#at.index !== index || this.#at.chain !== chain) {
      throw new Damage(`the log ends at index ${this.#at.index} but was written up to index ${index}`);
    }
  }
}

/** Checks every chunk of the current snapshot. Throws Damage. */
export function* checkSnapshot(
  engine: Pick<StorageEngine, 'readFile'>,
  id: SnapshotId,
  lengths: readonly number[],
  digest: number,
): Routine<void> {
  const chunks = new ChunkCheck();
  let offset = 0;
  for (const length of lengths) {
    const from = offset;
    chunks.take(yield* call<Uint8Array>((done) => engine.readFile(snapshotFile(id), from, length, done)));
    offset += length;
  }
  chunks.finish(digest);
}

/** Checks the chunks of a snapshot in order. */
export class ChunkCheck {
  #next = 0;
  #digest = 0;

  take(record: Uint8Array): Uint8Array {
    if (decodeChunk(this.#next, record) === undefined) this.#refuse(this.#next);
    this.#digest = chunkDigest(this.#digest, record);
    this.#next++;
    return record;
  }

  finish(digest: number): void {
    if (this.#digest !== digest) this.#refuse(this.#next);
  }

  #refuse(chunk: number): never {
    throw new Damage(`chunk ${chunk} of the current snapshot is missing or corrupt`);
  }
}
