import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { Level } from 'level';
import { assert } from '../core/assert.ts';
import { concatBytes, emptyBytes } from '../core/bytes.ts';
import type { Logger } from '../core/logger.ts';
import type { AppendOptions, Operation, SlotNumber, StorageEngine } from './engine.ts';
import { appendFile, readPart, readPartAtRest } from './files.ts';
import { type GuardFiles, readGuardFiles } from './guard-files.ts';
import { checkOpenDatabase } from './leveldb-files.ts';
import { Damage } from './storage-error.ts';
import type { CheckPace, Done } from './store.ts';

/** The type of `level` on Node. Its own types leave out what a browser's store lacks. */
export type Database = Level<Uint8Array, Uint8Array> & { compactRange(start: Uint8Array, end: Uint8Array): Promise<void> };

/** Bytes that LevelDB reads ahead during a scan. */
const readAheadBytes = 1024 * 1024;

/**
 * `level` copies the options for each operation and adds its fields. If they are all here already, V8 needs no new
 * hidden classes for that.
 */
const batchOptions = (sync: boolean) => ({ sync, type: '', key: '', value: '', keyEncoding: 'view', valueEncoding: 'view' });

/** The directory within the store that has a file for each snapshot. */
export const snapshotsDirectory = 'snapshots';

interface LevelParts {
  readonly directory: string;
  readonly db: Database;
  readonly guard: GuardFiles;
  readonly logger: Logger | undefined;
  /** Called when everything is closed. */
  readonly release: () => Promise<void>;
}

/** The engine on a real disk: LevelDB, and beside it the files of the guard and of the snapshots. */
export class LevelEngine implements StorageEngine {
  readonly #directory: string;
  readonly #db: Database;
  readonly #guard: GuardFiles;
  readonly #logger: Logger | undefined;
  readonly #release: () => Promise<void>;
  /** LevelDB frees space one range at a time. */
  #reclaiming: Promise<void> = Promise.resolve();
  /** Unfinished work on snapshot files. */
  readonly #working = new Set<Promise<unknown>>();
  #isClosing = false;

  constructor({ directory, db, guard, logger, release }: LevelParts) {
    this.#directory = directory;
    this.#db = db;
    this.#guard = guard;
    this.#logger = logger;
    this.#release = release;
  }

  write(operations: readonly Operation[], { sync }: { readonly sync: boolean }, done: Done): void {
    void answerWith(this.#db.batch([...operations], batchOptions(sync)), done);
  }

  writeSlot(slot: SlotNumber, parts: readonly Uint8Array[], done: Done): void {
    this.#guard.write(slot, parts, done);
  }

  get(key: Uint8Array, done: (error: Error | undefined, value: Uint8Array | undefined) => void): void {
    void answerWith(this.#db.get(key), done);
  }

  scan(take: (key: Uint8Array, value: Uint8Array) => void, done: Done): void {
    void answerWith(this.#scan(take), done);
  }

  readSlots(done: Parameters<StorageEngine['readSlots']>[0]): void {
    const read = this.#guard.sync().then(() => readGuardFiles(this.#directory));
    void answerWith(read, (error, slots) => done(error, slots ?? [undefined, undefined]));
  }

  appendFile(name: string, parts: readonly Uint8Array[], options: AppendOptions, done: Done): void {
    // A snapshot is complete. The two writes that follow it drop entries, which may have erased payloads.
    if (options.sync) this.#guard.wipeTails();
    this.#work(appendFile(this.#pathOf(name), parts, options), done);
  }

  readFile(name: string, offset: number, length: number, done: (error: Error | undefined, bytes: Uint8Array) => void): void {
    void answerWith(readPart(this.#pathOf(name), offset, length), (error, bytes = emptyBytes) => done(error, bytes));
  }

  readAtRest(name: string, offset: number, length: number, done: (error: Error | undefined, bytes: Uint8Array) => void): void {
    void answerWith(readPartAtRest(this.#pathOf(name), offset, length), (error, bytes = emptyBytes) => done(error, bytes));
  }

  checkDatabase(pace: CheckPace, done: Done): void {
    const rest = (bytes: number): Promise<void> => new Promise((resolve) => pace(bytes, resolve));
    void answerWith(this.#checkDatabase(rest), done);
  }

  listFiles(done: (error: Error | undefined, names: readonly string[]) => void): void {
    // A mount has a directory `lost+found`.
    const found = readdir(this.#pathOf(''), { withFileTypes: true });
    const files = found.then((all) => all.filter((each) => !each.isDirectory()).map(({ name }) => name));
    void answerWith(files, (error, names = []) => done(error, names));
  }

  removeFile(name: string, done: Done): void {
    this.#work(rm(this.#pathOf(name), { force: true }), done);
  }

  /** Otherwise LevelDB may keep deleted data until something is written near it. */
  reclaim(first: Uint8Array, last: Uint8Array): void {
    this.#reclaiming = this.#reclaiming
      .then(() => (this.#isClosing ? undefined : reclaimRange(this.#db, first, last)))
      .catch((error: unknown) => this.#logger?.warn({ error }, 'the database could not free disk space'));
  }

  defer(job: () => void): void {
    queueMicrotask(job);
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    await Promise.allSettled(this.#working);
    await this.#reclaiming;
    await this.#db.close();
    await this.#guard.close();
    await this.#release();
  }

  async #checkDatabase(rest: (bytes: number) => Promise<void>): Promise<void> {
    // A start goes on without one of them.
    if ((await readGuardFiles(this.#directory)).every((slot) => slot === undefined)) throw new Damage('the guard files are missing');
    const repaired = await checkOpenDatabase(join(this.#directory, 'db'), rest);
    if (repaired !== undefined)
      this.#logger?.error({ err: repaired }, 'the disk has lost data, which was still in memory and was written again: check the disk');
  }

  #pathOf(name: string): string {
    return join(this.#directory, snapshotsDirectory, name);
  }

  #work(work: Promise<void>, done: Done): void {
    this.#working.add(work);
    void answerWith(work, (error) => {
      this.#working.delete(work);
      done(error);
    });
  }

  async #scan(take: (key: Uint8Array, value: Uint8Array) => void): Promise<void> {
    for await (const [key, value] of this.#db.iterator({ fillCache: false, highWaterMarkBytes: readAheadBytes })) take(key, value);
  }
}

/**
 * Calls back outside of the promise. An exception in the callback then ends the process and isn't mistaken for a disk
 * error.
 */
export async function answerWith<T>(promise: Promise<T>, done: (error: Error | undefined, value?: T) => void): Promise<void> {
  try {
    const value = await promise;
    queueMicrotask(() => done(undefined, value));
  } catch (error) {
    queueMicrotask(() => done(error instanceof Error ? error : new Error(String(error), { cause: error })));
  }
}

/**
 * Removes what was replaced or deleted between two keys from the files.
 *
 * LevelDB writes a value and its deletion into one table if both were still in memory. If that table lands on the
 * deepest level, no compaction rewrites it until a newer one overlaps it. So the second round has such a table. It
 * deletes a key just outside each end of the range, of a length that no real key has.
 */
export async function reclaimRange(db: Database, first: Uint8Array, last: Uint8Array): Promise<void> {
  const stem = first.subarray(0, -1);
  const byte = first.at(-1) ?? 0;
  const outside = [byte === 0 ? stem : concatBytes([stem, Uint8Array.of(byte - 1, 0)]), concatBytes([last, Uint8Array.of(0)])];
  await db.compactRange(first, last);
  await db.batch(outside.map((key) => ({ type: 'del', key })));
  await db.compactRange(first, last);
}

/** Opens a database with the store's settings, and checks nothing. */
export async function openLevel(path: string, options: { readonly createIfMissing: boolean }): Promise<Database> {
  // Not compressed: log data is short-lived and hardly worth the time. A sync of the log waits while LevelDB syncs a
  // full write buffer: some 25 ms with the default of 4 MB.
  const tuning = { compression: false, writeBufferSize: 1024 * 1024 };
  const db = new Level<Uint8Array, Uint8Array>(path, { keyEncoding: 'view', valueEncoding: 'view', ...tuning, ...options });
  assert(isLevelDb(db), 'on Node level is LevelDB');
  await db.open();
  return db;
}

const isLevelDb = (db: Level<Uint8Array, Uint8Array>): db is Database => 'compactRange' in db;
