import { expect } from 'chai';
import { bucketOf, differing, hashText } from '../../src/gossip/buckets.ts';
import { type GossipEntry, merge } from '../../src/gossip/entry.ts';
import { Store } from '../../src/gossip/store.ts';
import { dot, entry, n1, n2, text, tombstone } from './support.ts';

/** The hashes after these entries of one key. */
function hashesAfter(key: string, ...entries: GossipEntry[]): readonly number[] {
  const store = new Store(() => true);
  for (const each of entries) {
    expect(store.buckets).to.have.length(32);
    store.put(key, each, 0);
  }
  return store.buckets;
}

describe('gossip: the hashes of buckets', () => {
  it('begin with FNV-1a of the key', () => {
    expect(['', 'a', 'foobar'].map((key) => hashText(key) >>> 0)).to.deep.equal([0x811c9dc5, 0xe40c292c, 0xbf9cf968]);
  });

  it('are those of the released nodes, which compare theirs with them', () => {
    const both = merge(entry(dot(n1, 7, 3), { value: text('busy') }), tombstone(dot(n2, 9)));

    const halves = [...hashesAfter('agent:a', both).entries()].filter(([, half]) => half !== 0);

    expect([bucketOf('agent:a'), halves.flat()]).to.deep.equal([3, [6, 1_609_236_362, 7, 308_866_943]]);
  });

  it('depend on the current values alone, and not on tombstones', () => {
    expect(hashesAfter('k', entry(dot(n1, 1)), entry(dot(n1, 2)))).to.deep.equal(hashesAfter('k', entry(dot(n1, 2))));
    expect(hashesAfter('k', entry(dot(n1, 1)), tombstone(dot(n1, 2)))).to.deep.equal(hashesAfter('k'));
  });

  it('differ in a bucket if either of its halves does', () => {
    const zeros = hashesAfter('k');

    expect([0, 1, 2, 31].map((half) => differing(zeros, zeros.with(half, 1)))).to.deep.equal([1, 1, 2, 2 ** 15]);
    expect(differing(zeros, [...zeros, 1]), 'there are 16').to.equal(0);
  });
});
