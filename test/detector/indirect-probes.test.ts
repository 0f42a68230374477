import { expect } from 'chai';
import type { NodeId } from '../../src/core/ids.ts';
import { IndirectProbes } from '../../src/detector/indirect-probes.ts';
import { names } from './support.ts';

const [n1, n2, n3] = names(3) as [NodeId, NodeId, NodeId];

describe('detector: probes for other nodes', () => {
  it('admits 20 requests in a second for each pair of asker and target', () => {
    const probesForOthers = new IndirectProbes();

    const admitted = Array.from({ length: 25 }, () => probesForOthers.admits(n1, n2, 5000)).filter(Boolean);

    expect(admitted).to.have.length(20);
    expect([
      probesForOthers.admits(n1, n3, 5999),
      probesForOthers.admits(n3, n2, 5999),
      probesForOthers.admits(n1, n2, 5999),
    ]).to.deep.equal([true, true, false]);
    expect(probesForOthers.admits(n1, n2, 6000)).to.equal(true);
  });

  it('hands out each errand once: at its answer, or when it is old', () => {
    const probesForOthers = new IndirectProbes();
    for (const nonce of [1, 2, 3]) probesForOthers.add(nonce, { asker: n1, nonce: 10 * nonce, askedMs: 100 * nonce });

    expect([probesForOthers.take(1)?.nonce, probesForOthers.take(1)]).to.deep.equal([10, undefined]);
    expect(probesForOthers.takeOld(200).map(({ nonce }) => nonce)).to.deep.equal([20]);
    expect([probesForOthers.takeOld(299), probesForOthers.take(2), probesForOthers.take(3)?.nonce]).to.deep.equal([[], undefined, 30]);
  });

  it('keeps the newest 1,024 errands', () => {
    const probesForOthers = new IndirectProbes();

    for (let nonce = 0; nonce <= 1024; nonce++) probesForOthers.add(nonce, { asker: n1, nonce, askedMs: 0 });

    expect([probesForOthers.take(0), probesForOthers.take(1)?.nonce]).to.deep.equal([undefined, 1]);
  });
});
