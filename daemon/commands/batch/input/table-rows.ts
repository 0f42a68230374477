import { pipeline } from 'node:stream';
import { CsvError, parse } from 'csv-parse';
import { parse as parseWhole } from 'csv-parse/sync';
import { fitAsColumns } from '../../../../src/client/calls/row-feed.ts';
import { inputBounds } from '../../../../src/state/bounds.ts';
import { usageError } from '../../../cli/errors.ts';
import type { Item } from '../../../cli/json-items.ts';
import { maxValueBytes } from '../../../cli/user-file.ts';
import { count } from '../../explain/explanations.ts';
import type { ListFile } from './list-file.ts';
import { type Cells, csvOptions, heightOf, isFilled, type Layout } from './table-layout.ts';

/** The names in the header, without those of empty columns. @throws CliError if they can't be a payload's. */
export function columnsOf({ name }: ListFile, { header }: Layout): readonly string[] {
  const columns = header.cells.filter(isFilled).map((cell) => cell.trim());
  if (!fitAsColumns(columns))
    throw usageError(`${name}: the header is beyond the limit of ${inputBounds.columns} columns and ${inputBounds.columnText} characters`);
  const twice = columns.find((column, at) => columns.indexOf(column) < at);
  if (twice !== undefined)
    throw usageError(`${name}: line ${header.line}: the header has the column ${JSON.stringify(twice)} twice`, 'rename one of them');
  return columns;
}

/** Each row as an object with the header's names. @throws CliError for a row that doesn't fit the header. */
export async function* tableRows(file: ListFile, layout: Layout): AsyncGenerator<Omit<Item, 'place'>> {
  const names = layout.header.cells.map((cell) => cell.trim());
  const width = names.findLastIndex(isFilled) + 1;
  const named = [...names.entries()].filter(([, name]) => name !== '');
  for await (const { line, cells } of rowsBelowHeader(file, layout)) {
    const unnamed = cells.findIndex((cell, at) => !names[at] && isFilled(cell));
    if (cells.length < width || unnamed >= names.length)
      throw usageError(
        `${file.name}: line ${line} has ${count(cells.length, 'cell')}, and the header has ${count(width, 'column')}`,
        `give it a cell for each, and put cells that contain ${JSON.stringify(layout.delimiter)} in quotes; for lines of text, give --format text`,
      );
    if (unnamed >= 0)
      throw usageError(`${file.name}: column ${unnamed + 1} has a value in line ${line}, but no name in the header`, 'give it a name');
    if (named.length > 1 && named.every(([at, name]) => cells[at]?.trim() === name))
      throw usageError(`${file.name}: line ${line} repeats the header`, 'delete that line');
    yield { line, value: Object.fromEntries(named.map(([at, name]) => [name, cells[at]])) };
  }
}

async function* rowsBelowHeader(file: ListFile, { delimiter, header }: Layout): AsyncGenerator<Cells> {
  // In `a, b, c` the spaces belong to the delimiters.
  const ltrim = delimiter !== '\t' && header.cells.length > 1 && header.cells.slice(1).every((cell) => cell.startsWith(' '));
  const options = { ...csvOptions(delimiter), ltrim };
  const parser = parse({ ...options, raw: true, max_record_size: maxValueBytes });
  // The loop gets the errors of both ends.
  const records: AsyncIterable<{ readonly record: string[]; readonly raw: string }> = pipeline(
    textsFrom(file, header.line),
    parser,
    () => {},
  );
  let { line } = header;
  try {
    for await (const { record: cells, raw } of records) {
      const height = heightOf(cells);
      // A stray quote would silently join all rows up to the next one.
      if (height > 1 && cells.some((cell) => cell.startsWith('"'))) parseWhole(raw, { ...options, relax_quotes: false });
      if (line > header.line && cells.some(isFilled)) yield { line, cells };
      line += height;
    }
  } catch (error) {
    if (!(error instanceof CsvError)) throw error;
    const why = error.code === 'CSV_MAX_RECORD_SIZE' ? 'a row is too large, or a quote is not closed' : 'a quote is not closed';
    // The parser may be ahead of the loop.
    const where = Math.max(line, Number(error['records']) + header.line);
    throw usageError(`${file.name}: ${why}, from about line ${where} on`, 'close it, and write a quote within a quoted cell as ""');
  }
}

/** Leaves out the title, because the parser is slow for rows that are not as wide as its first. */
async function* textsFrom({ head, texts }: ListFile, line: number): AsyncGenerator<string> {
  let skipped = head.split(/(?<=\n|\r(?!\n))/, line - 1).join('').length;
  for await (const text of texts()) {
    yield text.slice(skipped);
    skipped = Math.max(0, skipped - text.length);
  }
}
