import { defined } from '../core/assert.ts';
import { type Failure, failure } from '../core/errors.ts';
import type { LogIndex } from '../core/ids.ts';
import { sessionPrefix } from '../core/reserved-names.ts';
import { SteadyMap } from '../core/steady-map.ts';
import { CopyOnWriteViews, type Frozen } from '../registry/copy-on-write-views.ts';
import { SortedList } from '../registry/sorted-list.ts';

/** A key with its current value. Immutable: a write creates a new entry. */
export interface KeyEntry {
  readonly key: string;
  readonly value: string;
  /** Index of the entry that wrote it. */
  readonly version: LogIndex;
  /** The leader deletes it once it was neither written nor renewed for this long. */
  readonly ttlMs?: number;
}

/** Why a renewal that names a version is refused. A key that doesn't exist is no mismatch: it is `not_found`. */
export const touchMismatch = (found: Pick<KeyEntry, 'version'> | undefined, ifVersion: LogIndex | undefined): Failure | undefined =>
  found === undefined || ifVersion === undefined || found.version === ifVersion
    ? undefined
    : failure('version_mismatch', `the key is at version ${found.version}`, { version: found.version });

/**
 * The keys, by name and in order of UTF-16 code units. A write to an existing key costs one map operation. A new or
 * deleted key also changes the ordered list. `apply` limits the number of keys and their size.
 */
export class KeyValue {
  readonly #entries = new SteadyMap<string, KeyEntry>();
  readonly #order = new SortedList<string>((a, b) => (a < b ? -1 : a > b ? 1 : 0));
  readonly #copyOnWrite = new CopyOnWriteViews<string, KeyEntry>();
  readonly #expiring = new SteadyMap<string, true>();
  #text = 0;
  #keyText = 0;
  #sessions = 0;

  get size(): number {
    return this.#entries.size;
  }

  /** The number of keys that are sessions of applications. */
  get sessions(): number {
    return this.#sessions;
  }

  /** Total length of keys and values in UTF-16 code units. */
  get text(): number {
    return this.#text;
  }

  /** Approximate memory besides `text`. A key that is deleted and set again may be held three times. */
  get memory(): number {
    return 200 * this.size + 60 * this.#expiring.size + 2 * this.#keyText;
  }

  /** The keys with a time to live, in an order that differs between nodes. */
  get expiring(): Pick<SteadyMap<string, true>, 'size' | 'keys'> {
    return this.#expiring;
  }

  get(key: string): KeyEntry | undefined {
    return this.#entries.get(key);
  }

  /** At most `limit` entries whose keys start with `prefix`, in order, after `afterKey`. */
  list(prefix: string, afterKey: string | undefined, limit: number): KeyEntry[] {
    const page: KeyEntry[] = [];
    for (const key of this.names(prefix, (each) => afterKey !== undefined && each <= afterKey)) {
      if (page.length >= limit) break;
      page.push(this.#entry(key));
    }
    return page;
  }

  /** The keys that start with `prefix`, in order, without the first ones for which `isPassed` holds. */
  *names(prefix: string, isPassed: (key: string) => boolean): Generator<string, void, undefined> {
    for (const key of this.#order.from((each) => each < prefix || isPassed(each))) {
      // Keys with a common prefix are adjacent, and the prefix itself comes first.
      if (!key.startsWith(prefix)) return;
      yield key;
    }
  }

  /** All entries, in order. */
  *[Symbol.iterator](): Generator<KeyEntry, void, undefined> {
    for (const key of this.#order) yield this.#entry(key);
  }

  /** The entries at this moment, in order. The view doesn't change until it is released. */
  freeze(): Frozen<KeyEntry> {
    return this.#copyOnWrite.freeze(this.#order.freeze(), (key) => this.#entry(key));
  }

  #entry(key: string): KeyEntry {
    return defined(this.#entries.get(key), 'a key in the order has its entry');
  }

  /** Only for `apply`. */
  put(name: string, value: string, version: LogIndex, ttlMs?: number): void {
    const before = this.#entries.get(name);
    // The same text, so that it is held once.
    const key = before?.key ?? name;
    if (before === undefined) {
      this.#order.add(key);
      this.#text += key.length + value.length;
      this.#keyText += key.length;
      if (key.startsWith(sessionPrefix)) this.#sessions++;
    } else {
      this.#text += value.length - before.value.length;
      this.#copyOnWrite.keep(key, () => before);
    }
    this.#entries.set(key, ttlMs === undefined ? { key, value, version } : { key, value, version, ttlMs });
    if (ttlMs !== undefined) this.#expiring.set(key, true);
    else if (before?.ttlMs !== undefined) this.#expiring.delete(key);
  }

  /** Only for `apply`. */
  delete(entry: KeyEntry): void {
    this.#copyOnWrite.keep(entry.key, () => entry);
    this.#entries.delete(entry.key);
    this.#order.delete(entry.key);
    this.#expiring.delete(entry.key);
    this.#text -= entry.key.length + entry.value.length;
    this.#keyText -= entry.key.length;
    if (entry.key.startsWith(sessionPrefix)) this.#sessions--;
  }
}
