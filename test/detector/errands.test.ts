import { expect } from 'chai';
import type { NodeId } from '../../src/core/ids.ts';
import { Errands } from '../../src/detector/errands.ts';
import { names } from './support.ts';

const [n1, n2, n3] = names(3) as [NodeId, NodeId, NodeId];

describe('detector: probes for other nodes', () => {
  it('admits 20 requests in a second for each pair of asker and target', () => {
    const errands = new Errands();

    const admitted = Array.from({ length: 25 }, () => errands.admits(n1, n2, 5000)).filter(Boolean);

    expect(admitted).to.have.length(20);
    expect([errands.admits(n1, n3, 5999), errands.admits(n3, n2, 5999), errands.admits(n1, n2, 5999)]).to.deep.equal([true, true, false]);
    expect(errands.admits(n1, n2, 6000)).to.equal(true);
  });

  it('hands out each errand once: at its answer, or when it is old', () => {
    const errands = new Errands();
    for (const nonce of [1, 2, 3]) errands.add(nonce, { asker: n1, nonce: 10 * nonce, askedMs: 100 * nonce });

    expect([errands.take(1)?.nonce, errands.take(1)]).to.deep.equal([10, undefined]);
    expect(errands.takeOld(200).map(({ nonce }) => nonce)).to.deep.equal([20]);
    expect([errands.takeOld(299), errands.take(2), errands.take(3)?.nonce]).to.deep.equal([[], undefined, 30]);
  });

  it('keeps the newest 1,024 errands', () => {
    const errands = new Errands();

    for (let nonce = 0; nonce <= 1024; nonce++) errands.add(nonce, { asker: n1, nonce, askedMs: 0 });

    expect([errands.take(0), errands.take(1)?.nonce]).to.deep.equal([undefined, 1]);
  });
});
