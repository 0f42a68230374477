import { areApart, isFilled, type LineCells, widthOf } from './line-cells.ts';

// A header may take several rows: "2025" stands above "Sales" and "Profit", and names "2025 Sales" and "2025 Profit".

/** A header, with the joined names of its rows. `line` is that of its last row. */
export interface Header extends LineCells {
  readonly firstLine: number;
  /** The line below it, if that may have headings as well as data. */
  readonly doubtfulLine?: number | undefined;
}

/** The columns below one heading. */
type Group = readonly number[];

const maxHeadingRows = 4;

const textAt = ({ cells }: LineCells, column: number): string => cells[column]?.trim() ?? '';
/** A number, an amount or a date. */
const isFigure = (text: string): boolean => /\d/.test(text) && !/\p{L}/u.test(text);
const isYear = (text: string): boolean => /^(19|20)\d\d$/.test(text);

function isMostly(rows: readonly LineCells[], column: number, test: (text: string) => boolean): boolean {
  return rows.length > 0 && rows.filter((row) => test(textAt(row, column))).length >= 0.8 * rows.length;
}

function hasFigures(rows: readonly LineCells[], column: number): boolean {
  const filled = rows.filter((row) => textAt(row, column) !== '');
  return isMostly(filled, column, isFigure);
}

/** The number of columns in which the row has a word, and the rows below it have figures. */
export const wordsAboveFigures = (row: LineCells, below: readonly LineCells[], columns: Group = [...row.cells.keys()]): number =>
  columns.filter((column) => /\p{L}/u.test(textAt(row, column)) && hasFigures(below, column)).length;

/** Whether the row has a figure that is no year, like the rows below it. */
export const hasFigureOfData = (row: LineCells, below: readonly LineCells[]): boolean =>
  row.cells.some((cell, column) => isFigure(cell) && !isYear(cell.trim()) && hasFigures(below, column));

/** Whether the row has a text such as `Updated:`, which belongs to a title. */
export const hasLabel = ({ cells }: LineCells): boolean => cells.some((cell) => cell.trimEnd().endsWith(':'));

const isMerged = ({ spans }: LineCells): boolean => spans !== undefined && spans.size > 0;

/** Without merged cells, as in CSV, a heading covers the empty cells to its right. */
function groupsOf(top: LineCells, width: number): readonly Group[] {
  const starts = [...top.cells.keys()].filter((column) => textAt(top, column) !== '');
  return starts.map((first, at) => {
    const last = isMerged(top) ? (top.spans?.get(first) ?? first) : (starts[at + 1] ?? width) - 1;
    return Array.from({ length: Math.max(1, Math.min(last + 1, width) - first) }, (_, step) => first + step);
  });
}

function roleOf(next: LineCells, top: LineCells, below: readonly LineCells[]): 'headings' | 'data' | 'doubtful' {
  if (areApart(top, next) || hasLabel(top)) return 'data';
  if ([...(next.continued ?? [])].some((column) => textAt(top, column) !== '')) return 'headings';
  const labelsIn = (group: Group): readonly string[] => group.map((column) => textAt(next, column)).filter(isFilled);
  const all = groupsOf(top, widthOf(next));
  const groups = all.filter((group) => labelsIn(group).length > 1);
  if (groups.length === 0 || groups.some((group) => new Set(labelsIn(group)).size < labelsIn(group).length)) return 'data';
  const singles = all.filter((group) => group.length === 1).flat();
  const columns = groups.flat();
  const isData = hasFigureOfData(next, below);
  const recurs = columns.some((column) => textAt(next, column) !== '' && below.some((row) => textAt(row, column) === textAt(next, column)));
  const repeatsLabels = !recurs && new Set(groups.map((group) => labelsIn(group).join('\n'))).size < groups.length;
  const standsOut = !isData && wordsAboveFigures(next, below, columns) > 1;
  const leavesGaps = labelsIn(singles).length === 0 && singles.some((column) => isMostly(below, column, isFilled));
  if (!isMerged(top)) {
    const signs = [repeatsLabels, standsOut, leavesGaps, groups.length > 1 && !isData];
    return signs.filter(Boolean).length > 1 ? 'headings' : 'data';
  }
  const namesOthers = !isData && next.cells.some((cell, column) => isFilled(cell) && !all.some((group) => group.includes(column)));
  if (repeatsLabels || standsOut || leavesGaps || namesOthers) return 'headings';
  return isData || recurs ? 'data' : 'doubtful';
}

function joinedNames(names: readonly string[], top: LineCells, next: LineCells): readonly string[] {
  const width = Math.max(names.length, next.cells.length);
  const above = [...names];
  for (const [first = 0, ...others] of groupsOf(top, width))
    for (const column of others) if (textAt(next, column) !== '') above[column] = names[first] ?? '';
  return Array.from({ length: width }, (_, column) =>
    [above[column]?.trim() ?? '', next.continued?.has(column) === true ? '' : textAt(next, column)].filter(isFilled).join(' '),
  );
}

/** The header that begins with this row. `below` are the rows after it. */
export function headerFrom(first: LineCells, below: readonly LineCells[]): Header {
  let header: Header = { ...first, firstLine: first.line };
  let top = first;
  for (const [at, next] of below.slice(0, maxHeadingRows - 1).entries()) {
    const role = roleOf(next, top, below.slice(at + 1));
    if (role !== 'headings') return role === 'doubtful' ? { ...header, doubtfulLine: next.line } : header;
    header = { line: next.line, firstLine: first.line, cells: joinedNames(header.cells, top, next) };
    top = next;
  }
  return header;
}
