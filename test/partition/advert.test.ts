import { expect } from 'chai';
import type { NodeId } from '../../src/core/ids.ts';
import { directPace, gossipPace, isSameList } from '../../src/partition/advert.ts';
import { nodes } from '../support/partition.ts';

const [n1, n2, n3] = nodes(3) as [NodeId, NodeId, NodeId];

describe('partition: adverts', () => {
  it('takes two lists for the same only with the same nodes in the same order', () => {
    const others = [[n1, n2], [n2, n1], [n1, n3], [n1], [n1, n2, n3]];

    expect(others.map((other) => isSameList([n1, n2], other))).to.deep.equal([true, false, false, false, false]);
  });

  it('become stale only after four in a row are lost, and are never slower in haste', () => {
    for (const { periodMs, hastyMs, staleMs } of [directPace, gossipPace]) {
      expect(staleMs).to.equal(4 * periodMs);
      expect(hastyMs).to.be.at.most(periodMs);
    }
  });
});
