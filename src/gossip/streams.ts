import type { NodeId } from '../core/ids.ts';
import { type Dot, bootOf, counterOf, numberOf } from './dot.ts';
import { KeysByCounter } from './keys-by-counter.ts';

/**
 * A vector clock over streams, where a stream is the writes of one boot of one node (Scuttlebutt, van Renesse 2008).
 * For each stream it has one dot: the node has all writes up to that dot, or newer writes that replaced them.
 */
export type StreamDigest = readonly Dot[];

/** The counters of a digest by node and boot. */
export function countersOf(have: StreamDigest): Map<NodeId, Map<number, number>> {
  const places = new Map<NodeId, Map<number, number>>();
  for (const { node, counter } of have) {
    const boots = places.getOrInsertComputed(node, () => new Map());
    boots.set(bootOf(counter), counter);
  }
  return places;
}

/** The writes of one boot of one node. */
interface Stream {
  /** All writes of the stream up to this counter have been seen. */
  have: number;
  readonly keys: KeysByCounter;
}

/**
 * Tracks which writes of each node have been seen, and which keys hold the current values. A stream of an earlier boot
 * or a former member is dropped once none of its values is current. So the digest has about one dot per member.
 */
export class Streams {
  readonly #nodes = new Map<NodeId, Map<number, Stream>>();
  #isMember: (node: NodeId) => boolean;

  constructor(isMember: (node: NodeId) => boolean) {
    this.#isMember = isMember;
  }

  /**
   * True if all writes of the stream up to this one have been seen. If such a value is not here, it was replaced or
   * removed.
   */
  isSeen({ node, counter }: Dot): boolean {
    return this.haveOf(node, bootOf(counter)) >= counter;
  }

  /**
   * True if the dot's boot is known, or its node has fewer than `starts` streams. Former members share one such limit.
   */
  hasRoomFor({ node, counter }: Dot, starts: number): boolean {
    const boots = this.#nodes.get(node);
    if (boots?.has(bootOf(counter)) === true) return true;
    if (this.#isMember(node)) return (boots?.size ?? 0) < starts;
    let former = 0;
    for (const [other, { size }] of this.#nodes) if (!this.#isMember(other)) former += size;
    return former < starts;
  }

  /** The counter up to which all writes of a boot have been seen. */
  haveOf(node: NodeId, boot: number): number {
    return this.#nodes.get(node)?.get(boot)?.have ?? counterOf(boot, 0);
  }

  /** The highest counter of any boot; 0 if there is none. */
  latestOf(node: NodeId): number {
    let latest = 0;
    for (const { have } of this.#nodes.get(node)?.values() ?? []) if (numberOf(have) > 0) latest = Math.max(latest, have);
    return latest;
  }

  advance({ node, counter }: Dot): void {
    const stream = this.#stream(node, bootOf(counter));
    stream.have = Math.max(stream.have, counter);
    this.#prune(node);
  }

  /** Resets a stream whose counter was too high, so that all its current values are requested again. */
  restart({ node, counter }: Dot): void {
    const stream = this.#nodes.get(node)?.get(bootOf(counter));
    if (stream !== undefined) stream.have = counterOf(bootOf(counter), 0);
  }

  add({ node, counter }: Dot, key: string): void {
    this.#stream(node, bootOf(counter)).keys.add(counter, key);
  }

  remove({ node, counter }: Dot): void {
    const stream = this.#nodes.get(node)?.get(bootOf(counter));
    stream?.keys.remove(counter);
    if (stream?.keys.size === 0) this.#prune(node);
  }

  /** Moves a key to a write from an earlier one of the same boot. Does nothing and returns false if that is seen. */
  move(key: string, earlier: number, { node, counter }: Dot): boolean {
    const stream = this.#nodes.get(node)?.get(bootOf(counter));
    if (stream === undefined || stream.have >= counter) return false;
    stream.keys.add(counter, key);
    stream.keys.remove(earlier);
    return true;
  }

  /** Drops the streams of all nodes but those to keep. Their values must have been removed before. */
  forget(isKept: (node: NodeId) => boolean): void {
    for (const node of this.#nodes.keys()) if (!isKept(node)) this.#nodes.delete(node);
  }

  setMembers(isMember: (node: NodeId) => boolean): void {
    this.#isMember = isMember;
    for (const node of this.#nodes.keys()) this.#prune(node);
  }

  digest(): StreamDigest {
    const digest: Dot[] = [];
    for (const [node, boots] of this.#nodes)
      for (const { have } of boots.values()) if (numberOf(have) > 0) digest.push({ node, counter: have });
    return digest;
  }

  /** For each stream that goes past the counter that `placeOf` returns, the values after it. */
  *after(placeOf: (node: NodeId, boot: number) => number | undefined): Iterable<{
    readonly node: NodeId;
    readonly have: number;
    readonly values: Iterable<readonly [counter: number, key: string]>;
  }> {
    for (const [node, boots] of this.#nodes) {
      for (const [boot, { have, keys }] of boots) {
        const place = placeOf(node, boot);
        if (place !== undefined && Math.max(have, keys.bound) > place) yield { node, have, values: keys.after(place) };
      }
    }
  }

  #stream(node: NodeId, boot: number): Stream {
    const boots = this.#nodes.getOrInsertComputed(node, () => new Map());
    return boots.getOrInsertComputed(boot, () => ({ have: counterOf(boot, 0), keys: new KeysByCounter() }));
  }

  #prune(node: NodeId): void {
    const boots = this.#nodes.get(node);
    if (boots === undefined || (boots.size === 1 && this.#isMember(node))) return;
    const newest = this.#isMember(node) ? Math.max(...boots.keys()) : -1;
    for (const [boot, stream] of boots) if (stream.keys.size === 0 && boot !== newest) boots.delete(boot);
    if (boots.size === 0) this.#nodes.delete(node);
  }
}
