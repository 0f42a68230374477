import { expect } from 'chai';
import type { VoteResult } from '../../../sim/votes/run-vote.ts';
import { belowFloor, simulateSeeds, timeoutMs, worlds } from './seeds-in-processes.ts';

const votes = 100 * worlds;

/**
 * Minimum counts in 20,000 votes, about half of the usual ones. Below them a change has made the liars too tame, and
 * passing runs prove less than they seem to.
 */
const floors = {
  messages: 8_000_000,
  lost: 3_500_000,
  crashes: 38_000,
  writes: 440_000,
  evidence: 40_000,
  'outcome option': 5_000,
  'outcome split': 3_200,
  'outcome expired': 1_700,
  'later views': 3_000,
  'evidence double_ballot': 3_500,
  'evidence double_expiry': 50,
  'evidence double_attestation': 2,
  'evidence equivocation_mac': 4_500,
  'with frames': 150,
  '4 members': 9_000,
  '5 members': 2_000,
  '6 members': 2_000,
  '7 members': 2_000,
  '10 members': 2_000,
};

describe('simulator: Byzantine votes with as many liars as may be', () => {
  it(`never two decisions, and always one once the network is calm, in ${votes} votes, and much happens meanwhile`, async function () {
    this.timeout(timeoutMs);
    const totals = new Map<string, number>();
    const add = (name: string, by = 1): unknown => totals.set(name, (totals.get(name) ?? 0) + by);
    const failures: string[] = [];
    let seeds = 0;

    await simulateSeeds(votes, ['byzantine'], (line) => {
      const { seed, n, depth, verdict, violation, outcome, highestView, evidence, counts } = JSON.parse(line) as VoteResult;
      seeds++;
      if (verdict !== 'ok') failures.push(`${violation ?? ''}; again: quorate sim byzantine --seeds 1 --seed ${seed} --trace`);
      for (const [name, count] of Object.entries(counts)) add(name, count);
      for (const kind of evidence) add(`evidence ${kind}`);
      add(`outcome ${outcome ?? 'none'}`);
      add(`${n} members`);
      if (depth === 'frames') add('with frames');
      if (highestView > 0) add('later views');
    });

    expect(failures).to.deep.equal([]);
    expect(seeds).to.equal(votes);
    expect(belowFloor(totals, floors, { seeds, of: 20_000 })).to.deep.equal([]);
  });
});
