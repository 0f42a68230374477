import { expect } from 'chai';
import type { NodeId } from '../../../src/core/ids.ts';
import { DialPlan } from '../../../src/partition/heal/dial-plan.ts';
import { nodes } from '../../support/partition.ts';

const [n1, n2] = nodes(2) as [NodeId, NodeId];
const lostMs = 500_000;

/** The time from a dial, so long after the loss, until the next one. `share` of the largest random number is drawn. */
function intervalMs(afterMs: number, share: number): number {
  const plan = new DialPlan(n1, { below: (bound) => Math.floor(share * bound) });
  plan.onLost(n2, lostMs);
  plan.due(lostMs + afterMs);
  for (let ms = 1; ; ms++) if (plan.due(lostMs + afterMs + ms).length > 0) return ms;
}

describe('heal: the times of dials', () => {
  it('slows down after one minute and after two, counted from the loss', () => {
    expect([59_999, 60_000, 119_999, 120_000].map((afterMs) => intervalMs(afterMs, 0.5))).to.deep.equal([150, 1000, 1000, 5000]);
  });

  it('varies each interval by up to 30 %', () => {
    expect([0, 0.9999].map((share) => intervalMs(120_000, share))).to.deep.equal([3500, 6497]);
  });

  it('keeps the turn of a peer whose loss is reported again', () => {
    const plan = new DialPlan(n2, { below: () => 0 });
    expect(plan.isEmpty).to.equal(true);
    plan.onLost(n1, 0);

    plan.onLost(n1, 900);

    expect([plan.isEmpty, plan.due(1000)]).to.deep.equal([false, [n1]]);
  });

  it('dials up to 16 peers in the order of their loss, and of more peers 16 from a random place on', () => {
    const dueOf = (count: number): NodeId[] => {
      const plan = new DialPlan(n1, { below: () => 5 });
      for (const peer of nodes(count + 1).slice(1)) plan.onLost(peer, 0);
      return plan.due(0);
    };

    expect(dueOf(16)).to.deep.equal(nodes(17).slice(1));
    expect(dueOf(17)).to.deep.equal([...nodes(18).slice(6), ...nodes(5).slice(1)]);
  });
});
