import { expect } from 'chai';
import { bareContext } from '../../../../daemon/cli/context.ts';
import { withListFile } from '../../../../daemon/commands/batch/input/list-file.ts';
import { type InputFlags, payloadsIn } from '../../../../daemon/commands/batch/input/payloads.ts';
import { messageOf } from '../../../../src/core/errors.ts';

function read(content: string | Buffer, name = 'list.csv', flags: InputFlags = {}, notes: string[] = []) {
  const context = bareContext({ out: () => {}, err: () => {}, readStdin: async () => content, encoding: () => flags.encoding });
  return withListFile('-', context, async (file) => {
    const list = await payloadsIn({ ...file, name }, flags, (text) => notes.push(text));
    const rows: unknown[] = [];
    for await (const payload of list.payloads) rows.push(payload);
    return { columns: list.columns, rows };
  });
}

const utf16 = (text: string): Buffer => Buffer.from(`\uFEFF${text}`, 'utf16le');

describe('the payloads of a file', () => {
  const clean = 'zip,name,price\n00037,Zoë €,"1,5"\n00074,"two\nlines",2\n';
  const semicolons = 'zip;name;price\n00037;Zoë €;1,5\n00074;"two\nlines";2\n';
  const rows = [
    { zip: '00037', name: 'Zoë €', price: '1,5' },
    { zip: '00074', name: 'two\nlines', price: '2' },
  ];
  const ending = (end: string): string => clean.replaceAll(/\n(?!lines)/g, end);

  for (const [form, content, name] of [
    ['a byte-order mark and CRLF', `\uFEFF${ending('\r\n')}`],
    ['CR as line ends', ending('\r')],
    ['semicolons and decimal commas', semicolons],
    ['sep=', `sep=;\n${semicolons}`],
    ['tabs', semicolons.replaceAll(';', '\t'), 'list.tsv'],
    ['tabs in UTF-16', utf16(semicolons.replaceAll(';', '\t')), 'list.txt'],
    ['no name', clean, 'stdin'],
    ['empty rows', `\n${ending('\n,,\n\n')}`],
    ['empty columns', ending(',,\n')],
    ['spaces after commas', clean.replaceAll(/,(?!5)/g, ', ')],
    ['a title', `Our customers\n${clean}`],
    ['a title with a comma', `Customers, spring\n\n${semicolons}`],
    ['a padded title', `Customers;;\nExported:;today;\n;;\n${semicolons}`],
    ['lines of JSON', rows.map((row) => JSON.stringify(row)).join('\r\n\r\n'), 'stdin'],
    ['a JSON array', JSON.stringify(rows, undefined, 2), 'list.json'],
  ] as const)
    it(`are the same with ${form}`, async () => {
      expect(await read(content, name)).to.deep.equal({ columns: ['zip', 'name', 'price'], rows });
    });

  for (const [content, name, expected] of [
    ['item\n"a, b"\n5" disk\nc;d\n', 'list.csv', [{ item: 'a, b' }, { item: '5" disk' }, { item: 'c;d' }]],
    ['a,b\r\n\r\n{"c": 1}\r\n 007', 'list.txt', ['a,b', '{"c": 1}', ' 007']],
    ['[bug] fix it, please\nand this', 'stdin', ['[bug] fix it, please', 'and this']],
    ['[1,"a\\",]",[2],null]', 'list.json', [1, 'a",]', [2], null]],
    [
      ',name\n0,Jo\n1,Al\n',
      'list.csv',
      [
        { '': '0', name: 'Jo' },
        { '': '1', name: 'Al' },
      ],
    ],
    ['"a"\t"b"\n"1"\t"x"\t""\n', 'list.tsv', [{ '': '1', a: 'x', b: '' }]],
    ['"a","b"\n"1","x",\n', 'list.csv', [{ a: '1', b: 'x' }]],
    ['"","a","b"\n"Fiat",1,2\n', 'list.csv', [{ '': 'Fiat', a: '1', b: '2' }]],
    ['"a" "b"\n"1" "x y" 2\n', 'list.csv', [{ '': '1', a: 'x y', b: '2' }]],
    ['"mpg"\t"cyl"\n"Mazda"\t21\t6\n', 'list.tsv', [{ '': 'Mazda', mpg: '21', cyl: '6' }]],
    ['"mpg"\t"cyl"\n"Mazda"\t21\t6\n', 'stdin', [{ '': 'Mazda', mpg: '21', cyl: '6' }]],
    ['"mpg" "cyl"\n"Mazda RX4" NA 6\n', 'list.csv', [{ '': 'Mazda RX4', mpg: 'NA', cyl: '6' }]],
    ['"mpg"\n"Mazda" 21\n', 'list.csv', [{ '': 'Mazda', mpg: '21' }]],
    ['"Customers"\n"name","age"\n"Jo",7', 'list.csv', [{ name: 'Jo', age: '7' }]],
    ['Our customers\nname,city\nAcme,Boston', 'list.csv', [{ name: 'Acme', city: 'Boston' }]],
    ['Customers\nname,age\nJo,7', 'list.csv', [{ name: 'Jo', age: '7' }]],
    ['[1]\n[2]\n', 'list.jsonl', [[1], [2]]],
  ] as const)
    it(`of ${JSON.stringify(content)} in ${name} stay as they are`, async () => {
      expect((await read(content, name)).rows).to.deep.equal(expected);
    });

  it('have empty cells where a row omits its last ones, with a note', async () => {
    for (const name of ['list.csv', 'stdin']) {
      const notes: string[] = [];

      const found = await read('name,city,note\nAcme,Boston,late\nGlobex,Austin\nSource: a survey', name, {}, notes);

      expect(found.rows.slice(1)).to.deep.equal([
        { name: 'Globex', city: 'Austin', note: '' },
        { name: 'Source: a survey', city: '', note: '' },
      ]);
      expect(notes.join()).to.contain('line 3 has 2 cells, and the header has 3 columns; the missing cells are read as empty, also in 1');
      expect(notes.join()).to.contain('line 4 looks like a footnote');
    }
  });

  for (const [encoding, hex, name] of [
    ['windows-1250', 'a3f3649f', 'Łódź'],
    ['windows-1252', '9380859e94', '“€…ž”'],
    ['shift_jis', '938c8b9e955c', '東京表'],
    ['gbk', 'b1b1bea9', '北京'],
  ] as const)
    it(`are read in ${encoding} if the user names it`, async () => {
      const bytes = Buffer.concat([Buffer.from('id,name\n1,'), Buffer.from(hex, 'hex')]);

      expect((await read(bytes, 'list.csv', { encoding })).rows).to.deep.equal([{ id: '1', name }]);
    });

  it('are read in UTF-16 without a mark if the user names it', async () => {
    expect((await read(Buffer.from(clean, 'utf16le'), 'list.csv', { encoding: 'utf-16le' })).rows).to.deep.equal(rows);
  });

  it("have the names of R's rows below the header that the user names", async () => {
    const found = await read('"city"\t"land"\n"Jo"\t"Rome"\t"Italy"\n', 'list.tsv', { headerLine: 1 });

    expect(found.rows).to.deep.equal([{ '': 'Jo', city: 'Rome', land: 'Italy' }]);
  });

  it('are one column if the user names a header of one cell', async () => {
    const found = await read('Keywords\nred;green\nblue;black', 'list.csv', { headerLine: 1 });

    expect(found.rows).to.deep.equal([{ Keywords: 'red;green' }, { Keywords: 'blue;black' }]);
  });

  it('have the delimiter of the header that the user names', async () => {
    const found = await read('tags,note\na|b\nc|d,late\ne|f', 'list.csv', { headerLine: 1 });

    expect(found.rows[1]).to.deep.equal({ tags: 'c|d', note: 'late' });
  });

  it('keep names that objects treat apart', async () => {
    const found = await read('__proto__,2027,1\na,b,c');

    expect(JSON.stringify(found)).to.equal('{"columns":["__proto__","2027","1"],"rows":[{"1":"c","2027":"b","__proto__":"a"}]}');
  });

  it('may span the pieces in which they are read', async () => {
    const long = Array.from({ length: 3 }, () => ({ text: 'é'.repeat(30_001) }));

    expect((await read(JSON.stringify(long), 'stdin')).rows).to.deep.equal(long);
    expect((await read(['text', ...long.map(({ text }) => text)].join('\n'))).rows).to.deep.equal(long);
  });

  it("follow the user's word on an ambiguous file", async () => {
    expect((await read('x;y\na;b,c\n1;2,3', 'stdin', { delimiter: ';', headerLine: 2 })).rows).to.deep.equal([{ a: '1', 'b,c': '2,3' }]);
  });

  for (const [content, why, name] of [
    [' \n', 'is empty'],
    ['a,b\n', 'no rows below its header'],
    ['PK\u0003\u0004', 'a damaged workbook'],
    [Buffer.from('d0cf11e0a1b11ae1', 'hex'), 'a workbook (xls)'],
    ['a\0\0\0', 'is not text'],
    [Buffer.from('name,city\r\n\u00a3ukasz,\u00a3\u00f3d\u009f', 'latin1'), 'is not text in UTF-8: line 2 has invalid bytes'],
    [Buffer.concat([Buffer.from('é\uFFFD\n'.repeat(20_000)), Buffer.of(0xe9, 0x0a)]), 'line 20001 has invalid bytes'],
    [Buffer.from('a\rb\ré').subarray(0, -1), 'line 3 has invalid bytes'],
    [utf16('a\nb\n\uD800c'), 'is not text in UTF-16LE: line 3'],
    ['a;b,c\n1;2,3', 'delimiter may be "," or ";"'],
    ['Name, first\nJo\nAl', 'may have one column or several'],
    ['Price\n1,5\n2,5', 'header may be line 1 or line 2'],
    ['Customers, spring\nzip,name\n1,a', 'header may be line 1 or line 2, which have 2 and 2'],
    ['Smith, John\nDoe, Jane', 'a table or lines of text', 'stdin'],
    ['00037,Zoë\n00074,Jo', 'no header'],
    ['a,b\r\n"1\r\n",2\r\n3,4,5', 'line 4 has 3 cells'],
    ['Fix it,please\nand this\nand that', 'a table or lines of text', 'stdin'],
    ['Keywords\nred;green\nblue;black', 'header may be line 1 or line 2'],
    ['Search terms\nred|green\nblue|black\nwhite', 'header may be line 1 or line 2'],
    ['name,tags,note\nA,x;y\nB,x;y,z\nC,x;y', 'delimiter may be ";" or ","'],
    ['"a","b"\n"say \\"hi\\", Jo",2\n"c",3', 'line 2 has a quote after a backslash'],
    ['a,b\n1,2\na,b', 'line 3 repeats the header'],
    ['a,b\n1,2\n3,"x\n4,y', 'not closed, from about line 3'],
    ['a,b\n1,"x\n2,"y"\n', 'not closed, from about line 2'],
    ['x'.repeat(300_000), 'the limit is 256 KiB', 'list.txt'],
    ['{"a":1}\n{"a":', 'line 2 is not JSON', 'stdin'],
    ['[{"a":1},', "doesn't end with ]", 'stdin'],
  ] as const)
    it(`are refused with: ${why}`, async () => {
      expect(await read(content, name).then(JSON.stringify, messageOf)).to.contain(why);
    });
});

describe('the payloads of a Markdown list', () => {
  const clean = '# Tonight\n\n- [x] Done, at last\n  and gone\n- [ ] Fix the parser,\n  and test it\n- [ ] Rename:\n  - a\n  - b\n';
  const rows = ['Fix the parser,\nand test it', 'Rename:\n- a\n- b'];

  for (const [form, content] of Object.entries({
    checkboxes: clean,
    'a byte-order mark and CRLF': `\uFEFF${clean.replaceAll('\n', '\r\n')}`,
    'UTF-16': utf16(clean),
    numbers: clean.replaceAll(/^- /gm, '1. '),
    'numbers and no indentation': clean.replaceAll(/^- /gm, '1) ').replaceAll('  ', ''),
    'stars and empty lines': clean.replaceAll(/^- /gm, '\n* '),
    tabs: clean.replaceAll('  ', '\t'),
    'bare checkboxes': clean.replaceAll(/^- /gm, ''),
    'no-break spaces': clean.replaceAll('- [ ] ', '-\u00a0[\u00a0]\u00a0'),
    'a margin': clean.replaceAll(/^/gm, '  '),
    'no checkboxes': clean.replaceAll('[ ] ', '').replace('[x] Done, at last', '~~Done~~'),
    'a rule': clean.replace('- [ ] Ren', '\n---\n\n- [ ] Ren'),
    'front matter, a comment and an empty item': `---\ntags:\n- todo\n---\n${clean}<!--\n- [ ] Later\n-->\n- [ ]\n`,
  }))
    it(`are its open items with ${form}`, async () => {
      for (const name of ['changes.md', 'changes.txt', 'stdin']) expect((await read(content, name)).rows, name).to.deep.equal(rows);
    });

  for (const [form, content] of Object.entries({
    'sections below a title': '# Tonight\n\n## Backend\n- wait\n\n## Frontend ##\n- wait',
    'top headings': '# Backend\n- wait\n# Frontend\n- wait',
    underlines: 'Backend\n---\n- wait\n\nFrontend\n---\n- wait',
    labels: '# Tonight\nBackend:\n- wait\nFrontend:\n- wait',
    'bold labels': '**Backend:**\n\n- wait\n\n**Frontend**\n- wait',
    'plain labels': 'Backend\n\n- wait\n\nFrontend\n- wait',
  }))
    it(`have their headings with ${form}`, async () => {
      expect((await read(content, 'changes.md')).rows).to.deep.equal(['Backend: wait', 'Frontend: wait']);
    });

  it('end with the text that introduces their section', async () => {
    const { rows: found } = await read(
      '# Tonight\n\nBe careful.\n\n## API\n\nKeep v1.\nTest it.\n\n- a\n\n## UI\n- b\n\n## Notes\nNone.',
      'changes.md',
    );

    expect(found).to.deep.equal(['API: a\n\nBe careful.\n\nKeep v1.\nTest it.', 'UI: b\n\nBe careful.']);
  });

  it('have all headings above them', async () => {
    const { rows: found } = await read('- a\n## Shop\n### API\n- b\n### UI\n- c\n## Blog\n- d\n-', 'changes.md');

    expect(found).to.deep.equal(['a', 'Shop > API: b', 'Shop > UI: c', 'Blog: d']);
  });

  it('keep their code, whether it is indented or not', async () => {
    const code = '```make\n# all\n\n- [x] no item\n\tcc a.c\n```';

    for (const margin of ['', '  ']) {
      const found = await read(`- Add:\n\n${code.replaceAll(/^/gm, margin)}\n- [x](x.md) is stale`, 'changes.txt');
      expect(found.rows).to.deep.equal([`Add:\n\n${code}`, '[x](x.md) is stale']);
    }
  });

  it('are not seen in plain lines or in cells', async () => {
    for (const text of ['1. FC Köln\n1. FC Union\nBayern', '- a\n- b', '-5\n*.ts\n# 7', '# a\nb\n- c\nd'])
      expect((await read(text, 'list.txt')).rows).to.deep.equal(text.split('\n'));
    expect((await read(clean, 'list.md', { format: 'text' })).rows).to.have.length(8);
    expect((await read('id,todo\n1,"do:\n- [ ] a\n- [ ] b"\n', 'stdin')).columns).to.deep.equal(['id', 'todo']);
  });

  for (const [content, name, why] of [
    ['- a\n```\n- b', 'list.md', 'line 2 has no end'],
    ['- [x] a', 'list.md', 'no rows'],
    ['# T\n- a\n\nIt crashes.\n\n- b', 'list.md', 'line 4 follows an item'],
    ['## Fix it\nSoon.', 'list.md', 'has no list'],
    ['a\nb\nc\n- [ ] d\n- [ ] e', 'list.txt', 'ambiguous'],
  ] as const)
    it(`are refused for ${JSON.stringify(content)}`, async () => {
      expect(await read(content, name).catch(messageOf)).to.contain(why);
    });
});
