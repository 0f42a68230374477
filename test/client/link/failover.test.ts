import { expect } from 'chai';
import { nextStep } from '../../../src/client/link/failover.ts';
import { failure } from '../../../src/core/errors.ts';

describe('client: the step after a failure', () => {
  const rows = [
    ['no_quorum', 503, 'try another node', 'try another node'],
    ['unavailable', 0, 'try another node', 'try another node'],
    ['wrong_cell', 421, 'try another node', 'try another node'],
    ['timeout', 504, 'try another node', 'outcome unknown'],
    ['outcome_unknown', 0, 'try another node', 'outcome unknown'],
    ['aborted', 499, 'try another node', 'outcome unknown'],
    ['aborted', 0, 'outcome unknown', 'outcome unknown'],
    ['byzantine_unavailable', 503, 'try another node', 'stop'],
    ['overloaded', 429, 'stop', 'stop'],
    ['stale_fence', 409, 'stop', 'stop'],
  ] as const;

  for (const [code, status, repeatable, once] of rows)
    it(`after ${code} with status ${status} is "${repeatable}" if the call may be repeated, and else "${once}"`, () => {
      const steps = [true, false].map((isRepeatable) => nextStep({ failure: failure(code, ''), status }, { isRepeatable }));

      expect(steps).to.deep.equal([repeatable, once]);
    });

  it('is an unknown outcome if a write is refused after a lost answer', () => {
    expect(nextStep({ failure: failure('stale_fence', '') }, { isRepeatable: true, isUncertain: true })).to.equal('outcome unknown');
  });

  it('is a retry at the same node for a reader of events that finds no room', () => {
    expect(nextStep({ failure: failure('overloaded', '') }, { isRepeatable: true, waitsForRoom: true })).to.equal('retry here');
  });
});
