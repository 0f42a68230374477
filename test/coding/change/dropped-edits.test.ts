import { expect } from 'chai';
import { dropsLines } from '../../../src/coding/change/dropped-edits.ts';

type Row = readonly [what: string, common: string, side: string, otherSide: string, result: string];

const drops = ([, common, side, otherSide, result]: Row) => dropsLines({ common, side, otherSide, result });

describe("a resolution's lines", () => {
  for (const row of [
    ['both new lines', 'a', 'a\nb', 'a\nc', 'a\nc\nb'],
    ['both edits of one line', 'use(a)', 'use(a, b)', 'use(a, c)', 'use(a, b, c)'],
    ['a call that follows a rename', 'def old()', 'def old()\nold()', 'def new()', 'def new()\nnew()'],
    ['another indentation', 'a', 'a\nb', 'if x\n  a', 'if x\n  a\n  b'],
    ['a deletion beside a new line', 'a\nb', 'a', 'a\nb\nc', 'a\nc'],
    ['one copy of a line that both have added', 'a', 'a\nb\nc', 'a\nb\nd', 'a\nb\nc\nd'],
  ] satisfies Row[])
    it(`keep a side with ${row[0]}`, () => void expect(drops(row)).to.equal(false));

  for (const row of [
    ["only the other side's line", 'a', 'a\nb', 'a\nc', 'a\nc'],
    ["the other side's line and a comment", 'a', 'a\nb', 'a\nc', 'a\nc\n# resolved'],
    ["the other side's line in one of two places", 'a\nz', 'a\nb\nz\ny', 'a\nc\nz', 'a\nc\nz\ny'],
    ["the other side's operator", 'a < b', 'a <= b', 'a < c', 'a < c'],
    ['a third value', 'price 1', 'price 2', 'price 3', 'price 5'],
    ['a deleted line that is back', 'a\nb', 'a', 'a\nb\nc', 'a\nb\nc'],
    ["the other side's version of a deleted line", 'a\nb 1', 'a', 'a\nb 2', 'a\nb 2'],
  ] satisfies Row[])
    it(`drop a side with ${row[0]}`, () => void expect(drops(row)).to.equal(true));
});
