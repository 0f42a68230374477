import { expect } from 'chai';
import { sumEvaluations } from '../../../sim/violation.ts';
import type { VoteResult } from '../../../sim/votes/run-vote.ts';
import { runVote, runVotePlan } from '../../../sim/votes/run-vote.ts';
import { twinRounds } from '../../../sim/votes/twin-rounds.ts';
import type { VoteSettings } from '../../../sim/votes/vote-plan.ts';
import { rarelyEvaluated } from './evaluation-floors.ts';

const runs = (count: number, settings: VoteSettings): VoteResult[] => Array.from({ length: count }, (_, i) => runVote(i + 1, settings));

const failed = (results: readonly VoteResult[]): string[] =>
  results.flatMap(({ seed, n, verdict, violation }) => (verdict === 'ok' ? [] : [`seed ${seed}, ${n} members: ${verdict}: ${violation}`]));

/** Minimum evaluations of each invariant of the engine in 20 votes, about half of the usual ones. */
const floors = {
  agreement: 250,
  'bounded-memory': 200,
  'decidable-values-stay': 50,
  'decides-in-time': 200,
  'durable-before-sent': 1500,
  'fair-evidence': 10,
  'honest-support': 30,
  'liars-move-nobody': 200,
  monotonic: 200,
  'one-ballot': 400,
  'one-vote-per-phase': 500,
  'splits-are-final': 30,
  'valid-witness': 250,
};

/** The same for the checks that need frames, in 15 votes. */
const frameFloors = {
  'bad-frames-refused': 60,
  'durable-survives': 3,
  'forgotten-never-votes': 20,
  'journal-keeps-records': 30,
  'no-damage-by-itself': 3,
  'one-vote-per-key': 30,
  'own-epoch': 2000,
  'sound-certificate': 45,
};

describe('simulator: Byzantine votes', () => {
  it('evaluates every invariant of the engine, and often', () => {
    const evaluations = sumEvaluations(runs(20, { n: 4 }));

    for (const [name, floor] of Object.entries(floors)) expect(evaluations[name] ?? 0, name).to.be.at.least(floor);
  });

  it('evaluates those that need frames too', () => {
    const results = Array.from({ length: 15 }, (_, i) => runVote(i + 1, { n: 4 }, 'frames'));

    expect(failed(results)).to.deep.equal([]);
    expect(rarelyEvaluated(results, frameFloors)).to.deep.equal([]);
  });

  it('every vote of four members, one of them twins, through two views of every partition', () => {
    const results = [...twinRounds()].map((plan, place) => runVotePlan(place, plan));

    expect(results).to.have.length(4096);
    expect(failed(results)).to.deep.equal([]);
    expect(Math.max(...results.map(({ highestView }) => highestView))).to.be.at.least(2);
  });

  // With 5 members, any two quorums share two liars and an honest member. So 2 liars exceed F, but can't cause a fork.
  for (const [n, faulty] of [
    [4, 2],
    [6, 2],
    [7, 3],
    [10, 4],
  ] as const) {
    it(`finds the fork when ${faulty} of ${n} members are twins, one more than may be`, () => {
      const found = runs(200, { n, faulty, lie: 'twins' }).filter(({ invariant }) => invariant === 'agreement');

      expect(found).not.to.deep.equal([]);
    });

    it(`finds none when ${faulty - 1} of ${n} are`, () => {
      expect(failed(runs(200, { n, faulty: faulty - 1, lie: 'twins' }))).to.deep.equal([]);
    });
  }

  for (const depth of ['engine', 'frames'] as const) {
    it(`runs a seed the same way again, and another one otherwise: ${depth}`, () => {
      const once = runVote(5, { n: 7 }, depth);
      const again = runVote(5, { n: 7 }, depth);
      const other = runVote(6, { n: 7 }, depth);

      expect(again).to.deep.equal(once);
      expect(other.traceHash).not.to.equal(once.traceHash);
    });
  }
});
