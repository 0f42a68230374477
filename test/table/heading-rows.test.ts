import { expect } from 'chai';
import { messageOf } from '../../src/core/errors.ts';
import { sheetOf, tableIn } from '../support/executor/workbooks.ts';

const years = 'Firm,2025,,2026,\n,Sales,Profit,Sales,Profit\nAcme,10,1,12,2\nBolt,20,3,22,4';
const joined = ['Firm', '2025 Sales', '2025 Profit', '2026 Sales', '2026 Profit'];

describe('the header of a table', () => {
  for (const [form, merges] of [
    ['text', undefined],
    ['a sheet without merged cells', ''],
    ['a sheet with merged headings', 'B1:C1 D1:E1'],
    ['a sheet with headings that are merged down too', 'A1:A2 B1:C1 D1:E1'],
  ] as const)
    for (const headerLine of [undefined, 1, 2])
      it(`joins two rows of ${form}, with --header-line ${headerLine}`, async () => {
        const { columns, rows, notes } = await tableIn(merges === undefined ? Buffer.from(years) : await sheetOf(years, merges), {
          headerLine,
        });

        expect(columns).to.deep.equal(joined);
        expect(rows.map((row) => row['2026 Sales'])).to.deep.equal(['12', '22']);
        expect(notes.join()).to.contain('the headings of lines 1 to 2 are joined');
      });

  for (const [text, merges, columns] of [
    [`Our firms\n\n${years}`, 'A1:E1 B3:C3 D3:E3', joined.join()],
    [',2025,,2026,\nFirm,Sales,Profit,Sales,Profit\nAcme,1,2,3,4', 'B1:C1 D1:E1', joined.join()],
    ['Firm,Sales,\n,2025,2026\nAcme,1,2', 'B1:C1', 'Firm,Sales 2025,Sales 2026'],
    ['Firm,Address,\n,Street,City\nAcme,Elm,Oslo', 'B1:C1', 'Firm,Address Street,Address City'],
    [
      'Firm,EU,,,\n,2025,,2026,\n,In,Out,In,Out\nAcme,1,2,3,4',
      'A1:A3 B1:E1 B2:C2 D2:E2',
      'Firm,EU 2025 In,EU 2025 Out,EU 2026 In,EU 2026 Out',
    ],
    ['Name,,Age\nJo,Li,31\nAl,Wu,45', 'A1:B1', 'Name,B,Age'],
  ] as const)
    it(`is ${columns} for the merged cells ${merges}`, async () => {
      expect((await tableIn(await sheetOf(text, merges))).columns.join()).to.equal(columns);
    });

  it('is left to the user if the row below a merged heading may be either', async () => {
    const sheet = await sheetOf('Name,,City\nJo,Li,Oslo\nAl,Wu,Rome', 'A1:B1');

    expect(await tableIn(sheet).catch(messageOf)).to.contain('line 2 may have further headings or data');
    expect((await tableIn(sheet, { headerLine: 1 })).rows[0]).to.deep.equal({ Name: 'Jo', B: 'Li', City: 'Oslo' });
    expect((await tableIn(sheet, { headerLine: 2 })).columns).to.deep.equal(['Jo', 'Li', 'Oslo']);
  });

  for (const [header, columns, remark] of [
    ['Firm,,City', 'Firm,B,City', 'column B has no heading, so it is called "B"'],
    ['Firm,Trade,', 'Firm,Trade,C', 'column C has no heading'],
    ['Firm,Note,Note', 'Firm,Note,Note 2', 'column C repeats the heading "Note", so it is called "Note 2"'],
    ['Note,Note,Note 2', 'Note,Note 3,Note 2', 'column B repeats'],
    ['B,,City', 'B,B 2,City', 'column B has no heading'],
  ])
    for (const kind of ['text', 'sheet'])
      it(`${header} names the columns ${columns} in a ${kind}`, async () => {
        const text = `${header}\nAcme,Steel,Oslo\nBolt,Iron,Rome`;

        const table = await tableIn(kind === 'text' ? Buffer.from(text) : await sheetOf(text));

        expect(table.columns.join()).to.equal(columns);
        expect(table.rows.map((row) => Object.values(row).join())).to.deep.equal(['Acme,Steel,Oslo', 'Bolt,Iron,Rome']);
        expect(table.notes.join()).to.contain(remark);
      });

  for (const [text, why] of [
    ['A remark,,,by Jo\nFirm,City,Staff,Sales\nAcme,Oslo,5,70\nBolt,Rome,6,80', 'no name for 2 of 4 columns, and line 2 has "Firm, City'],
    ['Updated:,,today\nFirm,Staff,Sales\nAcme,5,70', 'no name for 1 of 3 columns'],
  ] as const)
    it(`is not the remark in ${JSON.stringify(text.slice(0, 16))}`, async () => {
      const sheet = await sheetOf(text, text.includes(':') ? 'A1:B1' : '');

      expect(await tableIn(sheet).then(JSON.stringify, messageOf)).to.contain(why);
      expect((await tableIn(sheet, { headerLine: 2 })).columns[0]).to.equal('Firm');
    });

  it('gets a column for a value far down in a column without a heading', async () => {
    const { columns, rows } = await tableIn(Buffer.from(`Firm,,City\n${'Acme,,Oslo\n'.repeat(300)}Bolt,late,Rome`));

    expect(columns).to.deep.equal(['Firm', 'B', 'City']);
    expect([rows[0]?.['B'], rows[300]?.['B']]).to.deep.equal(['', 'late']);
  });
});
