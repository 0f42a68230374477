import { spawnSync } from 'node:child_process';
import { expect } from 'chai';
import { isFailure, type RunCounts, type RunResult } from '../../../sim/run.ts';
import { belowFloor, quorate, simulateSeeds, timeoutMs, worlds } from './seeds-in-processes.ts';

const simulatedMs = 60_000;

/**
 * Minimum counts in 1,000 seeds, about half of the usual ones. Below them a change has made the simulator too tame, and
 * passing runs prove less than they seem to.
 */
const floors: Partial<Record<keyof RunCounts, number>> = {
  elections: 6_000,
  commits: 300_000,
  writes: 130_000,
  reads: 90_000,
  completions: 40_000,
  failures: 5_000,
  snapshots: 7_500,
  installs: 1_300,
  configurationChanges: 3_500,
  crashes: 11_000,
  partitions: 18_000,
  lostFrames: 1_800_000,
  pauses: 2_300,
  skews: 450,
  transfers: 1_300,
  diskFailures: 900,
  lostDisks: 700,
  bitFlips: 900,
  repairedDisks: 1_000,
};

/** The same for worlds with attackers. */
const attackedFloors: typeof floors = { votesDecided: 4_500, decisionsApplied: 1_500 };

/**
 * Minimum number of different transitions (role, message, role after). Some are rare, and some are impossible: no
 * leader becomes a candidate.
 */
const transitionFloor = 50;

/** The checker must reach a verdict, because nothing else judges these histories. */
const maxGaveUp = 0;

/** Share of the runs that may end in a state that no cluster could recover from, such as a majority of lost disks. */
const maxWithoutQuorum = 0.02;

describe('simulator: random faults', () => {
  it(`finds nothing unsafe and nothing stuck in ${worlds} worlds, and much happens meanwhile`, async function () {
    this.timeout(timeoutMs);
    const totals = new Map<string, number>();
    const transitions = new Set<string>();
    const failures: string[] = [];
    let seeds = 0;
    let withoutQuorum = 0;

    await simulateSeeds(worlds, ['run', 'random', '--steps', `${simulatedMs}`], (line) => {
      const { seed, verdict, violation, counts, transitions: seen } = JSON.parse(line) as RunResult;
      seeds++;
      if (isFailure(verdict))
        failures.push(`${verdict}: ${violation ?? ''}; again: quorate sim replay ${seed} random --steps ${simulatedMs}`);
      if (verdict === 'no-quorum') withoutQuorum++;
      for (const [name, count] of Object.entries(counts)) totals.set(name, (totals.get(name) ?? 0) + count);
      for (const name of seen) transitions.add(name);
    });

    expect(failures).to.deep.equal([]);
    expect(seeds).to.equal(worlds);
    expect(belowFloor(totals, { ...floors }, { seeds, of: 1000 })).to.deep.equal([]);
    expect(withoutQuorum).to.be.at.most(Math.max(3, seeds * maxWithoutQuorum));
    if (seeds >= 1000) expect(transitions.size, [...transitions].join('\n')).to.be.at.least(transitionFloor);
    expect(totals.get('gaveUp')).to.be.at.most(maxGaveUp);
  });

  it('decides votes beside attackers, and finds nothing unsafe and nothing stuck', async function () {
    this.timeout(timeoutMs);
    const results: RunResult[] = [];

    await simulateSeeds(Math.ceil(worlds / 4), ['run', 'attackers'], (line) => {
      results.push(JSON.parse(line) as RunResult);
    });

    const totals = new Map<string, number>();
    for (const { counts } of results) for (const [name, count] of Object.entries(counts)) totals.set(name, (totals.get(name) ?? 0) + count);
    const failures = results.filter(({ verdict }) => isFailure(verdict));
    expect(failures.map(({ seed, violation }) => `${violation ?? ''}; again: quorate sim replay ${seed} attackers`)).to.deep.equal([]);
    expect(results).to.not.be.empty;
    expect(belowFloor(totals, { ...attackedFloors }, { seeds: results.length, of: 1000 })).to.deep.equal([]);
  });

  it('notices the canary, and says so by its exit code', () => {
    const { status, stdout } = spawnSync(process.execPath, [quorate, 'sim', 'run', 'random', '--seed', '3', '--canary'], {
      encoding: 'utf8',
    });

    expect(stdout).to.match(/unsafe: canary: /);
    expect(status).to.equal(8);
  });
});
