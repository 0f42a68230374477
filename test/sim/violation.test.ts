import { expect } from 'chai';
import { calmPlan } from '../../sim/plan/plan.ts';
import { run } from '../../sim/run.ts';
import { Violation } from '../../sim/violation.ts';

function verdictAfter(invariant: string): string {
  const onMark = (): never => {
    throw new Violation(invariant, 'planted');
  };
  return run({ seed: 1, scenario: 'test', plan: calmPlan, onMark }).verdict;
}

describe('sim: the verdict of a violation', () => {
  it('calls a missed deadline late, and a wrong result unsafe', () => {
    expect(['answered-in-time', 'starts-in-time', 'election-safety'].map(verdictAfter)).to.deep.equal(['late', 'late', 'unsafe']);
  });
});
