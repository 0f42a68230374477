import { expect } from 'chai';
import { meetingsLines } from '../../../daemon/commands/sim/check-lines.ts';
import { neverMet, pairs } from '../../../sim/drill/mix/features.ts';
import type { Action, Plan } from '../../../sim/plan/plan.ts';
import { scenarios } from '../../../sim/plan/scenarios.ts';
import { isFailure, run, type RunCounts, type RunResult } from '../../../sim/run.ts';
import { defined } from '../../../src/core/assert.ts';
import { firstSeed } from '../../support/seeds.ts';
import { unreached } from './coverage-floors.ts';
import { broadScenarios, rarelyEvaluated } from './evaluation-floors.ts';

/** The count of a run that shows each kind of fault. A scenario whose faults never happened proves nothing. */
const marks: Partial<Record<Action['kind'], keyof RunCounts>> = {
  split: 'partitions',
  shatter: 'partitions',
  bridge: 'partitions',
  cut: 'partitions',
  crash: 'crashes',
  lose: 'lostDisks',
  wipe: 'lostDisks',
  restore: 'restores',
  install: 'releasesInstalled',
  flip: 'bitFlips',
  rewrite: 'rewrittenLogs',
  pause: 'pauses',
  fail: 'diskFailures',
  break: 'diskFailures',
  twist: 'twists',
  betray: 'twists',
  forge: 'forgeries',
  skew: 'skews',
  corrupt: 'corruptStates',
  transfer: 'transfers',
  members: 'configurationChanges',
};

/** Events that a scenario with tenants must have. An invariant about something that never happens proves nothing. */
const workMarks: Readonly<Record<string, readonly string[]>> = {
  queues: [
    'queue outage',
    'queue full',
    'queue dropped',
    'breaker open',
    'task unblocked',
    'task approved',
    'task by FireSchedule',
    'reservation expired',
    'reservation lost',
    'message sent',
  ],
  'queues-under-faults': ['queue paused', 'task retried', 'task agent_replaced', 'seat by RegisterAgent'],
  'upgrade-at-work': ['task blocked', 'reservation granted'],
};

const otherScenarios = [...scenarios.keys()].filter((scenario) => !broadScenarios.includes(scenario));

/** Some events don't happen with every seed. A scenario gets so many seeds to show all of its own. */
const maxSeeds = 8;

/** All parts of a drill that have floors take their turn within so many seeds. */
const drillSeeds = 4;

/** The pairs of features that meet in those seeds. Below this floor a change has made the drills too tame. */
const leastPairs = 110;

/** What must happen in a scenario, and whether it did in this run. */
function happenings(scenario: string, { steps }: Plan, { counts, work, verdict }: RunResult): readonly (readonly [string, boolean])[] {
  const counted = steps.flatMap(({ action, on }) => [marks[action.kind] ?? [], on === undefined ? [] : ('cues' as const)].flat());
  return [
    ...counted.map((count) => [count, counts[count] > 0] as const),
    ...(workMarks[scenario] ?? []).map((event) => [event, work.includes(event)] as const),
    ['half of the faults', counts.faultsLeftOut <= Math.max(steps.length, counts.cues) / 2],
    ['work of clients', counts.writes + counts.completions + counts.errandsBegun > 0],
    ['a heal', verdict === 'ok'],
  ];
}

/** Adds the test of a scenario. Its runs go into `results`. */
function testScenario(scenario: string, results: RunResult[]): void {
  it(`${scenario} keeps every invariant, and all its faults happen`, () => {
    let missing: readonly string[] | undefined;

    for (let seed = firstSeed; seed < firstSeed + maxSeeds && missing?.length !== 0; seed++) {
      const { plan, result } = runWell(scenario, seed);
      results.push(result);
      const lacking = happenings(scenario, plan, result).flatMap(([what, happened]) => (happened ? [] : [what]));
      missing = lacking.filter((what) => missing?.includes(what) ?? true);
    }

    expect(missing, `missing in ${maxSeeds} seeds from ${firstSeed} on`).to.deep.equal([]);
  });
}

/** Runs a scenario, which must keep every invariant. */
function runWell(scenario: string, seed: number): { readonly plan: Plan; readonly result: RunResult } {
  const plan = defined(scenarios.get(scenario), `there is a scenario ${scenario}`).plan(seed, undefined, undefined);
  const result = run({ seed, scenario, plan });
  expect(isFailure(result.verdict), `${result.violation}; again: quorate sim replay ${seed} ${scenario}`).to.equal(false);
  return { plan, result };
}

describe('simulated scenarios', () => {
  const broad: RunResult[] = [];
  const narrow: RunResult[] = [];

  describe('that are broad', () => {
    for (const scenario of broadScenarios) if (scenario !== 'drill') testScenario(scenario, broad);

    it(`drill keeps every invariant, and ${leastPairs} pairs of features meet`, () => {
      const results = Array.from({ length: drillSeeds }, (_, at) => runWell('drill', firstSeed + at).result);
      broad.push(...results);

      const met = pairs.length - neverMet(results).length;

      expect(met).to.be.at.least(leastPairs);
      expect(meetingsLines(results).join('\n')).to.contain(`met: ${met} of ${pairs.length}; never met: ${neverMet(results)[0]}, `);
    });

    it('drill accepts a refused id of a removed child, and a question that is asked again after its abandonment', () => {
      for (const seed of [1239, 1259]) runWell('drill', seed);
    });

    it('drill takes a question for free, also if its answer removes it at once', () => {
      runWell('drill', 118_214);
    });

    it('drill lets a child go on that was retried after its dismissal, and a runner avoid the agent of another', () => {
      for (const seed of [118_382, 118_726]) runWell('drill', seed);
    });

    it('accept two locks with the same fence, and a batch that ends and removes two tasks', () => {
      runWell('locks', 5162);
      runWell('random', 7023);
    });
  });

  describe('that are narrow', () => {
    for (const scenario of otherScenarios) testScenario(scenario, narrow);
  });

  describe('together', () => {
    for (const [title, lacking] of [
      ['evaluate every invariant, and often', rarelyEvaluated],
      ['reach every command, state of a task and log message that is not excused', unreached],
    ] as const)
      it(title, () => {
        const results = [...broad];

        // With some seeds the broad scenarios fall a little short. The narrow ones make up for that.
        for (const result of narrow) if (lacking(results).length > 0) results.push(result);

        expect(lacking(results), 'judged by the runs of the tests above').to.deep.equal([]);
      });
  });
});
