import { extname } from 'node:path';
import type { PayloadList } from '../../../../src/client/calls/row-feed.ts';
import { csvRows } from '../../../../src/table/csv-rows.ts';
import type { FileBytes } from '../../../../src/table/file-bytes.ts';
import { isFilled } from '../../../../src/table/line-cells.ts';
import type { Remark } from '../../../../src/table/list-error.ts';
import { readList } from '../../../../src/table/read-list.ts';
import { isIndexedColumn, type LayoutFlags, looksLikeNames, namedDelimiter, csvReadingsOf } from '../../../../src/table/table-layout.ts';
import type { ListRow, ListRows } from '../../../../src/table/table-rows.ts';
import type { ListFile } from '../../../../src/table/text-file.ts';
import { usageError } from '../../../cli/errors.ts';
import { linesIn, maxValueBytes } from '../../../cli/user-file.ts';
import { jsonRows } from './json-rows.ts';
import { isMarkdownList, openItemsOf } from './markdown-rows.ts';

type ListFormat = 'csv' | 'text' | 'markdown' | 'json';

export interface InputFlags extends LayoutFlags {
  readonly format?: ListFormat | undefined;
}

/** Reads and checks a list in any format. @throws ListError or CliError that names the first flaw. */
export const payloadsIn = (file: FileBytes, flags: InputFlags, note: Remark): Promise<PayloadList> =>
  readList(file, flags, note, (text) => rowsIn(text, flags, note));

function rowsIn(file: ListFile, flags: InputFlags, note: Remark): ListRows {
  if (flags.format !== 'text' && /^\s*```/.test(file.head))
    throw usageError(`${file.name} begins with a code fence`, 'delete the lines with ```');
  if ((flags.format ?? 'csv') !== 'csv' && (flags.delimiter ?? flags.headerLine) !== undefined)
    throw usageError(`--delimiter and --header-line are for tables, and not for --format ${flags.format}`, 'leave out one of them');
  const named = flags.format ?? ((flags.delimiter ?? flags.headerLine) === undefined ? formatByName(file) : 'csv');
  const format = named ?? formatByContent(file);
  if (format === 'text') return { read: () => textRows(file) };
  if (format === 'markdown') {
    const rows = openItemsOf(file, note).map(({ line, text }) => ({ line, value: text }));
    return { read: () => rows };
  }
  if (format === 'json') return { read: () => jsonRows(file) };
  return csvRows(file, flags, note, named === undefined);
}

async function* textRows({ name, texts }: ListFile): AsyncGenerator<ListRow> {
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
  const reading = csvReadingsOf(file).find(({ delimiter }) => !isNamedText || delimiter === '\t');
  const split = reading?.rows.filter(({ cells }) => cells.filter(isFilled).length > 1) ?? [];
  const [header] = split;
  const isEven = reading !== undefined && reading.evenRows > 1 && reading.evenRows === reading.rows.length;
  // The cells of a table may have lists in them.
  const isTable = isEven && header !== undefined && /^"?\p{L}/u.test(file.head);
  if (!isTable && isMarkdownList(file)) return 'markdown';
  if (reading === undefined || header === undefined) return 'text';
  const isSaved = reading.delimiter === '\t' && file.encoding.startsWith('utf-16') && reading.evenRows > 1;
  if (isSaved || (!isNamedText && (looksLikeNames(header) || isIndexedColumn(reading.rows)))) return 'csv';
  if (!isEven) return 'text';
  throw usageError(
    `${file.name} is ambiguous: each line has ${JSON.stringify(reading.delimiter)}, so it may be a table or lines of text`,
    'give --format csv or --format text',
  );
}
