import { expect } from 'chai';
import type { Action } from '../../../sim/plan/plan.ts';
import { scenarios } from '../../../sim/plan/scenarios.ts';
import { run, type RunCounts } from '../../../sim/run.ts';

/** The count of a run that shows each kind of fault. A scenario whose faults never happened proves nothing. */
const marks: Partial<Record<Action['kind'], keyof RunCounts>> = {
  split: 'partitions',
  shatter: 'partitions',
  bridge: 'partitions',
  cut: 'partitions',
  crash: 'crashes',
  lose: 'lostDisks',
  restore: 'restores',
  install: 'releasesInstalled',
  flip: 'bitFlips',
  rewrite: 'rewrittenLogs',
  pause: 'pauses',
  fail: 'diskFailures',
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
  'upgrade-to-queues': ['seat by SetStateVersion', 'task blocked', 'reservation granted'],
};

describe('simulated scenarios', () => {
  for (const [scenario, { plan: planOf }] of scenarios) {
    it(`${scenario} keeps every invariant, and all its faults happen`, () => {
      const plan = planOf(7, undefined, undefined);

      const result = run({ seed: 7, scenario, plan });

      expect(result.verdict, result.violation).to.equal('ok');
      const expected = new Set(plan.steps.flatMap(({ action }) => marks[action.kind] ?? []));
      for (const count of expected) expect(result.counts[count], count).to.be.greaterThan(0);
      expect(result.work).to.include.members([...(workMarks[scenario] ?? [])]);
      expect(result.counts.faultsLeftOut).to.be.at.most(plan.steps.length / 2);
      expect(result.counts.writes + result.counts.completions + result.counts.errandsBegun).to.be.greaterThan(0);
    });
  }
});
