import { ByteFieldWriter } from '../storage/bytes-cursor.ts';
import type { Operation } from '../storage/engine.ts';
import type { HistoryEngine, KeyedValue } from '../storage/history-engine.ts';
import { call, type Routine } from '../storage/routine.ts';
import { textHash } from '../tasks/text-hash.ts';
import { intactValue } from '../wire/history-block.ts';
import type { BlockHead } from './block-head.ts';
import { allKeysOf, deleting, historyKey, numberInKey, putting } from './keys.ts';
import type { HistoryLimits } from './limits.ts';

/** An entry has 32 bits: 26 of a hash, and the place of its block on the shelf. */
const placeBits = 6;
const printOf = (hash: number): number => hash >>> placeBits;

/**
 * Finds the blocks that may have a key, such as an id, with 4 bytes on the disk for each.
 *
 * A *shelf* is a row of blocks with consecutive numbers. Once it is full, it is *closed*: its hashes are sorted into
 * buckets and written. So the index has the same shape, however slowly the records came.
 *
 * It only saves reads. A block that it knows nothing of may have any key, and is indexed again.
 */
export class KeyIndex {
  readonly #engine: HistoryEngine;
  readonly #limits: HistoryLimits;
  #closed = new Set<number>();
  /** The hashes of the blocks on open shelves, by their numbers. */
  readonly #hashes = new Map<number, readonly number[]>();

  constructor(engine: HistoryEngine, limits: HistoryLimits) {
    this.#engine = engine;
    this.#limits = limits;
  }

  /** Returns the first number after the closed shelves. */
  *load(): Routine<number> {
    this.#closed = new Set((yield* this.#bucket(0)).keys());
    this.#hashes.clear();
    return [...this.#closed].reduce((next, shelf) => Math.max(next, (shelf + 1) * this.#limits.shelfBlocks), 0);
  }

  shelfOf(block: number): number {
    return Math.floor(block / this.#limits.shelfBlocks);
  }

  isClosed(block: number): boolean {
    return this.#closed.has(this.shelfOf(block));
  }

  isInMemory(block: number): boolean {
    return this.#hashes.has(block);
  }

  /** Notes keys of a block on an open shelf. The first call for a block must have all that it has so far. */
  add(block: number, keys: readonly string[]): void {
    this.#hashes.set(block, (this.#hashes.get(block) ?? []).concat(keys.map(textHash)));
  }

  /** Writes a shelf, all of whose blocks are in memory. */
  *close(shelf: number, write: (operations: readonly Operation[]) => Routine<void>): Routine<void> {
    const buckets = Array.from({ length: this.#limits.buckets }, () => new ByteFieldWriter());
    const blocks = [...this.#hashes].filter(([block]) => this.shelfOf(block) === shelf);
    for (const [block, hashes] of blocks)
      for (const hash of hashes) buckets[this.#bucketOf(hash)]?.u32((printOf(hash) << placeBits) | (block % this.#limits.shelfBlocks));
    yield* write(buckets.map((entries, bucket) => putting(historyKey('index', shelf, bucket), entries.finish())));
    this.#closed.add(shelf);
    for (const [block] of blocks) this.#hashes.delete(block);
  }

  /** Forgets the shelves that have none of these blocks, and returns their deletions. */
  keepOnly(heads: readonly BlockHead[]): readonly Operation[] {
    const used = new Set(heads.map(({ number }) => this.shelfOf(number)));
    const empty = [...this.#closed].filter((shelf) => !used.has(shelf));
    for (const shelf of empty) this.#closed.delete(shelf);
    for (const block of this.#hashes.keys()) if (!used.has(this.shelfOf(block))) this.#hashes.delete(block);
    return empty.flatMap((shelf) =>
      Array.from({ length: this.#limits.buckets }, (_, bucket) => deleting(historyKey('index', shelf, bucket))),
    );
  }

  /** Those of the blocks that may have one of the keys. */
  *choose(heads: readonly BlockHead[], keys: readonly string[]): Routine<readonly BlockHead[]> {
    const hashes = keys.map(textHash);
    // Copies, because a shelf may be closed while the buckets are read.
    const closed = new Set(this.#closed);
    const open = new Map(this.#hashes);
    const found = new Set<number>();
    for (const bucket of new Set(closed.size === 0 ? [] : hashes.map((hash) => this.#bucketOf(hash)))) {
      const prints = new Prints(hashes.filter((hash) => this.#bucketOf(hash) === bucket));
      const shelves = yield* this.#bucket(bucket);
      for (const shelf of closed) {
        const entries = shelves.get(shelf);
        if (entries === undefined) for (const set of [closed, this.#closed]) set.delete(shelf);
        else for (const place of prints.placesIn(entries)) found.add(shelf * this.#limits.shelfBlocks + place);
      }
    }
    const prints = new Prints(hashes);
    const mayHave = (block: number): boolean => !open.has(block) || prints.meets(open.get(block) ?? []);
    return heads.filter(({ number }) => (closed.has(this.shelfOf(number)) ? found.has(number) : mayHave(number)));
  }

  #bucketOf(hash: number): number {
    return Math.floor(hash / 2 ** 32) % this.#limits.buckets;
  }

  /** The intact entries of a bucket, by shelf. */
  *#bucket(bucket: number): Routine<ReadonlyMap<number, Uint8Array>> {
    const shelves = new Map<number, Uint8Array>();
    for (const [key, value] of yield* call<readonly KeyedValue[]>((done) => this.#engine.range(allKeysOf('index', bucket), done))) {
      const entries = intactValue(key, value);
      if (entries !== undefined) shelves.set(numberInKey(key), entries);
    }
    return shelves;
  }
}

/** The bits that entries have of some hashes. A lookup compares them with a hundred thousand others. */
class Prints {
  readonly #all: ReadonlySet<number>;
  /** With one key, these bounds decide, several times as fast as the set. */
  readonly #least: number;
  readonly #most: number;

  constructor(hashes: readonly number[]) {
    const sorted = hashes.map(printOf).toSorted((a, b) => a - b);
    this.#all = new Set(sorted);
    this.#least = sorted[0] ?? 0;
    this.#most = sorted.at(-1) ?? 0;
  }

  meets(hashes: readonly number[]): boolean {
    return hashes.some((hash) => this.#has(printOf(hash)));
  }

  placesIn(entries: Uint8Array): readonly number[] {
    const view = new DataView(entries.buffer, entries.byteOffset, entries.length);
    const places: number[] = [];
    for (let at = 0; at < entries.length; at += 4)
      if (this.#has(printOf(view.getUint32(at)))) places.push(view.getUint32(at) % 2 ** placeBits);
    return places;
  }

  #has(print: number): boolean {
    return (print - this.#least) >>> 0 <= this.#most - this.#least && this.#all.has(print);
  }
}
