import { expect } from 'chai';
import { SeededRandom } from '../../src/core/random.ts';
import { Mesh, spreadFor, targetsOf } from '../../src/gossip/spread.ts';
import { n1, n2, n3, n4, n5 } from './support.ts';

describe('gossip: fanout and time to live', () => {
  const table = [
    [1, 1, 1],
    [2, 1, 1],
    [60, 59, 1],
    [64, 63, 1],
    [65, 8, 6],
    [1000, 10, 6],
  ] as const;
  for (const [n, fanout, ttl] of table) {
    it(`are ${fanout} and ${ttl} for ${n} members`, () => {
      expect(spreadFor(n)).to.deep.equal({ fanout, ttl });
    });
  }

  it('let no batch be passed on in a small cluster, even if it claims to have crossed no link', () => {
    const mesh = new Mesh(new SeededRandom(1));
    mesh.setMembers(3);
    for (const peer of [n2, n3]) mesh.linkUp(peer);

    expect(mesh.relay(n2, n2, 0)).to.deep.equal([]);
  });

  it('chooses so many peers, each once, and none of those that have it', () => {
    const random = new SeededRandom(1);
    const chosen = new Set<string>();
    for (let round = 0; round < 100; round++) {
      const targets = targetsOf([n1, n2, n3, n4, n5], { fanout: 2, ttl: 3 }, random, [n1, n4]);
      expect(new Set(targets).size).to.equal(2);
      for (const target of targets) chosen.add(target);
    }

    expect([...chosen].toSorted()).to.deep.equal([n2, n3, n5]);
    expect(targetsOf([n1, n2], { fanout: 8, ttl: 3 }, random, [n1])).to.deep.equal([n2]);
  });

  it('send an own batch to all linked peers of a small cluster', () => {
    const mesh = new Mesh(new SeededRandom(1));
    for (const peer of [n2, n3, n4]) mesh.linkUp(peer);
    expect(mesh.publish(), 'before the members are known').to.have.length(1);

    mesh.setMembers(4);
    mesh.linkDown(n3);

    expect(mesh.publish()).to.have.members([n2, n4]);
  });

  it('may be chosen, and then let a batch go on until its last link, but not back', () => {
    const mesh = new Mesh(new SeededRandom(1), { fanout: 2, ttl: 2 });
    mesh.setMembers(5);
    for (const peer of [n2, n3, n4, n5]) mesh.linkUp(peer);

    expect(mesh.publish()).to.have.length(2);
    expect(mesh.relay(n2, n3, 1)).to.have.members([n4, n5]);
    expect(mesh.relay(n2, n3, 2)).to.deep.equal([]);
  });
});
