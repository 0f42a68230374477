import type { Options } from 'csv-parse';
import { parse } from 'csv-parse/sync';
import { addToCount } from '../core/counts.ts';
import { ListError } from './list-error.ts';
import type { ListFile } from './text-file.ts';

// Finds the delimiter and the header of a table from its first rows. Where two readings are likely, it names both.

/** The user's word on what a file leaves open. */
export interface LayoutFlags {
  readonly delimiter?: string | undefined;
  readonly sheet?: string | undefined;
  readonly headerLine?: number | undefined;
}

export interface TableLayout {
  readonly header: LineCells;
  /** The first row above the header, if any. */
  readonly title: LineCells | undefined;
  /** The position of a first column with values but no name, as pandas and R write their index. */
  readonly indexAt: number | undefined;
}

/** A row that isn't empty. */
export interface LineCells {
  readonly line: number;
  readonly cells: readonly string[];
}

interface Reading {
  readonly delimiter: string;
  readonly rows: readonly LineCells[];
  /** The most rows that it splits into the same number of cells. */
  readonly evenRows: number;
}

export const sampledRows = 200;
const sepLine = /^"?sep=(.)"?[,;\t]*$/i;

/** A quote within a cell, as in `5" disk`, is text. */
export const csvOptions = (delimiter: string) =>
  ({ delimiter, record_delimiter: ['\r\n', '\n', '\r'], relax_column_count: true, relax_quotes: true }) satisfies Options;

export const isFilled = (cell: string): boolean => cell.trim() !== '';

/** The number of lines that a row takes. */
export const heightOf = (cells: readonly string[]): number =>
  cells.reduce((lines, cell) => lines + (cell.match(/\r\n?|\n/g)?.length ?? 0), 1);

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
  [',', ';', '\t', '|']
    .map((delimiter) => readingBy(file, delimiter))
    .filter(({ rows, evenRows }) => (rows[0]?.cells.length ?? 0) > 1 || (evenRows > 1 && 2 * evenRows >= rows.length))
    .toSorted((a, b) => b.evenRows - a.evenRows);

function delimiterOf(file: ListFile): string {
  const readings = csvReadingsOf(file);
  const [best, second] = readings;
  if (/\.(tsv|tab)$/i.test(file.name) && file.head.includes('\t')) return '\t';
  if (best === undefined) return /\.(tsv|tab)$/i.test(file.name) ? '\t' : ',';
  if (best.evenRows !== second?.evenRows) return best.delimiter;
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

const widthOf = ({ cells }: LineCells): number => cells.findLastIndex(isFilled) + 1;
const isLone = ({ cells }: LineCells): boolean => cells.filter(isFilled).length === 1;
const hasWords = ({ cells }: LineCells): boolean => cells.some((cell) => /\S\s+\S|:/.test(cell));
const areApart = (above: LineCells, below: LineCells): boolean => below.line > above.line + heightOf(above.cells);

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

function headerAmong(rows: readonly LineCells[], origin: Origin): LineCells | undefined {
  const { name } = origin;
  const at = isIndexedColumn(rows) ? 0 : firstWideIn(rows);
  const [first, wide, next] = [rows[0], rows[at], rows[at + 1]];
  if (first === undefined || wide === undefined) return undefined;
  const ambiguous = (a: LineCells, b: LineCells) =>
    new ListError(
      `${name} is ambiguous: its header may be line ${a.line} or line ${b.line}, which have ${widthOf(a)} and ${widthOf(b)} cells`,
      `name it with --header-line${forText(origin, ', or put cells that contain the delimiter in quotes')}`,
    );
  if (at > 0 && !isTitle(rows.slice(0, at), wide)) throw ambiguous(first, wide);
  if (next !== undefined && mayBeTitle(wide, next)) throw ambiguous(wide, next);
  const value = wide.cells.find(looksLikeData);
  if (value === undefined) return wide;
  throw new ListError(
    `${name} seems to have no header: line ${wide.line} has ${JSON.stringify(value.slice(0, 80))}`,
    `add a line with the names of the columns, or give --header-line ${wide.line}${forText(origin, ' or --format text')}`,
  );
}

/** The layout of a table with these first rows. @throws ListError if it is ambiguous, or has no header. */
export function layoutAmong(rows: readonly LineCells[], origin: Origin, headerLine: number | undefined): TableLayout {
  const header = headerLine === undefined ? headerAmong(rows, origin) : rows.find(({ line }) => line === headerLine);
  if (header === undefined)
    throw new ListError(
      `${origin.name} has no header in line ${headerLine ?? 1}`,
      `write the names of the columns there${forText(origin, ', and close every quote')}`,
    );
  const beforeNames = header.cells.findIndex(isFilled) - 1;
  const hasIndex = rows.some(({ line, cells }) => line > header.line && isFilled(cells[beforeNames] ?? ''));
  return {
    header,
    title: headerLine === undefined && header !== rows[0] ? rows[0] : undefined,
    indexAt: hasIndex ? beforeNames : undefined,
  };
}

export function csvLayoutOf(
  file: ListFile,
  { delimiter = namedDelimiter(file) ?? delimiterOf(file), headerLine }: LayoutFlags,
): TableLayout & { readonly delimiter: string } {
  const { rows } = readingBy(file, delimiter, (headerLine ?? 0) + sampledRows);
  return { delimiter, ...layoutAmong(rows, { name: file.name, kind: 'text' }, headerLine) };
}
