import { expect } from 'chai';
import { csvText } from '../../src/table/write-csv.ts';

describe('a table as CSV', () => {
  for (const cell of ['a;=1+1;b', 'a; @SUM(1)', 'a;"=1+1";b', 'a\t+1+1', 'a\r\n=1+1', 'a;-1+1', "a\n- cmd|'x'!A0", ';=1;=2'])
    it(`has no formula for ${JSON.stringify(cell)}, wherever a spreadsheet splits`, () => {
      const pieces = csvText([['x', cell]]).split(/[;\t\r\n]/);

      expect(pieces.filter((piece) => /^[\s"]*[=+@-]/.test(piece))).to.deep.equal([]);
      expect(pieces.join('').replaceAll(/['"]/g, '')).to.equal(`x,${cell.replaceAll(/[;\t\r\n'"]/g, '')}`);
    });

  for (const cell of ['a;b', '3; -5;-1.5%', 'Risks:\n- rates\n- **debt**, too\n---'])
    it(`leaves ${JSON.stringify(cell)} as it is`, () => {
      expect(csvText([[cell]])).to.equal(`"${cell}"\n`);
    });
});
