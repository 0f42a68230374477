import { defined } from '../../src/core/assert.ts';
import type { NodeId } from '../../src/core/ids.ts';
import type { Dot } from '../../src/gossip/dot.ts';
import { type GossipEntry, isTombstone } from '../../src/gossip/entry.ts';
import { gossipLimits } from '../../src/gossip/limits.ts';
import type { Gossip } from '../../src/gossip/gossip.ts';
import { hold } from '../violation.ts';

interface Written {
  readonly name: string;
  readonly writer: NodeId;
  readonly key: string;
  readonly value: string;
  /** Names of the writes that its writer had seen and replaced, including their ancestors. */
  readonly replaced: ReadonlySet<string>;
  /** Lives of nodes that have held the write. */
  readonly heldBy: Set<number>;
}

const nameOf = ({ node, counter }: Dot): string => `${node}/${counter}`;
const textOf = (value: Uint8Array | undefined): string => (value === undefined ? 'removed' : value.join(' '));

/** The values of a key without its tombstones, as text. */
const standing = (entry: GossipEntry | undefined): string =>
  entry === undefined || isTombstone(entry)
    ? ''
    : entry.siblings
        .map(({ dot }) => nameOf(dot))
        .toSorted()
        .join(', ');

/**
 * The invariants of gossip. They are checked against the causal history of all writes, which this class records by
 * itself.
 */
export class GossipChecks {
  readonly #writes = new Map<string, Written>();
  /** Writes by key and node. */
  readonly #ownOf = new Map<string, string[]>();

  /** Records a write. `before` is the entry that the node held until then. */
  wrote(key: string, before: GossipEntry | undefined, after: GossipEntry): void {
    const { dot, value } = defined(after.siblings[0], 'a write is there');
    const name = nameOf(dot);
    hold(!this.#writes.has(name), 'dots-once', () => `${name} was used for two writes: ${this.#writes.get(name)?.key} and ${key}`);
    const seen = (before?.siblings ?? []).map((sibling) => nameOf(sibling.dot));
    // A node's later write replaces its earlier ones, even if the node forgot them in a restart. It may not know of the
    // writes that those had replaced.
    const own = this.#ownOf.get(`${key} ${dot.node}`) ?? [];
    const replaced = new Set([...own, ...seen.flatMap((one) => [one, ...(this.#writes.get(one)?.replaced ?? [])])]);
    this.#ownOf.set(`${key} ${dot.node}`, [...own, name]);
    this.#writes.set(name, { name, writer: dot.node, key, value: textOf(value), replaced, heldBy: new Set() });
  }

  /** Checks an entry that a node holds after a change. */
  holds(node: string, life: number, key: string, entry: GossipEntry | undefined): void {
    const siblings = entry?.siblings ?? [];
    hold(
      siblings.length <= gossipLimits.siblings,
      'bounded',
      () => `${node} keeps ${siblings.length} values of ${key}; the limit is ${gossipLimits.siblings}`,
    );
    const known = siblings.map(({ dot, value }) => {
      const written = this.#writes.get(nameOf(dot));
      const isGenuine = written !== undefined && written.key === key && written.value === textOf(value);
      hold(isGenuine, 'nobody-speaks-for-another', () => `${node} holds ${nameOf(dot)} of ${key}, which ${dot.node} did not write`);
      written.heldBy.add(life);
      return written;
    });
    for (const one of known) {
      const other = known.find(({ replaced }) => replaced.has(one.name));
      hold(other === undefined, 'no-sibling-explosion', () => `${node} holds ${one.name} of ${key} and ${other?.name}, which replaced it`);
    }
  }

  /** Describes a difference between two nodes; undefined if all agree. */
  difference(nodes: readonly Gossip[], keys: readonly string[]): string | undefined {
    const [first, ...others] = nodes;
    for (const key of keys) {
      const values = standing(first?.get(key));
      const other = others.find((node) => standing(node.get(key)) !== values);
      if (other !== undefined) return `${key} is ${values || 'removed'} here and ${standing(other.get(key)) || 'removed'} there`;
    }
    return undefined;
  }

  /**
   * Checks the end of a run, when all nodes agree and no message is in flight.
   *
   * @param lives the lives of the nodes that are still running.
   */
  end(node: Gossip, lives: ReadonlySet<number>): void {
    const held = [...this.#writes.values()].filter(({ heldBy }) => [...heldBy].some((life) => lives.has(life)));
    for (const { name, writer, key, value } of held) {
      const isThere = node.get(key)?.siblings.some(({ dot }) => nameOf(dot) === name) === true;
      const later = held.find(({ replaced }) => replaced.has(name));
      // The node may have received a later write of the same writer that replaced this one, even if no node holds it
      // now.
      const isOld = later !== undefined || this.#writes.values().some((one) => one.writer === writer && one.replaced.has(name));
      const isLost = !isThere && !isOld && value !== 'removed';
      hold(!isLost, 'no-lost-update', () => `${name} of ${key} is lost, although no write replaced it`);
      hold(!isThere || later === undefined, 'no-revival', () => `${name} of ${key} is back, although ${later?.name} had replaced it`);
    }
  }
}
