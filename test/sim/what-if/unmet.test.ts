import { expect } from 'chai';
import { heldLines } from '../../../daemon/commands/sim/check-lines.ts';
import { parsePlan } from '../../../sim/plan/plan-text.ts';
import type { Plan } from '../../../sim/plan/plan.ts';
import { run, type RunResult } from '../../../sim/run.ts';
import { scenarioFile, shrink } from '../../../sim/shrink.ts';

const execute = (plan: Plan): RunResult => run({ seed: 1, scenario: 'mine', plan });

describe('simulator: a scenario with expect lines @slow', () => {
  for (const step of ['at 0.5s for 1s crash n2', 'at 0.5s for 1s lose n2'])
    it(`fails if a fault is skipped: ${step}`, () => {
      const { verdict, violation } = execute(parsePlan(`nodes 3\nseconds 2\nclients\nat 0.4s for 1s crash n1\n${step}\nexpect writable`));

      expect(verdict).to.equal('unmet');
      expect(violation).to.include(`${step}: skipped`);
    });

  it('says in how many runs each line held, and how late', () => {
    const plan = parsePlan('nodes 3\nseconds 5\nclients\nat 2s for 3s crash leader\nexpect writable within 3s after 2s');
    const results = [1, 2].map((seed) => run({ seed, scenario: 'mine', plan }));
    const [late] = results.toSorted((a, b) => (b.held[0]?.afterMs ?? 0) - (a.held[0]?.afterMs ?? 0));

    expect(late?.held[0]?.happened).to.match(/^n\d acknowledged a write at [2-4]\.\d\ds$/);
    expect(heldLines(results)).to.deep.equal([
      `expect writable within 3s after 2s: held in 2 runs; the latest: ${late?.held[0]?.happened} (seed ${late?.seed})`,
    ]);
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
