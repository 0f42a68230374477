import { expect } from 'chai';
import { SeededRandom } from '../../src/core/random.ts';
import { runVotePlan } from '../../sim/votes/run-vote.ts';
import { drawVotePlan } from '../../sim/votes/vote-plan.ts';
import { drawAttackedPlan } from '../../sim/plan/draw-plan.ts';
import { drawRandomPlan } from '../../sim/plan/draw-random.ts';
import { isFailure, run } from '../../sim/run.ts';
import { firstSeed } from '../support/seeds.ts';

const votes = 40;

describe('simulator: a short look', () => {
  it('finds nothing unsafe and nothing stuck in a small random world', () => {
    const { verdict, violation } = run({ seed: firstSeed, scenario: 'random', plan: drawRandomPlan(firstSeed, 3, 3000) });

    expect(
      isFailure(verdict),
      `${verdict}: ${violation ?? ''}; again: quorate sim replay ${firstSeed} random --nodes 3 --steps 3000`,
    ).to.equal(false);
  });

  it('decides votes beside attackers, and applies their decisions @slow', () => {
    const results = [1, 2].map((one) => run({ seed: one, scenario: 'attackers', plan: drawAttackedPlan(one, 4, 4000) }));

    expect(results.map(({ verdict, violation }) => violation ?? verdict)).to.deep.equal(['ok', 'ok']);
    expect(results.reduce((sum, { counts }) => sum + counts.votesDecided, 0)).to.be.at.least(8);
    expect(results.reduce((sum, { counts }) => sum + counts.decisionsApplied, 0)).to.be.at.least(2);
  });

  it('decides Byzantine votes, each once', () => {
    for (let one = firstSeed; one < firstSeed + votes; one++) {
      const n = [4, 5, 6, 7][one % 4] ?? 4;
      const { verdict, violation } = runVotePlan(one, drawVotePlan(new SeededRandom(one), { n, faulty: undefined }), 'engine', undefined);

      expect(verdict, `${violation ?? ''}; again: quorate sim byzantine --seeds 1 --seed ${one} --nodes ${n} --trace`).to.equal('ok');
    }
  });
});
