import { expect } from 'chai';
import { judgeIndependence } from '../../../sim/judges/independence.ts';
import { judge } from '../../../sim/judges/judges.ts';
import { judgeRecoveryOfSeat } from '../../../sim/judges/recovery.ts';
import { SeededRandom } from '../../../src/core/random.ts';
import { firstSeed } from '../../support/seeds.ts';

describe('simulator: the judges @slow', () => {
  it('find nothing in 30 worlds each', () => {
    expect(() => judge(new SeededRandom(firstSeed), 30)).not.to.throw();
  });

  for (const [invariant, judgeOne] of [
    ['sound-agents-recover', judgeRecoveryOfSeat],
    ['pools-are-independent', judgeIndependence],
  ] as const)
    it(`find that state version 8 breaks ${invariant}`, () => {
      expect(() => {
        for (let seed = 1; seed <= 30; seed++) judgeOne(new SeededRandom(seed), 8);
      }).to.throw(invariant);
    });
});
