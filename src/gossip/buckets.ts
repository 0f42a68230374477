import { type GossipEntry, isTombstone } from './entry.ts';

export const bucketCount = 16;

/** 64 bits per bucket, as two halves. */
export type BucketHashes = readonly number[];

/** One key's part of its bucket's hash. It is kept, so that a replaced value need not be hashed again. */
export interface KeyHash {
  /** `hashText` of the key. */
  readonly ofKey: number;
  low: number;
  high: number;
}

const mix = (hash: number, value: number): number => Math.imul(hash ^ value, 0x01000193);

export function hashText(text: string): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < text.length; i++) hash = mix(hash, text.charCodeAt(i));
  return hash | 0;
}

/** The bucket of a key, from 0. */
export const bucketOf = (key: string): number => (hashText(key) >>> 7) % bucketCount;

/**
 * Hashes of all current values, updated with each change. They are a cross-check: nodes with equal digests have equal
 * hashes unless there is a fault. Tombstones are excluded, because nodes drop them at different times.
 */
export class Buckets {
  readonly #halves = new Int32Array(2 * bucketCount);
  /** A copy of the halves; undefined after a change. */
  #hashes: BucketHashes | undefined;
  /** The node that was hashed last. All updates of a batch have the same one. */
  #writer = { node: '', hash: hashText('') };

  get hashes(): BucketHashes {
    return (this.#hashes ??= [...this.#halves]);
  }

  /** Replaces a key's part of the hashes by that of its new entry. */
  replace(part: KeyHash, entry: GossipEntry | undefined): void {
    this.#toggle(part);
    part.low = part.high = 0;
    if (entry === undefined || isTombstone(entry)) return;
    for (const { dot, value } of entry.siblings) {
      let low = mix(mix(part.ofKey, this.#hashOf(dot.node)), dot.counter | 0);
      low = mix(low, Math.floor(dot.counter / 2 ** 32));
      // A loop by index, because this runs for each update and an iterator is several times slower.
      if (value !== undefined) for (let i = 0; i < value.length; i++) low = mix(low, value[i] ?? 0);
      const high = Math.imul(low ^ (low >>> 15), 0x85ebca6b) ^ (dot.counter | 0);
      part.low ^= low;
      part.high ^= Math.imul(high ^ (high >>> 13), 0xc2b2ae35);
    }
    this.#toggle(part);
  }

  #hashOf(node: string): number {
    if (node !== this.#writer.node) this.#writer = { node, hash: hashText(node) };
    return this.#writer.hash;
  }

  /** Adds a part or removes it; both are the same operation. */
  #toggle({ ofKey, low, high }: KeyHash): void {
    const at = 2 * ((ofKey >>> 7) % bucketCount);
    this.#halves[at] = (this.#halves[at] ?? 0) ^ low;
    this.#halves[at + 1] = (this.#halves[at + 1] ?? 0) ^ high;
    this.#hashes = undefined;
  }
}

/** A bitmap of the buckets that differ. */
export function differing(a: BucketHashes, b: BucketHashes): number {
  let bits = 0;
  for (let bucket = 0; bucket < bucketCount; bucket++) {
    if (a[2 * bucket] !== b[2 * bucket] || a[2 * bucket + 1] !== b[2 * bucket + 1]) bits |= 1 << bucket;
  }
  return bits;
}
