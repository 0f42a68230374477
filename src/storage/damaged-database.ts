import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { BoundedMap } from '../core/bounded-map.ts';
import { copyBytes } from '../core/bytes.ts';
import { changesInFile } from './leveldb-salvage.ts';

/** A put or a deletion that is intact. The changes of one write have consecutive sequence numbers. */
export interface IntactChange {
  readonly key: Uint8Array;
  readonly sequence: number;
  readonly file: string;
}

const maxFilesInMemory = 4;

/** Reads a damaged LevelDB that is too large for memory. It holds all keys, and the values of a few files. */
export class DamagedDatabase {
  /** The size of its values. */
  bytes = 0;
  readonly #bySequence = new Map<number, IntactChange>();
  readonly #values = new BoundedMap<string, ReadonlyMap<number, Uint8Array | undefined>>(maxFilesInMemory);

  static async read(path: string, signal: AbortSignal): Promise<DamagedDatabase> {
    const database = new DamagedDatabase();
    const names = (await stat(path)).isDirectory() ? await readdir(path) : [];
    for (const file of names.filter((name) => /\.(ldb|log)$/.test(name)).map((name) => join(path, name))) {
      signal.throwIfAborted();
      for (const { key, sequence, value } of await changesInFile(file)) {
        database.#bySequence.set(sequence, { key: copyBytes(key), sequence, file });
        database.bytes += value?.length ?? 0;
      }
    }
    return database;
  }

  newestFirst(): readonly IntactChange[] {
    return [...this.#bySequence.values()].toSorted((a, b) => b.sequence - a.sequence);
  }

  /** The value that the change with this number has put under this key; undefined if it is lost, or did otherwise. */
  async valueAt(sequence: number, key: Uint8Array): Promise<Uint8Array | undefined> {
    const change = this.#bySequence.get(sequence);
    if (change === undefined || Buffer.compare(change.key, key) !== 0) return undefined;
    const values =
      this.#values.get(change.file) ?? new Map(Array.from(await changesInFile(change.file), (each) => [each.sequence, each.value]));
    this.#values.set(change.file, values);
    return values.get(sequence);
  }
}
