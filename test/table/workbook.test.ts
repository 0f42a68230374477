import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { expect } from 'chai';
import { parse } from 'csv-parse/sync';
import { readXlsx } from 'hucre/xlsx';
import { messageOf } from '../../src/core/errors.ts';
import { columnsOfTable, type TableBatch, type TableRow } from '../../src/table/result-columns.ts';
import { workbookBytes } from '../../src/table/write-workbook.ts';
import { saved, sheetOf, tableIn, workbookWith, zipOf } from '../support/executor/workbooks.ts';

/** The cells as LibreOffice shows them. */
const shown = parse<Record<string, string>>(saved('libreoffice.csv'), { columns: true });
const refusalOf = (bytes: Uint8Array, sheet?: string): Promise<string> => tableIn(bytes, { sheet }).then(() => 'accepted', messageOf);

describe('the rows of a workbook', () => {
  for (const [file, sheet] of [
    ['libreoffice.xlsx'],
    ['openpyxl-1904.xlsx'],
    ['libreoffice.csv'],
    ['sheets.xlsx', 'Titled'],
    ['sheets.xlsx', ' merged'],
    ['sheets.xlsx', '1'],
    ['sheets.xlsx', 'Old'],
  ] as const)
    it(`are what LibreOffice shows, for ${file} ${sheet ?? ''}`, async () => {
      expect((await tableIn(saved(file), { sheet })).rows).to.deep.equal(shown);
    });

  it('keep the unnamed index of pandas', async () => {
    expect((await tableIn(saved('pandas.xlsx'))).rows).to.deep.equal([
      { '': '0', zip: '00037', share: '0.3' },
      { '': '1', zip: '00074', share: '' },
    ]);
  });

  for (const [form, cell, text, strings] of [
    ['rich text', '<c t="s"><v>1</v></c>', 'to be', '<si/><si><r><t>to </t></r>\n<r><t>be</t></r><rPh><t>x</t></rPh></si>'],
    ['inline text with prefixes', '<x:c t="inlineStr"><x:is><x:t>&#128512;&amp;lt;<![CDATA[<]]></x:t></x:is></x:c>', '😀&lt;<'],
    ['escapes', '<c t="str"><v>a_x000D_\r\n_x005F_x000D_</v></c>', 'a\r\n_x000D_'],
    ['a long number', '<c><v>4006381333931</v></c>', '4006381333931'],
  ] as const)
    it(`have the text of ${form}`, async () => {
      expect((await tableIn(await workbookWith(`<row>${cell}</row>`, strings))).rows).to.deep.equal([{ a: text }]);
    });

  describe('of which the sheet hides a part', () => {
    const columns = '<col min="1" max="1" width="9"/><col min="2" max="3" hidden="true"/><col min="5" max="16384" width="0"/>';
    const staff = () => sheetOf('Name,Salary,City,City,Age\n~Al,7,a,Oslo,8\nJo,1.234@1,b,Rome,3\n,5', '', columns);

    it('lack hidden columns and rows, which a remark names', async () => {
      const table = await tableIn(await staff());

      expect(table).to.deep.include({ columns: ['Name', 'City'], rows: [{ Name: 'Jo', City: 'Rome' }], formats: undefined });
      expect(table.cellsOf?.(table.rows[0])).to.equal(undefined);
      expect(table.notes).to.deep.equal([
        'f.xlsx: what the sheet hides is left out: columns "Salary", "City", "Age"; row 2; --hidden includes it',
      ]);
    });

    it('have them on request', async () => {
      const { rows } = await tableIn(await staff(), { hidden: true });

      expect(rows.map((row) => row['Salary'])).to.deep.equal(['7', '1.23', '5']);
    });

    it('lack the cells that their format hides, also as exact values', async () => {
      const sheet = await sheetOf('Name,Salary\nJo,900@5\nAl,secret@5');

      const { rows, notes, cellsOf } = await tableIn(sheet);

      expect(JSON.stringify([rows, rows.map((row) => cellsOf?.(row))])).not.to.match(/900|secret/);
      expect(notes.join()).to.contain('left out: cells B2, B3');
      expect((await tableIn(sheet, { hidden: true })).rows.map((row) => row['Salary'])).to.deep.equal(['900', 'secret']);
    });

    it('lack rows without height, and columns that are hidden by default', async () => {
      const flat = await workbookWith('<row ht="0"><c><v>1</v></c></row><row><c><v>2</v></c></row>');
      const narrow = await sheetOf('a,b\n1,2', '', '<sheetFormatPr defaultColWidth="0"/><col min="1" max="1" width="9"/>');

      expect([(await tableIn(flat)).rows, (await tableIn(narrow)).rows]).to.deep.equal([[{ a: '2' }], [{ a: '1' }]]);
    });

    it('keep their header above filtered rows, and a heading that begins in a hidden column', async () => {
      const filtered = await sheetOf('First name,Home town\n~Al,Oslo\nJo,Rome');
      const merged = await sheetOf('Firm,2025,\n,Sales,Profit\nAcme,1,2', 'A1:A2 B1:C1', '<col min="2" max="2" hidden="1"/>');

      expect((await tableIn(filtered)).rows).to.deep.equal([{ 'First name': 'Jo', 'Home town': 'Rome' }]);
      expect((await tableIn(merged)).rows).to.deep.equal([{ Firm: 'Acme', '2025 Profit': '2' }]);
    });

    it('have a hidden header only if the user names it', async () => {
      const sheet = await sheetOf('~key,code\nName,City\nJo,Rome');

      expect((await tableIn(sheet)).columns).to.deep.equal(['Name', 'City']);
      expect((await tableIn(sheet, { headerLine: 1 })).columns).to.deep.equal(['key', 'code']);
    });

    it('are refused if all are hidden', async () => {
      for (const text of ['a,b\n~1,2', '~a,b\n~1,2']) expect(await refusalOf(await sheetOf(text))).to.contain('hides all its rows');
    });
  });

  it('include error values, with a remark', async () => {
    const { rows, notes } = await tableIn(await workbookWith('<row><c t="e"><f>1/0</f><v>#DIV/0!</v></c></row>'));

    expect(rows).to.deep.equal([{ a: '#DIV/0!' }]);
    expect(notes.join()).to.contain('#DIV/0! in A2');
  });

  for (const [file, why, sheet] of [
    ['sheets.xlsx', 'ambiguous: it has the sheets "Titled", "Merged", "Formulas"'],
    ['sheets.xlsx', 'has no sheet "Firms"', 'Firms'],
    ['sheets.xlsx', 'the formula in cell E2 has no saved value', 'Formulas'],
    ['xlsxwriter.xlsx', 'each formula has 0 as its saved value'],
    ['encrypted.xlsx', 'is an encrypted workbook'],
    ['libreoffice.xls', 'a workbook (xls)'],
    ['libreoffice.ods', 'a workbook (ods)'],
    ['libreoffice.csv', 'has no sheets', 'Firms'],
  ] as const)
    it(`are refused with: ${why}`, async () => {
      expect(await refusalOf(saved(file), sheet)).to.contain(why);
    });

  for (const [rows, why] of [
    ['<row><c t="s"><v>7</v></c></row>', 'cell A2 has no valid value'],
    ['<row><c><v>7</c></row>', 'cut off or malformed'],
    ['<row r="1"/>', 'out of order'],
    ['<row r="1048577"/>', 'the limit is 1048576 rows'],
    ['<row><c r="ZZZZ2"/></row>', 'the limit is 16384 columns'],
    ['<a>'.repeat(70), 'the limit is 64 levels'],
    [`<row><c><v>${'7'.repeat(2 ** 20 + 2 ** 17)}`, 'characters in one element'],
  ] as const)
    it(`are refused with: ${why}`, async () => {
      expect(await refusalOf(await workbookWith(rows))).to.contain(why);
    });

  it('are refused if the archive is cut off, has a changed byte, or holds something else', async () => {
    const bytes = await workbookWith('<row><c><v>7777</v></c></row>');

    expect(await refusalOf(bytes.subarray(0, -30))).to.contain('damaged workbook: its ZIP archive is cut off');
    bytes.write('8', bytes.indexOf('7777'));
    expect(await refusalOf(bytes)).to.contain("damaged workbook: its part xl/s.xml can't be unpacked");
    expect(await refusalOf(await zipOf({ 'a.csv': 'a' }))).to.contain('a ZIP archive, but no workbook');
  });

  it('are refused if many sheets name one large part', async () => {
    const bytes = await zipOf(
      {
        'xl/workbook.xml': `<workbook><sheets>${'<sheet name="S" r:id="1"/>'.repeat(5000)}</sheets></workbook>`,
        'xl/_rels/workbook.xml.rels': '<Relationships><Relationship Id="1" Type="/worksheet" Target="s.xml"/></Relationships>',
        'xl/s.xml': `<worksheet>${'<a/>'.repeat(2 ** 17)}</worksheet>`,
      },
      6,
    );

    expect(await refusalOf(bytes)).to.contain('unpacked, the whole file has 33 MiB; the limit is 32 MiB');
  });

  it('are refused if the archive is a bomb, whatever size it declares @slow', async () => {
    const bomb = await workbookWith(' '.repeat(17 * 2 ** 20), '', 6);
    const declaring = (size: number): Promise<string> => {
      bomb.writeUInt32LE(size, bomb.lastIndexOf('PK\u0001\u0002') + 24);
      return refusalOf(bomb);
    };

    expect(await refusalOf(bomb)).to.contain('the limit is 200 unpacked bytes for each packed byte');
    expect(await declaring(2 ** 31)).to.contain('has 2048 MiB; the limit is 512 MiB');
    expect(await declaring(1000)).to.contain('damaged workbook');
  });
});

async function written(batch: Omit<TableBatch, 'state'>, given: readonly Partial<TableRow>[]) {
  const pages = () => Readable.from([given.map((row, at) => ({ row: at + 1, state: 'succeeded', ...row }))]);
  const notes: string[] = [];
  const bytes = await buffer(
    workbookBytes(await columnsOfTable({ ...batch, state: 'ended' }, pages, true), pages(), (text) => notes.push(text)),
  );
  return { bytes, notes, cells: (await readXlsx(bytes)).sheets[0]?.rows ?? [] };
}

describe('the workbook of a batch', () => {
  it("shows the input's cells unchanged, and has its numbers and dates as such", async () => {
    const { columns, formats = [], rows } = await tableIn(saved('libreoffice.xlsx'));

    const { bytes, cells } = await written(
      { columns: [...columns], formats: [...formats] },
      rows.map((payload) => ({ payload })),
    );

    expect((await tableIn(bytes)).rows.map((row) => columns.map((name) => row[name]))).to.deep.equal(shown.map(Object.values));
    expect(cells[1]?.slice(0, 6)).to.deep.equal(['Zoë & Co 😀', 37, new Date('1999-03-04'), -0.035, 1234.5, '1001']);
  });

  it('has the exact value and the format of each cell, whatever the others in its column have', async () => {
    const input = await tableIn(await sheetOf("rate,mixed,day\n0.0349@1,0.125@2,45000.75@3\n2@1,'007,45001@4\nn/a,TRUE,3.14159"));

    const { bytes, cells } = await written(
      { columns: [...input.columns], formats: [...(input.formats ?? [])] },
      input.rows.map((payload) => ({ payload, cells: input.cellsOf?.(payload)?.slice() })),
    );

    expect(input.rows[0]).to.deep.equal({ rate: '0.03', mixed: '13%', day: '2023-03-15' });
    expect(cells.slice(1).map((row) => row.slice(0, 3))).to.deep.equal([
      [0.0349, 0.125, new Date('2023-03-15T18:00Z')],
      [2, '007', new Date('2023-03-16')],
      ['n/a', true, 3.141_59],
    ]);
    for (const [at, row] of (await tableIn(bytes)).rows.entries()) expect(row).to.include(input.rows[at]);
  });

  it('keeps the sign of a number that only its colour shows to be negative', async () => {
    const payload = { loss: '-5.50', debt: '-$1,200', due: '(7)' };
    const formats = ['0.00;[Red]0.00', '$#,##0_);[Red]$#,##0', '0;[Red](0)'];

    const { bytes, cells } = await written({ columns: Object.keys(payload), formats }, [{ payload }]);

    expect(cells[1]?.slice(0, 3)).to.deep.equal([-5.5, -1200, -7]);
    expect((await tableIn(bytes)).rows[0]).to.include(payload);
  });

  for (const [format, text, value] of [
    ['+0.0%;[Red]0.0%', '-12.5%', -0.125],
    ['[Green]+0.0;0.0', '-12.5', -12.5],
    ['"$"#,##0.00;[Red]#,##0.00', '-12.50', -12.5],
    ['#,##0.00;[Red]0.00', '-1234.50', -1234.5],
    ['0" kg";[Red]0.0" kg"', '-2.5 kg', -2.5],
    ['+0;[Red]-0', '-3', -3],
  ])
    it(`gives a negative number one minus sign in the format ${format}`, async () => {
      const { bytes, cells } = await written({ columns: ['change'], formats: [`${format}`] }, [{ payload: { change: text } }]);

      expect(cells[1]?.[0]).to.equal(value);
      expect((await tableIn(bytes)).rows[0]).to.include({ change: text });
    });

  it('keeps text as text', async () => {
    const texts = ['=1+1', '-3.5%', '007', '12', ' a\r\nb ', '_x000D_', '_x0041_x0042_', '\u0000\u001b\uFFFF'];

    const { cells } = await written(
      { columns: [] },
      texts.map((payload) => ({ payload })),
    );

    expect(cells.slice(1).map(([text]) => text)).to.deep.equal(texts);
  });

  it('cuts a text that Excel would refuse, and says so', async () => {
    const { cells, notes } = await written({ columns: [] }, [{ payload: `a${'😀'.repeat(20_000)}` }]);

    expect(cells[1]?.[0]).to.equal(`a${'😀'.repeat(16_379)}… [cut]`);
    expect(notes.join()).to.contain('cut: payload of row 1');
  });

  it('gives each field a column with a name of its own, and keeps other results', async () => {
    const { cells } = await written({ columns: ['Score', 'error'] }, [
      { result: { score: 1, state: true } },
      { result: { tags: ['a'] } },
      { result: 'none' },
    ]);

    expect(cells.map((row) => row.slice(2, 8))).to.deep.equal([
      ['answer_score', 'answer_state', 'tags', 'state', 'result', 'task_error'],
      [1, true, null, 'succeeded', null, null],
      [null, null, '["a"]', 'succeeded', null, null],
      [null, null, null, 'succeeded', 'none', null],
    ]);
  });

  it('fails if the rows break off', async () => {
    const pages = Readable.from([0, 1]).map((at: number) =>
      at === 0 ? [] : new Promise((_, reject) => setImmediate(reject, new Error('no leader'))),
    );

    expect(await buffer(workbookBytes([], pages, () => {})).then(() => 'written', messageOf)).to.equal('no leader');
  });
});
