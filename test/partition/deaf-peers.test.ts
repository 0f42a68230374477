import { expect } from 'chai';
import type { NodeId } from '../../src/core/ids.ts';
import { DeafPeers } from '../../src/partition/deaf-peers.ts';
import { Matrix } from '../../src/partition/matrix.ts';
import { nodes, advert } from '../support/partition.ts';

const [n1, n2, n3, n4] = nodes(4) as [NodeId, NodeId, NodeId, NodeId];

/** At this time n2 and n3 report that they don't hear n1, and n4 that it does. */
function advertsAt(nowMs: number, matrix = new Matrix()): Matrix {
  for (const peer of [n2, n3]) matrix.put(advert(peer, nowMs + 1, [peer]), nowMs);
  matrix.put(advert(n4, nowMs + 1, [n1, n4]), nowMs);
  return matrix;
}

describe('partition: which peers hear this node', () => {
  it('doubts the peers whose fresh adverts leave this node out', () => {
    const deafPeers = new DeafPeers(n1, advertsAt(0));

    expect(deafPeers.doubters([n2, n3, n4], 1000)).to.deep.equal([n2, n3]);
    expect(deafPeers.doubters([n2, n3, n4], 1001)).to.deep.equal([]);
    expect([n2, n4].map((peer) => deafPeers.isMissedBy(peer, 0))).to.deep.equal([true, false]);
  });

  it('believes an answer to a probe over the advert, for as long as an advert is fresh', () => {
    const matrix = advertsAt(0);
    const deafPeers = new DeafPeers(n1, matrix);

    deafPeers.onAck(n2, 100);
    deafPeers.onAck(n3, 600);
    advertsAt(1000, matrix);

    expect([n2, n3].map((peer) => deafPeers.isMissedBy(peer, 1100))).to.deep.equal([false, false]);
    expect([n2, n3].map((peer) => deafPeers.isMissedBy(peer, 1101))).to.deep.equal([true, false]);
  });
});
