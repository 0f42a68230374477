import type { Options } from 'csv-parse';
import { parse } from 'csv-parse/sync';
import { addToCount } from '../core/collections.ts';
import { hasFigureOfData, hasLabel, type Header, headerFrom, wordsAboveFigures } from './heading-rows.ts';
import { areApart, filledIn, heightOf, isFilled, type LineCells, widthOf } from './line-cells.ts';
import { ListError } from './list-error.ts';
import type { ListFile } from './text-file.ts';

// Finds the delimiter and the header of a table from its first rows. Where two readings are likely, it names both.

/** The user's word on what a file leaves open. */
export interface LayoutFlags {
  readonly delimiter?: string | undefined;
  readonly sheet?: string | undefined;
  readonly headerLine?: number | undefined;
  /** The standard name of the encoding of a text without a byte-order mark. */
  readonly encoding?: string | undefined;
  /** Whether to read what a sheet hides. */
  readonly hidden?: boolean | undefined;
}

export interface TableLayout {
  readonly header: Header;
  /** The first row above the header, if any. */
  readonly title: LineCells | undefined;
  /** The position of a first column with values but no name, as pandas and R write their index. */
  readonly indexAt: number | undefined;
  /** The first row of data, if it looks like further headings. */
  readonly oddLine: number | undefined;
}

interface Reading {
  readonly delimiter: string;
  readonly rows: readonly LineCells[];
  /** The most rows that it splits into the same number of cells. */
  readonly evenRows: number;
}

export const sampledRows = 200;
/** A refusal suggests one of so many rows as the header. */
const suggestedRows = 20;
const usualDelimiters = [',', ';', '\t', '|'];
const sepLine = /^"?sep=(.)"?[,;\t]*$/i;

/** A quote within a cell, as in `5" disk`, is text. */
export const csvOptions = (delimiter: string) =>
  ({ delimiter, record_delimiter: ['\r\n', '\n', '\r'], relax_column_count: true, relax_quotes: true }) satisfies Options;

/** The delimiter that Excel's first line `sep=;` names. */
export const namedDelimiter = ({ head }: ListFile): string | undefined => sepLine.exec(head.split(/[\r\n]/, 1).join(''))?.[1];

function readingBy(file: ListFile, delimiter: string, to = sampledRows): Reading {
  const rows: LineCells[] = [];
  const widths = new Map<number, number>();
  let line = 1;
  // The head may end within a quote.
  for (const cells of parse(file.head, { ...csvOptions(delimiter), to, skip_records_with_error: true })) {
    if (cells.some(isFilled) && (line > 1 || namedDelimiter(file) === undefined)) rows.push({ line, cells });
    line += heightOf(cells);
  }
  for (const { cells } of rows) if (cells.length > 1) addToCount(widths, cells.length, 1);
  return { delimiter, rows, evenRows: Math.max(0, ...widths.values()) };
}

/** The readings that split the first row, or half of all. The most even comes first. */
export const csvReadingsOf = (file: ListFile): readonly Reading[] =>
  usualDelimiters
    .map((delimiter) => readingBy(file, delimiter))
    .filter(({ rows, evenRows }) => (rows[0]?.cells.length ?? 0) > 1 || (evenRows > 1 && 2 * evenRows >= rows.length))
    .toSorted((a, b) => b.evenRows - a.evenRows);

const isSplit = (row: LineCells | undefined): boolean => row !== undefined && row.cells.length > 1;

/** Whether the first row may be the header of rows that omit their last cells. */
const fitsFirstRow = ({ rows }: Reading): boolean =>
  2 * rows.filter(isSplit).length > rows.length + 1 && rows.every(({ cells }) => cells.length <= (rows[0]?.cells.length ?? 0));

/** Whether the first row may be one name with a comma, such as `Name, first`. */
const mayBeOneName = ({ rows: [first, ...below] }: Reading): boolean =>
  first?.cells[1]?.startsWith(' ') === true && below.length > 0 && !below.some(isSplit);

/** A delimiter for a file whose header, by the user's word, is one name. The others are text within its cells. */
function delimiterOfOneColumn(file: ListFile, headerLine: number): string | undefined {
  const readings = usualDelimiters.map((delimiter) => readingBy(file, delimiter, headerLine + sampledRows));
  if (readings.some(({ rows }) => isSplit(rows.find(({ line }) => line === headerLine)))) return undefined;
  return readings.findLast(({ rows }) => !rows.some((row) => row.line > headerLine && isSplit(row)))?.delimiter;
}

function delimiterOf(file: ListFile, headerLine: number | undefined): string {
  if (/\.(tsv|tab)$/i.test(file.name) && file.head.includes('\t')) return '\t';
  // The default of R's `write.table`.
  if (/^"[^"\r\n]*"(( "[^"\r\n]*")+[\r\n]|\r?\n"(\d+" |[^"\r\n]+" [-\d"]))/.test(file.head)) return ' ';
  const ofOneColumn = headerLine === undefined ? undefined : delimiterOfOneColumn(file, headerLine);
  if (ofOneColumn !== undefined) return ofOneColumn;
  const readings = csvReadingsOf(file);
  const ofHeader = readings.filter(({ rows }) => isSplit(rows.find(({ line }) => line === headerLine)));
  const [best, ...others] = ofHeader.length > 0 ? ofHeader : readings;
  if (best === undefined) return /\.(tsv|tab)$/i.test(file.name) ? '\t' : ',';
  if (best.delimiter === ',' && others.length === 0 && mayBeOneName(best))
    throw new ListError(
      `${file.name} is ambiguous: only its first line has a comma, so it may have one column or several`,
      'give --delimiter tab for one column, or --delimiter , for several',
    );
  const second = others.find((other) => other.evenRows === best.evenRows || (!isSplit(best.rows[0]) && fitsFirstRow(other)));
  if (second === undefined) return best.delimiter;
  throw new ListError(
    `${file.name} is ambiguous: its delimiter may be ${JSON.stringify(best.delimiter)} or ${JSON.stringify(second.delimiter)}`,
    'name it with --delimiter',
  );
}

/** Whether each cell could be the name of a column, and not a number or a part of a sentence. */
export const looksLikeNames = ({ cells }: LineCells): boolean =>
  cells.filter(isFilled).every((cell) => /^[\p{L}_#][^@]{0,63}$/u.test(cell));

/** A code with a leading zero, an address or a URL. Years and other plain numbers do name columns. */
const looksLikeData = (cell: string): boolean => /^(0\d{2,}|\S+@\S+\.\w+|https?:\/\/\S+)$/.test(cell);

const isLone = (row: LineCells): boolean => filledIn(row) === 1;
const hasWords = ({ cells }: LineCells): boolean => cells.some((cell) => /\S\s+\S|:/.test(cell));

/** The position of the first row that is as wide as the table. */
function firstWideIn(rows: readonly LineCells[]): number {
  const widths = rows.filter((row) => !isLone(row)).map(widthOf);
  // One column, and a stray delimiter further down.
  if (widths.length < 2 && rows.length > 2) return 0;
  const usual = widths.toSorted((a, b) => a - b)[Math.floor(widths.length / 2)] ?? 0;
  return Math.max(
    0,
    rows.findIndex((row) => !isLone(row) && widthOf(row) >= usual),
  );
}

/** Whether the rows above a wide one can only be a title, and not a header with too few names. */
function isTitle(above: readonly LineCells[], wide: LineCells): boolean {
  if (above.some((row) => /^[a-z_]+$/.test(row.cells.join('')))) return false;
  return above.every((row) => areApart(row, wide))
    ? above.every(isLone) || looksLikeNames(wide)
    : above.every(isLone) && looksLikeNames(wide);
}

const isCapitalized = (cell = ''): boolean => /^\p{Lu}/u.test(cell);

/** Whether the rows of a text may be one column, whose cells have lists such as `red;green`. */
function mayBeOneColumn(rows: readonly LineCells[], at: number): boolean {
  const first = rows[0];
  const wide = rows[at];
  const below = rows.slice(at + 1);
  if (first === undefined || wide === undefined || wide.line !== first.line + at || rows.slice(0, at).some(isSplit)) return false;
  const words = /^\p{L}[^:]*$/u.exec(first.cells.join(''))?.[0].trim().split(' ').length ?? Infinity;
  const hasLowerCaseNames = !wide.cells.some(isCapitalized) && below.length > 0 && below.every(({ cells }) => cells.some(isCapitalized));
  return wordsAboveFigures(wide, below) === 0 && (words === 1 || (words <= 3 && !hasLowerCaseNames));
}

/** Whether a row that is as wide as the table may still be its title. */
const mayBeTitle = (row: LineCells, next: LineCells): boolean =>
  looksLikeNames(next) && !hasWords(next) && ((areApart(row, next) && hasWords(row)) || row.cells.at(-1)?.startsWith(' ') === true);

/** Whether the table is an unnamed index and one column, whose name would otherwise look like a title. */
export const isIndexedColumn = ([first, second]: readonly LineCells[]): boolean =>
  first?.cells[0] === '' && second !== undefined && widthOf(first) === 2 && widthOf(second) <= 2 && /^\d+$/.test(second.cells[0] ?? '');

interface Origin {
  readonly name: string;
  readonly kind: 'text' | 'sheet';
}

/** Advice on quotes and formats is of no use for a sheet. */
const forText = ({ kind }: Origin, advice: string): string => (kind === 'text' ? advice : '');

/** The beginning of a row, by which its user knows it. */
const quoted = ({ cells }: LineCells): string => JSON.stringify(cells.filter(isFilled).join(', ').slice(0, 40));

/** The header of several rows of which this row is a part, if there is one. Else the row alone, with any doubt. */
function headerAround(rows: readonly LineCells[], row: LineCells, mayBeginAbove: boolean): Header {
  const at = rows.indexOf(row);
  const above = mayBeginAbove ? rows.slice(Math.max(0, at - 3), at).filter((each) => !isLone(each)) : [];
  const headers = above.map((first) => headerFrom(first, rows.slice(rows.indexOf(first) + 1)));
  return headers.find(({ line, doubtfulLine = line }) => doubtfulLine >= row.line) ?? headerFrom(row, rows.slice(at + 1));
}

/** Whether a row above the first wide one is a header whose last columns have no names. */
function lacksLastNames(narrow: LineCells, wide: LineCells, below: readonly LineCells[], { kind }: Origin): boolean {
  // In text, a row with more cells than its header has a delimiter within a cell.
  if ((kind === 'text' && narrow.cells.length < widthOf(wide)) || 2 * filledIn(narrow) < filledIn(wide)) return false;
  if (hasLabel(narrow)) return false;
  return hasFigureOfData(wide, below) || (looksLikeNames(narrow) && wordsAboveFigures(wide, below) === 0);
}

function headerAmong(rows: readonly LineCells[], origin: Origin): Header | undefined {
  const { name } = origin;
  const at = isIndexedColumn(rows) ? 0 : firstWideIn(rows);
  const first = rows[0];
  const wide = rows[at];
  const next = rows[at + 1];
  if (first === undefined || wide === undefined) return undefined;
  const header = headerAround(rows, wide, true);
  if (header.doubtfulLine !== undefined)
    throw new ListError(
      `${name} is ambiguous: line ${header.line} has merged headings, and line ${header.doubtfulLine} may have further headings or data`,
      `give --header-line ${header.doubtfulLine} if it has headings, or --header-line ${header.firstLine} if it has data`,
    );
  if (header.firstLine < header.line) return header;
  const ambiguous = (a: LineCells, b: LineCells) =>
    new ListError(
      `${name} is ambiguous: its header may be line ${a.line} or line ${b.line}, which have ${widthOf(a)} and ${widthOf(b)} cells: ${quoted(a)} and ${quoted(b)}`,
      `give --header-line with the line that has the names of the columns${forText(origin, ', or put cells that contain the delimiter in quotes')}`,
    );
  if (at > 0 && !isTitle(rows.slice(0, at), wide)) {
    const narrow = rows.slice(0, at).find((row) => !isLone(row));
    if (narrow !== undefined && lacksLastNames(narrow, wide, rows.slice(at + 1), origin)) return { ...narrow, firstLine: narrow.line };
    throw ambiguous(rows.slice(0, at).findLast((row) => !isLone(row)) ?? first, wide);
  }
  if (at > 0 && origin.kind === 'text' && mayBeOneColumn(rows, at)) throw ambiguous(first, wide);
  if (next !== undefined && mayBeTitle(wide, next)) throw ambiguous(wide, next);
  const value = wide.cells.find(looksLikeData);
  if (value === undefined) return header;
  throw new ListError(
    `${name} seems to have no header: line ${wide.line} has ${JSON.stringify(value.slice(0, 80))}`,
    `add a line with the names of the columns${forText(origin, ', or give --format text')}. Only if line ${wide.line} has those names, give --header-line ${wide.line}`,
  );
}

/** The header in the line that the user names. The lines above count only if it has repeated or missing names. */
function headerIn(rows: readonly LineCells[], headerLine: number): Header | undefined {
  const row = rows.find(({ line }) => line === headerLine);
  if (row === undefined) return undefined;
  const names = row.cells.slice(row.cells.findIndex(isFilled), widthOf(row)).map((cell) => cell.trim());
  const header = headerAround(rows, row, names.includes('') || new Set(names).size < names.length);
  return header.line < headerLine ? headerAround(rows, row, false) : header;
}

/** A row that leaves columns without a name may be a remark above the header. @throws ListError if it seems so. */
function checkGaps({ header, indexAt, oddLine }: TableLayout, data: readonly LineCells[], { name }: Origin): void {
  const filled = new Set(data.flatMap(({ cells }) => [...cells.keys()].filter((at) => at !== indexAt && isFilled(cells[at] ?? ''))));
  const unnamed = [...filled].filter((at) => !isFilled(header.cells[at] ?? '')).length;
  if (unnamed === 0 || (oddLine === undefined && 2 * unnamed <= filled.size)) return;
  const mayNameColumns = (row: LineCells, at: number): boolean =>
    2 * filledIn(row) > filled.size && !hasFigureOfData(row, data.slice(at + 1)) && wordsAboveFigures(row, data.slice(at + 1)) > 0;
  const [better] = data
    .slice(0, suggestedRows)
    .filter(mayNameColumns)
    .toSorted((a, b) => filledIn(b) - filledIn(a));
  const other = better === undefined ? '' : `, and line ${better.line} has ${quoted(better)}`;
  throw new ListError(
    `${name} has no clear header: line ${header.line} has no name for ${unnamed} of ${filled.size} columns${other}`,
    `give --header-line with the line that has the names of the columns${better === undefined ? '' : `, probably ${better.line}`}; a column without a name gets its letter`,
  );
}

/** The layout of a table with these first rows. @throws ListError if it is ambiguous, or has no header. */
export function layoutAmong(rows: readonly LineCells[], origin: Origin, headerLine: number | undefined): TableLayout {
  const header = headerLine === undefined ? headerAmong(rows, origin) : headerIn(rows, headerLine);
  if (header === undefined)
    throw new ListError(
      `${origin.name} has no header in line ${headerLine ?? 1}`,
      `write the names of the columns there${forText(origin, ', and close every quote')}`,
    );
  const data = rows.filter(({ line }) => line > header.line);
  const [next, ...below] = data;
  const beforeNames = header.cells.findIndex(isFilled) - 1;
  const firstFilled = Math.min(...data.map(({ cells }) => cells.findIndex(isFilled)));
  const layout = {
    header,
    title: headerLine === undefined && header.firstLine !== rows[0]?.line ? rows[0] : undefined,
    indexAt: firstFilled === beforeNames ? beforeNames : undefined,
    oddLine: next !== undefined && !hasFigureOfData(next, below) && wordsAboveFigures(next, below) > 1 ? next.line : undefined,
  };
  if (headerLine === undefined) checkGaps(layout, data, origin);
  return layout;
}

/** A value that R writes without quotes. A year may be the name of a column. */
const isValueOfR = (cell: string): boolean => /^(?!(19|20)\d\d$)(-?\d[\d.,]*(e[+-]\d+)?|NA|TRUE|FALSE)$/.test(cell);

/** R's `write.table` begins each row with its quoted number or name, and gives that column no cell in the header. */
function withIndexCell(file: ListFile, rows: readonly LineCells[], headerLine: number | undefined): readonly LineCells[] {
  const [header, ...data] = rows;
  if (header === undefined || !/^"[^\r\n]*\r?\n"/.test(file.head)) return rows;
  // A cell may have a delimiter after an escaped quote. That is refused later, with its cause.
  const longer = data.filter(({ cells }) => cells.length === header.cells.length + 1);
  const names = longer.map(({ cells }) => cells[0] ?? '');
  // Other programs end each row with a delimiter, and R quotes an empty cell.
  const hasLastCell = longer.some(({ cells }) => isFilled(cells.at(-1) ?? '')) || /[,;\t ]""\r?\n/.test(file.head);
  // Unless the second line is surely data, it may be the header below a title.
  const isData = headerLine === undefined ? data[0]?.cells.some(isValueOfR) === true : headerLine === header.line;
  const areNames = names.every((name) => /^\d+$/.test(name)) || (isData && new Set(names).size === names.length);
  return 2 * longer.length > data.length && hasLastCell && areNames ? [{ ...header, cells: ['', ...header.cells] }, ...data] : rows;
}

export function csvLayoutOf(
  file: ListFile,
  { headerLine, delimiter = namedDelimiter(file) ?? delimiterOf(file, headerLine) }: LayoutFlags,
): TableLayout & { readonly delimiter: string } {
  const { rows } = readingBy(file, delimiter, (headerLine ?? 0) + sampledRows);
  const indexed = withIndexCell(file, rows, headerLine);
  // R writes no title.
  const line = headerLine ?? (indexed === rows ? undefined : rows[0]?.line);
  return { delimiter, ...layoutAmong(indexed, { name: file.name, kind: 'text' }, line) };
}
