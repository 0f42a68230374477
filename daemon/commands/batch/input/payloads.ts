import { extname } from 'node:path';
import { ColumnFinder, type PayloadList } from '../../../../src/client/calls/row-feed.ts';
import { isObject } from '../../../../src/core/object-of.ts';
import { maxPayloadLength } from '../../../../src/state/bounds.ts';
import { usageError } from '../../../cli/errors.ts';
import type { Item } from '../../../cli/json-items.ts';
import { linesIn, maxValueBytes } from '../../../cli/user-file.ts';
import { jsonRows } from './json-rows.ts';
import type { ListFile } from './list-file.ts';
import { isMarkdownList, openItemsOf } from './markdown-rows.ts';
import { isFilled, type LayoutFlags, layoutOf, looksLikeNames, namedDelimiter, readingsOf } from './table-layout.ts';
import { columnsOf, tableRows } from './table-rows.ts';

type ListFormat = 'csv' | 'text' | 'markdown' | 'json';

export interface InputFlags extends LayoutFlags {
  readonly format?: ListFormat | undefined;
}

interface Rows {
  readonly columns?: readonly string[];
  readonly read: () => AsyncIterable<Omit<Item, 'place'>> | Iterable<Omit<Item, 'place'>>;
}

/** Checks the whole list, so that a bad one submits nothing. @throws CliError that names the first flaw. */
export async function payloadsIn(file: ListFile, flags: InputFlags, note: (text: string) => void): Promise<PayloadList> {
  if (!isFilled(file.head)) throw usageError(`${file.name} is empty: it has no rows`);
  if (flags.format !== 'text' && /^\s*```/.test(file.head))
    throw usageError(`${file.name} begins with a code fence`, 'delete the lines with ```');
  const { columns, read } = rowsIn(file, flags, note);
  const found = new ColumnFinder();
  let total = 0;
  let last: Omit<Item, 'place'> | undefined;
  for await (const { line, value } of read()) {
    const bytes = Buffer.byteLength(JSON.stringify(value));
    if (bytes > maxPayloadLength)
      throw usageError(
        `${file.name}: the payload of line ${line} is ${Math.ceil(bytes / 1024)} KiB; the limit is ${maxPayloadLength / 1024} KiB`,
        'hand over a path or URL in place of large data',
      );
    if (columns === undefined) found.add(value);
    else if (total === 0 && hasOnlyUnits(value)) note(`${file.name}: line ${line} looks like units, but is a row like the others`);
    last = { line, value };
    total++;
  }
  if (columns !== undefined && isSum(last?.value))
    note(`${file.name}: line ${last?.line} looks like a total, but is a row like the others`);
  if (total === 0) throw usageError(`${file.name} has no rows${columns === undefined ? '' : ' below its header'}`);
  return { columns: columns ?? found.columns, total, payloads: valuesOf(read()) };
}

const cellsIn = (row: unknown): readonly string[] => (isObject(row) ? Object.values(row).map(String).filter(isFilled) : []);
const hasOnlyUnits = (row: unknown): boolean => cellsIn(row).every((cell) => /^([\p{Sc}%]|[[(]\D{1,8}[)\]])$/u.test(cell));
const isSum = (row: unknown): boolean => /^((grand )?totals?|sum):?$/i.test(cellsIn(row)[0] ?? '');

async function* valuesOf(rows: ReturnType<Rows['read']>): AsyncGenerator {
  for await (const { value } of rows) yield value;
}

function rowsIn(file: ListFile, flags: InputFlags, note: (text: string) => void): Rows {
  const named = flags.format ?? ((flags.delimiter ?? flags.headerLine) === undefined ? formatByName(file) : 'csv');
  const format = named ?? formatByContent(file);
  if (format === 'text') return { read: () => textRows(file) };
  if (format === 'markdown') {
    const rows = openItemsOf(file, note).map(({ line, text }) => ({ line, value: text }));
    return { read: () => rows };
  }
  if (format === 'json') return { read: () => jsonRows(file) };
  const layout = layoutOf(file, flags);
  const { header, title } = layout;
  const columns = columnsOf(file, layout);
  if (title !== undefined) note(`${file.name}: the header is line ${header.line}, and the title above it is left out`);
  if (named === undefined || columns.length === 1 || !looksLikeNames(header))
    note(`${file.name} is read as a table with the header ${columns.join(', ')}`);
  return { columns, read: () => tableRows(file, layout) };
}

async function* textRows({ name, texts }: ListFile): AsyncGenerator<Omit<Item, 'place'>> {
  let line = 0;
  for await (const text of linesIn(texts(), name, maxValueBytes)) {
    line++;
    // `cat` leaves the byte-order marks of the files that it joins.
    if (isFilled(text)) yield { line, value: text.replace(/^\uFEFF/, '').trimEnd() };
  }
}

function formatByName({ name }: ListFile): ListFormat | undefined {
  const ending = extname(name).toLowerCase();
  if (['.yaml', '.yml'].includes(ending))
    throw usageError(`${name} is YAML, which lists whole tasks`, 'leave out the type, or give the payloads as CSV, text or JSON');
  if (['.csv', '.tsv', '.tab'].includes(ending)) return 'csv';
  return ['.json', '.jsonl', '.ndjson'].includes(ending) ? 'json' : undefined;
}

/** Spreadsheets save tables with tabs as `.txt`. Any other file of that name is text, whatever its lines have. */
function formatByContent(file: ListFile): ListFormat {
  const isNamedText = /\.(txt|md|markdown)$/i.test(file.name);
  if (namedDelimiter(file) !== undefined) return 'csv';
  if (!isNamedText && /^\s*(\{\s*["}]|\[\s*([{["]|-?[\d.]+\s*,|\]\s*$))/.test(file.head)) return 'json';
  const reading = readingsOf(file).find(({ delimiter }) => !isNamedText || delimiter === '\t');
  const split = reading?.rows.filter(({ cells }) => cells.filter(isFilled).length > 1) ?? [];
  const [header] = split;
  const isEven = reading !== undefined && reading.evenRows > 1 && reading.evenRows === reading.rows.length;
  // The cells of a table may have lists in them.
  const isTable = isEven && header !== undefined && /^"?\p{L}/u.test(file.head);
  if (!isTable && isMarkdownList(file)) return 'markdown';
  if (reading === undefined || header === undefined) return 'text';
  const isSaved = reading.delimiter === '\t' && file.encoding.startsWith('UTF-16') && reading.evenRows > 1;
  if (isSaved || (!isNamedText && looksLikeNames(header))) return 'csv';
  if (!isEven) return 'text';
  throw usageError(
    `${file.name} is ambiguous: each line has ${JSON.stringify(reading.delimiter)}, so it may be a table or lines of text`,
    'give --format csv or --format text',
  );
}
