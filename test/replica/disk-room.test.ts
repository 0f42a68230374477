import { expect } from 'chai';
import { type NodeId, nodeId } from '../../src/core/ids.ts';
import { configurationOf } from '../../src/raft/configuration.ts';
import { DiskRoom } from '../../src/replica/disk-room.ts';

const leader = nodeId('n1');
const second = nodeId('n2');
const third = nodeId('n3');
const voters = [leader, second, third];

/** Three voters, of which the first leads. */
class Disks {
  readonly short = new Map<NodeId, number>();
  readonly dead = new Set<NodeId>();
  readonly #rooms = new Map(voters.map((id) => [id, this.#roomOf(id)]));

  #roomOf(id: NodeId): DiskRoom {
    const role = id === leader ? 'leader' : 'follower';
    return new DiskRoom({
      raft: { id, role, leader, configuration: configurationOf(voters) },
      links: { isReachable: (node) => !this.dead.has(node) },
      clock: { monotonicMs: () => 0, unixMs: () => 0 },
      diskShortage: () => this.short.get(id) ?? 0,
    });
  }

  /** How short of space the living nodes say that the cluster is, after each has heard the others twice. */
  get told(): readonly number[] {
    const living = [...this.#rooms].filter(([id]) => !this.dead.has(id));
    for (let round = 0; round < 2; round++)
      for (const [from, { told }] of living) for (const [to, room] of living) if (to !== from) room.hear(from, told);
    return living.map(([, { ofCluster }]) => ofCluster);
  }
}

describe('replica: space on the disks of others', () => {
  it('is enough while a majority has some', () => {
    const disks = new Disks();

    for (const node of voters) {
      disks.short.clear();
      expect(disks.told).to.deep.equal([0, 0, 0]);
      disks.short.set(node, 2);
      expect(disks.told, node).to.deep.equal([0, 0, 0]);
    }
  });

  it('is missing at every node once a majority has none, until there is some again', () => {
    const disks = new Disks();
    disks.short.set(second, 1).set(third, 2);
    expect(disks.told).to.deep.equal([1, 1, 1]);
    disks.short.set(second, 2);
    expect(disks.told).to.deep.equal([2, 2, 2]);

    disks.short.delete(second);

    expect(disks.told).to.deep.equal([0, 0, 0]);
  });

  it('is missing if a node without any is needed for a majority, because another one is dead', () => {
    const disks = new Disks();
    disks.dead.add(second);
    expect(disks.told).to.deep.equal([0, 0]);

    disks.short.set(third, 1);

    expect(disks.told).to.deep.equal([1, 1]);
  });
});
