import { CsvError, type Options, parse } from 'csv-parse';
import { parse as parseWhole } from 'csv-parse/sync';
import { counted } from '../core/text.ts';
import { heightOf, isFilled, type LineCells, widthOf } from './line-cells.ts';
import { ListError, type Remark } from './list-error.ts';
import { csvLayoutOf, csvOptions, type LayoutFlags } from './table-layout.ts';
import { type ListRows, tableRows } from './table-rows.ts';
import type { ListFile } from './text-file.ts';

/** Limit of a row, so that a quote without an end doesn't fill the memory. */
const maxRowBytes = 4 * 2 ** 20;
const quoteAdvice = 'write a quote within a quoted cell as ""';

/** The rows of a table in CSV or TSV. `isGuess`: only its content suggests that the file is a table. */
export function csvRows(file: ListFile, flags: LayoutFlags, note: Remark, isGuess = false): ListRows {
  const { delimiter, ...layout } = csvLayoutOf(file, flags);
  const { header } = layout;
  const width = widthOf(header);
  let short: { readonly first: LineCells; count: number } | undefined;
  async function* rows(): AsyncGenerator<LineCells> {
    // The rows with a delimiter, less those without.
    let splitSurplus = 0;
    short = undefined;
    for await (const row of rowsBelow(header, file, delimiter)) {
      if (row.cells.length < width) (short ??= { first: row, count: 0 }).count++;
      splitSurplus += row.cells.length > 1 ? 1 : -1;
      yield row;
    }
    // A line of text may have a comma too, and would be lost as a header.
    if (isGuess && short !== undefined && splitSurplus <= 0)
      throw new ListError(
        `${file.name} is ambiguous: ${mismatchText(short.first, width)}, so it may be a table or lines of text`,
        'give --format csv or --format text',
      );
  }
  const table = tableRows({ name: file.name, isGuess }, layout, rows, note);
  const finish = () => {
    if (short !== undefined) {
      const others = short.count === 1 ? '' : `, also in ${counted(short.count - 1, 'further row')}`;
      note(`${file.name}: ${mismatchText(short.first, width)}; the missing cells are read as empty${others}`);
    }
    return table.finish();
  };
  return { ...table, finish };
}

const mismatchText = ({ line, cells }: LineCells, width: number): string =>
  `line ${line} has ${counted(cells.length, 'cell')}, and the header has ${counted(width, 'column')}`;

async function* rowsBelow(header: LineCells, file: ListFile, delimiter: string): AsyncGenerator<LineCells> {
  // In `a, b, c` the spaces belong to the delimiters.
  const ltrim = delimiter !== '\t' && header.cells.length > 1 && header.cells.slice(1).every((cell) => cell.startsWith(' '));
  const options = { ...csvOptions(delimiter), ltrim };
  let { line } = header;
  const unclosed = (why = 'a quote is not closed'): ListError =>
    new ListError(`${file.name}: ${why}, from about line ${line} on`, `close it, and ${quoteAdvice}`);
  try {
    for await (const { cells, raw } of recordsIn(textsFrom(file, header.line), options)) {
      const height = heightOf(cells);
      // R's `write.table` escapes quotes, which would stay in the cell or split it.
      if (raw.includes('\\"') && cells.some((cell) => cell.startsWith('"')) && !isWellQuoted(raw, options))
        throw new ListError(`${file.name}: line ${line} has a quote after a backslash`, `${quoteAdvice}; in R, give qmethod = "double"`);
      // A stray quote would silently join all rows up to the next one.
      if (height > 1 && cells.some((cell) => cell.startsWith('"')) && !isWellQuoted(raw, options)) throw unclosed();
      if (line > header.line && cells.some(isFilled)) {
        if (cells.findLastIndex(isFilled) >= header.cells.length)
          throw new ListError(
            `${file.name}: ${mismatchText({ line, cells }, widthOf(header))}`,
            `${header.cells.length === 1 ? `for one column, give --header-line ${header.line}; otherwise ` : ''}give each column a name, and put cells that contain ${JSON.stringify(delimiter)} in quotes; for lines of text, give --format text`,
          );
        yield { line, cells };
      }
      line += height;
    }
  } catch (error) {
    if (!(error instanceof CsvError)) throw error;
    throw error.code === 'CSV_MAX_RECORD_SIZE' ? unclosed('a row is too large, or a quote is not closed') : unclosed();
  }
}

function isWellQuoted(raw: string, options: Options): boolean {
  try {
    parseWhole(raw, { ...options, relax_quotes: false });
    return true;
  } catch {
    return false;
  }
}

interface CsvRecord {
  readonly cells: readonly string[];
  readonly raw: string;
}

/** Drives the parser by its events, because its build for browsers can't be iterated. */
async function* recordsIn(texts: AsyncIterable<string>, options: Options): AsyncGenerator<CsvRecord> {
  const records: CsvRecord[] = [];
  const parser = parse({ ...options, raw: true, max_record_size: maxRowBytes });
  parser.on('data', ({ record, raw }: { readonly record: string[]; readonly raw: string }) => records.push({ cells: record, raw }));
  const ended = new Promise<Error | undefined>((resolve) => parser.on('error', resolve).on('end', () => resolve(undefined)));
  for await (const text of texts) {
    const failure = await new Promise<Error | null | undefined>((resolve) => parser.write(text, resolve));
    yield* records.splice(0);
    if (failure) throw failure;
  }
  parser.end();
  const failure = await ended;
  yield* records;
  if (failure) throw failure;
}

/** Leaves out the title, because the parser is slow for rows that are not as wide as its first. */
async function* textsFrom({ head, texts }: ListFile, line: number): AsyncGenerator<string> {
  let skipped = head.split(/(?<=\n|\r(?!\n))/, line - 1).join('').length;
  for await (const text of texts()) {
    yield text.slice(skipped);
    skipped = Math.max(0, skipped - text.length);
  }
}
