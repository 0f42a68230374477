import { expect } from 'chai';
import { withSmallLimits } from '../../../tools/endurance/small-limits.ts';

describe('the small limits of an endurance run', () => {
  it('finds each limit that it lowers in the built code', () => {
    expect(withSmallLimits).not.to.throw();
  });
});
