import { expect } from 'chai';
import * as fc from 'fast-check';
import type * as Patterns from '../../src/json-schema/linear-pattern.ts';
import { expectStated, judged, seed } from './judged.ts';

const { linearPattern } = await judged<typeof Patterns>('src/json-schema/linear-pattern');

const symbols =
  String.raw`a z A 0 9 _ - . : / @ # é { } ] , \- \. \_ \: \/ \@ \# \" \' \\ \{ \] \d \D \w \W \s \S \b \n \t \x41 \u00e9`.split(' ');
const symbol = fc.constantFrom(...symbols, ' ', '\\ ');
const joined = (part: fc.Arbitrary<string>, maxLength: number) =>
  fc.array(part, { minLength: 1, maxLength }).map((parts) => parts.join(''));
const member = fc.oneof(symbol, symbol, fc.constantFrom('-', 'a-z', '0-9', '[', '$'));
const set = fc.tuple(fc.constantFrom('', '^'), joined(member, 4)).map(([not, members]) => `[${not}${members}]`);
const group = fc.tuple(fc.constantFrom('', '?:', '?=', '?!'), symbol, symbol).map(([kind, a, b]) => `(${kind}${a}|${b})`);
const times = fc.constantFrom('', '', '', '?', '+', '*', '+?', '{2}', '{1,2}', '{,2}');
const term = fc.tuple(fc.oneof(symbol, set, set, group), times).map((parts) => parts.join(''));
const pattern = fc.tuple(fc.constantFrom('', '^'), joined(term, 3), fc.constantFrom('', '$')).map((parts) => parts.join(''));

const characters = Array.from('abzA059_-.:/@#é{}[],"\'\\ \n\t\b\u00A0');
const texts = ['', ...characters, ...characters.flatMap((first) => characters.map((second) => first + second)), 'a{,2}', 'a-9'];

function attempted<T>(make: () => T): T | undefined {
  try {
    return make();
  } catch {
    return undefined;
  }
}

describe("references: patterns, beside JavaScript's own", () => {
  it('match the same texts', async () => {
    const differences = (await fc.sample(pattern, { seed, numRuns: 3000 })).flatMap((source) => {
      const theirs = attempted(() => new RegExp(source));
      // A repeated lookahead is stated below.
      if (theirs === undefined || /\(\?[=!].*\)[?+*{]/.test(source)) return [];
      const ours = attempted(() => linearPattern(source));
      if (ours === undefined) return `${source} is refused`;
      const text = texts.find((each) => ours.test(each) !== theirs.test(each));
      return text === undefined ? [] : `${source} differs for ${JSON.stringify(text)}`;
    });

    expect(differences.slice(0, 20), `${differences.length} differences`).to.deep.equal([]);
  });

  for (const [source, text, words] of [
    [String.raw`\Aa`, 'Aa', 'an escaped letter without a meaning'],
    [String.raw`\101`, 'A', 'an octal escape'],
    ['[[:alpha:]]', 'a]', 'a POSIX class'],
    ['(?=a)*a', 'a', 'a repeated lookahead'],
    [String.raw`^\p{L}$`, 'é', '`\\p{L}` is any letter'],
    ['^.$', '😀', 'an emoji is one character'],
  ] as const)
    it(`differ for ${source}, as the reference says`, () => {
      expect(attempted(() => linearPattern(source).test(text))).to.not.equal(new RegExp(source).test(text));
      expectStated('reference/models.md', words);
    });
});
