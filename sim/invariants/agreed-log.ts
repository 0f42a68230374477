import { firstIndex } from '../../src/core/collections.ts';
import type { LogIndex, Term } from '../../src/core/ids.ts';
import type { Configuration, Entry } from '../../src/raft/messages.ts';

/** An entry as the first node applied it. */
export interface Agreed {
  readonly index: LogIndex;
  readonly term: Term;
  readonly count: number;
  readonly print: number;
  /** The term of that node when it applied the entry: the term in which the entry was committed, or a later one. */
  readonly appliedIn: Term;
}

/**
 * The log as the nodes apply it. Each entry comes from the first node that applied it, so this log is ahead of any
 * single node.
 */
export class AgreedLog {
  readonly #entries: Agreed[] = [];
  readonly #places = new Map<LogIndex, number>();
  /** Each configuration with the index from which it is in force. */
  readonly #configurations: { readonly from: LogIndex; readonly configuration: Configuration }[];

  #changeIndex: LogIndex = 0;

  constructor(founding: Configuration) {
    this.#configurations = [{ from: 0, configuration: founding }];
  }

  /** Number of entries. */
  get size(): number {
    return this.#entries.length;
  }

  get lastIndex(): LogIndex {
    return this.#entries.at(-1)?.index ?? 0;
  }

  /**
   * The newest configuration that has taken effect on some node, and the one before it, which may still be in force on
   * others.
   */
  get newestConfigurations(): readonly Configuration[] {
    return this.#configurations.slice(-2).map(({ configuration }) => configuration);
  }

  /** The newest configuration entry that is in force anywhere. */
  get changeIndex(): LogIndex {
    return this.#changeIndex;
  }

  get configurationChanges(): number {
    return this.#configurations.length - 1;
  }

  /** The entry that ends at the index. */
  at(index: LogIndex): Agreed | undefined {
    const place = this.#places.get(index);
    return place === undefined ? undefined : this.#entries[place];
  }

  /** The entry that covers the index. */
  covering(index: LogIndex): Agreed | undefined {
    return this.#entries[firstIndex(this.#entries.length, (at) => (this.#entries[at]?.index ?? 0) >= index)];
  }

  /** End of the entry before the one that ends at the index. */
  endBefore(index: LogIndex): LogIndex {
    return this.#entries[(this.#places.get(index) ?? 0) - 1]?.index ?? 0;
  }

  /** The newest entry that was committed before the term. An entry of one term is often committed in a later one. */
  lastBelow(term: Term): Agreed | undefined {
    return this.#entries.findLast((entry) => entry.appliedIn < term);
  }

  /** The configuration that is in force once the index is applied. */
  configurationAt(index: LogIndex): Configuration {
    for (let at = this.#configurations.length - 1; at > 0; at--) {
      const found = this.#configurations[at];
      if (found !== undefined && found.from <= index) return found.configuration;
    }
    const [founding] = this.#configurations;
    if (founding === undefined) throw new RangeError('there is always a founding configuration');
    return founding.configuration;
  }

  /**
   * Records a configuration entry that took effect on a node. Returns false if another node had it before, or if it
   * changed nothing.
   */
  change(index: LogIndex, configuration: Configuration): boolean {
    if (index <= this.#changeIndex) return false;
    this.#changeIndex = index;
    // A change that no longer applied leaves the configuration as it was.
    if (JSON.stringify(configuration) === JSON.stringify(this.#configurations.at(-1)?.configuration)) return false;
    this.#configurations.push({ from: index, configuration });
    return true;
  }

  /** Returns false if another node has already applied this entry. */
  add({ index, term, count, data }: Entry, appliedIn: Term): boolean {
    if (index <= this.lastIndex) return false;
    this.#places.set(index, this.#entries.length);
    this.#entries.push({ index, term, count, print: fingerprint(data, count), appliedIn });
    return true;
  }
}

/** FNV-1a over the bytes. */
export function fingerprint(bytes: Uint8Array, seed: number): number {
  let hash = 0x811c9dc5 ^ seed;
  for (let at = 0; at < bytes.length; at++) hash = Math.imul(hash ^ (bytes[at] ?? 0), 0x01000193);
  return hash >>> 0;
}
