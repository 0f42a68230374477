import { expect } from 'chai';
import { checkFor } from '../../src/json-schema/schema-check.ts';

const sentence = 'The firm borrows little and lends nothing to anyone at all.';

describe('answers: the check against a schema', () => {
  it('judges an answer for which a pattern would backtrack for years', () => {
    const check = checkFor({ type: 'string', pattern: String.raw`^(\w+\s?)+$` });

    expect(check(sentence)).to.contain('must match pattern');
    expect(check(sentence.slice(0, -1))).to.equal(undefined);
  });

  it('keeps the patterns of one schema apart, also those of names', () => {
    const check = checkFor({ type: 'object', patternProperties: { '^(a+)+$': { type: 'string', pattern: '^b$' } } });

    expect([check({ aa: 'b', [`${'a'.repeat(80)}.`]: 1 }), check({ aa: 'aa' })]).to.deep.equal([undefined, 'aa must match pattern "^b$"']);
  });

  it('throws if a pattern with a lookahead backtracks, and then goes on checking @slow', () => {
    const check = checkFor({ type: 'string', pattern: String.raw`^(?=T)(\w+\s?)+$` });

    expect(() => check(sentence)).to.throw(RangeError, 'takes over 250 ms');
    expect(check('The firm')).to.equal(undefined);
  });
});
