import { expect } from 'chai';
import {
  budgetMs,
  budgetShare,
  defaultObjective,
  eventsThatFit,
  objectivePercent,
  percentFrom,
  percentText,
} from '../../../daemon/cli/error-budget.ts';

describe('the error budget', () => {
  it('is the time of 30 days that the objective leaves', () => {
    expect([0.999, defaultObjective, 0.99999].map(budgetMs)).to.deep.equal([2_592_000, 259_200, 25_920]);
  });

  it('says what an event costs, and how many fit', () => {
    expect(percentText(budgetShare(3000, 0.9999))).to.equal('1.16 %');
    expect([eventsThatFit(3000, 0.9999), eventsThatFit(3000, 0.99999), eventsThatFit(0, 0.9999)]).to.deep.equal([86, 8, null]);
  });

  it('reads percentages within their limits', () => {
    expect([objectivePercent('99.99%'), objectivePercent('99.9'), percentFrom(0, 100)('5%')]).to.deep.equal([0.9999, 0.999, 0.05]);
    for (const text of ['100%', '0.9999', '', 'high', '-99']) expect(() => objectivePercent(text), text).to.throw('percentage');
  });
});
