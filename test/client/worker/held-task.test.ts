import { expect } from 'chai';
import { extend, renewalMs } from '../../../src/client/worker/held-task.ts';

describe('client: a renewed task', () => {
  it('is held for 90 % of its lease, and for no more than 80 % of the time to live', () => {
    const heldMs = (leaseMs: number): number => {
      const held = { leaseEndsMs: 0, ttlEndsMs: Infinity };
      extend(held, 0, leaseMs, 1000);
      return Math.min(held.leaseEndsMs, held.ttlEndsMs);
    };

    expect([500, 900, 1000, 2000].map(heldMs)).to.deep.equal([450, 800, 800, 800]);
  });

  it('outlasts an outage of half of its lease, if that is as long as the time to live', () => {
    const held = { leaseEndsMs: 0, ttlEndsMs: Infinity };
    extend(held, 0, 1000, 1000);

    expect(held.leaseEndsMs - renewalMs(1000, 1000)).to.be.at.least(500);
  });
});
