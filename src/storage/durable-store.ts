import { assert } from '../core/assert.ts';
import { isDiskFull } from '../core/errors.ts';
import type { LogIndex, Term } from '../core/ids.ts';
import type { Entry, SnapshotMeta } from '../raft/messages.ts';
import type { SnapshotReceived } from '../raft/ready.ts';
import type { StorageEngine, Operation } from './engine.ts';
import { encodeSlot, slotOf } from './guard.ts';
import { entryKey, headKey, snapshotFile, type SnapshotId, snapshotKey, voteKey } from './keys.ts';
import {
  checksumOf,
  chunkDigest,
  decodeChunk,
  decodeEntryRecord,
  encodeChunk,
  encodeEntryRecord,
  encodeHead,
  encodeSnapshot,
  encodeVote,
  type Head,
  type VoteLedger,
} from './records.ts';
import { checkSnapshot, type EntryPosition, type Recovered } from './recovery.ts';
import { runRoutine } from './routine.ts';
import { Damage, damaged, StorageError } from './storage-error.ts';
import type { Checkable, Done, RaftStore, SaveBatch, VoteChange, VoteStore } from './store.ts';
import { StoredLog } from './stored-log.ts';

/**
 * Limit of writes that wait for the one in flight. The driver has at most a save, a compaction and the end of a
 * snapshot, and the votes have one more. A longer queue is a bug.
 */
const maxWaitingWrites = 256;
/**
 * A local snapshot is encoded and written in pieces of about this size, so that no other work waits for more than one
 * of them.
 */
const snapshotPieceBytes = 512 * 1024;
/**
 * A snapshot is synced each time it has grown by this much. With a single sync at its end, the log's would wait for a
 * gigabyte.
 */
const snapshotSyncBytes = 8 * 1024 * 1024;
/** Keys deleted in one write, for the same reason. */
const discardedKeys = 1000;

/** A change to write, together with all others that wait. */
interface Job {
  readonly add: (draft: Draft) => void;
  readonly done: Done;
}

/** A snapshot that is being written, in a file of its own. */
interface Staging {
  readonly id: SnapshotId;
  readonly meta: SnapshotMeta;
  readonly lengths: number[];
  digest: number;
  unsyncedBytes: number;
}

/** One write, while it is put together. */
interface Draft {
  head: Head;
  readonly operations: Operation[];
  /** Entries that are obsolete once the write is durable. They may be too many to make all their keys at once. */
  readonly garbage: LogIndex[];
  /** Snapshots that are replaced once the write is durable. */
  readonly replaced: SnapshotId[];
}

/** The current snapshot. */
interface Current {
  readonly id: SnapshotId;
  readonly index: LogIndex;
  readonly lengths: readonly number[];
  readonly digest: number;
}

/**
 * Stable storage on an engine, for Raft and for the votes.
 *
 * Writes run one after the other: all changes that wait for the write in flight become the next one. Each write carries
 * a new head and goes to the database and to the guard at the same time. It is done when both have synced it. Snapshots
 * are written meanwhile, to files of their own.
 *
 * After the first error nothing is written any more, because the state of the disk after a failed sync is unknown.
 */
export class DurableStore implements RaftStore, VoteStore, Checkable {
  readonly #directory: string;
  readonly #engine: StorageEngine;
  readonly #log: StoredLog<EntryPosition>;
  readonly #votes: VoteLedger;
  #head: Head;
  #headChecksum: number;
  #snapshot: Current | undefined;
  #logBytes = 0;
  #stagings = 0;
  #arriving: Staging | undefined;
  #isSavingSnapshot = false;
  #waiting: Job[] = [];
  #isWriting = false;
  #failure: Error | undefined;
  /** True once a read has found damage in the database. */
  #isDamaged = false;
  #isClosing = false;

  constructor(directory: string, engine: StorageEngine, { head, headChecksum, snapshot, places, ledger }: Recovered) {
    this.#directory = directory;
    this.#engine = engine;
    this.#head = head;
    this.#headChecksum = headChecksum;
    this.#votes = ledger;
    if (head.snapshot !== undefined && snapshot?.lengths !== undefined) {
      const { meta, lengths, digest } = snapshot;
      this.#snapshot = { id: head.snapshot.id, index: meta.index, lengths, digest };
    }
    this.#log = new StoredLog(head.base.index, head.base.term);
    for (const place of places) this.#append(place);
  }

  get logBytes(): number {
    return this.#logBytes;
  }

  save({ hardState, entries = [], snapshotChunk }: SaveBatch, done: Done): void {
    const add = (draft: Draft): void => {
      this.#replaceSuffix(entries, draft);
      if (hardState !== undefined) draft.head = { ...draft.head, hardState };
    };
    if (snapshotChunk === undefined) return this.#enqueue(add, done);
    const staging = this.#receive(snapshotChunk);
    const isLast = snapshotChunk.chunk + 1 === snapshotChunk.chunks;
    return this.#writeChunks(staging, [snapshotChunk.data], isLast, (error) => {
      if (error !== undefined) return done(error);
      return this.#enqueue((draft) => {
        // Raft takes voters and chain from the last chunk. A dishonest leader may name others in the first.
        if (isLast) this.#install({ ...staging, meta: snapshotChunk.snapshot }, draft);
        add(draft);
      }, done);
    });
  }

  saveVotes(changes: readonly VoteChange[], done: Done): void {
    this.#enqueue(({ operations }) => {
      for (const { key, value } of changes) {
        operations.push(
          value === undefined ? { type: 'del', key: voteKey(key) } : { type: 'put', key: voteKey(key), value: encodeVote(key, value) },
        );
      }
    }, done);
  }

  saveSnapshot(meta: SnapshotMeta, chunks: Iterable<Uint8Array>, done: Done): void {
    assert(!this.#isSavingSnapshot, 'one local snapshot is written at a time');
    this.#isSavingSnapshot = true;
    const staging = this.#stage(meta);
    const iterator = chunks[Symbol.iterator]();
    const finish: Done = (error) => {
      this.#isSavingSnapshot = false;
      done(error);
    };
    const step: Done = (error) => {
      if (error !== undefined) {
        this.#removeFile(staging.id);
        return finish(error);
      }
      const { piece, isLast } = nextPiece(iterator);
      const next: Done = isLast ? (failure) => (failure === undefined ? this.#enqueue(add, finish) : step(failure)) : step;
      return this.#writeChunks(staging, piece, isLast, next);
    };
    const add = (draft: Draft): void => {
      // A newer one may have arrived from the leader meanwhile.
      if (this.#snapshot !== undefined && this.#snapshot.index > meta.index) draft.replaced.push(staging.id);
      else this.#makeCurrent(staging, draft);
      // Another leader has sent the log in place of a snapshot that was arriving.
      if (this.#arriving === undefined || this.#arriving.meta.index > meta.index) return;
      draft.replaced.push(this.#arriving.id);
      this.#arriving = undefined;
    };
    step(undefined);
  }

  compact(index: LogIndex, term: Term, done: Done): void {
    this.#enqueue((draft) => {
      // A snapshot that arrived meanwhile has discarded more.
      if (index <= draft.head.base.index) return;
      assert(this.#snapshot !== undefined && this.#snapshot.index >= index, 'only what a current snapshot covers is forgotten');
      const chain = this.#log.endingAt(index)?.chain ?? 0;
      const removed = this.#log.compact(index, term);
      this.#forget(removed);
      for (const place of removed) draft.garbage.push(place.index);
      draft.head = { ...draft.head, base: { index, term, chain } };
    }, done);
  }

  readChunk(
    index: LogIndex,
    chunk: number,
    done: (error: Error | undefined, data: Uint8Array | undefined, chunks: number | undefined) => void,
  ): void {
    const snapshot = this.#snapshot;
    const length = snapshot?.lengths[chunk];
    if (snapshot === undefined || snapshot.index !== index || length === undefined) {
      this.#engine.defer(() => done(undefined, undefined, undefined));
      return;
    }
    this.#engine.readFile(snapshotFile(snapshot.id), offsetOf(snapshot.lengths, chunk), length, (error, record) => {
      if (error !== undefined) return done(this.#storageError('a read from', error), undefined, undefined);
      const data = decodeChunk(chunk, record);
      const isReplaced = this.#snapshot !== snapshot;
      if (data === undefined && !isReplaced) {
        const found = `chunk ${chunk} of the snapshot at index ${index} is missing or changed`;
        return done(damaged(this.#directory, found), undefined, undefined);
      }
      done(undefined, data, data === undefined ? undefined : snapshot.lengths.length);
    });
  }

  readEntries(...[range, done]: Parameters<RaftStore['readEntries']>): void {
    const places = this.#log.within(range, ({ bytes }) => bytes);
    if (places.length === 0) return this.#engine.defer(() => done(undefined, []));
    const before = this.#log.endingAt(range.after) ?? this.#head.base;
    const entries: Entry[] = [];
    let left = places.length;
    let failure: Error | undefined;
    for (const [at, { index, chain }] of places.entries())
      this.#engine.get(entryKey(index), (error, record) => {
        const entry = record && checksumOf(record) === chain ? decodeEntryRecord(record, (places[at - 1] ?? before).chain) : undefined;
        if (entry === undefined) failure ??= error ?? new Damage(`entry ${index} is missing or changed`);
        else entries[at] = entry;
        if (--left > 0) return;
        if (failure === undefined) return done(undefined, entries);
        // A compaction may have deleted them meanwhile.
        if (range.after < this.#log.baseIndex) return done(undefined, []);
        this.#isDamaged ||= failure instanceof Damage;
        done(this.#storageError('a read from', failure), []);
      });
    return undefined;
  }

  touch(done: Done): void {
    this.#enqueue((draft) => (draft.head = { ...draft.head }), done);
  }

  check(...[pace, done]: Parameters<Checkable['check']>): void {
    const engine = this.#engine;
    const end = (error: unknown, damagedSnapshot?: LogIndex): void =>
      error instanceof Error ? done(this.#storageError('a read from', error), damagedSnapshot) : done(undefined);
    const slowly: Pick<StorageEngine, 'readFile'> = {
      readFile: (name, offset, length, take) =>
        engine.readAtRest(name, offset, length, (error, bytes) => pace(length, () => take(error, bytes))),
    };
    engine.checkDatabase(pace, (error) => {
      this.#isDamaged ||= error instanceof Damage;
      const snapshot = this.#snapshot;
      if (error !== undefined || snapshot === undefined) return end(error);
      // A newer snapshot may have replaced it meanwhile. The next check reads that one.
      return runRoutine(checkSnapshot(slowly, snapshot.id, snapshot.lengths, snapshot.digest), (outcome) =>
        end(this.#snapshot === snapshot ? outcome.error : undefined, snapshot.index),
      );
    });
  }

  /** Finishes the writes that have begun and abandons an unfinished snapshot. */
  close(): Promise<void> {
    if (this.#isClosing) return Promise.resolve();
    const drained = new Promise<void>((resolve) => {
      this.#enqueue(
        () => undefined,
        () => resolve(),
      );
    });
    this.#isClosing = true;
    return drained.then(() => this.#engine.close());
  }

  #enqueue(add: Job['add'], done: Done): void {
    assert(!this.#isClosing, 'a closed store is not written');
    assert(this.#waiting.length < maxWaitingWrites, 'the driver waits for its writes');
    this.#waiting.push({ add, done });
    if (!this.#isWriting) this.#writeNext();
  }

  /** Combines all waiting changes into one write. */
  #writeNext(): void {
    const jobs = this.#waiting;
    this.#waiting = [];
    this.#isWriting = jobs.length > 0;
    if (!this.#isWriting) return;
    const ended: Done = (error) => {
      if (error !== undefined) this.#fail(error);
      const failure = this.#failure;
      // Starts the next write before running the callbacks, so that the disk never idles.
      this.#writeNext();
      for (const { done } of jobs) done(failure);
    };
    if (this.#failure !== undefined) return this.#engine.defer(() => ended(undefined));
    const draft: Draft = { head: this.#head, operations: [], garbage: [], replaced: [] };
    for (const { add } of jobs) add(draft);
    if (draft.head === this.#head && draft.operations.length === 0) {
      this.#clean(draft);
      return this.#engine.defer(() => ended(undefined));
    }
    return this.#writeAndSync(draft, ended);
  }

  /** The only way to change the stored state. */
  #writeAndSync(draft: Draft, ended: Done): void {
    const { operations } = draft;
    const previous = this.#headChecksum;
    const last = this.#log.last ?? draft.head.base;
    for (const operation of operations) this.#votes.note(operation);
    const next: Head = {
      ...draft.head,
      sequence: this.#head.sequence + 1,
      previous,
      last: { index: last.index, term: last.term, chain: last.chain },
      votes: this.#votes.total,
    };
    const value = encodeHead(next);
    this.#head = next;
    this.#headChecksum = checksumOf(value);
    operations.push({ type: 'put', key: headKey, value });
    let copies = 0;
    let failure: Error | undefined;
    const onCopy: Done = (error) => {
      failure ??= error;
      if (++copies < 2) return;
      if (failure === undefined) this.#clean(draft);
      ended(failure);
    };
    this.#engine.write(operations, { sync: true }, onCopy);
    const slot = { sequence: next.sequence, previous, head: this.#headChecksum, operations };
    this.#engine.writeSlot(slotOf(slot.sequence), encodeSlot(slot), onCopy);
  }

  #replaceSuffix(entries: readonly Entry[], draft: Draft): void {
    const first = entries[0];
    if (first === undefined) return;
    const removed = this.#log.cutAfter(first.index - first.count);
    this.#forget(removed);
    // Deleted in the same batch: an old entry that reappeared after a crash would lie among the new ones.
    for (const place of removed) draft.operations.push({ type: 'del', key: entryKey(place.index) });
    for (const entry of entries) {
      const value = encodeEntryRecord(entry, this.#log.last?.chain ?? draft.head.base.chain);
      draft.operations.push({ type: 'put', key: entryKey(entry.index), value });
      this.#append({ index: entry.index, term: entry.term, count: entry.count, bytes: entry.data.length, chain: checksumOf(value) });
    }
  }

  #receive(received: SnapshotReceived): Staging {
    const { index, term } = received.snapshot;
    if (received.chunk === 0) {
      if (this.#arriving !== undefined) this.#removeFile(this.#arriving.id);
      this.#arriving = this.#stage(received.snapshot);
    }
    const staging = this.#arriving;
    const isNext = staging?.meta.index === index && staging.meta.term === term && staging.lengths.length === received.chunk;
    assert(isNext, 'the chunks of a snapshot arrive in order');
    return staging;
  }

  /** Replaces the log, which is older than the snapshot or conflicts with it (§7). */
  #install(staging: Staging, draft: Draft): void {
    const { index, term } = staging.meta;
    assert(index > draft.head.base.index, 'an arriving snapshot is newer than what the log has forgotten');
    this.#arriving = undefined;
    this.#makeCurrent(staging, draft);
    const removed = this.#log.restart(index, term);
    this.#forget(removed);
    for (const place of removed) {
      if (place.index > index) draft.operations.push({ type: 'del', key: entryKey(place.index) });
      else draft.garbage.push(place.index);
    }
    draft.head = { ...draft.head, base: { index, term, chain: 0 } };
  }

  /** Makes a staged snapshot the current one. Its file must be durable. */
  #makeCurrent({ id, meta, lengths, digest }: Staging, draft: Draft): void {
    if (this.#snapshot !== undefined) {
      draft.replaced.push(this.#snapshot.id);
      draft.operations.push({ type: 'del', key: snapshotKey(this.#snapshot.id) });
    }
    const value = encodeSnapshot({ meta, chunks: lengths.length, digest, lengths });
    draft.operations.push({ type: 'put', key: snapshotKey(id), value });
    draft.head = { ...draft.head, snapshot: { id, checksum: checksumOf(value) } };
    this.#snapshot = { id, index: meta.index, lengths, digest };
  }

  #stage(meta: SnapshotMeta): Staging {
    return { id: { boot: this.#head.boot, number: this.#stagings++ }, meta, lengths: [], digest: 0, unsyncedBytes: 0 };
  }

  /** Appends chunks to a snapshot's file. The last ones make the whole file durable. */
  #writeChunks(staging: Staging, chunks: readonly Uint8Array[], isLast: boolean, done: Done): void {
    const records = chunks.map((data) => {
      const record = encodeChunk(staging.lengths.length, data);
      staging.lengths.push(record.length);
      staging.digest = chunkDigest(staging.digest, record);
      staging.unsyncedBytes += record.length;
      return record;
    });
    const sync = isLast || staging.unsyncedBytes >= snapshotSyncBytes;
    if (sync) staging.unsyncedBytes = 0;
    // A node whose log finds no space ends. Without a snapshot that arrives it can't go on either.
    const canWait = staging !== this.#arriving;
    this.#engine.appendFile(snapshotFile(staging.id), records, { sync, canWait }, (error) => {
      if (isDiskFull(error)) {
        const full = new StorageError('full', `the disk has no space left for a snapshot in ${this.#directory}`, { cause: error });
        // The next start would need room before it deletes the file.
        return canWait ? done(full) : this.#engine.removeFile(snapshotFile(staging.id), () => done(full));
      }
      if (error !== undefined) this.#fail(error);
      if (this.#failure === undefined && !this.#isClosing) return done(undefined);
      return done(this.#failure ?? new StorageError('io', 'the store was closed before the snapshot was written'));
    });
  }

  /** Deletes what a durable write has made obsolete. After a crash the next start deletes the rest. */
  #clean({ garbage, replaced }: Draft): void {
    for (const id of replaced) this.#removeFile(id);
    const first = garbage[0];
    const last = garbage.at(-1);
    if (first === undefined || last === undefined) return;
    const step = (from: number): void => {
      // Deleting makes the database merge its tables, and a damaged one may end the process.
      if (this.#isClosing || this.#isDamaged || this.#failure !== undefined) return;
      // Otherwise the database may keep deleted data until something is written near it.
      if (from >= garbage.length) return this.#engine.reclaim(entryKey(first), entryKey(last));
      const some = garbage.slice(from, from + discardedKeys).map((index): Operation => ({ type: 'del', key: entryKey(index) }));
      // Not synced: if a crash brings keys back, the next start deletes them.
      this.#engine.write(some, { sync: false }, (error) => {
        if (error !== undefined) this.#fail(error);
        step(from + discardedKeys);
      });
    };
    step(0);
  }

  /** A file that can't be deleted now is deleted at the next start. */
  #removeFile(id: SnapshotId): void {
    this.#engine.removeFile(snapshotFile(id), () => undefined);
  }

  #append(place: EntryPosition): void {
    this.#log.append(place);
    this.#logBytes += place.bytes;
  }

  #forget(places: readonly EntryPosition[]): void {
    for (const place of places) this.#logBytes -= place.bytes;
  }

  #fail(error: Error): void {
    this.#failure ??= this.#storageError('a write to', error);
  }

  #storageError(what: string, error: Error): StorageError {
    if (error instanceof StorageError) return error;
    if (error instanceof Damage) return damaged(this.#directory, error.message, error);
    const mend = /too many open files/i.test(error.message) ? 'let the process open more files (`ulimit -n`)' : 'free or repair the disk';
    const detail = `${what} the data directory ${this.#directory} failed (${error.message}): ${mend}, then start the node again.`;
    return new StorageError('io', detail, { cause: error });
  }
}

function nextPiece(iterator: Iterator<Uint8Array>): { readonly piece: readonly Uint8Array[]; readonly isLast: boolean } {
  const piece: Uint8Array[] = [];
  for (let bytes = 0; bytes < snapshotPieceBytes;) {
    const next = iterator.next();
    if (next.done === true) return { piece, isLast: true };
    piece.push(next.value);
    bytes += next.value.length;
  }
  return { piece, isLast: false };
}

const offsetOf = (lengths: readonly number[], chunk: number): number => lengths.slice(0, chunk).reduce((sum, length) => sum + length, 0);
