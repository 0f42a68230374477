import { expect } from 'chai';
import { nodeId } from '../../src/core/ids.ts';
import { bucketOf } from '../../src/gossip/buckets.ts';
import { merge } from '../../src/gossip/entry.ts';
import { Store } from '../../src/gossip/store.ts';
import { dot, entry, n1, n2, n3, sibling, tombstone } from './support.ts';

const anyNode = (): boolean => true;
const dayMs = 86_400_000;

describe('gossip: the store', () => {
  it('says whether an entry was news', () => {
    const store = new Store(anyNode);

    const results = [1, 1, 2, 1].map((number) => store.take('k', entry(dot(n1, number)), 0));

    expect(results).to.deep.equal(['changed', 'known', 'changed', 'known']);
  });

  it('refuses a new key without room and remembers that, but changes the keys that it has', () => {
    const store = new Store(anyNode, (_, keys) => keys < 1);
    store.take('a', entry(dot(n1, 1)), 0);
    expect([store.take('a', entry(dot(n1, 2)), 0), store.isFull('a'), store.hasRefused]).to.deep.equal(['changed', false, false]);

    expect([store.take('b', entry(dot(n1, 3)), 0), store.size, store.hasRefused]).to.deep.equal(['full', 1, true]);
  });

  it('takes the new values of an entry, keeps those that it shares, and restores none that it has dropped', () => {
    const store = new Store(anyNode);
    store.put('k', entry(dot(n1, 1)), 0);
    for (const node of [n1, n2]) store.streams.advance(dot(node, 1));

    store.take('k', [n1, n2, n3].map((node) => entry(dot(node, 1))).reduce(merge), 0);

    expect(store.get('k')?.siblings).to.deep.equal([sibling(dot(n3, 1)), sibling(dot(n1, 1))]);
  });

  it('keeps its own concurrent value beside one that both sides have', () => {
    const store = new Store(anyNode);
    store.put('k', merge(entry(dot(n1, 1)), entry(dot(n2, 1))), 0);
    for (const node of [n1, n2]) store.streams.advance(dot(node, 1));

    store.take('k', merge(entry(dot(n1, 1)), entry(dot(n3, 1))), 0);

    expect([store.get('k')?.siblings.length, store.conflicts]).to.deep.equal([3, 1]);
  });

  it('offers exactly its current values to a peer that has nothing', () => {
    const store = new Store(anyNode);
    const offered = (): string[] =>
      [...store.streams.after(() => 0)].flatMap(({ node, values }) => Array.from(values, ([, key]) => `${node}:${key}`));
    store.take('a', entry(dot(n1, 1)), 0);
    store.take('b', entry(dot(n1, 2)), 0);
    store.take('a', entry(dot(n2, 1)), 0);
    store.take('b', entry(dot(n1, 3)), 0);
    expect(offered()).to.deep.equal(['n1:a', 'n1:b', 'n2:a']);

    for (const key of ['a', 'unknown']) store.delete(key);

    expect([offered(), store.size, store.conflicts]).to.deep.equal([['n1:b'], 1, 0]);
  });

  it('lists the entries of the buckets that are asked for', () => {
    const store = new Store(anyNode);
    for (const [i, key] of ['a', 'bb', 'ccc'].entries()) store.put(key, entry(dot(n1, i + 1)), 0);

    expect(store.inBuckets(1 << bucketOf('bb'))).to.deep.equal([['bb', entry(dot(n1, 2))]]);
  });

  it('keeps the counters of eight former members in a key', () => {
    const store = new Store(anyNode);
    store.setMembers((node) => node === n1);
    const former = Array.from({ length: 9 }, (_, number) => dot(nodeId(`former-${number}`), number + 1));

    store.take('k', { ...entry(dot(n1, 1)), vector: [...former, dot(n1, 1)] }, 0);

    expect(store.get('k')?.vector).to.deep.equal([...former.slice(1), dot(n1, 1)]);
  });

  it("keeps a former member's value beside a member's, and its stream only while it has a value", () => {
    const store = new Store(anyNode);
    const both = merge(entry(dot(n1, 1)), entry(dot(n3, 1)));
    store.put('both', both, 0);
    for (const node of [n2, n3]) store.streams.advance(dot(node, 1));

    store.setMembers((node) => node === n1);

    expect([store.get('both'), store.streams.digest()]).to.deep.equal([both, [dot(n3, 1)]]);
  });
});

describe('gossip: the life of a tombstone', () => {
  function withTombstone(): Store {
    const store = new Store(anyNode);
    store.put('k', merge(tombstone(dot(n1, 5)), tombstone(dot(n2, 1))), 1000);
    return store;
  }
  const covering = [dot(n1, 5), dot(n2, 1)];
  function isKeptAt(store: Store, nowMs: number): boolean {
    store.dropTombstones([n2, n3], nowMs);
    return store.size === 1;
  }

  it('ends after a minute if all members have seen it', () => {
    const store = withTombstone();
    for (const member of [n2, n3]) store.noteDigest(member, covering, 1000);

    expect([isKeptAt(store, 60_999), isKeptAt(store, 61_000), store.tombstones]).to.deep.equal([true, false, 0]);
  });

  for (const [what, digest] of [
    ['an earlier write', [dot(n1, 4), dot(n2, 1)]],
    ['only one of its two writes', [dot(n1, 5)]],
  ] as const)
    it(`ends after a day if a member has seen ${what}`, () => {
      const store = withTombstone();
      store.noteDigest(n2, covering, 1000);
      store.noteDigest(n3, digest, 1000);

      expect([isKeptAt(store, dayMs + 999), isKeptAt(store, dayMs + 1000)]).to.deep.equal([true, false]);
    });

  it('ends with a new value', () => {
    const store = withTombstone();

    store.take('k', entry(dot(n3, 1)), 1000);

    expect([store.tombstones, isKeptAt(store, 2 * dayMs)]).to.deep.equal([0, true]);
  });

  it("is compared with a member's digest once a second at most, unless the member has left in between", () => {
    const isSeenAfter = (pauseMs: number, between: (store: Store) => unknown = () => {}): boolean => {
      const store = withTombstone();
      store.noteDigest(n2, covering, 2000);
      store.noteDigest(n3, [], 2000);
      between(store);
      store.noteDigest(n3, covering, 2000 + pauseMs);
      return !isKeptAt(store, 100_000);
    };

    expect([isSeenAfter(999), isSeenAfter(1000)]).to.deep.equal([false, true]);
    expect(isSeenAfter(0, (store) => store.setMembers((node) => node !== n3))).to.equal(true);
    expect(isSeenAfter(0, (store) => store.setMembers(anyNode))).to.equal(false);
  });

  it('is compared with the first digest after it, however soon that comes', () => {
    const store = new Store(anyNode);
    store.noteDigest(n2, [], 0);
    store.put('k', tombstone(dot(n1, 1)), 0);

    for (const member of [n2, n3]) store.noteDigest(member, covering, 1);

    expect(isKeptAt(store, 60_000)).to.equal(false);
  });
});
