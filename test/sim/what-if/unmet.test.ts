import { expect } from 'chai';
import { parsePlan } from '../../../sim/plan/plan-text.ts';
import type { Plan } from '../../../sim/plan/plan.ts';
import { run, type RunResult } from '../../../sim/run.ts';

const execute = (plan: Plan): RunResult => run({ seed: 1, scenario: 'mine', plan });

describe('simulator: a scenario with expect lines', () => {
  for (const step of ['at 0.5s for 1s crash n2', 'at 0.5s for 1s lose n2'])
    it(`fails if a fault is skipped: ${step}`, () => {
      const { verdict, violation } = execute(parsePlan(`nodes 3\nseconds 2\nclients\nat 0.4s for 1s crash n1\n${step}\nexpect writable`));

      expect(verdict).to.equal('unmet');
      expect(violation).to.include(`${step}: skipped`);
    });
});
