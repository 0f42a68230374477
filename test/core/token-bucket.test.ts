import { expect } from 'chai';
import { TokenBucket } from '../../src/core/token-bucket.ts';

const limits = { perSecond: 100, burst: 10 };

describe('core: a token bucket', () => {
  it('gives a burst at once and then its rate, and a refusal costs nothing', () => {
    const bucket = new TokenBucket(limits, 0);

    expect([bucket.take(10, 0), bucket.take(1, 0), bucket.take(3, 20), bucket.take(2, 20)]).to.deep.equal([true, false, false, true]);
  });

  it('saves up no more than a burst', () => {
    expect(new TokenBucket(limits, 0).take(11, 60_000)).to.equal(false);
  });

  it('loses nothing if the time goes back', () => {
    expect(new TokenBucket(limits, 1000).take(10, 0)).to.equal(true);
  });

  it('says how long a debt takes to pay', () => {
    const bucket = new TokenBucket(limits, 0);

    bucket.spend(60);

    expect([0, 200, 600].map((nowMs) => bucket.waitMs(nowMs))).to.deep.equal([500, 300, 0]);
  });

  it('forgives a debt beyond its limit', () => {
    const bucket = new TokenBucket({ ...limits, maxDebt: 5 }, 0);

    bucket.spend(60);

    expect(bucket.tokens).to.equal(-5);
  });
});
