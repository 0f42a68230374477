import { mkdir, readdir, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { codeOf } from '../core/errors.ts';
import type { Operation } from './engine.ts';
import { isThere } from './files.ts';
import type { HistoryEngine, HistoryFlaw, KeyRange } from './history-engine.ts';
import { answerWith, type Database, openLevel, reclaimRange } from './level-engine.ts';
import { openingError } from './level-store.ts';
import { checkList } from './leveldb-files.ts';
import { moveOut } from './moves.ts';
import { Damage } from './storage-error.ts';
import type { Done } from './store.ts';

/** The directory of the history, beside `store`. */
export const historyDirectory = 'history';

/**
 * LevelDB maps each open table into memory, where all that was read of it stays resident. These are the fewest and the
 * smallest tables that it allows: 64 of 1 MiB. The write buffer holds several flushes, so that fewer tables are
 * merged. One thread merges those of all databases, and the log's writes wait for it.
 */
const tuning = { maxOpenFiles: 74, maxFileSize: 2 ** 20, cacheSize: 2 ** 20, writeBufferSize: 16 * 2 ** 20 };

/** Copies the intact blocks of the damaged database at this path into the new one. It may be repeated. */
export type HistorySalvage = (path: string, signal: AbortSignal) => Promise<void>;

/** The history's own LevelDB. Nothing that happens to it concerns the log. */
export class LevelHistory implements HistoryEngine {
  readonly #dataDir: string;
  readonly #path: string;
  /** The place of a damaged database until its salvage has ended, so that a restart goes on with that. */
  readonly #salvagePath: string;
  readonly #salvage: HistorySalvage | undefined;
  readonly #closing = new AbortController();
  #db: Database | undefined;
  readonly #working = new Set<Promise<unknown>>();

  constructor(dataDir: string, salvage?: HistorySalvage) {
    this.#dataDir = dataDir;
    this.#path = join(dataDir, historyDirectory);
    this.#salvagePath = `${this.#path}.salvaging`;
    this.#salvage = salvage;
  }

  open(done: Done): void {
    this.#work(this.#open(), done);
  }

  moveAside(flaw: HistoryFlaw, done: Done): void {
    this.#work(this.#moveAside(flaw), done);
  }

  listAside(done: Parameters<HistoryEngine['listAside']>[0]): void {
    this.#work(readdir(this.#dataDir), (error, names = []) =>
      done(
        error,
        names.filter((name) => name.startsWith(`${historyDirectory}.damaged`)),
      ),
    );
  }

  write(operations: readonly Operation[], done: Done): void {
    this.#use((db) => db.batch([...operations], { sync: true }), done);
  }

  get(keys: readonly Uint8Array[], done: Parameters<HistoryEngine['get']>[1]): void {
    this.#use(
      (db) => db.getMany([...keys]),
      (error, values = []) => done(error, values),
    );
  }

  range([gte, lte]: KeyRange, done: Parameters<HistoryEngine['range']>[1]): void {
    this.#use(
      (db) => db.iterator({ gte, lte, highWaterMarkBytes: 2 ** 20 }).all(),
      (error, found = []) => done(error, found),
    );
  }

  reclaim([first, last]: KeyRange, done: Done): void {
    // A compaction keeps every value that a running read can see.
    const reads = Promise.allSettled(this.#working);
    this.#use((db) => reads.then(() => reclaimRange(db, first, last)), done);
  }

  /** Waits for the calls that have begun, and for those that their callbacks make. */
  async close(): Promise<void> {
    this.#closing.abort();
    while (this.#working.size > 0) await new Promise((resolve) => void Promise.allSettled(this.#working).then(() => setImmediate(resolve)));
    await this.#db?.close();
  }

  async #open(): Promise<void> {
    await this.#db?.close();
    // LevelDB would let all users read it.
    await mkdir(this.#path, { recursive: true, mode: 0o700 });
    const files = await readdir(this.#path);
    // In both cases LevelDB would delete the tables that it knows nothing of.
    if (!files.includes('CURRENT') && files.some((name) => /\.(ldb|log)$/.test(name))) throw new Damage('its file CURRENT is missing');
    await checkList(this.#path, files);
    if (this.#salvage !== undefined && (await isThere(this.#salvagePath))) {
      await this.#salvage(this.#salvagePath, this.#closing.signal);
      await rename(this.#salvagePath, await this.#freePathAside());
    }
    this.#db = await openLevel(this.#path, { createIfMissing: true, ...tuning });
  }

  async #moveAside(flaw: HistoryFlaw): Promise<void> {
    await this.#db?.close();
    const isSalvaging = await isThere(this.#salvagePath);
    if (isSalvaging && flaw === 'wrong') await rename(this.#salvagePath, await this.#freePathAside());
    await moveOut(this.#path, flaw === 'damaged' && !isSalvaging ? this.#salvagePath : await this.#freePathAside());
  }

  /** No earlier database is replaced, because it may be the only copy of its records. */
  async #freePathAside(): Promise<string> {
    for (let count = 1; ; count++) {
      const path = `${this.#path}.damaged${count === 1 ? '' : `.${count}`}`;
      if (!(await isThere(path))) return path;
    }
  }

  #use<T>(job: (db: Database) => Promise<T>, done: (error: Error | undefined, value?: T) => void): void {
    const db = this.#db;
    this.#work(db?.status === 'open' ? job(db) : Promise.reject(new Error(`${this.#path} is not open`)), done);
  }

  #work<T>(work: Promise<T>, done: (error: Error | undefined, value?: T) => void): void {
    this.#working.add(work);
    void answerWith(work, (error, value) => {
      this.#working.delete(work);
      const isDamage = codeOf(error) === 'EEXIST' || codeOf(openingError(this.#path, error)) === 'damaged';
      done(error !== undefined && isDamage ? new Damage(String(error.cause instanceof Error ? error.cause : error)) : error, value);
    });
  }
}
