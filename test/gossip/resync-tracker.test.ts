import { expect } from 'chai';
import type { Dot } from '../../src/gossip/dot.ts';
import { type GossipEntry, merge } from '../../src/gossip/entry.ts';
import { ResyncTracker } from '../../src/gossip/resync-tracker.ts';
import { Circle, delta, dot, entry, n1, n2, n3, n4, range, tombstone } from './support.ts';

/** n1 and n2 can't reach each other, and each has written `a`. */
function apart(): Circle {
  const circle = new Circle([n1, n2, n3]);
  circle.write(n1, 'a', 'before');
  circle.meet(n1, n2);
  for (const [node, peer] of [
    [n1, n2],
    [n2, n1],
  ] as const) {
    circle.node(node).beginSplit();
    circle.node(node).lostPeer(peer);
  }
  circle.write(n1, 'a', 'one');
  circle.write(n2, 'a', 'two');
  circle.write(n2, 'b', 'two');
  circle.batches(n1);
  circle.batches(n2);
  return circle;
}

/** The two exchange digests, as during a heal, and then their entries. */
function reunite(circle: Circle): void {
  const of1 = circle.node(n1).digest;
  const of2 = circle.node(n2).digest;
  circle.node(n1).meetPeer(n2, of2, circle.now);
  circle.node(n2).meetPeer(n1, of1, circle.now);
}

describe('gossip: meeting a lost peer', () => {
  it('is done when all is here that the peer had then, whatever it has written since', () => {
    const circle = apart();
    expect(circle.node(n1).isMerged(n2)).to.equal(false);
    expect(circle.node(n1).isMerged(n3), 'never lost').to.equal(true);

    reunite(circle);
    expect(circle.node(n1).isMerged(n2)).to.equal(false);
    circle.meet(n1, n2);
    circle.write(n2, 'c', 'later');

    expect(circle.node(n1).isMerged(n2)).to.equal(true);
    expect(circle.node(n2).isMerged(n1)).to.equal(true);
  });

  it('asks the peer at once, and again before all others until it is done', () => {
    const circle = apart();
    circle.node(n1).linkUp(n3, circle.now);
    circle.messages(n1);

    reunite(circle);
    const asked = [circle.message(n1).to];
    for (let i = 0; i < 5; i++) {
      circle.nowMs += 1000;
      circle.node(n1).tick(circle.now);
      asked.push(circle.message(n1).to);
    }

    expect(new Set(asked)).to.deep.equal(new Set([n2]));
  });

  it('lists the keys written on both sides, with the value that counts', () => {
    const circle = apart();
    reunite(circle);
    circle.meet(n1, n2);

    const { values, conflicts } = circle.node(n1).merged;
    const one = dot(n1, 2);
    const two = dot(n2, 1);

    expect(values).to.equal(2);
    // Both wrote at the same time, but n1's clock had already issued a timestamp in that millisecond.
    expect(conflicts).to.deep.equal([{ key: 'a', winner: one, losers: [two] }]);
    expect(circle.node(n2).merged.conflicts).to.deep.equal(conflicts);
  });

  it('counts keys that were removed on the other side', () => {
    const circle = new Circle([n1, n2]);
    circle.write(n1, 'a', 'one');
    circle.meet(n1, n2);
    circle.node(n1).lostPeer(n2);
    circle.write(n2, 'a', undefined);
    circle.batches(n2);

    circle.node(n1).meetPeer(n2, circle.node(n2).digest, circle.now);
    circle.meet(n1, n2);

    expect(circle.node(n1).merged).to.deep.equal({ values: 1, removed: 1, conflicts: [] });
  });

  it('counts no values of peers that were not lost, and starts from zero with the next split', () => {
    const circle = apart();
    circle.write(n3, 'd', 'three');
    circle.batches(n3);
    circle.meet(n1, n3);
    expect(circle.node(n1).merged.values).to.equal(0);

    reunite(circle);
    circle.meet(n1, n2);
    circle.node(n1).beginSplit();

    expect(circle.node(n1).merged).to.deep.equal({ values: 0, removed: 0, conflicts: [] });
  });

  it('does not wait for a start of a node that left nothing that stands', () => {
    const circle = apart();
    // n2 was away while n3 restarted and wrote its only key again.
    circle.write(n3, 'k', 'first');
    circle.batches(n3);
    circle.meet(n2, n3);
    circle.meet(n1, n3);
    circle.start(n3, [n1, n2, n3], { boot: 2 });
    circle.meet(n3, n1);
    circle.write(n3, 'k', 'second');
    circle.batches(n3);
    circle.meet(n1, n3);
    expect(
      circle.node(n1).digest.some(({ counter }) => counter === dot(n3, 1, 1).counter),
      'forgotten',
    ).to.equal(false);

    reunite(circle);
    circle.meet(n1, n2);

    expect(circle.node(n1).isMerged(n2)).to.equal(true);
  });

  it('does not wait for data that the peer itself has forgotten meanwhile', () => {
    const circle = apart();
    const forgotten = [...circle.node(n2).digest, dot(n3, 9, 1)];
    circle.node(n1).meetPeer(n2, forgotten, circle.now);
    circle.meet(n2, n1);
    circle.node(n2).linkUp(n1, circle.now);
    for (const { message } of circle.messages(n2)) circle.step(n1, n2, message);

    expect(circle.node(n1).isMerged(n2)).to.equal(true);
  });

  it('waits for no writes that all nodes have lost, because the peer and the writer restarted', () => {
    const circle = apart();
    circle.write(n3, 'c', 'three');
    circle.meet(n1, n3);
    circle.write(n3, 'd', 'three');
    circle.meet(n2, n3);
    reunite(circle);
    for (const node of [n2, n3]) circle.start(node, [n1, n2, n3], { boot: 2 });

    circle.meet(n3, n1);
    circle.meet(n2, n3);
    circle.meet(n2, n1);

    expect(circle.node(n1).isMerged(n2)).to.equal(true);
  });

  it('awaits no writes of its own that it has not made', () => {
    const circle = apart();
    circle.messages(n2);

    circle.node(n1).meetPeer(n2, [dot(n1, 5000)], circle.now);

    expect(circle.node(n1).isMerged(n2)).to.equal(true);
  });

  it('awaits nothing of a node that has left', () => {
    const circle = apart();
    reunite(circle);

    circle.node(n1).setMembers([n1, n3], 2);

    expect(circle.node(n1).isMerged(n2)).to.equal(true);
  });

  it('awaits its own writes of an earlier start, and those of others from a later start than its own', () => {
    const awaits = (missing: Dot): boolean => {
      const circle = new Circle([n1, n2, n3], { boot: 2 });
      circle.node(n1).meetPeer(n2, [missing], circle.now);
      return !circle.node(n1).isMerged(n2);
    };

    expect([dot(n1, 1, 1), dot(n3, 1, 3)].map(awaits)).to.deep.equal([true, true]);
  });

  it('awaits no lost peer that has left', () => {
    const circle = apart();

    circle.node(n1).setMembers([n1, n3], 2);

    expect(circle.node(n1).isMerged(n2)).to.equal(true);
  });

  it('neither awaits nor asks a node that is no member', () => {
    const circle = apart();

    circle.node(n1).lostPeer(n4);
    expect(circle.node(n1).isMerged(n4)).to.equal(true);
    circle.node(n1).meetPeer(n4, [dot(n2, 9)], circle.now);

    expect([circle.node(n1).isMerged(n4), circle.messages(n1)]).to.deep.equal([true, []]);
  });

  it('awaits a lost member through a change of members, but no write of a node that is no member', () => {
    const circle = apart();
    circle.node(n1).setMembers([n1, n2], 2);
    expect(circle.node(n1).isMerged(n2)).to.equal(false);

    circle.node(n1).meetPeer(n2, [dot(n3, 9)], circle.now);

    expect(circle.node(n1).isMerged(n2)).to.equal(true);
  });

  it('is done when the writes have come from another node', () => {
    const circle = apart();
    circle.write(n3, 'c', 'three');
    circle.node(n1).meetPeer(n2, [dot(n3, 1)], circle.now);

    circle.give(n1, n3, circle.batches(n3));

    expect(circle.node(n1).isMerged(n2)).to.equal(true);
  });

  it('counts a key that the complete buckets of the peer lack as removed', () => {
    const circle = new Circle([n1, n2]);
    circle.step(n1, n2, delta({ a: entry(dot(n2, 1)) }));
    circle.node(n1).lostPeer(n2);

    circle.step(n1, n2, { ...delta({}, [range(n2, 1, 1)]), whole: 0xffff });

    expect(circle.node(n1).merged).to.deep.equal({ values: 1, removed: 1, conflicts: [] });
  });
});

describe('gossip: what a lost peer still owes', () => {
  /** n2 is back with five writes of n3, which are not here. */
  function met(): ResyncTracker {
    const resync = new ResyncTracker();
    resync.onMet(n2, [dot(n3, 5)], () => false);
    return resync;
  }

  it('is asked for only once the peer is back, and not if nothing is missing', () => {
    const resync = met();
    resync.onLost(n3);
    resync.onMet(n4, [dot(n3, 5)], () => true);

    expect(resync.awaited).to.deep.equal([n2]);
  });

  it('is paid when the peer has told of the last write', () => {
    const resync = met();

    const apartAfter = [dot(n1, 5), dot(n3, 4), dot(n3, 5)].map((told) => {
      resync.onTold(n2, [told]);
      return resync.isApart(n2);
    });

    expect(apartAfter).to.deep.equal([true, true, false]);
  });

  it("shrinks with the peer's digest, but never grows", () => {
    const resync = met();
    for (const number of [3, 9]) resync.onDigest(n2, [dot(n3, number)]);
    resync.onTold(n2, [dot(n3, 2)]);
    expect(resync.isApart(n2)).to.equal(true);

    resync.onTold(n2, [dot(n3, 3)]);

    expect(resync.isApart(n2)).to.equal(false);
  });

  it('counts as removed only a key that had a value, and nothing from other peers or earlier splits', () => {
    const value = entry(dot(n1, 1));
    const removal = tombstone(dot(n2, 1));
    const removedBy = (before: GossipEntry | undefined, after: GossipEntry | undefined, peer = n2): number => {
      const resync = met();
      resync.onTaken(n2, 'earlier', value, undefined);
      resync.begin();
      resync.onTaken(peer, 'k', before, after);
      return resync.merged.removed;
    };

    expect([removedBy(value, removal), removedBy(value, undefined)]).to.deep.equal([1, 1]);
    expect([
      removedBy(undefined, removal),
      removedBy(removal, removal),
      removedBy(value, value),
      removedBy(value, removal, n3),
    ]).to.deep.equal([0, 0, 0, 0]);
  });

  it('lists 1,000 conflicts, and keeps those up to date', () => {
    const resync = met();
    const conflict = (number: number): GossipEntry => merge(entry(dot(n1, 1)), entry(dot(n2, number)));
    for (let i = 0; i <= 1000; i++) resync.onTaken(n2, `k${i}`, undefined, conflict(1));

    resync.onTaken(n2, 'k0', undefined, conflict(2));

    const { values, conflicts } = resync.merged;
    expect([values, conflicts.length, conflicts[0]?.winner]).to.deep.equal([1002, 1000, dot(n2, 2)]);
  });
});
