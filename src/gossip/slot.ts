import { copyBytes } from '../core/bytes.ts';
import type { NodeId } from '../core/ids.ts';
import { hashText, type KeyHash } from './buckets.ts';
import { bootOf, isSameDot } from './dot.ts';
import type { GossipEntry, Sibling, WriterRole } from './entry.ts';

/**
 * An entry with one value, whose dot is the whole vector. This is the usual case, because most keys have one writer.
 */
interface Plain {
  readonly is: 'plain';
  node: NodeId;
  counter: number;
  stamp: number;
  generation: number;
  role: WriterRole;
  value: Uint8Array | undefined;
}

type Content = Plain | { readonly is: 'whole'; readonly entry: GossipEntry };

/**
 * Holds one key's entry in the store. An update overwrites a plain entry in place, so the update's own objects are
 * garbage at once. If the store kept those objects, the garbage collector would copy a dozen of them twice for each
 * update.
 */
export class Slot implements KeyHash {
  readonly key: string;
  readonly ofKey: number;
  low = 0;
  high = 0;
  #content: Content;

  constructor(key: string, entry: GossipEntry) {
    // A copy, because a decoded key is a slice of a long text, which it would keep in memory.
    this.key = key.split('').join('');
    this.ofKey = hashText(key);
    this.#content = { is: 'whole', entry };
  }

  /** The entry, for a caller that may keep it. */
  read(): GossipEntry {
    const content = this.#content;
    return content.is === 'whole' ? content.entry : entryOf(content, content.value && copyBytes(content.value));
  }

  /** The entry without a copy of its value, which the next `write` may change. */
  peek(): GossipEntry {
    const content = this.#content;
    return content.is === 'whole' ? content.entry : entryOf(content, content.value);
  }

  /**
   * The counter of the slot's value, if it is plain and the sibling is a later one of the same node and boot. Neither
   * may be a tombstone.
   */
  counterBefore({ dot, value }: Sibling): number | undefined {
    const content = this.#content;
    if (content.is === 'whole' || content.value === undefined || value === undefined) return undefined;
    const { node, counter } = content;
    return node === dot.node && counter < dot.counter && bootOf(counter) === bootOf(dot.counter) ? counter : undefined;
  }

  write(entry: GossipEntry): void {
    const content = this.#content;
    const sibling = soleSiblingOf(entry);
    if (sibling === undefined) {
      this.#content = { is: 'whole', entry };
      return;
    }
    const { dot, stamp, generation, role, value } = sibling;
    if (content.is === 'whole') {
      this.#content = { is: 'plain', node: dot.node, counter: dot.counter, stamp, generation, role, value: value && copyBytes(value) };
      return;
    }
    content.node = dot.node;
    content.counter = dot.counter;
    content.stamp = stamp;
    content.generation = generation;
    content.role = role;
    if (value !== undefined && content.value?.length === value.length) content.value.set(value);
    else content.value = value && copyBytes(value);
  }
}

/** The value of an entry that is plain. */
export function soleSiblingOf({ vector, siblings }: GossipEntry): Sibling | undefined {
  const dot = vector[0];
  const sibling = siblings[0];
  const isSole = vector.length === 1 && siblings.length === 1 && dot !== undefined && sibling !== undefined;
  return isSole && isSameDot(dot, sibling.dot) ? sibling : undefined;
}

function entryOf({ node, counter, stamp, generation, role }: Plain, value: Uint8Array | undefined): GossipEntry {
  const dot = { node, counter };
  return { vector: [dot], siblings: [{ dot, stamp, generation, role, value }] };
}
