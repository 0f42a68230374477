import { expect } from 'chai';
import { shownJson } from '../../src/api/text.ts';
import { parseJson } from '../../src/core/parse-json.ts';

describe('api: JSON', () => {
  const whole = [String.raw`"\ud83d\ude00"`, String.raw`"\\ud83d"`, String.raw`"\\\ud83d\uDE00\n"`, String.raw`{"\ud83d\ude00":"\u0041"}`];
  for (const text of whole) it(`reads ${text}`, () => expect(parseJson(text)).to.deep.equal(JSON.parse(text)));

  const exact = [
    '[0,-1.5,1e21,1E-7]',
    '9007199254740993.5',
    '[0.10000000000000001,1.10,0e9,9007199254740992.0]',
    '[{"a":{"a":1,"b":"a"},"b":2},{"a":1}]',
    '12345678901234567000',
    '"12345678901234567890 1e999 \\" 1e999"',
  ];
  for (const text of exact) it(`keeps ${text}`, () => expect(parseJson(text)).to.deep.equal(JSON.parse(text)));

  const lost = [
    '1e999',
    '{"a":[-1e400]}',
    '12345678901234567890',
    '["\\"",-9007199254740993]',
    '9'.repeat(400),
    '1234567824702058496',
    '1234567824702058496.0',
    '18446744073709551616',
    '1.234567890123456789',
    '1e-400',
  ];
  for (const text of lost)
    it(`refuses ${text.slice(0, 40)}`, () => expect(() => parseJson(text)).to.throw(SyntaxError, 'send it as a string'));

  for (const text of ['{"a":1,"b":{},"a":2}', String.raw`[{"a":1,"\u0061":2}]`])
    it(`refuses ${text}`, () => expect(() => parseJson(text)).to.throw(SyntaxError, 'the field "a" twice'));

  it('shows such numbers where an older release let them in', () => {
    expect(shownJson('{"id":12345678901234567890}')).to.deep.equal({ id: 12345678901234567000 });
  });

  const broken = [
    String.raw`"\ud83d"`,
    String.raw`"\ude00\ud83d"`,
    String.raw`"\\\ud83d"`,
    String.raw`{"\ud83d":1}`,
    String.raw`"\ud83d\ud83d\ude00"`,
  ];
  for (const text of broken) it(`refuses ${text}`, () => expect(() => parseJson(text)).to.throw(SyntaxError, 'surrogate'));
});
