import { expect } from 'chai';
import { differenceOf } from '../../../sim/invariants/difference.ts';
import { beginRoundTrip } from '../../../sim/invariants/tables/round-trip.ts';
import { Violation } from '../../../sim/violation.ts';
import { a1, Log, registration } from '../../support/state/log.ts';

describe('invariants of tables', () => {
  it('name a field that only one side has, unless it is undefined', () => {
    expect(differenceOf({ a: [1, 2] }, { a: [1] })).to.equal('.a.1 is 2, and not undefined');
    expect(differenceOf({}, { a: 0 })).to.equal('.a is undefined, and not 0');
    expect(differenceOf({ a: undefined }, {})).to.equal(undefined);
  });

  it('notice a field that no snapshot holds', () => {
    const log = new Log();
    log.must(registration());

    log.state.registry.changeLoad(a1, 1);

    expect(beginRoundTrip(log.state)).to.throw(Violation, 'state.registry.all.0.load is 0, and not 1');
  });
});
