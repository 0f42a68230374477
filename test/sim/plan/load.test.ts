import { expect } from 'chai';
import { formatPlan, parsePlan } from '../../../sim/plan/plan-text.ts';
import { run } from '../../../sim/run.ts';

const header = 'nodes 3\nseconds 3\nclients\nwatch off\nsnapshot 1000000';
const runOf = (...lines: readonly string[]) => run({ seed: 1, scenario: 'load', plan: parsePlan([header, ...lines].join('\n')) });

describe('simulator: load @slow', () => {
  it('is written as it is read', () => {
    const plan = parsePlan('disk 1..2ms + 0.5us/byte\nquiet end\nat 1s burst 5 tasks of 9 bytes\nat 2s for 3s silence');

    expect(parsePlan(formatPlan(plan))).to.deep.equal(plan);
    expect(() => parsePlan('at 1s burst 10000 writes of 1000000 bytes')).to.throw('from 0 to 6710');
  });

  it('gets all writes of a burst acknowledged that is larger than the windows of the nodes', () => {
    expect(runOf('at 2.5s burst 1000 writes').counts.writes).to.equal(1000);
  });

  for (const storage of ['memory', 'level'])
    it(`keeps a disk busy by the size of a write, with storage ${storage}`, () => {
      const lines = [`storage ${storage}`, 'disk 1..1ms + 10us/byte', 'expect writable within 0.3s after 2.6s'];

      const verdicts = [100, 50_000].map((bytes) => runOf(...lines, `at 2.5s burst 1 writes of ${bytes} bytes`).verdict);

      expect(verdicts).to.deep.equal(['ok', 'unmet']);
    });
});
