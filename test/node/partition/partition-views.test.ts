import { expect } from 'chai';
import type { NodeId } from '../../../src/core/ids.ts';
import { partitionStatus } from '../../../src/node/partition/partition-views.ts';
import { groups, type Hears } from '../../support/partition.ts';
import { PartitionNetwork } from './network.ts';

const everyone: Hears = () => true;

function splitFor(forMs: number, hears: Hears, count = 5): PartitionNetwork {
  const network = new PartitionNetwork(count);
  network.run(1000);
  network.hears = hears;
  network.run(forMs);
  return network;
}

function healed(network: PartitionNetwork): PartitionNetwork {
  network.hears = everyone;
  network.run(1500);
  expect(network.states()).to.equal(network.ids.map(() => 'healthy').join(' '));
  return network;
}

function statusAt(network: PartitionNetwork, at: number) {
  const self = network.ids[at - 1] as NodeId;
  return partitionStatus(network.of(self), { self, members: network.ids, voters: network.ids, leader: undefined }, String);
}

const sidesOf = (sides: readonly (readonly string[])[]): string =>
  sides
    .map((side) => side.join())
    .toSorted()
    .join('/');

/** The different things that all records and their reports say. */
const toldBy = (network: PartitionNetwork): string[] => [
  ...new Set(
    network.ids
      .flatMap((id) => network.of(id).history.splits)
      .flatMap((split) => [split, split.report ?? split])
      .map((told) => `${told.class} ${sidesOf(told.sides)}`),
  ),
];

describe('node: reports of splits', () => {
  const splits: readonly (readonly [string, Hears, string])[] = [
    ['a node that is cut off', groups('1,2,3,4/5'), 'node-loss n1,n2,n3,n4/n5'],
    ['a leader that is cut off', groups('1/2,3,4,5'), 'node-loss n1/n2,n3,n4,n5'],
    ['three sides, of which the leader sees only two', groups('1/2,3/4,5'), 'complete n1/n2,n3/n4,n5'],
    ['nodes that are all cut off', groups('1/2/3/4/5'), 'node-loss n1/n2/n3/n4/n5'],
    ['a bridge', groups('1,2,3/3,4,5'), 'partial n1,n2,n3,n4,n5'],
    ['a node that hears no other', (node) => node !== 'n5', 'simplex n1,n2,n3,n4/n5'],
    ['a node that no other hears', (_, peer) => peer !== 'n5', 'simplex n1,n2,n3,n4/n5'],
    ['two nodes that only hear each other, and the rest', (node, peer) => node > 'n3' || peer <= 'n3', 'simplex n1,n2,n3/n4,n5'],
  ];
  for (const [name, hears, told] of splits)
    it(`has one class and the same sides in all records and reports for ${name}`, () => {
      const network = healed(splitFor(2500, hears));

      expect(network.ids.map((id) => network.of(id).history.splits.length)).to.deep.equal([1, 1, 1, 1, 1]);
      expect(toldBy(network)).to.deep.equal([told]);
    });

  it('gives a node that is cut off the class that the others see, while the split lasts', () => {
    const network = splitFor(1500, groups('1/2,3'), 3);

    expect([1, 2, 3].map((at) => statusAt(network, at).class)).to.deep.equal(['node-loss', 'node-loss', 'node-loss']);
  });

  it('counts as caught up only the entries that the returning nodes lacked', () => {
    const network = splitFor(2000, groups('1,2,3/4,5'));
    const [leader, , , behind] = network.ids as [NodeId, NodeId, NodeId, NodeId];
    const lacked = network.log(leader).committed - network.log(behind).terms.length;

    healed(network);

    expect(network.of(leader).history.splits[0]?.report?.raft.caughtUpEntries).to.be.closeTo(2 * lacked, 25);
  });

  it('keeps no record and no report of a loss that ends before its class is stable', () => {
    const network = splitFor(400, groups('1,2,3,4/5'));
    expect(network.of(network.ids[0] as NodeId).isHealing, 'a link was lost').to.equal(true);
    expect(toldBy(network)).to.deep.equal([]);

    healed(network);

    expect(toldBy(network)).to.deep.equal([]);
    expect(network.reporters).to.deep.equal([]);
  });

  it('shows the present silence of a lost node, and that its row is old', () => {
    const [, , row] = statusAt(splitFor(7000, groups('1,2/3'), 3), 1).rows;

    expect(row).to.include({ link: 'down', fresh: false });
    expect(row?.evidence?.silenceMs).to.be.within(6900, 7100);
  });

  it('says that others reach a node only for as long as they do', () => {
    const network = splitFor(1500, groups('1,2/2,3'), 3);
    expect(statusAt(network, 1).rows[2]?.reachedByOthers).to.equal(true);

    network.hears = groups('1,2/3');
    network.run(1500);

    expect(statusAt(network, 1).rows[2]?.reachedByOthers).to.equal(false);
  });
});
