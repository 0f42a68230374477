import { expect } from 'chai';
import { InvariantError } from '../../src/core/assert.ts';
import type { NodeId } from '../../src/core/ids.ts';
import type { SealedBatch } from '../../src/gossip/batch.ts';
import type { Dot } from '../../src/gossip/dot.ts';
import { merge } from '../../src/gossip/entry.ts';
import type { GossipMessage } from '../../src/gossip/messages.ts';
import type { GossipVerdict } from '../../src/gossip/ready.ts';
import { prices } from '../../src/intake/budgets.ts';
import { Bill, Circle, delta, digest, dot, entry, n1, n2, n3, n4, range, text, tombstone } from './support.ts';

const members = [n1, n2, n3];
const owner = { generation: 1, role: 'owner' } as const;

/** A batch with one write of the key `k`, or with so many that end at this dot. */
function batchOf(circle: Circle, { node, counter }: Dot, vector: readonly Dot[] = [], count = 1): SealedBatch {
  const low = counter - count + 1;
  const updates = Array.from({ length: count }, (_, i) => ({ key: 'k', counter: low + i, vector, stamp: 1, ...owner, value: text('v') }));
  return circle.seals.sealer(node).seal({ origin: node, epoch: 1, low, high: counter, stamp: 1, count }, updates);
}

const wordOf = (verdict: GossipVerdict): string => ('why' in verdict ? verdict.why : verdict.type);

/** n1's verdict on such a batch, which n2 passes on. */
const offer = (circle: Circle, at: Dot, vector: readonly Dot[] = [], count = 1): string =>
  wordOf(circle.step(n1, n2, { type: 'batch', batch: batchOf(circle, at, vector, count) }));

const changedKeys = (circle: Circle): string[] => [...(circle.node(n1).takeReady()?.changed ?? [])];
const sent = (circle: Circle): string[] => circle.messages(n1).map(({ to, message }) => `${message.type} to ${to}`);

/** n1 has a link to n2, and nothing has happened for so long that it sends a digest only once a second. */
function calm(): Circle {
  const circle = new Circle(members);
  circle.node(n1).linkUp(n2, circle.now);
  circle.nowMs = 20_000;
  circle.node(n1).tick(circle.now);
  circle.messages(n1);
  return circle;
}

function paceOf(circle: Circle): string {
  const pauseMs = circle.node(n1).wakeAtMs - circle.nowMs;
  return pauseMs <= 60 ? 'hurried' : pauseMs <= 300 ? 'usual' : 'calm';
}

describe('gossip: a start', () => {
  it('has a whole number from 1 that fits a counter', () => {
    const start = (boot: number) => () => new Circle([n1], { boot });

    for (const boot of [0, 1.5, 2 ** 21]) expect(start(boot)).to.throw(InvariantError);
    expect(start(2 ** 21 - 1)).to.not.throw();
  });

  it('has no work, and has counted nothing', () => {
    const gossip = new Circle(members).node(n1);

    expect([gossip.takeReady(), gossip.wakeAtMs, gossip.pendingBytes]).to.deep.equal([undefined, Infinity, 0]);
    expect(new Set(Object.values(gossip.counters))).to.deep.equal(new Set([0]));
  });
});

describe('gossip: an own write', () => {
  it('may have a key of 1 to 160 characters, and a value of 512 bytes', () => {
    const circle = new Circle([n1]);
    const fits = (length: number, bytes: number): boolean =>
      circle.node(n1).write('k'.repeat(length), new Uint8Array(bytes), owner, circle.now);

    expect([fits(1, 512), fits(160, 0), fits(161, 0), fits(1, 513)]).to.deep.equal([true, true, false, false]);
  });

  it('is refused for a new key if there is no room, as is that of a peer', () => {
    const circle = new Circle(members, { hasRoom: (_, keys) => keys < 1 });

    const results = ['a', 'a', 'b'].map((key) => circle.node(n1).write(key, text('v'), owner, circle.now));
    circle.step(n1, n2, delta({ a: entry(dot(n2, 1)), b: entry(dot(n2, 2)) }));

    expect(results).to.deep.equal([true, true, false]);
    expect(circle.node(n1).counters).to.include({ full: 1, repaired: 1, dropped: 0 });
  });

  it('does nothing if it removes an unknown key', () => {
    const circle = new Circle(members);

    expect([circle.node(n1).write('k', undefined, owner, circle.now), circle.node(n1).takeReady()]).to.deep.equal([true, undefined]);
  });

  it('has the time at which it was made', () => {
    const circle = new Circle(members);
    circle.nowMs = 70;

    circle.write(n1, 'k', 'v');

    expect(
      circle
        .node(n1)
        .get('k')
        ?.siblings.map((one) => circle.node(n1).saidMs(one)),
    ).to.deep.equal([70]);
  });

  it('tells its peers which values of others it has replaced', () => {
    const circle = new Circle(members);
    circle.write(n2, 'k', 'old');
    circle.give(n1, n2, circle.batches(n2));
    circle.write(n1, 'k', 'new');

    expect(circle.give(n2, n1, circle.batches(n1)).map(wordOf)).to.deep.equal(['taken']);
    expect(circle.values(n2, 'k')).to.deep.equal(['new']);
  });

  it('leaves at the time that the first waiting write has set, and not before', () => {
    const circle = new Circle(members, { flushMs: 20 });
    const batchesAt = (nowMs: number): number | undefined => {
      circle.nowMs = nowMs;
      circle.write(n1, `k${nowMs}`, 'v');
      circle.node(n1).tick(circle.now);
      return circle.node(n1).takeReady()?.batches.length;
    };

    expect([0, 1, 19, 20].map(batchesAt)).to.deep.equal([1, 0, 0, 1]);
    expect(circle.node(n1).wakeAtMs).to.equal(Infinity);
  });

  it('waits longer after a flush that was late', () => {
    const circle = new Circle(members);
    circle.nowMs = 100;
    circle.write(n1, 'a', 'v');
    circle.nowMs = 110;
    circle.node(n1).tick(circle.now);

    circle.write(n1, 'b', 'v');

    expect(circle.node(n1).wakeAtMs).to.equal(110 + 30);
  });

  it('leaves at once as the 512th that waits', () => {
    const circle = new Circle(members);
    for (let i = 1; i < 512; i++) circle.write(n1, `k${i}`, 'v');
    expect(circle.node(n1).takeReady()?.batches).to.deep.equal([]);

    circle.write(n1, 'last', 'v');

    expect(circle.node(n1).takeReady()?.batches).to.have.length(1);
  });
});

describe('gossip: the keys that are reported as changed', () => {
  const causes: [string, (circle: Circle) => unknown, string[]][] = [
    ['an own write', (circle) => circle.write(n1, 'k', 'v'), ['k']],
    ['a batch', (circle) => offer(circle, dot(n2, 3)), ['k']],
    ['a repair with old and new values', (circle) => circle.step(n1, n2, delta({ a: entry(dot(n2, 1)), k: entry(dot(n2, 3)) })), ['k']],
    ['a drop of a key, and of an unknown one', (circle) => ['a', 'k'].map((key) => circle.node(n1).drop(key)), ['a']],
    ['complete buckets that lack a key', (circle) => circle.step(n1, n2, { ...delta({}, [range(n2, 2, 2)]), whole: 0xffff }), ['a']],
  ];
  for (const [what, cause, keys] of causes)
    it(`are those that ${what} changed, once`, () => {
      const circle = new Circle(members);
      circle.step(n1, n2, delta({ a: entry(dot(n2, 1)), both: merge(entry(dot(n2, 2)), entry(dot(n3, 1))) }));
      changedKeys(circle);

      cause(circle);

      expect([changedKeys(circle), circle.node(n1).takeReady()]).to.deep.equal([keys, undefined]);
    });

  it('are those of other writers after more than a day without a message', () => {
    const circle = new Circle(members);
    circle.write(n1, 'mine', 'v');
    circle.step(n1, n2, delta({ theirs: entry(dot(n2, 1)), mine: entry(dot(n2, 2)) }, [range(n2, 0, 2)]));
    changedKeys(circle);

    const changed = [86_400_000, 86_400_000, 86_400_001].map((silenceMs) => {
      circle.nowMs += silenceMs;
      circle.step(n1, n2, delta({}));
      return changedKeys(circle);
    });

    expect([changed, circle.node(n1).digest]).to.deep.equal([[[], [], ['theirs']], [dot(n1, 1)]]);
  });
});

describe('gossip: a batch of a peer', () => {
  it('is taken once, also after a gap, and never from its own origin', () => {
    const circle = new Circle(members);

    const verdicts = [dot(n3, 1), dot(n3, 1), dot(n3, 3), dot(n3, 3), dot(n1, 1)].map((at) => offer(circle, at));

    expect(verdicts).to.deep.equal(['taken', 'duplicate', 'taken', 'duplicate', 'duplicate']);
    expect(circle.node(n1).counters).to.include({ duplicate: 3, batchesTaken: 2, updatesTaken: 2, gaps: 1, fastClocks: 0 });
    expect(circle.node(n1).digest).to.deep.equal([dot(n3, 1)]);
  });

  it('is blamed on its sender for an impossible header, and on its origin for what that has signed', () => {
    const circle = new Circle(members);
    const good = batchOf(circle, dot(n3, 1));
    const unreadable = circle.seals.sealer(n3).seal(good.header, []);

    circle.give(n1, n2, [{ ...good, header: { ...good.header, count: 0 } }, unreadable]);
    circle.messages(n1);
    circle.messages(n1);

    expect(circle.suspects).to.deep.equal([n2, n3].map((node) => ({ node, why: 'malformed' })));
    expect(circle.node(n1).counters.malformed).to.equal(2);
  });

  it('is malformed if its bytes do not decode', () => {
    const circle = new Circle(members);
    circle.start(n1, members, { boot: 1, sealer: { ...circle.seals.sealer(n1), open: () => undefined } });

    expect(offer(circle, dot(n3, 1))).to.equal('malformed');
  });

  it('is ignored while its origin has no budget, although its sender has', () => {
    const circle = new Circle(members);
    for (let i = 0; i < 20; i++) circle.node(n1).refusals.reject('malformed', n3);

    expect([offer(circle, dot(n3, 1)), offer(circle, dot(n2, 1))]).to.deep.equal(['flood', 'taken']);
  });

  it('may bring 128 starts of its origin, where a repair may bring 64', () => {
    const circle = new Circle(members);
    const starts = Array.from({ length: 129 }, (_, i) => dot(n3, 1, i + 1));
    circle.step(n1, n2, delta(Object.fromEntries(starts.map((at) => [`k${at.counter}`, entry(at)]))));
    expect(circle.node(n1).size).to.equal(64);

    const verdicts = starts.slice(64).flatMap((at) => {
      circle.start(n3, members, { boot: Math.floor(at.counter / 2 ** 32) });
      circle.write(n3, `k${at.counter}`, 'v');
      return circle.give(n1, n3, circle.batches(n3)).map(wordOf);
    });

    expect([verdicts.indexOf('full'), circle.node(n1).size]).to.deep.equal([64, 128]);
  });

  const claims: [string, Dot, string][] = [
    ['the last write of this node', dot(n1, 1), 'taken'],
    ['a write that this node has not made', dot(n1, 2), 'ahead'],
    ['any write of an unknown writer', dot(n4, 2 ** 30, 9), 'taken'],
    ['2^20 writes more than are known', dot(n3, 5 + 2 ** 20, 2), 'taken'],
    ['one more than that', dot(n3, 6 + 2 ** 20, 2), 'ahead'],
    ['2^20 writes of the next start', dot(n3, 2 ** 20, 3), 'taken'],
    ['one more of the next start', dot(n3, 1 + 2 ** 20, 3), 'ahead'],
    ['the start after the next', dot(n3, 1, 4), 'ahead'],
  ];
  for (const [what, seen, verdict] of claims)
    it(`is ${verdict} if its writer claims to have seen ${what}`, () => {
      const circle = new Circle(members);
      circle.write(n1, 'a', 'v');
      offer(circle, dot(n3, 5, 2), [], 5);

      expect(offer(circle, dot(n2, 1), seen.node === n1 ? [seen, dot(n3, 1, 2)] : [seen])).to.equal(verdict);
    });

  it("asks for an origin's missing writes once in 50 ms, and at once after that origin's return", () => {
    const circle = new Circle(members);
    const askedAt = (nowMs: number, number: number): string[] => {
      circle.nowMs = nowMs;
      offer(circle, dot(n3, number));
      return sent(circle);
    };
    expect([askedAt(100, 2), askedAt(149, 3), askedAt(150, 4)]).to.deep.equal([['need to n2'], [], ['need to n2']]);

    circle.node(n1).setMembers(members, 2);
    expect(askedAt(150, 5)).to.deep.equal([]);
    circle.node(n1).setMembers([n1, n2], 3);
    circle.node(n1).setMembers(members, 4);
    expect(askedAt(150, 6)).to.deep.equal(['need to n2']);
  });

  it('is left out of repairs while its origin is busy, and not once the origin has left', () => {
    const circle = new Circle(members);
    for (const number of [64, 128]) {
      circle.nowMs += 10;
      offer(circle, dot(n3, number), [], 64);
    }
    circle.step(n1, n2, digest([]));
    expect(sent(circle)).to.deep.equal([]);

    circle.node(n1).setMembers([n1, n2], 2);
    circle.step(n1, n2, digest([]));

    expect(sent(circle)).to.deep.equal(['delta to n2']);
  });
});

describe('gossip: a repair', () => {
  it('counts the keys that it changed or removed', () => {
    const circle = new Circle(members);
    const a = entry(dot(n2, 1));

    circle.step(n1, n2, delta({ a, b: entry(dot(n2, 2)) }));
    circle.step(n1, n2, { ...delta({ a }, [range(n2, 2, 2)]), whole: 0xffff });

    expect(circle.node(n1).counters).to.include({ repaired: 3, spoofed: 0, full: 0 });
  });

  it('is not taken from a node that is no member', () => {
    expect(wordOf(new Circle(members).step(n1, n4, delta({ k: entry(dot(n2, 1)) })))).to.equal('stranger');
  });

  it("says nothing about a writer's earlier start by a range of a later one", () => {
    const circle = new Circle(members);
    const later = { node: n3, after: dot(n3, 0, 2).counter, upTo: dot(n3, 1, 2).counter };

    circle.step(n1, n2, delta({ k: entry(dot(n3, 5)) }, [later]));

    expect(circle.node(n1).digest).to.deep.equal([]);
  });

  it('asks for the rest of a part, unless the peer has spent its budget', () => {
    const circle = new Circle(members);
    const costly = Array.from({ length: 62_500 }, () => range(n3, 1, 1));

    const asked = [delta({}), { ...delta({}), isPart: true }, { ...delta({}, costly), isPart: true }].map((message) => {
      circle.step(n1, n2, message);
      return sent(circle);
    });

    expect(asked).to.deep.equal([[], ['digest to n2'], []]);
  });

  /** n1's digest after n2 has told of n3's writes up to 5, with the value of this one. */
  function digestAfter(before: (circle: Circle) => unknown, mentioned = 5): readonly Dot[] {
    const circle = new Circle(members);
    before(circle);
    circle.step(n1, n2, delta({ k: entry(dot(n3, mentioned)) }, [range(n3, 0, 5)]));
    return circle.node(n1).digest.filter(({ node }) => node === n3);
  }
  const linked =
    (...messages: GossipMessage[]) =>
    (circle: Circle): void => {
      circle.node(n1).linkUp(n3, circle.now);
      for (const message of messages) circle.step(n1, n3, message);
    };

  it('is believed about a third node as far as both its range and its entries go', () => {
    expect([4, 6].map((mentioned) => digestAfter(linked(), mentioned))).to.deep.equal([[dot(n3, 4)], [dot(n3, 5)]]);
  });

  it('is not believed beyond the most that a linked writer has said of itself', () => {
    const says = (number: number): GossipMessage => digest([dot(n2, 9), dot(n3, number)]);

    expect([digestAfter(linked(says(4))), digestAfter(linked(says(5), says(4)))]).to.deep.equal([[], [dot(n3, 5)]]);
    expect(digestAfter(linked(digest([dot(n2, 9)]))), 'it has said nothing').to.deep.equal([dot(n3, 5)]);
    expect(digestAfter(linked(delta({}, [range(n3, 0, 2)])))).to.deep.equal([dot(n3, 2)]);
    expect(digestAfter(linked(says(5), delta({}, [range(n3, 0, 2)])))).to.deep.equal([dot(n3, 5)]);
  });

  it("takes a writer's batch as its word, too", () => {
    const withBatch =
      (...messages: GossipMessage[]) =>
      (circle: Circle): void => {
        linked(...messages)(circle);
        offer(circle, dot(n3, 1));
      };

    expect([digestAfter(withBatch()), digestAfter(withBatch(digest([dot(n3, 5)])))]).to.deep.equal([[dot(n3, 1)], [dot(n3, 5)]]);
  });

  it('is believed again once the link to the writer is down', () => {
    const unlinked = (circle: Circle): void => {
      linked(digest([dot(n3, 4)]))(circle);
      circle.node(n1).linkDown(n3);
    };

    expect(digestAfter(unlinked)).to.deep.equal([dot(n3, 5)]);
  });

  it('is not believed about writes that this node has not made', () => {
    const circle = new Circle(members);

    circle.step(n1, n2, delta({ k: entry(dot(n1, 5)) }, [range(n1, 0, 5)]));

    expect(circle.node(n1).digest).to.deep.equal([]);
  });

  it('is undone when the writer reports fewer writes, and the writer is asked for all', () => {
    const circle = calm();
    circle.step(n1, n2, delta({ k: entry(dot(n3, 5)) }, [range(n3, 0, 5)]));

    circle.step(n1, n3, { ...digest([dot(n3, 4)]), isAnswer: true });

    expect([circle.node(n1).digest, paceOf(circle)]).to.deep.equal([[], 'hurried']);
    expect(sent(circle)).to.include('digest to n3');
  });
});

describe('gossip: the pace of digests in a calm cluster', () => {
  const events: [string, (circle: Circle) => unknown, string][] = [
    ['a digest', (circle) => circle.step(n1, n2, digest([])), 'calm'],
    ['a batch', (circle) => offer(circle, dot(n3, 1)), 'usual'],
    ['a batch after a gap', (circle) => offer(circle, dot(n3, 2)), 'hurried'],
    ['the return of a peer', (circle) => circle.node(n1).meetPeer(n2, [], circle.now), 'hurried'],
  ];
  for (const [what, event, pace] of events)
    it(`is ${pace} after ${what}`, () => {
      const circle = calm();

      event(circle);

      expect(paceOf(circle)).to.equal(pace);
    });
});

describe('gossip: the timer of tombstones', () => {
  it('starts for a tombstone that comes beside a value which is gone here', () => {
    const circle = new Circle(members);
    circle.step(n1, n2, delta({}, [range(n2, 0, 1)]));

    circle.step(n1, n2, delta({ k: merge(entry(dot(n2, 1)), tombstone(dot(n3, 1))) }));

    expect(circle.node(n1).wakeAtMs).to.equal(1000);
  });

  it('runs each second from the first tombstone until the last one is gone', () => {
    const circle = new Circle([n1, n2]);
    const wakeAfter = (nowMs: number, message = delta({})): number => {
      circle.nowMs = nowMs;
      circle.step(n1, n2, message);
      circle.node(n1).tick(circle.now);
      return circle.node(n1).wakeAtMs;
    };

    expect(wakeAfter(0, delta({ a: entry(dot(n2, 1)) }))).to.equal(Infinity);
    expect([wakeAfter(100, delta({ a: tombstone(dot(n2, 2)) })), wakeAfter(1099, delta({ b: tombstone(dot(n2, 3)) }))]).to.deep.equal([
      1100, 1100,
    ]);
    expect([wakeAfter(1100), wakeAfter(86_401_100)]).to.deep.equal([2100, Infinity]);
  });
});

describe('gossip: the payer', () => {
  function billOf(act: (circle: Circle) => unknown): { origin: number; sender: number | undefined } {
    const circle = new Circle(members);
    const budgets = new Bill();
    circle.start(n1, members, { boot: 1, budgets });
    act(circle);
    return { origin: budgets.total, sender: budgets.chores?.total };
  }
  const seen = (node: NodeId): Dot[] => [dot(node, 1)];

  it('is the origin for the updates of a batch, and the sender for its signature and its unknown nodes', () => {
    const origin = 2 * prices.signedUpdate;

    expect(billOf((circle) => offer(circle, dot(n3, 2), seen(n2), 2))).to.deep.equal({ origin, sender: prices.signature });
    expect(billOf((circle) => offer(circle, dot(n3, 2), seen(n4), 2))).to.deep.equal({ origin, sender: prices.signature + 2 * prices.dot });
  });

  it("is the sender for the merge of concurrent values, by which a liar could spend an honest origin's budget", () => {
    const bill = billOf((circle) => [offer(circle, dot(n2, 1), [], 1), offer(circle, dot(n3, 1), [], 1)]);

    expect(bill).to.deep.equal({ origin: 2 * prices.signedUpdate, sender: 2 * prices.signature + prices.concurrentUpdate });
  });

  it('is the sender alone for a batch that is ahead', () => {
    expect(billOf((circle) => offer(circle, dot(n3, 2), seen(n1), 2))).to.deep.equal({
      origin: 0,
      sender: prices.signature + 2 * prices.update,
    });
  });

  it('is the sender for the entries, dots and ranges of a repair, and the culprit for a lie', () => {
    const message = delta({ k: merge(entry(dot(n2, 1)), entry(dot(n3, 1))) }, [range(n2, 0, 1)]);

    expect(billOf((circle) => circle.step(n1, n2, message))).to.deep.equal({ origin: 0, sender: prices.update + 3 * prices.dot });
    expect(billOf((circle) => circle.node(n1).refusals.reject('forged', n2)).origin).to.equal(prices.wrong);
  });
});
