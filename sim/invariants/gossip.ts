import type { NodeId } from '../../src/core/ids.ts';
import type { GossipEntry } from '../../src/gossip/entry.ts';
import { hold } from '../violation.ts';

/**
 * A node keeps one value of each writer under a key. Peers would reject an entry with two and blame the node, but only
 * if it is sent before the next write replaces both (docs/internals/network.md, "Gossip").
 */
export function checkOneValueEach(node: NodeId, entries: Iterable<readonly [string, GossipEntry]>): void {
  let doubled: string | undefined;
  for (const [key, { siblings }] of entries)
    if (siblings.length > 1 && new Set(siblings.map(({ dot }) => dot.node)).size < siblings.length) doubled = key;
  hold(doubled === undefined, 'one-value-each', () => `${node} has two values of one writer under ${doubled}`);
}
