import { AgingMap } from './aging-map.ts';

/** Deletions after which the entries move to a new map, or more if there are many entries. */
const minDeletions = 1024;
/** Of the whole numbers within this distance of one, at most some 1,500 share a chain in a table that holds them. */
const maxDistance = 2 ** 20;

/** Stands for a number in the table. Its hash is random. */
class Alias<K> {
  readonly key: K;

  constructor(key: K) {
    this.key = key;
  }
}

const keyOf = <K>(slot: K | Alias<K>): K => (slot instanceof Alias ? slot.key : slot);
/** With a letter, because some releases of Node hash a text of digits like its number. */
const nameOf = (key: number): string => `n${key}`;
const baseOf = (key: unknown): number | undefined => (typeof key === 'number' ? key : undefined);

/**
 * A map for entries that come and go quickly, such as open requests. V8 rebuilds a plain map again and again, and each
 * table points to the next one. Once the first table is old, all later ones and their entries survive the cheap
 * collections: a third of a busy client's time went into that. So this map starts with a new table now and then.
 *
 * Clients choose some of the keys. V8 hashes numbers without a secret, so a client could put 65,000 into one chain.
 * Therefore only numbers that are close together are keys of the table themselves, as those of a counter are.
 */
export class TransientMap<K, V> {
  #map = new AgingMap<K | Alias<K>, V>();
  /** The number near which numbers need no alias. It is the one with which the table began. */
  #base: number | undefined;
  #aliases: Map<string, Alias<K>> | undefined;
  #deletions = 0;
  /** Iterations in progress. They would not notice changes of a new map. */
  #readers = 0;

  constructor(entries: Iterable<readonly [K, V]> = []) {
    for (const [key, value] of entries) this.set(key, value);
  }

  get size(): number {
    return this.#map.size;
  }

  /** The key that was added first. */
  get oldest(): K | undefined {
    return keyOf<K | undefined>(this.#map.oldest);
  }

  get(key: K): V | undefined {
    return this.#map.get(this.#slotOf(key));
  }

  has(key: K): boolean {
    return this.#map.has(this.#slotOf(key));
  }

  set(key: K, value: V): void {
    if (this.#deletions > minDeletions + 8 * this.#map.size && this.#readers === 0) {
      const before = this.#map;
      this.#deletions = 0;
      this.#map = new AgingMap();
      this.#aliases = undefined;
      this.#base = baseOf(key);
      for (const [slot, each] of before) this.#map.set(this.#slotFor(keyOf(slot)), each);
    }
    this.#map.set(this.#slotFor(key), value);
  }

  delete(key: K): boolean {
    if (!this.#map.delete(this.#slotOf(key))) return false;
    if (this.#isFar(key)) this.#aliases?.delete(nameOf(key));
    this.#deletions++;
    return true;
  }

  clear(): void {
    this.#map.clear();
    this.#aliases = undefined;
  }

  keys(): Generator<K, void, undefined> {
    return this.#read((map) => map.keys(), keyOf);
  }

  values(): Generator<V, void, undefined> {
    return this.#read(
      (map) => map.values(),
      (value) => value,
    );
  }

  [Symbol.iterator](): Generator<[K, V], void, undefined> {
    return this.#read(
      (map) => map.entries(),
      ([slot, value]): [K, V] => [keyOf(slot), value],
    );
  }

  #isFar(key: K): key is K & number {
    return typeof key === 'number' && !(Number.isInteger(key) && Math.abs(key - (this.#base ?? key)) < maxDistance);
  }

  /** The key's alias, or the key itself if it has none. */
  #slotOf(key: K): K | Alias<K> {
    return this.#isFar(key) ? (this.#aliases?.get(nameOf(key)) ?? key) : key;
  }

  /** The same for a key that is being set. */
  #slotFor(key: K): K | Alias<K> {
    this.#base ??= baseOf(key);
    if (!this.#isFar(key)) return key;
    const alias = this.#aliases?.get(nameOf(key)) ?? new Alias(key);
    (this.#aliases ??= new Map()).set(nameOf(key), alias);
    return alias;
  }

  *#read<S, T>(itemsOf: (map: Map<K | Alias<K>, V>) => Iterable<S>, shown: (item: S) => T): Generator<T, void, undefined> {
    this.#readers++;
    try {
      for (const item of itemsOf(this.#map)) yield shown(item);
    } finally {
      this.#readers--;
    }
  }
}
