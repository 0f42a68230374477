import { expect } from 'chai';
import { linearPattern } from '../../src/json-schema/linear-pattern.ts';

const characters = Array.from('aZ7_.-[]\\:/é😀 \t\n\v\r\0\u00A0\u0085\u1680\u200A\u200B\u2028\u202F\u3000\uFEFF');
const texts = ['', ...characters, ...characters.flatMap((first) => [`${first}a`, `a${first}`, first + first])];

describe('answers: a pattern in linear time', () => {
  for (const source of String.raw`^\s$ ^\S+$ ^[\s\d]$ ^[^\s]$ ^[\s\S]$ ^[^\S\n]$ ^.$ ^[.]\.?$ ^\\s?$ a$ \ba ^\w{2}$ ^\u00e9|\u{1F600}$ ^[\u0041-\u005A]$ ^\p{L}+$ ^[[\]]+$ ^\/|\0`.split(
    ' ',
  ))
    it(`matches as JavaScript does for ${source}`, () => {
      const linear = linearPattern(source);
      const native = new RegExp(source, 'u');

      expect(linear).to.not.be.instanceOf(RegExp);
      expect(texts.filter((text) => linear.test(text))).to.deep.equal(texts.filter((text) => native.test(text)));
    });

  for (const source of String.raw`^\d{4}\-\d{2}$ [\w-.] ^[.-\d]$ ^[\d-a-z]$ ^[^\s-_]$ \:|\_ ^]a|a{ ^[\--\:]$`.split(' '))
    it(`matches as JavaScript does without the flag u for ${source}`, () => {
      const linear = linearPattern(source);
      const plain = [...texts, '2027-03', 'b', 'a{'].filter((text) => !text.includes('😀'));

      expect(linear).to.not.be.instanceOf(RegExp);
      expect(plain.filter((text) => linear.test(text))).to.deep.equal(plain.filter((text) => new RegExp(source).test(text)));
    });

  it('refuses the escapes and classes of other engines, which JavaScript would take for letters', () => {
    expect(() => linearPattern('[[:alpha:]]')).to.throw(SyntaxError);
    expect(() => linearPattern(String.raw`\A\d\-\d\Z`)).to.throw(String.raw`\A\d\-\d\Z`);
  });

  it('leaves to JavaScript what RE2 lacks or reads otherwise', () => {
    for (const source of String.raw`(?!a). (.)\1 [^]a \uD83D\uDE00`.split(' ')) expect(linearPattern(source)).to.be.instanceOf(RegExp);
  });
});
