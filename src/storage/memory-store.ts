import { assert } from '../core/assert.ts';
import { copyBytes, equalBytes } from '../core/bytes.ts';
import type { LogIndex, Term } from '../core/ids.ts';
import type { Entry, HardState, SnapshotMeta } from '../raft/messages.ts';
import type { SnapshotReceived } from '../raft/ready.ts';
import type { Checkable, Done, CheckPace, RaftStore, SaveBatch, StoredState, VoteChange, VoteRecord, VoteStore } from './store.ts';
import { StoredLog } from './stored-log.ts';

/** The content of a disk. Stores can be opened from it any number of times. */
export interface DiskImage {
  /** Number of times that a store was opened on it. */
  readonly boot: number;
  readonly hardState: HardState;
  readonly entries: readonly Entry[];
  readonly compactedIndex: LogIndex;
  readonly compactedTerm: Term;
  readonly snapshot: { readonly meta: SnapshotMeta; readonly chunks: readonly Uint8Array[] } | undefined;
  readonly votes: readonly VoteRecord[];
}

/**
 * Runs a job later, never at once; the delay is the duration of a write. Jobs may run in any order, but writes still
 * end in the order they began. `bytes` is the size of its entries and chunks.
 */
type Schedule = (job: () => void, bytes?: number) => void;

interface Write {
  readonly apply: (disk: Disk) => void;
  readonly done: Done;
  readonly bytes?: number;
}

/** The durable content. */
class Disk {
  hardState: HardState;
  log: StoredLog<Entry>;
  snapshot: DiskImage['snapshot'];
  votes: DiskImage['votes'];
  logBytes = 0;

  constructor(image: DiskImage) {
    this.hardState = image.hardState;
    this.snapshot = image.snapshot;
    this.votes = image.votes;
    this.log = new StoredLog(image.compactedIndex, image.compactedTerm);
    for (const entry of image.entries) this.append(entry);
  }

  append(entry: Entry): void {
    this.log.append(entry);
    this.logBytes += entry.data.length;
  }

  forget(entries: readonly Entry[]): void {
    for (const entry of entries) this.logBytes -= entry.data.length;
  }
}

/** An empty disk. */
export const emptyDisk: DiskImage = {
  boot: 0,
  hardState: { currentTerm: 0, votedFor: undefined, commitIndex: 0, rejoining: 0 },
  entries: [],
  compactedIndex: 0,
  compactedTerm: 0,
  snapshot: undefined,
  votes: [],
};

/**
 * The store in memory, for tests and the simulator, with the same promises as the one on disk. It keeps durable data
 * and writes in flight apart, so that a crash loses what a crash may lose. It never calls `done` before the write is
 * durable, nor out of order, nor after a crash.
 */
export class MemoryStore implements RaftStore, VoteStore, Checkable {
  readonly #schedule: Schedule;
  readonly #disk: Disk;
  /** The state from which Raft starts. */
  readonly state: StoredState;
  /** 1 on a new disk, and one more at each opening. */
  readonly boot: number;
  /**
   * Writes that have begun and are not durable yet, oldest first. The driver has one in flight, and a background
   * snapshot and the votes one more each.
   */
  #inFlight: Write[] = [];
  #arriving: { readonly meta: SnapshotMeta; readonly chunks: Uint8Array[] } | undefined;
  #savingSnapshot = false;
  #nextError: Error | undefined;
  #failure: Error | undefined;
  #gone = false;

  constructor(image: DiskImage, schedule: Schedule) {
    this.#schedule = schedule;
    this.#disk = new Disk(image);
    this.state = storedState(image);
    this.boot = image.boot + 1;
  }

  get logBytes(): number {
    return this.#disk.logBytes;
  }

  /** Number of writes that are not durable yet. */
  get inFlight(): number {
    return this.#inFlight.length;
  }

  /** The durable content. Its entries are not copied, so read it at once and don't keep it. */
  get durable(): DiskImage {
    const { hardState, snapshot, log, votes } = this.#disk;
    return { boot: this.boot, hardState, entries: log.items, compactedIndex: log.baseIndex, compactedTerm: log.baseTerm, snapshot, votes };
  }

  save(batch: SaveBatch, done: Done): void {
    const chunk = batch.snapshotChunk;
    const data = chunk === undefined ? undefined : copyBytes(chunk.data);
    this.#write({
      apply: (disk) => {
        if (chunk !== undefined && data !== undefined) this.#receive(disk, chunk, data);
        if (batch.entries !== undefined) replaceSuffix(disk, batch.entries);
        if (batch.hardState !== undefined) disk.hardState = batch.hardState;
      },
      done,
      bytes: (batch.entries ?? []).reduce((sum, entry) => sum + entry.data.length, data?.length ?? 0),
    });
  }

  saveVotes(changes: readonly VoteChange[], done: Done): void {
    this.#write({ apply: (disk) => changeVotes(disk, changes), done });
  }

  saveSnapshot(meta: SnapshotMeta, chunks: Iterable<Uint8Array>, done: Done): void {
    assert(!this.#savingSnapshot, 'one local snapshot is written at a time');
    this.#savingSnapshot = true;
    const written: Uint8Array[] = [];
    const iterator = chunks[Symbol.iterator]();
    const finish: Done = (error) => {
      this.#savingSnapshot = false;
      done(error);
    };
    const next: Done = (error) => {
      if (error !== undefined) return finish(error);
      const chunk = iterator.next();
      if (chunk.done !== true) {
        const data = copyBytes(chunk.value);
        this.#write({ apply: () => written.push(data), done: next, bytes: data.length });
      } else {
        this.#write({ apply: (disk) => makeCurrent(disk, meta, written), done: finish });
      }
    };
    this.#write({ apply: () => undefined, done: next });
  }

  compact(index: LogIndex, term: Term, done: Done): void {
    this.#write({
      apply: (disk) => {
        if (index <= disk.log.baseIndex) return;
        assert(disk.snapshot !== undefined && disk.snapshot.meta.index >= index, 'only what a current snapshot covers is forgotten');
        disk.forget(disk.log.compact(index, term));
      },
      done,
    });
  }

  readChunk(
    index: LogIndex,
    chunk: number,
    done: (error: Error | undefined, data: Uint8Array | undefined, chunks: number | undefined) => void,
  ): void {
    this.#schedule(() => {
      if (this.#gone) return;
      const snapshot = this.#disk.snapshot;
      const data = snapshot?.meta.index === index ? snapshot.chunks[chunk] : undefined;
      done(undefined, data, data === undefined ? undefined : snapshot?.chunks.length);
    });
  }

  readEntries(...[range, done]: Parameters<RaftStore['readEntries']>): void {
    this.#schedule(() => {
      const entries = this.#disk.log.within(range, ({ data }) => data.length);
      if (!this.#gone) done(undefined, entries);
    });
  }

  touch(done: Done): void {
    done(undefined);
  }

  /** Memory holds no data at rest. */
  check(_pace: CheckPace, done: Done): void {
    this.#schedule(() => {
      if (!this.#gone) done(undefined);
    });
  }

  /** Makes everything in flight durable first. */
  close(): Promise<void> {
    while (this.#inFlight.length > 0 && this.#failure === undefined) this.#completeOldest();
    this.#gone = true;
    return Promise.resolve();
  }

  /** Makes the next write fail with `error`. The store then rejects all later ones. */
  failNextWrite(error: Error | undefined): void {
    this.#nextError = error;
  }

  /**
   * Simulates a power cut: no callback runs any more. The oldest `reached` writes in flight (or all, if they are fewer)
   * have reached the disk, each as a whole; the others are lost. A failed write counts as in flight, because its effect
   * on the disk is unknown.
   */
  crash(reached = 0): DiskImage {
    this.#gone = true;
    for (const write of this.#inFlight.splice(0, reached)) write.apply(this.#disk);
    this.#inFlight = [];
    const { durable } = this;
    return { ...durable, entries: durable.entries.slice() };
  }

  #write(write: Write): void {
    assert(!this.#gone, 'a closed store is not written');
    const failure = this.#failure;
    if (failure !== undefined) {
      this.#schedule(() => {
        if (!this.#gone) write.done(failure);
      });
      return;
    }
    this.#inFlight.push(write);
    this.#schedule(() => {
      if (!this.#gone) this.#completeOldest();
    }, write.bytes);
  }

  #completeOldest(): void {
    const write = this.#inFlight[0];
    if (write === undefined) return;
    if (this.#failure !== undefined) return;
    if (this.#nextError !== undefined) {
      this.#failure = this.#nextError;
      for (const { done } of this.#inFlight.slice()) done(this.#failure);
      return;
    }
    this.#inFlight.shift();
    write.apply(this.#disk);
    write.done(undefined);
  }

  #receive(disk: Disk, received: SnapshotReceived, data: Uint8Array): void {
    if (received.chunk === 0) this.#arriving = { meta: received.snapshot, chunks: [] };
    const arriving = this.#arriving;
    const isNext =
      arriving?.meta.index === received.snapshot.index &&
      arriving.meta.term === received.snapshot.term &&
      arriving.chunks.length === received.chunk;
    assert(isNext, 'the chunks of a snapshot arrive in order');
    arriving.chunks.push(data);
    if (received.chunk + 1 < received.chunks) return;
    this.#arriving = undefined;
    const { index, term } = received.snapshot;
    assert(index > disk.log.baseIndex, 'an arriving snapshot is newer than what the log has forgotten');
    makeCurrent(disk, received.snapshot, arriving.chunks);
    disk.forget(disk.log.restart(index, term));
  }
}

/** Makes a snapshot the current one, unless a newer one is. */
function makeCurrent(disk: Disk, meta: SnapshotMeta, chunks: readonly Uint8Array[]): void {
  if (disk.snapshot !== undefined && disk.snapshot.meta.index > meta.index) return;
  disk.snapshot = { meta, chunks };
}

function replaceSuffix(disk: Disk, entries: readonly Entry[]): void {
  const first = entries[0];
  if (first === undefined) return;
  disk.forget(disk.log.cutAfter(first.index - first.count));
  for (const entry of entries) disk.append(entry);
}

function changeVotes(disk: Disk, changes: readonly VoteChange[]): void {
  for (const { key, value } of changes) {
    const others = disk.votes.filter((record) => !equalBytes(record.key, key));
    disk.votes = value === undefined ? others : [...others, { key, value }];
  }
}

function storedState({ hardState, entries, compactedIndex, compactedTerm, snapshot }: DiskImage): StoredState {
  const held = snapshot === undefined ? undefined : { meta: snapshot.meta, chunks: snapshot.chunks.length };
  return { hardState, snapshot: held, entries, compactedIndex, compactedTerm };
}
