import { AgingMap } from './aging-map.ts';

/** Deletions after which the entries move to a new list or table, or more if there are many entries. */
const minDeletions = 256;
/** Limit of the numbers between two keys of the list. Each takes a place in it. */
const maxSkipped = 3;
/** Of the whole numbers within this distance of one, at most some 1,500 share a chain in a table that holds them. */
const maxDistance = 2 ** 20;

interface Listed<K, V> {
  readonly key: K;
  value: V;
}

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
 * collections: a third of a busy client's time went into that. So this map starts from scratch now and then.
 *
 * Most keys come from a counter. While they rise in small steps, their entries are in a list and need no table.
 *
 * Clients choose some of the keys. V8 hashes numbers without a secret, so a client could put 65,000 into one chain.
 * Therefore only numbers that are close together are keys of the table themselves.
 */
export class TransientMap<K, V> {
  /** The entry at position `at` has the key `#firstKey + at`. All are older than those of the table. */
  #list: (Listed<K, V> | undefined)[] = [];
  #firstKey = 0;
  /** The list has no entry before this position. */
  #start = 0;
  #listed = 0;
  #map = new AgingMap<K | Alias<K>, V>();
  /** The number near which numbers need no alias. It is the one with which the table began. */
  #base: number | undefined;
  #aliases: Map<string, Alias<K>> | undefined;
  #deletions = 0;
  /** Iterations in progress. They would not notice changes of a new list or table. */
  #readers = 0;

  constructor(entries: Iterable<readonly [K, V]> = []) {
    for (const [key, value] of entries) this.set(key, value);
  }

  get size(): number {
    return this.#listed + this.#map.size;
  }

  /** The key that was added first. */
  get oldest(): K | undefined {
    if (this.#listed === 0) return keyOf<K | undefined>(this.#map.oldest);
    while (this.#list[this.#start] === undefined) this.#start++;
    return this.#list[this.#start]?.key;
  }

  get(key: K): V | undefined {
    const listed = this.#inList(key);
    return listed !== undefined || this.#map.size === 0 ? listed?.value : this.#map.get(this.#slotOf(key));
  }

  has(key: K): boolean {
    return this.#inList(key) !== undefined || (this.#map.size > 0 && this.#map.has(this.#slotOf(key)));
  }

  set(key: K, value: V): void {
    const listed = this.#inList(key);
    if (listed !== undefined) listed.value = value;
    else if (!this.#append(key, value)) this.#map.set(this.#slotFor(key), value);
  }

  delete(key: K): boolean {
    if (this.#inList(key) !== undefined) {
      this.#list[Number(key) - this.#firstKey] = undefined;
      this.#listed--;
    } else if (!this.#map.delete(this.#slotOf(key))) return false;
    else if (this.#isFar(key)) this.#aliases?.delete(nameOf(key));
    if (++this.#deletions > minDeletions + 8 * this.size && this.#readers === 0) this.#rebuild();
    return true;
  }

  clear(): void {
    this.#list = [];
    this.#start = this.#listed = 0;
    this.#map.clear();
    this.#aliases = undefined;
  }

  keys(): Generator<K, void, undefined> {
    return this.#read((key) => key);
  }

  values(): Generator<V, void, undefined> {
    return this.#read((_, value) => value);
  }

  [Symbol.iterator](): Generator<[K, V], void, undefined> {
    return this.#read((key, value) => [key, value]);
  }

  #inList(key: K): Listed<K, V> | undefined {
    const at = typeof key === 'number' && Number.isInteger(key) ? key - this.#firstKey : -1;
    return at >= 0 && at < this.#list.length ? this.#list[at] : undefined;
  }

  /** Adds a new entry to the list, if it belongs at its end. */
  #append(key: K, value: V): boolean {
    if (typeof key !== 'number' || !Number.isSafeInteger(key) || this.#map.size > 0 || this.#readers > 0) return false;
    if (this.#listed === 0) {
      this.#list = [];
      this.#firstKey = key;
      this.#start = 0;
    }
    const skipped = key - this.#firstKey - this.#list.length;
    if (skipped < 0 || skipped > maxSkipped) return false;
    for (let i = 0; i < skipped; i++) this.#list.push(undefined);
    this.#list.push({ key, value });
    this.#listed++;
    return true;
  }

  #rebuild(): void {
    const entries = [...this];
    this.clear();
    this.#deletions = 0;
    this.#map = new AgingMap();
    this.#base = undefined;
    for (const [key, value] of entries) this.set(key, value);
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

  *#read<T>(shown: (key: K, value: V) => T): Generator<T, void, undefined> {
    this.#readers++;
    try {
      for (let at = this.#start; at < this.#list.length; at++) {
        const listed = this.#list[at];
        if (listed !== undefined) yield shown(listed.key, listed.value);
      }
      for (const [slot, value] of this.#map) yield shown(keyOf(slot), value);
    } finally {
      this.#readers--;
    }
  }
}
