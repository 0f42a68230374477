import { expect } from 'chai';
import { type NodeId, nodeId } from '../../src/core/ids.ts';
import { SeededRandom } from '../../src/core/random.ts';
import { AntiEntropy, goneFrom, latestIn } from '../../src/gossip/anti-entropy.ts';
import { bucketOf } from '../../src/gossip/buckets.ts';
import type { Dot } from '../../src/gossip/dot.ts';
import { merge } from '../../src/gossip/entry.ts';
import type { DeltaMessage, OutgoingGossip } from '../../src/gossip/messages.ts';
import { type HasRoom, Store } from '../../src/gossip/store.ts';
import { prices } from '../../src/intake/budgets.ts';
import { Bill, delta, digest, dot, entry, n1, n2, n3, n4, range } from './support.ts';

const isMember = (node: NodeId): boolean => node !== n4;

/** Always draws this share of its range. */
class FixedRandom extends SeededRandom {
  share = 0.5;

  override below(bound: number): number {
    return Math.floor(this.share * bound);
  }
}

/** The anti-entropy of n1, which started at 0 ms. n4 is no member. */
function setUp(hasRoom?: HasRoom) {
  const store = new Store(isMember, hasRoom);
  const random = new FixedRandom(1);
  const bill = new Bill();
  const repairs = new AntiEntropy(store, random, bill, 0);
  repairs.setMembers(isMember, 7);
  const write = (key: string, at: Dot, seen: readonly Dot[] = []): void => {
    store.put(key, { ...entry(at), vector: [at, ...seen] }, 0);
    store.streams.advance(at);
  };
  /** The answer to a digest that is equal to n1's, but has the hashes of an empty store. */
  const compare = (nowMs: number): DeltaMessage | undefined => deltaOf(repairs.onDigest(n2, digest(store.streams.digest()), nowMs));
  return { store, random, bill, repairs, write, compare };
}

const deltaOf = (answers: readonly OutgoingGossip[]): DeltaMessage | undefined =>
  answers.map(({ message }) => message).find((message) => message.type === 'delta');
const keysOf = (message: DeltaMessage | undefined): string[] | undefined => message?.entries.map(([key]) => key);
const manyDots = Array.from({ length: 1023 }, (_, i) => dot(nodeId(`x${i}`), 1));

describe('gossip: when a digest is sent', () => {
  function pauseAt(repairs: AntiEntropy, nowMs: number): number {
    expect(repairs.tick(nowMs, [])?.to).to.equal(n2);
    return repairs.wakeAtMs - nowMs;
  }

  it('is every 50 ms for two seconds after a link came up, then every 250 ms, and every second after ten', () => {
    const pauses = [1999, 2000, 9999, 10_000].map((nowMs) => {
      const { repairs } = setUp();
      repairs.linkUp(n2, 0);
      return pauseAt(repairs, nowMs);
    });

    expect(pauses).to.deep.equal([50, 250, 250, 1000]);
  });

  it('varies by a fifth in both directions', () => {
    const { repairs, random } = setUp();
    repairs.linkUp(n2, 0);

    const pauses = [0, 0.9999].map((share, i) => {
      random.share = share;
      return pauseAt(repairs, 3000 + 1000 * i);
    });

    expect(pauses.map((pauseMs) => pauseMs.toFixed(2))).to.deep.equal(['200.00', '299.90']);
  });

  it('is not before its time, and is not put off by a new link or a write', () => {
    const { repairs } = setUp();
    repairs.linkUp(n2, 240);
    repairs.noteWrite(245);

    expect([repairs.wakeAtMs, repairs.tick(249, [])]).to.deep.equal([250, undefined]);
    expect(repairs.tick(250, [])?.message).to.include({ type: 'digest', epoch: 7, isAnswer: false });
  });

  it('is within 250 ms of the first write after a calm, while other writes change nothing', () => {
    const { repairs, random } = setUp();
    repairs.linkUp(n2, 0);
    repairs.tick(20_000, []);
    repairs.noteWrite(20_100);
    expect(repairs.wakeAtMs).to.equal(20_350);

    random.share = 0.9;
    repairs.tick(21_000, []);
    repairs.noteWrite(21_000);

    expect(repairs.wakeAtMs).to.equal(21_290);
  });

  it('is at the usual pace after a hurry, even if the cluster was calm before', () => {
    const { repairs } = setUp();

    repairs.linkUp(n2, 20_000);

    expect(pauseAt(repairs, 23_000)).to.equal(250);
  });

  it('is never without a link, however often the link came up', () => {
    const { repairs } = setUp();
    for (const peer of [n2, n2, n3]) repairs.linkUp(peer, 0);

    for (const peer of [n4, n2]) repairs.linkDown(peer);
    expect([repairs.isLinked(n2), repairs.isLinked(n3)]).to.deep.equal([false, true]);
    repairs.linkDown(n3);

    expect([repairs.wakeAtMs, repairs.tick(5000, [n2])]).to.deep.equal([Infinity, undefined]);
  });
});

describe('gossip: the answer to a digest', () => {
  it('has the writes that the peer lacks, each key once, and the ranges that they complete', () => {
    const { repairs, store, write, bill } = setUp();
    write('old', dot(n1, 1));
    write('a', dot(n1, 2));
    write('a', dot(n3, 1));
    store.put('a', merge(entry(dot(n1, 2)), entry(dot(n3, 1))), 0);

    const answers = repairs.onDigest(n2, digest([dot(n1, 1)]), 0);

    expect(answers).to.deep.equal([{ to: n2, message: delta({ a: store.get('a') }, [range(n1, 1, 2), range(n3, 0, 1)]) }]);
    expect(bill.total).to.equal(prices.comparison + prices.item + prices.update);
  });

  it('has a value from after a gap without a range, and a range whose values are gone', () => {
    const { repairs, store } = setUp();
    store.put('early', entry(dot(n1, 5)), 0);
    store.streams.advance(dot(n3, 2));

    const [early, gone] = [n1, n3].map((node) => deltaOf(repairs.onNeed(n2, [dot(node, 0)])));

    expect([early, gone]).to.deep.equal([delta({ early: entry(dot(n1, 5)) }), delta({}, [range(n3, 0, 2)])]);
  });

  it("asks back if the peer has a member's writes that are missing here, unless its digest was an answer", () => {
    const { repairs, write } = setUp();
    write('a', dot(n1, 1));
    const answers = (other: Dot, isAnswer = false): unknown[] =>
      repairs
        .onDigest(n2, { ...digest([dot(n1, 1), other]), isAnswer }, 0)
        .map(({ message }) => message.type === 'digest' && message.isAnswer);

    expect([answers(dot(n2, 1)), answers(dot(n2, 1), true), answers(dot(n4, 1))]).to.deep.equal([[true], [], []]);
    expect(repairs.askOn(n2).message).to.include({ isAnswer: true });
  });

  it('is nothing for a request that lacks nothing, which the peer pays for all the same', () => {
    const { repairs, write, bill } = setUp();
    write('a', dot(n1, 1));

    expect(repairs.onNeed(n2, [dot(n1, 1), dot(n2, 1)])).to.deep.equal([]);
    expect(bill.total).to.equal(prices.comparison + 2 * prices.item);
  });

  for (const [what, most, seen] of [
    ['2,048 entries', 2048, []],
    ['65,536 dots', 64, manyDots],
  ] as const)
    it(`ends after ${what}, and says how far it came`, () => {
      const { repairs, write } = setUp();
      for (let i = 1; i <= most; i++) write(`k${i}`, dot(n1, i), seen);
      write('last', dot(n1, most + 1));

      const [part, rest] = [0, 1].map((has) => deltaOf(repairs.onNeed(n2, [dot(n1, has)])));

      expect([part?.entries.length, part?.ranges, part?.isPart]).to.deep.equal([most, [range(n1, 0, most)], true]);
      expect([rest?.entries.length, rest?.isPart]).to.deep.equal([most, false]);
    });
});

describe('gossip: a key with concurrent values', () => {
  it('counts once towards the limits of an answer', () => {
    const { repairs, store } = setUp();
    for (let i = 1; i <= 64; i++) {
      const both = merge(entry(dot(n1, i)), entry(dot(n3, i)));
      store.put(`k${i}`, { ...both, vector: [...both.vector, ...manyDots.slice(1)] }, 0);
    }

    expect(deltaOf(repairs.onDigest(n2, digest([dot(n2, 1)]), 0))?.isPart).to.equal(false);
  });
});

describe('gossip: equal digests with different hashes', () => {
  it('are answered with the buckets that differ, at the cost of a look at every key', () => {
    const { write, compare, bill } = setUp();
    write('a', dot(n1, 1));
    write('bb', dot(n1, 2));

    const answer = compare(0);

    const whole = (1 << bucketOf('a')) | (1 << bucketOf('bb'));
    expect(answer).to.deep.equal({ ...delta({ a: entry(dot(n1, 1)), bb: entry(dot(n1, 2)) }, [range(n1, 2, 2)]), whole });
    expect(bill.total).to.be.closeTo(prices.comparison + prices.item + 2 * prices.key + 2 * prices.update, 1e-9);
  });

  it('are compared after pauses that double from two seconds to a minute', () => {
    const { write, compare } = setUp();
    write('a', dot(n1, 1));
    compare(0);
    let nowMs = 0;

    for (const pauseMs of [2000, 4000, 8000, 16_000, 32_000, 60_000, 60_000]) {
      nowMs += pauseMs;
      expect([keysOf(compare(nowMs - 1)), keysOf(compare(nowMs))]).to.deep.equal([undefined, ['a']]);
    }
  });

  it('are compared at once if the hashes were equal in between, or the peer had left', () => {
    const { repairs, store, write, compare } = setUp();
    write('a', dot(n1, 1));
    compare(0);
    repairs.setMembers(isMember, 8);
    expect(compare(1)).to.equal(undefined);

    expect(repairs.onDigest(n2, { ...digest([dot(n1, 1)]), buckets: store.buckets }, 2)).to.deep.equal([]);
    expect(keysOf(compare(3))).to.deep.equal(['a']);
    repairs.setMembers((node) => node !== n2, 9);
    expect(keysOf(compare(4))).to.deep.equal(['a']);
  });

  it('call no bucket complete if this node has ever lacked room for a key', () => {
    const { store, write, compare } = setUp((key) => key === 'a');
    write('a', dot(n1, 1));
    store.take('b', entry(dot(n2, 1)), 0);

    expect(compare(0)).to.deep.include({ whole: 0, entries: [['a', entry(dot(n1, 1))]] });
  });

  /** So many keys of this bucket. */
  function keysIn(bucket: number, count: number): string[] {
    const keys: string[] = [];
    for (let i = 0; keys.length < count; i++) if (bucketOf(`k${i}`) === bucket) keys.push(`k${i}`);
    return keys;
  }

  it('are answered with as many whole buckets as fit, from a random one on', () => {
    const { write, compare, random } = setUp();
    const keys = [...keysIn(2, 32), ...keysIn(7, 32), ...keysIn(9, 32)];
    for (const [i, key] of keys.entries()) write(key, dot(n1, i + 1), manyDots);

    const answers = [0, 0.5, 0.2].map((share, i) => {
      random.share = share;
      return compare(60_000 * i);
    });

    expect(answers.map((answer) => answer?.whole)).to.deep.equal([2 ** 2 + 2 ** 7, 2 ** 9 + 2 ** 2, 2 ** 7 + 2 ** 9]);
    expect(keysOf(answers[1])).to.deep.equal([...keysIn(9, 32), ...keysIn(2, 32)]);
  });

  it('are answered in the order of the store if all buckets fit', () => {
    const { write, compare } = setUp();
    const keys = [...keysIn(2, 1), ...keysIn(9, 1)];
    for (const [i, key] of keys.entries()) write(key, dot(n1, i + 1));

    expect(keysOf(compare(0))).to.deep.equal(keys);
  });

  it('are not answered with a bucket of more than 4,096 entries', () => {
    const { write, compare } = setUp();
    const [last = '', ...keys] = keysIn(3, 4097);
    for (const [i, key] of keys.entries()) write(key, dot(n1, i + 1));
    expect(compare(0)?.entries.length).to.equal(4096);

    write(last, dot(n1, 4097));

    expect(compare(60_000)).to.equal(undefined);
  });
});

describe("gossip: keys that a peer's complete buckets lack", () => {
  function gone(ranges: DeltaMessage['ranges'], fields: Partial<DeltaMessage> = {}): string[] {
    const store = new Store(isMember);
    store.put('own', entry(dot(n2, 2)), 0);
    store.put('former', entry(dot(n4, 1)), 0);
    store.put('shared', merge(entry(dot(n2, 1)), entry(dot(n3, 1))), 0);
    return goneFrom(n2, store, { ...delta({}, ranges), whole: 0xffff, ...fields }, isMember);
  }
  const all = [range(n2, 2, 2), range(n3, 1, 1), range(n4, 1, 1)];

  it('are removed if all their values are from that peer or from former members, and the peer has seen them', () => {
    expect([gone(all), gone([range(n2, 1, 1)])]).to.deep.equal([['own', 'former'], []]);
  });

  it('may be in the first bucket', () => {
    const store = new Store(isMember);
    const key = Array.from({ length: 1000 }, (_, i) => `k${i}`).find((each) => bucketOf(each) === 0) ?? '';
    store.put(key, entry(dot(n2, 2)), 0);

    expect(goneFrom(n2, store, { ...delta({}, all), whole: 1 }, isMember)).to.deep.equal([key]);
  });

  it('are not those that it lists, nor those of other buckets', () => {
    expect(gone(all, { entries: [['own', entry(dot(n2, 2))]] })).to.deep.equal(['former']);
    expect([gone(all, { whole: 1 << bucketOf('own') }), gone(all, { whole: 0 })]).to.deep.equal([['own'], []]);
  });
});

describe('gossip: the writes that entries mention', () => {
  it('are the latest of each node, in any order of the entries', () => {
    const { entries } = delta({ a: entry(dot(n1, 2)), b: entry(dot(n1, 3)), c: merge(entry(dot(n1, 1)), entry(dot(n2, 1))) });

    expect([...latestIn(entries)]).to.deep.equal([dot(n1, 3), dot(n2, 1)].map(({ node, counter }) => [node, counter]));
  });
});
