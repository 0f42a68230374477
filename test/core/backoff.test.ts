import { expect } from 'chai';
import { jittered, retryPauseMs } from '../../src/core/backoff.ts';

describe('core: backoff', () => {
  it('doubles the pause up to its limit, however many failures follow', () => {
    const pauses = [1, 2, 3, 4, 5000].map((failures) => retryPauseMs({ firstMs: 100, maxMs: 500 }, failures));

    expect(pauses).to.deep.equal([100, 200, 400, 500, 500]);
  });

  it('spreads a pause around its length', () => {
    expect([0, 0.5, 0.75].map((random) => jittered(100, random))).to.deep.equal([50, 100, 125]);
  });
});
