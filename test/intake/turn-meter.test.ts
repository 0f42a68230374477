import { expect } from 'chai';
import { TurnMeter } from '../../src/intake/turn-meter.ts';

describe('intake: the meter of a turn', () => {
  it('sums up the charges, and begins the next turn once, at 0', () => {
    const deferred: (() => void)[] = [];
    const atNextTurn: number[] = [];
    const meter: TurnMeter = new TurnMeter({ defer: (job) => void deferred.push(job) }, () => atNextTurn.push(meter.used));

    for (const price of [0, 2, 3]) meter.charge(price);
    expect(meter.used).to.equal(5);

    for (const job of deferred) job();
    expect(atNextTurn).to.deep.equal([0]);
  });
});
