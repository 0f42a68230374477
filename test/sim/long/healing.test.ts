import { expect } from 'chai';
import { parsePlan } from '../../../sim/plan/plan-text.ts';
import { run } from '../../../sim/run.ts';

const seeds = Array.from({ length: 10 }, (_, i) => i + 1);

/**
 * Faults that last until the plan ends, and the usual time after them in the second slowest of the runs. It may differ
 * by less than √2 in either direction, so twice a time that passes fails. If healing gets faster, lower the number.
 */
const usual: readonly (readonly [fault: string, time: 'leaderMs' | 'healMs', usualMs: number])[] = [
  // Without the watch, only election timeouts bring a leader.
  ['watch off; at 2s for 1s crash all', 'leaderMs', 1560],
  ['at 2s for 1s crash all', 'healMs', 565],
  ['at 2s for 1s split leader | others', 'healMs', 275],
  ['at 2s for 1s lose follower', 'healMs', 515],
];

describe('simulator: the time to heal', () => {
  for (const [fault, time, usualMs] of usual) {
    it(`is about ${usualMs} ms after \`${fault}\``, () => {
      const plan = parsePlan(`nodes 3\nseconds 3\nclients writers 1 readers 0 agents 0\n${fault.replace('; ', '\n')}\n`);

      const results = seeds.map((seed) => run({ seed, scenario: fault, plan }));

      expect(results.map(({ verdict, violation }) => violation ?? verdict)).to.deep.equal(seeds.map(() => 'ok'));
      const timesMs = results.map((result) => result[time] ?? Infinity).toSorted((a, b) => a - b);
      expect(timesMs.at(-2), `${time} is ${timesMs.join(', ')}`).to.be.within(usualMs / 1.41, usualMs * 1.41);
    });
  }
});
