import { expect } from 'chai';
import { parsePlan } from '../../../sim/plan/plan-text.ts';
import type { Plan } from '../../../sim/plan/plan.ts';
import { run, type RunResult } from '../../../sim/run.ts';
import { scenarioFile, shrink } from '../../../sim/shrink.ts';

const execute = (plan: Plan): RunResult => run({ seed: 1, scenario: 'mine', plan });

describe('simulator: a scenario with expect lines', () => {
  for (const step of ['at 0.5s for 1s crash n2', 'at 0.5s for 1s lose n2'])
    it(`fails if a fault is skipped: ${step}`, () => {
      const { verdict, violation } = execute(parsePlan(`nodes 3\nseconds 2\nclients\nat 0.4s for 1s crash n1\n${step}\nexpect writable`));

      expect(verdict).to.equal('unmet');
      expect(violation).to.include(`${step}: skipped`);
    });

  it('shrinks to a file in which the skipped fault still fails', () => {
    const plan = parsePlan('nodes 3\nseconds 1\nclients\nat 0.1s for 1s crash n1\nat 0.2s for 1s crash n2\nexpect leader');
    const found = execute(plan);
    const file = scenarioFile(shrink(plan, found, execute, () => true));

    expect(execute(parsePlan(file)).violation).to.include('crash n2: skipped');
  });

  it('shrinks to one that fails at the same line', () => {
    const faults = 'nodes 3\nseconds 1\nclients\nat 0.5s for 0.2s crash all';
    const plan = parsePlan(`${faults}\nexpect not leader at 0.55s\nexpect leader at 0.6s`);
    const found = execute(plan);

    expect(found.violation).to.match(/^expect leader at/);
    expect(shrink(plan, found, execute, () => true).result.violation).to.equal(found.violation);
  });
});
