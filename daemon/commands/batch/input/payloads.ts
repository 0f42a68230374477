import { extname } from 'node:path';
import type { PayloadList } from '../../../../src/client/calls/row-feed.ts';
import { counted } from '../../../../src/core/text.ts';
import { csvRows } from '../../../../src/table/csv-rows.ts';
import type { FileBytes } from '../../../../src/table/file-bytes.ts';
import { isFilled } from '../../../../src/table/line-cells.ts';
import type { Remark } from '../../../../src/table/list-error.ts';
import { readList } from '../../../../src/table/read-list.ts';
import { isIndexedColumn, type LayoutFlags, looksLikeNames, namedDelimiter, csvReadingsOf } from '../../../../src/table/table-layout.ts';
import type { ListRow, ListRows } from '../../../../src/table/table-rows.ts';
import { headLength, type ListFile } from '../../../../src/table/text-file.ts';
import { usageError } from '../../../cli/errors.ts';
import { linesIn, maxValueBytes } from '../../../cli/user-file.ts';
import { jsonRows } from './json-rows.ts';
import { type ListEntry, readMarkdownList } from './markdown-list.ts';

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

/** With more lines of plain text for each item, a file may be a list of lines of which some begin with a dash. */
const maxPlainLines = 2;

/** Whether a file of text is a Markdown list. @throws CliError if it may as well have a row in each line. */
function isMarkdownList({ name, head }: ListFile): boolean {
  const { entries, plainLines, hasMarkup } = readMarkdownList(head);
  const isNamed = /\.(md|markdown)$/i.test(name);
  if (isNamed && entries.length === 0 && /^(#+ |\|.*-{3})/m.test(head))
    throw usageError(`${name} is Markdown, but has no list`, 'begin each row with "- ", or give --format text for a row in each line');
  if (entries.length === 0 || !(isNamed || hasMarkup)) return false;
  if ((isNamed && hasMarkup) || plainLines <= maxPlainLines * (entries.length - 1)) return true;
  if (!isNamed && entries.length === 1 && !/^\s*[-*+] \[[ xX]\]/m.test(head)) return false;
  throw usageError(
    `${name} is ambiguous: it has ${counted(entries.length, 'list item')}, and ${counted(plainLines, 'line')} of plain text`,
    'give --format markdown for a row for each item, or --format text for a row in each line',
  );
}

/** The open items of a Markdown list. @throws CliError for text that may belong to several. */
function openItemsOf({ name, head }: ListFile, note: (text: string) => void): readonly ListEntry[] {
  if (head.length >= headLength)
    throw usageError(`${name} is too long for a Markdown list; the limit is ${headLength} characters`, 'split it, or give --format text');
  const { entries, strayLine, unclosedLine } = readMarkdownList(head);
  if (unclosedLine !== undefined) throw usageError(`${name}: the code fence or comment of line ${unclosedLine} has no end`);
  if (strayLine !== undefined)
    throw usageError(
      `${name} is ambiguous: line ${strayLine} follows an item, but is no part of it`,
      'indent it for that item, or move it above the items for all of them',
    );
  const open = entries.filter(({ isDone }) => !isDone);
  const done = open.length === entries.length ? '' : `, without ${counted(entries.length - open.length, 'ticked item')}`;
  note(`${name} is read as a Markdown list: ${counted(open.length, 'row')}${done}`);
  return open;
}
