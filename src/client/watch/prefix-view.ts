import { textHash } from '../../tasks/text-hash.ts';
import type { KeyRecord } from '../types.ts';

/** A watched key that has been deleted, or has expired. */
export interface DeletedKey {
  readonly key: string;
  readonly deleted: true;
}

/** A key's new value, or its end. */
export type KeyUpdate = (KeyRecord & { readonly deleted?: undefined }) | DeletedKey;

type Change = KeyUpdate & { readonly version: number };

/** An answer of `GET /v1/watch`, without its cursor. */
export interface PrefixPage {
  readonly reset: boolean;
  readonly changes: readonly Change[];
  readonly mark?: number | undefined;
}

/** The keys of a prefix in one cell, as a watcher has been told them. It moves from mark to mark, never in between. */
export class PrefixView {
  /** The keys at the last mark. A cluster that was founded again may have another value under a version. */
  readonly #known = new Map<string, { readonly version: number; readonly checksum: number }>();
  /** The newest change of each key since the last mark. */
  readonly #pending = new Map<string, Change>();
  /** A listing has all keys, so the others were deleted. */
  #pendingIs: 'changes' | 'listing' = 'changes';

  /** If the page has a mark, returns what has changed since the last one, in the order of the versions. */
  take({ reset, changes, mark }: PrefixPage): KeyUpdate[] | undefined {
    if (reset) {
      this.#pending.clear();
      this.#pendingIs = 'listing';
    }
    // The usual page needs no merging: it has each key once, and in order.
    if (mark !== undefined && this.#pendingIs === 'changes' && this.#pending.size === 0) return this.#apply(changes);
    for (const change of changes) this.#pending.set(change.key, change);
    if (mark === undefined) return undefined;
    const merged = [...this.#pending.values()].toSorted((a, b) => a.version - b.version);
    // Their versions are not known. They come last, so that no key goes before the pointer to it has moved.
    if (this.#pendingIs === 'listing')
      for (const key of this.#known.keys()) if (!this.#pending.has(key)) merged.push({ key, deleted: true, version: mark });
    this.#pending.clear();
    this.#pendingIs = 'changes';
    return this.#apply(merged);
  }

  #apply(changes: readonly Change[]): KeyUpdate[] {
    const updates: KeyUpdate[] = [];
    for (const change of changes) {
      const { key, version } = change;
      if (change.deleted) {
        if (this.#known.delete(key)) updates.push({ key, deleted: true });
        continue;
      }
      const known = this.#known.get(key);
      const checksum = textHash(change.value);
      if (known?.version === version && known.checksum === checksum) continue;
      this.#known.set(key, { version, checksum });
      updates.push(change);
    }
    return updates;
  }
}
