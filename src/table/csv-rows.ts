import { CsvError, type Options, parse } from 'csv-parse';
import { parse as parseWhole } from 'csv-parse/sync';
import { heightOf, isFilled, type LineCells } from './line-cells.ts';
import { ListError, type Remark } from './list-error.ts';
import { csvLayoutOf, csvOptions, type LayoutFlags } from './table-layout.ts';
import { type ListRows, tableRows } from './table-rows.ts';
import type { ListFile } from './text-file.ts';

/** Limit of a row, so that a quote without an end doesn't fill the memory. */
const maxRowBytes = 4 * 2 ** 20;

/** The rows of a table in CSV or TSV. `isGuess`: only its content suggests that the file is a table. */
export function csvRows(file: ListFile, flags: LayoutFlags, note: Remark, isGuess = false): ListRows {
  const { delimiter, ...layout } = csvLayoutOf(file, flags);
  return tableRows({ name: file.name, isGuess }, layout, () => rowsBelow(layout.header, file, delimiter), note);
}

const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`;

async function* rowsBelow(header: LineCells, file: ListFile, delimiter: string): AsyncGenerator<LineCells> {
  // In `a, b, c` the spaces belong to the delimiters.
  const ltrim = delimiter !== '\t' && header.cells.length > 1 && header.cells.slice(1).every((cell) => cell.startsWith(' '));
  const options = { ...csvOptions(delimiter), ltrim };
  const width = header.cells.findLastIndex(isFilled) + 1;
  let { line } = header;
  const unclosed = (why = 'a quote is not closed'): ListError =>
    new ListError(`${file.name}: ${why}, from about line ${line} on`, 'close it, and write a quote within a quoted cell as ""');
  try {
    for await (const { cells, raw } of recordsIn(textsFrom(file, header.line), options)) {
      const height = heightOf(cells);
      // A stray quote would silently join all rows up to the next one.
      if (height > 1 && cells.some((cell) => cell.startsWith('"')) && !isWellQuoted(raw, options)) throw unclosed();
      if (line > header.line && cells.some(isFilled)) {
        if (cells.length < width || cells.findLastIndex(isFilled) >= header.cells.length)
          throw new ListError(
            `${file.name}: line ${line} has ${counted(cells.length, 'cell')}, and the header has ${counted(width, 'column')}`,
            `give it a cell for each, and put cells that contain ${JSON.stringify(delimiter)} in quotes; for lines of text, give --format text`,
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
