import { setImmediate } from 'node:timers/promises';
import { expect } from 'chai';
import { Budgets, prices } from '../../src/intake/budgets.ts';
import { collectGarbage } from '../support/garbage.ts';

describe('intake: the budget of a member', () => {
  let nowMs = 0;
  let budgets: Budgets<string>;
  const spend = (price: number): boolean => budgets.serve('liar', 0, () => budgets.charge(price));

  beforeEach(() => {
    nowMs = 0;
    budgets = new Budgets({ monotonicMs: () => nowMs });
  });

  it('forgets senders whose budget is full again, and no debt', async () => {
    const some = new Budgets<object>({ monotonicMs: () => nowMs }, 10);
    const idle = new WeakRef({});
    const debtor = {};
    some.admits(idle.deref() ?? {});
    nowMs = 2000;
    some.serve(debtor, 20, () => {});

    for (let i = 0; i < 2000; i++) some.admits({});
    await setImmediate();
    collectGarbage();

    expect([idle.deref(), some.admits(debtor)]).to.deep.equal([undefined, false]);
  });

  it('tells whom it refuses', () => {
    const refused: string[] = [];
    const some = new Budgets<string>({ monotonicMs: () => nowMs }, 1, (sender) => refused.push(sender));

    for (const sender of ['honest', 'liar', 'liar', 'liar']) some.serve(sender, 1, () => {});

    expect(refused).to.deep.equal(['liar', 'liar']);
  });

  it('is an eighth of a core: 20 things a second that no honest member sends, or 2,000 signatures', () => {
    const count = (price: number): number => {
      let served = 0;
      while (spend(price)) served++;
      return served;
    };

    expect(count(prices.wrong)).to.equal(20);
    nowMs = 1000;
    expect(count(prices.signature)).to.be.within(2000, 2100);
  });

  it('is refilled by time, and no member pays for another', () => {
    spend(125_000);

    expect([spend(1), budgets.serve('honest', 0, () => {})]).to.deep.equal([false, true]);
    nowMs = 1;
    expect(spend(1)).to.equal(true);
  });

  it('can be overdrawn by what was served last, for two seconds at most', () => {
    spend(1e9);

    nowMs = 1000;
    expect(spend(1)).to.equal(false);
    nowMs = 1001;
    expect(spend(1)).to.equal(true);
  });

  it('pays for large answers with half of it at most', () => {
    const afforded: boolean[] = [];
    budgets.serve('honest', 0, () => afforded.push(budgets.afford(50_000), budgets.afford(50_000), budgets.afford(10_000)));

    expect(afforded).to.deep.equal([true, false, true]);
    expect(budgets.admits('honest')).to.equal(true);
  });

  it('pays for each signature that is checked for the member, and for none that this node checks for itself', () => {
    const verify = budgets.paid((signature: string) => signature === 'right');

    for (let i = 0; i < 10_000; i++) verify('wrong');
    expect(spend(0)).to.equal(true);
    budgets.serve('liar', 0, () => {
      for (let i = 0; i < 10_000; i++) verify('wrong');
    });

    expect(spend(0)).to.equal(false);
    expect(verify('right')).to.equal(true);
  });
});
