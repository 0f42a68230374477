import type { NodeId } from '../core/ids.ts';
import { Buckets, type BucketHashes, bucketOf } from './buckets.ts';
import { bootOf, type Dot, isSameDot } from './dot.ts';
import { type GossipEntry, isTombstone, merge, type Sibling, trimFormer } from './entry.ts';
import { gossipLimits } from './limits.ts';
import { Slot, soleSiblingOf } from './slot.ts';
import { countersOf, type StreamDigest, Streams } from './streams.ts';

interface Tombstone {
  readonly sinceMs: number;
  /** The members whose digests cover it. */
  readonly seenBy: Set<NodeId>;
}

const noteEveryMs = 1000;

/** The result of merging another node's entry. */
type Taken = 'changed' | 'known' | 'full';

/** Returns whether a store that holds `keys` keys may add `key`. */
export type HasRoom = (key: string, keys: number) => boolean;

/** All keys that a node stores, with an index of writes and the bucket hashes. */
export class Store {
  readonly #entries = new Map<string, Slot>();
  readonly #streams: Streams;
  readonly #buckets = new Buckets();
  readonly #tombstones = new Map<string, Tombstone>();
  /** When each member's digest was last compared with the tombstones. */
  readonly #notedMs = new Map<NodeId, number>();
  readonly #hasRoom: HasRoom;
  #isMember: (node: NodeId) => boolean;
  #conflicts = 0;
  #concurrentMerges = 0;
  #hasRefused = false;

  constructor(isMember: (node: NodeId) => boolean, hasRoom: HasRoom = () => true) {
    this.#hasRoom = hasRoom;
    this.#isMember = isMember;
    this.#streams = new Streams(isMember);
  }

  get streams(): Streams {
    return this.#streams;
  }

  get size(): number {
    return this.#entries.size;
  }

  /** The number of keys with concurrent values. */
  get conflicts(): number {
    return this.#conflicts;
  }

  /** True if a key was ever rejected for lack of space. Then a missing key doesn't mean that it was removed. */
  get hasRefused(): boolean {
    return this.#hasRefused;
  }

  /** The number of merges so far whose key had several values afterwards. They take far longer than others. */
  get concurrentMerges(): number {
    return this.#concurrentMerges;
  }

  get tombstones(): number {
    return this.#tombstones.size;
  }

  get buckets(): BucketHashes {
    return this.#buckets.hashes;
  }

  get(key: string): GossipEntry | undefined {
    return this.#entries.get(key)?.read();
  }

  /** Like `get`, for a caller that doesn't keep the values. */
  peek(key: string): GossipEntry | undefined {
    return this.#entries.get(key)?.peek();
  }

  *entries(): Iterable<readonly [string, GossipEntry]> {
    for (const slot of this.#entries.values()) yield [slot.key, slot.read()];
  }

  isFull(key: string): boolean {
    const { size } = this.#entries;
    return !this.#entries.has(key) && (size >= gossipLimits.keys || !this.#hasRoom(key, size));
  }

  /** Stores this node's own write. */
  put(key: string, entry: GossipEntry, nowMs: number): void {
    const slot = this.#entries.get(key);
    if (!this.#overwrite(slot, entry)) this.#replace(key, slot, entry, nowMs);
  }

  /**
   * Merges another node's entry. If the digest covers a value that is not stored here, the value was replaced or
   * removed, so it is not restored.
   */
  take(key: string, theirs: GossipEntry, nowMs: number): Taken {
    const slot = this.#entries.get(key);
    if (this.#overwrite(slot, theirs)) return 'changed';
    const own = slot?.peek();
    if (own === undefined && this.isFull(key)) {
      this.#hasRefused = true;
      return 'full';
    }
    const isOwn = (dot: Dot): boolean => own?.siblings.some((sibling) => isSameDot(sibling.dot, dot)) === true;
    const isStanding = ({ dot }: Sibling): boolean => !this.#streams.isSeen(dot) || isOwn(dot);
    const siblings = theirs.siblings.every(isStanding) ? theirs.siblings : theirs.siblings.filter(isStanding);
    // If no sibling is left, their vector is ignored too, because it would cover values that never arrived here.
    if (siblings.length === 0) return 'known';
    const news = siblings.length === theirs.siblings.length ? theirs : { vector: theirs.vector, siblings };
    const merged = trimFormer(own === undefined ? news : merge(own, news), this.#isMember);
    if (merged.siblings.length > 1) this.#concurrentMerges++;
    if (merged === own) return 'known';
    this.#replace(key, slot, merged, nowMs);
    return 'changed';
  }

  delete(key: string): void {
    this.#replace(key, this.#entries.get(key), undefined, 0);
  }

  /** Sets the members. The values of former members stay. */
  setMembers(isMember: (node: NodeId) => boolean): void {
    this.#isMember = isMember;
    for (const node of this.#notedMs.keys()) if (!isMember(node)) this.#notedMs.delete(node);
    this.#streams.setMembers(isMember);
  }

  /** All entries of the buckets, including tombstones. */
  inBuckets(bits: number): (readonly [string, GossipEntry])[] {
    const slots = [...this.#entries.values()].filter(({ key }) => ((bits >>> bucketOf(key)) & 1) === 1);
    return slots.map((slot) => [slot.key, slot.read()]);
  }

  /** Records which tombstones a member's digest covers, about as often as tombstones are dropped. */
  noteDigest(member: NodeId, have: StreamDigest, nowMs: number): void {
    if (this.#tombstones.size === 0 || nowMs - (this.#notedMs.get(member) ?? Number.NEGATIVE_INFINITY) < noteEveryMs) return;
    this.#notedMs.set(member, nowMs);
    const places = countersOf(have);
    const isCovered = ({ dot }: Sibling): boolean => (places.get(dot.node)?.get(bootOf(dot.counter)) ?? 0) >= dot.counter;
    for (const [key, { seenBy }] of this.#tombstones) {
      const entry = this.get(key);
      if (entry?.siblings.every(isCovered) === true) seenBy.add(member);
    }
  }

  /** Drops tombstones that all these members have seen, after a minimum age, and those that are too old. */
  dropTombstones(others: readonly NodeId[], nowMs: number): void {
    for (const [key, { sinceMs, seenBy }] of this.#tombstones) {
      const ageMs = nowMs - sinceMs;
      const isStable = ageMs >= gossipLimits.tombstoneMinMs && others.every((member) => seenBy.has(member));
      if (isStable || ageMs >= gossipLimits.tombstoneMs) this.delete(key);
    }
  }

  /**
   * The usual change, which needs no merge: a key's only writer replaces its value. Returns false for any other change.
   */
  #overwrite(slot: Slot | undefined, entry: GossipEntry): boolean {
    const sibling = soleSiblingOf(entry);
    if (slot === undefined || sibling === undefined) return false;
    const before = slot.counterBefore(sibling);
    if (before === undefined || !this.#streams.move(slot.key, before, sibling.dot)) return false;
    this.#buckets.replace(slot, entry);
    slot.write(entry);
    return true;
  }

  #replace(key: string, known: Slot | undefined, after: GossipEntry | undefined, nowMs: number): void {
    const before = known?.peek();
    const slot = known ?? (after && this.#addSlot(key, after));
    if (slot === undefined) return;
    this.#buckets.replace(slot, after);
    // Adds before removing, so that a stream whose only value is replaced is not dropped in between.
    for (const { dot } of after?.siblings ?? []) this.#streams.add(dot, slot.key);
    for (const { dot } of before?.siblings ?? []) {
      if (after?.siblings.some((sibling) => isSameDot(sibling.dot, dot)) !== true) this.#streams.remove(dot);
    }
    this.#conflicts += Number((after?.siblings.length ?? 0) > 1) - Number((before?.siblings.length ?? 0) > 1);
    if (after === undefined) this.#entries.delete(key);
    else slot.write(after);
    if (after !== undefined && isTombstone(after)) this.#tombstones.set(key, { sinceMs: nowMs, seenBy: new Set() });
    else this.#tombstones.delete(slot.key);
  }

  #addSlot(key: string, entry: GossipEntry): Slot {
    const slot = new Slot(key, entry);
    this.#entries.set(slot.key, slot);
    return slot;
  }
}
