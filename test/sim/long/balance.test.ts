import { expect } from 'chai';
import { BareLeader } from '../../../sim/balance/bare-leader.ts';
import { besideLeastUsed, type FleetName } from '../../../sim/balance/fleets.ts';
import type { StrategyName } from '../../../src/tasks/strategies/all.ts';

describe('balance: strategies that learn, at synthetic agents', () => {
  const limits: readonly (readonly [FleetName, StrategyName, tasks: number, most: number])[] = [
    ['alike', 'learned', 5000, 1.05],
    ['alike, slower when loaded', 'learned', 10_000, 1.05],
    ['alike, 100 agents, 20 types', 'learned', 5000, 1.05],
    ['fast and slow by type', 'learned', 20_000, 0.7],
    ['fast and slow by type, slower when loaded', 'learned', 20_000, 0.6],
    ['good and bad by type', 'learned', 10_000, 0.9],
    ['one agent fails at once', 'learned', 5000, 1.05],
    ['roles change half-way', 'learned', 20_000, 0.8],
    ['the best five share a bottleneck', 'learned', 20_000, 1.06],
    ['alike, slower when loaded', 'q-learning', 10_000, 1.05],
    ['fast and slow by type', 'q-learning', 20_000, 0.7],
  ];
  for (const [fleet, strategy, tasks, most] of limits)
    it(`${strategy} takes at most ${most} of the time of least-used: ${fleet}`, () => {
      expect(besideLeastUsed(fleet, strategy, tasks, 1)).to.be.at.most(most);
    });
});

describe('balance: keys', () => {
  it('hides no task behind 100,000 of one key', () => {
    const leader = new BareLeader();
    leader.setQueue('default', { maxWaiting: 200_000 });
    leader.register('w', { concurrency: 9 });
    const hot = Array.from({ length: 100_000 }, () => leader.submit({ options: { key: 'hot' } }));
    const others = [leader.submit({ options: { key: 'other' } }), leader.submit()];

    expect(leader.assign().map(({ task }) => task)).to.deep.equal([hot[0], ...others]);
    expect(leader.choose()).to.deep.equal([]);
  });
});
