import { expect } from 'chai';
import type { NodeId } from '../../src/core/ids.ts';
import { Matrix } from '../../src/partition/matrix.ts';
import { gossipPace } from '../../src/partition/advert.ts';
import { nodes, advert } from '../support/partition.ts';

const all = nodes(3);
const [n1, n2, n3] = all as [NodeId, NodeId, NodeId];

/** Puts an advert whose number is its time. */
const tell = (matrix: Matrix, node: NodeId, nowMs: number, heard: readonly NodeId[], boot = 1): boolean =>
  matrix.put(advert(node, nowMs + 1, heard, { boot }), nowMs);

/** n1 loses n2 at each of these times, and hears it again just before the next. */
function lostAt(...timesMs: readonly number[]): Matrix {
  const matrix = new Matrix();
  for (const atMs of timesMs) {
    tell(matrix, n1, atMs - 1, all);
    tell(matrix, n1, atMs, [n1, n3]);
  }
  return matrix;
}

describe('partition: links by the adverts', () => {
  it('connects two nodes only while both have fresh adverts that name each other', () => {
    const matrix = new Matrix();
    tell(matrix, n1, 0, all);
    tell(matrix, n2, 500, all);
    tell(matrix, n3, 500, [n2, n3]);
    const links = (nowMs: number, patience = 1): boolean[] => {
      const graph = matrix.graph(all, nowMs, patience);
      return [graph.isUp(n1, n2), graph.isUp(n1, n3), graph.isUp(n2, n3)];
    };

    expect(links(1000)).to.deep.equal([true, false, true]);
    expect(links(1001)).to.deep.equal([false, false, true]);
    expect(links(1001, 2)).to.deep.equal([true, false, true]);
    tell(matrix, n3, 900, all);
    expect(links(1001, 2)).to.deep.equal([true, true, true]);
    expect(matrix.graph(nodes(4), 1001, 2).nodes, 'a new member without an advert').to.have.length(4);
  });

  it('takes an advert that repeats the last one as a sign of life', () => {
    const matrix = new Matrix();
    tell(matrix, n1, 0, all);

    expect(tell(matrix, n1, 900, all)).to.equal(true);
    expect(tell(matrix, n1, 950, [n1])).to.equal(true);
    expect([matrix.advert(n1)?.seq, matrix.ageMs(n1, 1000), matrix.ageMs(n1, 900), matrix.ageMs(n2, 0)]).to.deep.equal([
      951,
      50,
      0,
      undefined,
    ]);
  });

  it('keeps adverts from the gossip fresh for four seconds', () => {
    const matrix = new Matrix();
    matrix.pace = gossipPace;
    tell(matrix, n1, 0, all);

    expect([matrix.isFresh(n1, 4000), matrix.isFresh(n1, 4001)]).to.deep.equal([true, false]);
  });

  it('lists the other nodes whose fresh adverts miss a node', () => {
    const matrix = new Matrix();
    const [, , , n4 = n1] = nodes(4);
    tell(matrix, n4, 0, [n4]);
    tell(matrix, n1, 900, []);
    tell(matrix, n2, 900, all);
    tell(matrix, n3, 900, [n3]);

    expect(matrix.missedBy(n1, 1500)).to.deep.equal([n3]);
  });

  it('takes vanished nodes for connected if their last adverts name each other, and came within a second', () => {
    const wereConnected = (secondMs: number, heard: readonly NodeId[]): boolean => {
      const matrix = new Matrix();
      tell(matrix, n1, 2000, all);
      tell(matrix, n2, secondMs, heard);
      return matrix.formerGraph([n1, n2]).isUp(n1, n2) || matrix.formerGraph([n2, n1]).isUp(n1, n2);
    };

    expect([999, 1000, 3000, 3001].map((secondMs) => wereConnected(secondMs, all))).to.deep.equal([false, true, true, false]);
    expect(wereConnected(2000, [n2])).to.equal(false);
    expect(new Matrix().formerGraph([n1, n2]).isUp(n1, n2)).to.equal(false);
  });

  it('calls a link one-way only by an advert that came 100 ms after the loss of the other direction', () => {
    const matrix = lostAt(1000);

    tell(matrix, n2, 1099, all);
    expect(matrix.oneWay(all, 1099)).to.deep.equal([]);
    tell(matrix, n2, 1100, all);
    expect(matrix.oneWay(all, 1100)).to.deep.equal([{ heard: n1, hearing: n2 }]);
  });

  it('keeps the time of a loss while the advert changes in other links', () => {
    const matrix = lostAt(1000);
    tell(matrix, n2, 1100, all);

    tell(matrix, n1, 1200, [n1]);

    expect(matrix.oneWay(all, 1200)).to.deep.equal([{ heard: n1, hearing: n2 }]);
  });

  it('calls a link one-way at once if the other direction has never worked, and by default only by adverts of the last second', () => {
    const matrix = new Matrix();
    tell(matrix, n1, 0, [n1]);
    tell(matrix, n2, 0, [n1, n2]);

    expect(matrix.oneWay([n1, n2], 1000)).to.deep.equal([{ heard: n1, hearing: n2 }]);
    expect(matrix.oneWay([n1, n2], 1001)).to.deep.equal([]);
  });

  it('calls a link flapping for ten seconds from the first of its three losses', () => {
    const matrix = lostAt(1000, 2000, 3000);

    expect([matrix.hasFlapping(11_000), matrix.hasFlapping(11_001), lostAt(1000, 2000).hasFlapping(2000)]).to.deep.equal([
      true,
      false,
      false,
    ]);
  });

  it('does not count the losses of different links together, nor links that did not change', () => {
    const matrix = lostAt(1000, 2000);

    tell(matrix, n1, 2500, [n1]);

    expect(matrix.hasFlapping(2500)).to.equal(false);
  });

  it('forgets the losses of a link when one end restarts or leaves, and keeps those of other links', () => {
    const after = (change: (matrix: Matrix) => unknown): boolean => {
      const matrix = lostAt(1000, 2000, 3000);
      for (const node of [n2, n3]) tell(matrix, node, 3000, all);
      change(matrix);
      return matrix.hasFlapping(3100);
    };

    expect([n2, n3].map((node) => after((matrix) => tell(matrix, node, 3100, all, 2)))).to.deep.equal([false, true]);
    expect(
      [
        [n1, n3],
        [n1, n2],
      ].map((members) => after((matrix) => matrix.keepOnly(members))),
    ).to.deep.equal([false, true]);
  });

  it('counts no loss for the peers that the first advert after a restart lacks', () => {
    const matrix = new Matrix();
    tell(matrix, n1, 0, all);
    tell(matrix, n1, 10, [n1], 2);

    for (const atMs of [20, 40]) {
      tell(matrix, n1, atMs, all, 2);
      tell(matrix, n1, atMs + 10, [n1], 2);
    }

    expect(matrix.hasFlapping(50)).to.equal(false);
  });

  it('says that a node misses a peer, except while it may hold the link down for flapping', () => {
    const held = lostAt(1000, 2000, 3000);
    tell(held, n1, 14_000, [n1, n3]);

    expect([held.misses(n1, n2, 14_000), held.misses(n1, n2, 14_001)]).to.deep.equal([false, true]);
    expect([n2, n3].map((peer) => lostAt(1000).misses(n1, peer, 1000))).to.deep.equal([true, false]);
    expect(lostAt(1000).misses(n1, n2, 2001), 'by an old advert').to.equal(false);
  });

  it('remembers when a node heard a lost peer again, and not when it met one', () => {
    const met = new Matrix();
    tell(met, n1, 0, [n1]);
    tell(met, n1, 10, all);

    expect([met.regainedMs(n1), met.regainedMs(n2), lostAt(1000, 2000).regainedMs(n1)]).to.deep.equal([-Infinity, -Infinity, 1999]);
  });

  it('keeps the adverts of members when another one leaves, and draws the graph without it', () => {
    const matrix = new Matrix();
    for (const node of all) tell(matrix, node, 0, all);

    matrix.keepOnly([n1, n2]);

    expect(matrix.graph(all, 0).components()).to.deep.equal([[n1, n2], [n3]]);
  });
});
