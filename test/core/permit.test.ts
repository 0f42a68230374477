import { expect } from 'chai';
import { permitIn, permitMs } from '../../src/core/permit.ts';

describe('core: the permit to restart', () => {
  const permit = { node: 'node-2', untilMs: 5_000_000 + permitMs };

  it('is out until its end', () => {
    expect(permitIn(JSON.stringify(permit), permit.untilMs - 1)).to.deep.equal(permit);
    expect(permitIn(JSON.stringify(permit), permit.untilMs)).to.equal(undefined);
  });

  it('is void if it is malformed, or ends more than an hour from now', () => {
    for (const value of [undefined, '', 'null', '7', '"text"', '[]', '{"node":1,"untilMs":9}', '{"node":"a"}', JSON.stringify(permit)])
      expect(permitIn(value, 0), value).to.equal(undefined);
  });
});
