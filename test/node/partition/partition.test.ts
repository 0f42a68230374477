import { expect } from 'chai';
import type { NodeId } from '../../../src/core/ids.ts';
import { groups, type Hears } from '../../support/partition.ts';
import { simulatedKeys } from '../../../sim/world/simulated-keys.ts';
import { Relays } from '../../../src/node/partition/relays.ts';
import { incarnationOf } from '../../../src/node/partition/adverts.ts';
import { maxIncarnation, type MemberUpdate } from '../../../src/detector/messages.ts';
import { encodePartitionFrame, type Relayed } from '../../../src/wire/partition.ts';
import { emptyPart } from '../../../src/partition/heal/heal-report.ts';
import type { Summary } from '../../../src/partition/heal/summary.ts';
import type { Split } from '../../../src/partition/split-history.ts';
import { placesOf } from '../../../src/wire/adverts.ts';
import { PartitionNetwork } from './network.ts';

const everyone: Hears = () => true;

function whole(count = 5): PartitionNetwork {
  const network = new PartitionNetwork(count);
  network.run(3000);
  return network;
}

const idsOf = (network: PartitionNetwork): [NodeId, NodeId, NodeId, NodeId, NodeId] => {
  const [a, b, c, d, e] = network.ids;
  if (a === undefined || b === undefined || c === undefined || d === undefined || e === undefined) throw new Error('five nodes');
  return [a, b, c, d, e];
};

/** A link between the two comes up. */
function meet(network: PartitionNetwork, a: NodeId, b: NodeId): void {
  network.of(a).onLink(b, true);
  network.of(b).onLink(a, true);
}

describe('node: partitions', () => {
  it('is healthy soon after the start, and leaves no record of it', () => {
    const network = whole();
    expect(network.states()).to.equal('healthy healthy healthy healthy healthy');
    expect(network.ids.map((id) => network.of(id).history.splits.length)).to.deep.equal([0, 0, 0, 0, 0]);
  });

  it('records a partial split if a lost node returns and one of its links stays down @slow', () => {
    const network = whole();
    const [a, b, , , e] = idsOf(network);
    network.hears = groups('1,2,3,4/5');
    network.run(3000);

    network.hears = (node, peer) => !([node, peer].includes(b) && [node, peer].includes(e));
    network.run(5000);
    expect(network.of(a).history.open).to.include({ class: 'node-loss' });
    network.run(8000);

    expect(network.of(a).history.open).to.include({ class: 'partial' });
  });

  it('heals nodes on different continents @slow', () => {
    const network = whole();
    network.delayMs = 125;
    network.run(3000);
    network.hears = groups('1,2/3,4,5');
    network.run(5000);
    network.hears = everyone;
    network.run(4000);
    expect(network.states()).to.equal('healthy healthy healthy healthy healthy');
  });

  it('classifies a split at every node within a second, and is whole within a second of the links being back @slow', () => {
    const network = whole();
    network.hears = groups('1,2/3,4,5');
    network.run(1000);
    expect(network.states()).to.equal('minority minority majority majority majority');
    expect(network.ids.map((id) => network.of(id).standing.class)).to.deep.equal([
      'complete',
      'complete',
      'complete',
      'complete',
      'complete',
    ]);

    network.run(4000);
    network.hears = everyone;
    network.run(1000);

    expect(network.states()).to.equal('healthy healthy healthy healthy healthy');
    for (const id of network.ids) {
      const [split] = network.of(id).history.splits;
      expect(split, id).to.include({ class: 'complete' });
      expect(split?.detectedMs).to.be.lessThan(1000);
      expect(split?.report?.durationMs, id).to.be.lessThan(1000);
      expect(split?.report?.sides.flat()).to.have.members([...network.ids]);
    }
  });

  it('heals as fast if the wall clocks are set back when a split begins', () => {
    const network = whole();
    network.hears = groups('1,2/3,4,5');
    network.run(450);
    network.clockOffsetMs -= 3_600_000;
    network.run(3000);
    network.hears = everyone;
    network.run(1000);

    expect(network.states()).to.equal('healthy healthy healthy healthy healthy');
  });

  it('lists what each returning node had to discard', () => {
    const network = whole();
    const [n1] = idsOf(network);
    network.hears = groups('1,2/3,4,5');
    network.run(100);
    // The old leader accepts entries that it can't commit.
    network.log(n1).terms.push(1, 1, 1);
    const { committed, terms } = network.log(n1);
    const uncommitted = terms.map((_term, i) => i + 1).slice(committed);
    network.run(4000);
    network.hears = everyone;
    network.run(1000);

    const report = network.of(n1).history.splits[0]?.report;
    expect(report?.raft.truncated.map(({ index }) => index)).to.deep.equal(uncommitted);
    expect(uncommitted).to.have.length.of.at.least(3);
    expect(report?.raft.caughtUpEntries).to.be.greaterThan(0);
  });

  it('is healed only once the gossip of both sides is merged, and lists the keys that both wrote', () => {
    const network = whole();
    const [n1, , , n4] = idsOf(network);
    network.write(n1, 'k', 'before');
    network.run(500);
    network.hears = groups('1,2/3,4,5');
    network.run(2000);
    network.write(n1, 'k', 'one');
    network.write(n4, 'k', 'four');
    network.write(n4, 'other', 'four');
    network.run(500);
    network.hears = everyone;
    network.run(1000);

    expect(network.states()).to.equal('healthy healthy healthy healthy healthy');
    const { gossip } = network.of(n1).history.splits[0]?.report ?? raise();
    const nth = (node: string, number: number): string => `${node}:${2 ** 32 + number}`;
    expect(gossip.conflicts).to.deep.equal([{ key: 'k', winnerDot: nth('n4', 1), losers: [nth('n1', 2)] }]);
    // Each side has entries that the other merges from the first node that it reaches.
    expect(gossip.merged).to.be.greaterThan(4);
  });

  it('does not wait until an index is applied that a liar made up', () => {
    const network = whole();
    const [, , , , liar] = idsOf(network);
    network.claims.set(liar, 2 ** 50);
    network.hears = groups('1,2,3,4/5');
    network.run(2000);
    network.hears = everyone;
    network.run(2000);
    expect(network.states()).to.equal('healthy healthy healthy healthy healthy');
  });

  it('continues to heal as long as a peer does not send its data', () => {
    const network = whole();
    const [n1, n2] = idsOf(network);
    network.hears = groups('1/2,3,4,5');
    network.run(2000);
    network.write(n2, 'k', 'two');
    network.run(500);
    network.isGossipLost = true;
    network.hears = everyone;
    network.run(3000);
    expect(network.of(n1).isHealing).to.equal(true);

    network.isGossipLost = false;
    network.run(1000);

    expect(network.states()).to.equal('healthy healthy healthy healthy healthy');
    expect(network.of(n1).isHealing).to.equal(false);
  });

  it("learns from gossip about links that it can't observe, at both ends of a bridge", () => {
    const network = whole();
    const [n1, n2, n3, n4, n5] = idsOf(network);
    network.hears = groups('1,2,3/3,4,5');
    network.run(1500);

    expect(network.of(n1).advert(n5)?.advert.heard).to.have.members([n3, n4, n5]);
    expect(network.of(n1).view?.sides).to.deep.equal([network.ids]);
    expect(network.of(n1).standing).to.deep.equal({ state: 'majority', class: 'partial', degraded: true });
    expect(network.of(n1).detector.isReachedByOthers(n5)).to.equal(true);
    expect(network.of(n2).view?.bftDirect()).to.equal(false);
  });

  it('tells a link that works one way, with its direction', () => {
    const network = whole();
    const [n1, n2, n3] = idsOf(network);
    network.hears = (hearer, speaker) => !(hearer === n2 && speaker === n1);
    network.run(1500);

    for (const id of [n1, n2, n3]) expect(network.of(id).view?.oneWay, id).to.deep.equal([{ heard: n2, hearing: n1 }]);
    expect(network.of(n3).standing).to.include({ state: 'majority', class: 'simplex', degraded: true });
    network.hears = everyone;
    network.run(1500);
    expect(network.states()).to.equal('healthy healthy healthy healthy healthy');
  });

  it('detects that no node hears it although it hears all, only of itself, and only during the fault', () => {
    const network = whole();
    const [n1, , n3] = idsOf(network);
    network.hears = (hearer, speaker) => hearer === speaker || speaker !== n3;
    expect([...network.unheard]).to.deep.equal([]);
    network.run(1000);

    expect(network.of(n3).standing.state).to.equal('minority');
    expect([...network.unheard]).to.deep.equal([n3]);
    network.hears = everyone;
    network.run(1000);
    expect([...network.unheard]).to.deep.equal([]);

    network.hears = (hearer, speaker) => !(hearer === n1 && speaker === n3);
    network.run(2000);
    expect([...network.unheard], 'one link is not all').to.deep.equal([]);
  });

  it('says that nothing can be decided for as long as it is in a minority, also while the split changes', () => {
    const network = whole();
    const [n1, n2] = idsOf(network);
    const watch = (forMs: number): void => {
      for (let ms = 0; ms < forMs; ms += 20) {
        network.run(20);
        for (const id of [n1, n2])
          expect(network.unheard.has(id), `${network.nowMs} ms`).to.equal(network.of(id).standing.state === 'minority');
      }
    };

    network.hears = groups('1,2/3,4,5');
    watch(1000);
    expect([...network.unheard]).to.have.members([n1, n2]);
    network.hears = groups('1/2/3,4,5');
    watch(1000);
  });

  it('takes a crashed node for lost, dials it, and is whole when it is back', () => {
    const network = whole();
    const [n1, , , , n5] = idsOf(network);
    network.down.add(n5);
    network.run(5000);
    expect(network.states()).to.equal('majority majority majority majority -');
    expect(network.of(n1).standing.class).to.equal('node-loss');
    expect(network.dials).to.be.greaterThan(50);

    network.start(n5);
    network.run(2500);

    expect(network.states()).to.equal('healthy healthy healthy healthy healthy');
    expect(network.of(n1).history.splits[0]?.report).to.include({ class: 'node-loss' });
  });

  it('heals splits of every kind within a second each, though they follow each other: that is no flapping @slow', () => {
    const network = whole();
    for (const text of ['1,2/3,4,5', '1/2,3,4,5', '1,2,3/3,4,5', '2,4/1,3/5', '1/2/3/4/5']) {
      network.hears = groups(text);
      network.run(3000);
      network.hears = everyone;
      network.run(1000);
      expect(network.states(), text).to.equal('healthy healthy healthy healthy healthy');
      network.run(3000);
    }
  });

  it('holds no link to a node that restarts again and again, though others tell of each start first', () => {
    const network = whole();
    const [n1] = idsOf(network);
    for (let i = 0; i < 3; i++) {
      network.down.add(n1);
      network.run(1000);
      network.hears = groups('1,3,4,5/2,3,4,5');
      network.start(n1);
      network.run(500);
      network.hears = everyone;
      network.run(1000);
    }

    expect(network.states()).to.equal('healthy healthy healthy healthy healthy');
  });

  it('lets a node lead whose links are held for flapping, as soon as they work', () => {
    const network = whole();
    for (let i = 0; i < 3; i++) {
      network.hears = groups('1/2/3/4/5');
      network.run(1000);
      network.hears = everyone;
      network.run(1000);
    }
    const [n1, n2] = idsOf(network);

    expect(network.of(n2).advert(n1)?.advert.heard, 'its links are held').to.deep.equal([n1]);
    expect(network.of(n2).mayLead(n1)).to.equal(true);
  });

  it('lets a node serve whose links are held for flapping, as soon as they work @slow', () => {
    const network = whole();
    network.delayMs = 60;
    const [, , n3] = idsOf(network);
    for (let i = 0; i < 3; i++) {
      network.hears = (hearer, speaker) => hearer === speaker || speaker !== n3;
      network.run(1500);
      network.hears = everyone;
      network.run(1000);
    }
    expect(network.of(n3).standing, 'its links are held').to.include({ state: 'minority', class: 'flapping' });

    while (network.of(n3).standing.state !== 'healthy') {
      expect([...network.unheard]).to.deep.equal([]);
      network.run(10);
    }
  });

  it('lets a node serve whose peers hold its links for losses that it has not seen, for as long as they answer it', () => {
    const network = whole();
    const [n1, , n3] = idsOf(network);
    for (let i = 0; i < 3; i++) {
      network.hears = groups('3/1,2,4,5');
      network.run(1000);
      network.hears = (hearer, speaker) => hearer === speaker || hearer !== n3;
      network.run(500);
    }

    network.hears = everyone;
    network.run(500);

    for (let ms = 0; ms < 4000; ms += 10) {
      expect([...network.unheard]).to.deep.equal([]);
      network.run(10);
    }
    expect(network.of(n3).advert(n1)?.advert.heard, 'its links are held').to.not.include(n3);
    network.hears = (hearer, speaker) => hearer === speaker || speaker !== n3;
    network.run(1500);
    expect([...network.unheard]).to.deep.equal([n3]);
  });

  it('tells adverts in haste only while something changes, not for as long as a node is dead', () => {
    const network = whole();
    const [, , , , n5] = idsOf(network);
    const framesIn = (ms: number): number => {
      const before = network.framesSent;
      network.run(ms);
      return network.framesSent - before;
    };
    const calm = framesIn(1000);
    network.down.add(n5);

    const hasty = framesIn(1000);
    network.run(3000);

    expect(network.states()).to.equal('majority majority majority majority -');
    expect(hasty).to.be.greaterThan(3 * calm);
    expect(framesIn(1000)).to.be.at.most(calm);
  });

  it('hastens the election on nodes that hear a majority again, but no leader', () => {
    const network = whole();
    const [n1, n2, n3, , n5] = idsOf(network);
    network.keepLeader(n5);
    network.hears = groups('1/2/3/4/5');
    network.run(3000);
    network.hastened.splice(0);

    network.hears = groups('1,2,3/4/5');
    network.run(500);

    expect(network.hastened).to.not.deep.equal([]);
    expect([n1, n2, n3], 'and no others').to.include.members(network.hastened);
  });

  it('does not let the only member of a cluster wait for its election', () => {
    const network = new PartitionNetwork(1);
    network.keepLeader(undefined);

    network.run(100);

    expect(network.hastened).to.deep.equal(network.ids);
  });

  it('leaves leadership where it is while links come back one after the other', () => {
    const network = whole();
    const [, , n3] = idsOf(network);
    network.keepLeader(n3);
    network.hears = groups('1,2/3,4,5');
    network.run(3000);

    network.hears = groups('1,2,4,5/2,3,4,5');
    network.run(200);
    network.hears = everyone;
    network.run(2000);

    expect(network.transfers).to.deep.equal([]);
    expect(network.states()).to.equal('healthy healthy healthy healthy healthy');
  });

  it('believes the adverts of a new start at once, though the clock was set back before it', () => {
    const network = whole();
    const [n1, , , , n5] = idsOf(network);
    const before = network.of(n1).advert(n5)?.advert.boot ?? 0;
    network.clockOffsetMs = -500_000;

    network.start(n5);
    network.run(300);

    expect(network.of(n1).advert(n5)?.advert.boot).to.equal(before + 1);
  });

  it('heals a shatter into five, one by one @slow', () => {
    const network = whole();
    network.hears = groups('1/2/3/4/5');
    network.run(3000);
    expect(network.states()).to.equal('minority minority minority minority minority');
    for (const text of ['1,2/3/4/5', '1,2,3/4/5', '1,2,3,4/5']) {
      network.hears = groups(text);
      network.run(12_000);
    }
    expect(network.states()).to.equal('majority majority majority majority minority');
    network.hears = everyone;
    network.run(2000);

    expect(network.states()).to.equal('healthy healthy healthy healthy healthy');
  });

  it('says no quorum on both sides of two and two', () => {
    const network = whole(4);
    network.hears = groups('1,2/3,4');
    network.run(1500);
    expect(network.states()).to.equal('no_quorum no_quorum no_quorum no_quorum');
  });

  describe('the records on a busy machine', () => {
    const splitMs = 12_000;

    /** The slow nodes have late timers, so they wait up to nine times as long before they accuse a peer. */
    function recordsAfter(sides: string, slow: readonly number[]): readonly (Split | undefined)[] {
      const network = whole(4);
      const runSlowly = (forMs: number): void => {
        for (let leftMs = forMs; leftMs > 0; leftMs -= 20) {
          for (const [at, id] of network.ids.entries()) if (slow.includes(at + 1)) network.of(id).onLoopDelay(100);
          network.run(20);
        }
      };
      network.keepLeader(network.ids[0]);
      network.isLeaderRemembered = true;
      runSlowly(500);
      network.hears = groups(sides);
      runSlowly(splitMs);
      network.hears = everyone;
      network.run(3000);
      return network.ids.map((id) => network.of(id).history.splits.at(-1));
    }

    for (const slow of [
      [2, 3],
      [2, 3, 4],
    ]) {
      it(`have the whole pause of an even split, with the slow nodes ${slow.join()} @slow`, () => {
        for (const record of recordsAfter('1,2/3,4', slow)) expect(record?.writesPausedMs).to.be.within(splitMs, splitMs + 400);
      });

      it(`have the class and the sides of a lost node, with the slow nodes ${slow.join()} @slow`, () => {
        for (const record of recordsAfter('1,2,3/4', slow))
          expect(record?.report).to.deep.include({ class: 'node-loss', sides: [['n1', 'n2', 'n3'], ['n4']] });
      });
    }
  });

  it('drops and counts messages that it does not understand', () => {
    const network = whole();
    const [n1, n2] = idsOf(network);
    const before = network.of(n1).framesRefused;
    network.of(n1).onFrame(n2, Uint8Array.of(0xc1, 1, 2, 3));
    expect(network.of(n1).framesRefused).to.equal(before + 1);
  });

  it('never says of two sides at once that both can decide, at 20 nodes @slow', () => {
    const network = whole(20);
    const camp = (node: NodeId): boolean => network.ids.indexOf(node) < 8;
    network.hears = (a, b) => camp(a) === camp(b);
    for (let i = 0; i < 10; i++) {
      network.run(200);
      const deciding = network.ids.filter((id) => network.of(id).standing.state === 'majority' && camp(id));
      if (i > 4) expect(deciding).to.deep.equal([]);
    }
    expect(new Set(network.states().split(' '))).to.deep.equal(new Set(['minority', 'majority']));
  }).timeout(60_000);

  it('relays frames through a third node when there is no direct link, and only over one hop', () => {
    const network = whole();
    const [n1, n2, n3, n4, n5] = idsOf(network);
    const frame = new Uint8Array([1, 2, 3]);
    network.of(n1).relay(n5, frame);
    network.hears = groups('1,2,3/3,4,5');
    network.run(1500);

    expect(network.relayed, 'over links that work').to.deep.equal([]);
    network.of(n1).relay(n5, frame);
    network.of(n1).relay(n2, frame);
    network.of(n1).relay(n4, new Uint8Array(100_000));
    network.run(100);

    expect(network.relayed).to.deep.equal([{ from: n1, to: n5, frame }]);
    expect(network.of(n3).framesRelayed).to.equal(1);
  });

  it('takes no relayed frames of a node that it hears, because they would overtake the others', () => {
    const network = whole();
    const [n1, , n3, , n5] = idsOf(network);
    network.hears = groups('1,2,3/3,4,5');
    network.run(1500);

    network.hears = () => true;
    network.of(n5).heard(n1);
    network.of(n1).relay(n5, new Uint8Array([1]));
    network.run(100);

    expect(network.of(n3).framesRelayed).to.equal(1);
    expect(network.relayed).to.deep.equal([]);
  });

  it('relays few frames of a member that sends many, and still those of others', () => {
    const [n1, n2, n3, n4] = idsOf(whole());
    const relays = new Relays({ self: n3, clusterTag: 1, boot: 1, keys: simulatedKeys(n3) });
    const passed = (from: NodeId, frames: number): number => {
      const relayed = { from, to: n4, boot: 1, seq: 1, frame: new Uint8Array([1]), signature: new Uint8Array(64) };
      return Array.from({ length: frames }, () => relays.mayPass(from, relayed, 0)).filter(Boolean).length;
    };

    // What a member can have its peers check at the expense of this node.
    expect(passed(n1, 10_000)).to.equal(85);
    expect(passed(n2, 80)).to.equal(80);
  });

  it('takes no relayed frame twice, changed, or in the name of another', () => {
    const network = whole();
    const [n1, , n3, , n5] = idsOf(network);
    network.hears = groups('1,2,3/3,4,5');
    network.run(1500);
    const relays = new Relays({ self: n1, clusterTag: 1, boot: 2, keys: simulatedKeys(n1) });
    const relayed = relays.wrap(n5, new Uint8Array([1])) ?? raise();
    const give = (sent: Relayed): void =>
      network.of(n5).onFrame(n3, encodePartitionFrame(1, placesOf(network.ids), { kind: 'relay', relayed: sent }));

    give({ ...relayed, frame: new Uint8Array([2]) });
    give({ ...relayed, from: n3 });
    expect(network.relayed).to.deep.equal([]);
    give(relayed);
    give(relayed);

    expect(network.relayed).to.have.length(1);
  });

  it('believes no advert that its node has not signed', () => {
    const network = whole();
    const [n1, n2, n3] = idsOf(network);
    const { advert } = network.of(n1).advert(n2) ?? raise();
    const lie = { ...advert, seq: advert.seq + 1000, heard: [] };
    const before = network.of(n1).framesRefused;

    network.of(n1).onFrame(n3, encodePartitionFrame(1, placesOf(network.ids), { kind: 'adverts', adverts: [lie] }));

    expect(network.of(n1).advert(n2)?.advert.heard).to.have.length(5);
    expect(network.of(n1).framesRefused).to.equal(before + 1);
  });

  it('learns from its own advert that its files were put back from a copy, and not after an ordinary start', () => {
    const network = whole();
    const [n1, n2, n3] = idsOf(network);
    network.boots.set(n1, 0);
    for (const id of [n1, n2]) {
      network.start(id);
      meet(network, id, n3);
    }

    network.run(100);

    expect(network.olderCopies).to.deep.equal([n1]);
  });

  it('learns the same if it has been alone for longer than the forgotten start with its number has lasted @slow', () => {
    const network = whole();
    const [n1, , n3] = idsOf(network);
    network.hears = (a, b) => ![a, b].includes(n1);
    network.boots.set(n1, 0);
    network.start(n1);
    network.run(30_000);

    network.hears = () => true;
    meet(network, n1, n3);
    network.run(100);

    expect(network.olderCopies).to.deep.equal([n1]);
  });

  it('learns the same if the forgotten start with its number has signed only one advert, and an equal one', () => {
    const network = whole();
    const [n1, , n3] = idsOf(network);

    for (const forMs of [2, 100]) {
      network.hears = (a, b) => ![a, b].includes(n1);
      network.boots.set(n1, 1);
      network.start(n1);
      network.run(30);
      network.hears = () => true;
      meet(network, n1, n3);
      network.run(forMs);
    }

    expect(network.olderCopies).to.deep.equal([n1]);
  });

  it('learns the same if its starts are counted by the clock, so that the new one has the highest number', () => {
    const network = whole();
    const [n1, , n3] = idsOf(network);

    network.boots.set(n1, 5);
    network.start(n1, 0);
    meet(network, n1, n3);
    network.run(100);

    expect(network.olderCopies).to.deep.equal([n1]);
  });

  it('learns the same if the copy is from before a change of the members', () => {
    const network = whole();
    const [n1, n2, n3] = idsOf(network);

    network.membersBy.set(n1, [n1, n2, n3]);
    network.boots.set(n1, 5);
    network.start(n1, 0);
    meet(network, n1, n3);
    network.run(100);

    expect(network.olderCopies).to.deep.equal([n1]);
  });

  it('learns the same from a node that has meanwhile heard of its new start through a third one', () => {
    const network = whole();
    const [n1, n2, n3] = idsOf(network);
    network.hears = (a, b) => ![a, b].includes(n1) || (a !== n3 && b !== n3);
    network.boots.set(n1, 5);
    network.start(n1, 0);
    network.start(n2);
    network.run(3000);
    const { advert } = network.of(n3).advert(n1) ?? raise();

    network.hears = () => true;
    meet(network, n1, n3);
    network.run(100);

    expect(advert.boot).to.equal(6);
    expect(network.olderCopies).to.deep.equal([n1]);
  });

  it('learns the same at once from a node that has heard of the forgotten start only through a third one', () => {
    const network = whole();
    const [n1, , n3] = idsOf(network);
    network.hears = (a, b) => ![a, b].includes(n1) || (a !== n3 && b !== n3);
    network.start(n1);
    network.run(3000);
    network.hears = (a, b) => ![a, b].includes(n1) || [a, b].includes(n3);

    network.boots.set(n1, 1);
    network.start(n1);
    meet(network, n1, n3);
    network.run(5);

    expect(network.olderCopies).to.deep.equal([n1]);
  });

  for (const [which, forgottenBoot] of [
    ['its number', 2],
    ['a higher number', 3],
  ] as const)
    it(`learns the same if the advert of a forgotten start with ${which} reaches a peer only after their link came up`, () => {
      const network = whole();
      const [n1, n2, n3] = idsOf(network);
      network.boots.set(n1, forgottenBoot - 1);
      network.start(n1);
      network.run(1000);
      const { advert } = network.of(n2).advert(n1) ?? raise();
      network.down.add(n1);
      network.run(10);
      network.hears = (a, b) => a === b || ([a, b].includes(n1) && [a, b].includes(n3));
      network.boots.set(n1, 1);
      for (const id of [n1, n3]) network.start(id);
      meet(network, n1, n3);
      network.run(100);

      network.of(n3).onFrame(n2, encodePartitionFrame(1, placesOf(network.ids), { kind: 'adverts', adverts: [advert] }));
      network.run(4000);

      expect(new Set(network.olderCopies)).to.deep.equal(new Set([n1]));
    });

  it("in a large cluster, believes no report that its subject could not refute, and takes no one's word for a death", () => {
    const network = new PartitionNetwork(65);
    const [reader, subject, liar] = idsOf(network);
    const pass = (forMs: number): void => {
      for (const endMs = network.nowMs + forMs; network.nowMs < endMs;) {
        network.nowMs += 20;
        for (const id of [reader, subject]) network.of(id).tick();
        network.of(reader).onGossip(network.published.get(subject) ?? Uint8Array.of());
      }
    };
    const say = (status: MemberUpdate['status'], incarnation: number): void => {
      const message = { type: 'Nack', nonce: 0, updates: [{ node: subject, status, incarnation, by: liar }] } as const;
      network.of(reader).onFrame(liar, encodePartitionFrame(1, placesOf(network.ids), { kind: 'probe', message }));
    };
    const state = (): string => network.of(reader).detector.state(subject);
    pass(3000);

    say('dead', maxIncarnation);
    expect(state(), 'never signed').to.equal('up');
    say('alive', maxIncarnation);
    say('dead', incarnationOf(network.of(reader).advert(subject)?.advert ?? raise()));
    expect(state(), 'signed').to.equal('suspect');
    pass(1200);
    expect(state(), 'refuted').to.equal('up');
  });

  it('takes adverts of the gossip into the same matrix: the newest counts, and the first of a life says nothing of the present', () => {
    const network = whole();
    const [n1, n2, , , n5] = idsOf(network);
    network.hears = (a, b) => a === b || (a !== n5 && b !== n5);
    network.run(2000);
    const reader = network.of(n1);
    const told = (): Uint8Array => network.published.get(n5) ?? Uint8Array.of();
    expect(reader.freshAdverts).to.equal(4);

    reader.onGossip(told());
    expect(reader.freshAdverts, 'n5 goes on').to.equal(5);
    const { seq } = reader.advert(n5)?.advert ?? { seq: 0 };
    network.run(500);
    const forged = Uint8Array.from(told());
    forged[forged.length - 1] = 1 + (forged.at(-1) ?? 0);
    const refused = reader.framesRefused;
    reader.onGossip(forged);
    reader.onGossip(Uint8Array.of(1));
    expect(reader.framesRefused).to.equal(refused + 2);
    expect(reader.advert(n5)?.advert.seq).to.equal(seq);

    network.hears = () => false;
    network.start(n2);
    network.run(20);
    network.of(n2).onGossip(told());
    expect(network.of(n2).advert(n5)?.advert.node).to.equal(n5);
    network.run(20);
    expect(network.of(n2).advert(n5)?.ageMs, 'of any age').to.be.greaterThan(1000);
  });

  it('answers few of the summaries that a peer sends without end', () => {
    const network = whole();
    const [n1, n2] = idsOf(network);
    const summary: Summary = {
      epoch: 0,
      term: 1,
      lastIndex: 1,
      lastTerm: 1,
      commitIndex: 1,
      commitTerm: 1,
      head: { index: 0, chain: new Uint8Array(32) },
      snapshotIndex: 0,
      gossip: [],
      openVotes: 0,
      leases: [],
    };
    const message = { type: 'Summary', summary, isAnswer: false } as const;
    const frame = encodePartitionFrame(1, placesOf(network.ids), { kind: 'heal', message });
    const before = network.framesSent;

    for (let sent = 0; sent < 1000; sent++) network.of(n1).onFrame(n2, frame);

    expect(network.framesSent - before).to.equal(1);
  });

  it('repeats few of its reports to a peer that asks for them without end', () => {
    const network = whole();
    const [n1, n2, n3] = idsOf(network);
    network.hears = groups('1/2,3,4,5');
    network.run(3000);
    network.hears = everyone;
    network.run(2000);
    const message = { type: 'Mended', heal: 9, forMs: 10_000, part: emptyPart } as const;
    const frame = encodePartitionFrame(1, placesOf(network.ids), { kind: 'heal', message });
    const leader = network.of(n1).advert(n1)?.advert.leader ?? n1;
    const before = network.framesSent;

    for (let sent = 0; sent < 1000; sent++) network.of(leader).onFrame(leader === n2 ? n3 : n2, frame);

    expect(network.framesSent - before).to.equal(1);
  });

  it("transfers leadership to a better-connected node, and steps down when it can't lead", () => {
    const network = whole();
    const [n1, , n3] = idsOf(network);
    network.hears = groups('1,2,3/3,4,5');
    network.run(6000);
    expect(network.transfers).to.deep.equal([n3]);
    expect(network.resigned).to.deep.equal([]);
    expect(network.of(n3).mayLead(n1)).to.equal(true);

    network.hears = groups('1,2/2,3,4,5');
    network.run(100);
    network.keepLeader(n1);
    network.run(12_000);

    expect(network.resigned[0]).to.equal(n1);
    expect(network.of(n3).mayLead(n1)).to.equal(false);
  });
});

function raise(): never {
  throw new Error('it is there');
}

describe('partition: a new member', () => {
  function growing(): PartitionNetwork {
    const network = new PartitionNetwork(3);
    const founders = network.ids.slice(0, 2);
    for (const id of founders) network.membersBy.set(id, founders);
    network.down.add(network.ids[2] as NodeId);
    network.run(1000);
    network.membersBy.clear();
    network.run(2000);
    return network;
  }

  it('is no split while its process starts', () => {
    const network = growing();

    network.start(network.ids[2] as NodeId);
    network.run(2000);

    expect(network.ids.flatMap((id) => network.of(id).history.splits)).to.deep.equal([]);
    expect(network.states()).to.equal('healthy healthy healthy');
  });

  it('counts as lost if it never comes', () => {
    const network = growing();

    network.run(30_000);

    expect(network.states()).to.equal('majority majority -');
  });
});
