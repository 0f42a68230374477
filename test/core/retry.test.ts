import { expect } from 'chai';
import { failure, failureCodes, QuorateError } from '../../src/core/errors.ts';
import { afterLostAnswer, asUnknown, isTemporary, isTemporaryCode } from '../../src/core/retry.ts';

describe('core: failures that a retry may mend', () => {
  it('includes in each kind of trouble the kinds before it', () => {
    const election = ['no_leader', 'no_quorum', 'outcome_unknown', 'timeout'];

    expect(failureCodes.filter((code) => isTemporaryCode(code, 'election'))).to.have.members(election);
    expect(failureCodes.filter((code) => isTemporaryCode(code, 'overload'))).to.have.members([...election, 'unavailable', 'overloaded']);
  });

  it('takes neither a rejection nor a foreign error for temporary', () => {
    const errors = [new QuorateError(failure('internal', '')), new QuorateError(failure('stale_fence', '')), new Error('timeout')];

    expect(errors.map((error) => isTemporary(error))).to.deep.equal([true, false, false]);
  });

  it('reports a refusal after a lost answer as an unknown outcome, and keeps a failure that already is one', () => {
    const refusal = new QuorateError(failure('no_quorum', 'no majority'));
    const late = failure('timeout', 'no answer');

    expect(asUnknown(refusal)).to.include({ code: 'outcome_unknown', cause: refusal });
    expect(afterLostAnswer(late)).to.equal(late);
  });
});
