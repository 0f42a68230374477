import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { expect } from 'chai';
import * as fc from 'fast-check';
import type * as Payloads from '../../daemon/commands/batch/input/payloads.ts';
import { judged, seed } from './judged.ts';

const { payloadsIn } = await judged<typeof Payloads>('daemon/commands/batch/input/payloads');

type Table = readonly (readonly string[])[];

const names = [
  'name',
  'city',
  'Keywords',
  'Search terms',
  'Note',
  'ID',
  'zip_code',
  'Größe',
  'Price (€)',
  'Name, first',
  'Q1 2027',
  'e-mail',
];
/** The kinds of columns. */
const kinds = [
  ['Acme', 'Globex', 'Boston', 'São Paulo', 'Zoë', "O'Brien"],
  ['red;green', 'blue;black', 'white;grey;pink', 'red'],
  ['a|b', 'c|d', 'e|f'],
  ['Smith, John', 'Doe, Jane', 'red,green'],
  ['1', '42', '-7', '3.5', '1200'],
  ['1,5', '2,25', '1.200,00'],
  ['00037', '2027-03-04', '12:30', '+49 30 1234', 'jo@example.com', 'https://example.com/a?b=1,2'],
  ['«\u00A0bien situé…\u00A0»', '„schön“ – 20\u00A0€', '¿Qué?…', '€€€€', '“café”…'],
  ['5" disk', 'say "hi", Jo', '"quoted"', 'two\nlines', 'C:\\temp', 'Fix it; then test it, please.', '# 7', 'N/A'],
];
const column = (rows: number) =>
  fc
    .tuple(fc.constantFrom(...kinds), fc.boolean())
    .chain(([cells, hasGaps]) => fc.array(fc.constantFrom(...cells, ...(hasGaps ? ['', ''] : [])), { minLength: rows, maxLength: rows }));
const drawn = fc
  .tuple(fc.shuffledSubarray(names, { minLength: 1, maxLength: 4 }), fc.integer({ min: 2, max: 8 }))
  .chain(([header, rows]) =>
    fc.tuple(...header.map(() => column(rows))).map((columns): Table => {
      const data = Array.from({ length: rows }, (_, row) => columns.map((cells) => cells[row] ?? ''));
      return [header, ...data.filter((cells) => cells.some(Boolean))];
    }),
  )
  .filter((table) => table.length > 1);
const tables = await fc.sample(drawn, { seed, numRuns: Number(process.env['SEEDS'] ?? 60) });

const writeWithR = String.raw`
for (source in Sys.glob("*.python-unix.csv")) {
  table <- read.csv(source, colClasses = "character", check.names = FALSE, na.strings = character(), encoding = "UTF-8")
  named <- function(dialect) sub("python-unix.csv", dialect, source)
  write.csv(table, named("r-index.csv"))
  write.csv2(table, named("r-semicolon.csv"), row.names = FALSE)
  write.table(table, named("r-table-index.tsv"), sep = "\t")
  write.table(table, named("r-table-doubled-index.tsv"), sep = "\t", qmethod = "double")
  write.table(table, named("r-spaces-doubled-index.csv"), qmethod = "double")
}`;

/** LibreOffice's filters name the delimiter, the quote and the encoding by numbers. */
const officeDialects = {
  'office.csv': 'csv:Text - txt - csv (StarCalc):44,34,76',
  'office-semicolon-1252.csv': 'csv:Text - txt - csv (StarCalc):59,34,1,,,,false',
  'office-utf16.tsv': 'tsv:Text - txt - csv (StarCalc):9,34,65535',
  'office.xlsx': 'xlsx',
};

describe('references: tables that Python, pandas, R and LibreOffice have written', () => {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-tables-'));
  const run = (program: string, ...args: string[]) =>
    execFileSync(program, args, { cwd: folder, env: { ...process.env, HOME: folder, LC_ALL: 'C.UTF-8' }, stdio: 'pipe' });
  before(() => {
    writeFileSync(join(folder, 'tables.json'), JSON.stringify(tables));
    run('python', resolve('test/references/write_tables.py'));
    writeFileSync(join(folder, 'write.R'), writeWithR);
    run('Rscript', 'write.R');
    for (const [dialect, filter] of Object.entries(officeDialects))
      run('soffice', '--headless', '--convert-to', filter, '--outdir', dialect, ...tables.map((_, number) => `${number}.pandas.xlsx`));
  });
  after(() => rmSync(folder, { recursive: true }));

  /** Follows the advice of a refusal as the table's author would. Returns the cells, or the last refusal. */
  async function readBack(name: string, delimiter: string, flags: Payloads.InputFlags = {}): Promise<Table | string> {
    const bytes = readFileSync(join(folder, name));
    const file = { name, size: bytes.length, read: async (at: number, length: number) => new Uint8Array(bytes.subarray(at, at + length)) };
    try {
      const { columns, payloads } = await payloadsIn(file, flags, () => {});
      const rows = [columns];
      for await (const row of payloads) rows.push(columns.map((each) => Object(row)[each]));
      return rows;
    } catch (error) {
      const { message, next = '' } = Object(error);
      if (next.includes('--encoding') && !flags.encoding) return await readBack(name, delimiter, { ...flags, encoding: 'windows-1252' });
      if (next.includes('--delimiter') && !flags.delimiter) return await readBack(name, delimiter, { ...flags, delimiter });
      if (next.includes('--header-line') && !flags.headerLine) return await readBack(name, delimiter, { ...flags, headerLine: 1 });
      if (next.includes('qmethod') && name.includes('table-index'))
        return await readBack(name.replace('-index', '-doubled-index'), delimiter);
      return `${message}: ${next}`;
    }
  }

  async function flawsOf(name: string): Promise<string[]> {
    const table = tables[Number.parseInt(basename(name), 10)] ?? [];
    const delimiter = name.includes('semicolon') ? ';' : name.endsWith('.tsv') ? '\t' : ',';
    const found = await readBack(name, delimiter);
    const cells = typeof found !== 'string' && name.includes('index') ? found.map((row) => row.slice(1)) : found;
    const text = name.endsWith('xlsx') ? table : readFileSync(join(folder, name), 'utf8');
    return isDeepStrictEqual(cells, table) ? [] : [`${name}: ${JSON.stringify(text)} gives ${JSON.stringify(found)}`];
  }

  for (const writer of ['python', 'pandas', 'r', 'office'])
    it(`are read with equal cells, or refused with advice that works: ${writer}`, async () => {
      const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) =>
        new RegExp(writer === 'office' ? '^office.*/' : String.raw`^\d+\.${writer}\b`).test(name),
      );

      const flaws = (await Promise.all(files.map(flawsOf))).flat();

      expect(files.length).to.be.at.least(4 * tables.length);
      expect(flaws.slice(0, 20), `${flaws.length} of ${files.length} files`).to.deep.equal([]);
    });
});
