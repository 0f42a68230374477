import type { ColumnDef } from 'hucre';
import { writeXlsxStream } from 'hucre/xlsx';
import { defined } from '../core/assert.ts';
import type { Remark } from './list-error.ts';
import { cellText, type ResultColumn, type TableRow } from './result-columns.ts';
import { valueShownAs } from './workbook/exact-cells.ts';
import { workbookBounds } from './workbook/flaws.ts';
import { generalFormat, numberFormatOf } from './workbook/number-formats.ts';

type Cell = string | number | boolean | null;

// The width of a column, in characters.
const minWidth = 10;
const maxWidth = 60;
/** Without wrapping, a long answer is hidden by its neighbour. */
const style = { alignment: { horizontal: 'left', vertical: 'top', wrapText: true } } as const;
const cutMark = '… [cut]';

/**
 * The table of a batch as an xlsx file, in constant memory. Text is typed as text, so no cell is a formula. A cell
 * that had a number or a date in the input's workbook has it again, in the same format. `share`, such as
 * `5 of 90 rows`, becomes the name of the sheet.
 */
export async function* workbookBytes(
  columns: readonly ResultColumn[],
  pages: AsyncIterable<readonly TableRow[]>,
  note: Remark,
  share?: string,
): AsyncGenerator<Uint8Array> {
  const formats = columns.map(({ format }) => format && numberFormatOf(0, format).pattern);
  const rest = pages[Symbol.asyncIterator]();
  const first = await rest.next();
  let cuts = 0;
  let firstCut = '';
  const layout: ColumnDef[] = columns.map((column) => ({ style, width: widthOf(column, first.done === true ? [] : first.value) }));
  // The library has only formats of columns. It writes a row before it asks for the next, so each row can set them.
  function cellsOf(row: TableRow): Cell[] {
    const exact = new Map(row.cells?.map((cell) => [cell.at, cell]));
    return columns.map(({ name, kind, valueOf }, at) => {
      const own = kind === 'input' ? exact.get(at) : undefined;
      const pattern = own?.format === undefined ? formats[at] : numberFormatOf(0, own.format).pattern;
      defined(layout[at], 'each column has a layout').numFmt = pattern === generalFormat ? '' : (pattern ?? '');
      const value = valueOf(row);
      if (cellText(value).length > workbookBounds.cellLength && cuts++ === 0) firstCut = `${name} of row ${row.row}`;
      return own?.value ?? cellOf(value, formats[at]);
    });
  }
  async function* rows(): AsyncGenerator<Cell[]> {
    yield columns.map(({ name }) => cellOf(name));
    for (let page = first; page.done !== true; page = await rest.next()) for (const row of page.value) yield cellsOf(row);
  }
  const pieces = writeXlsxStream(rows(), { name: share ?? 'Results', columns: layout, freezePane: { rows: 1 } }).getReader();
  for (let piece = await pieces.read(); !piece.done; piece = await pieces.read()) yield piece.value;
  if (cuts > 0)
    note(
      `A workbook's cell holds ${workbookBounds.cellLength} characters, so longer texts are cut: ${firstCut}${cuts === 1 ? '' : ` and ${cuts - 1} more`}. CSV has them whole`,
    );
}

const widthOf = ({ name, valueOf }: ResultColumn, rows: readonly TableRow[]): number =>
  Math.min(maxWidth, 3 + rows.reduce((most, row) => Math.max(most, cellText(valueOf(row)).length), Math.max(minWidth, name.length)));

function cellOf(value: unknown, format = ''): Cell {
  // A spreadsheet keeps 15 digits, so it would change a longer id.
  if (typeof value === 'boolean' || (typeof value === 'number' && (Math.abs(value) < 1e15 || !Number.isSafeInteger(value)))) return value;
  const text = cellText(value);
  if (text === '') return null;
  const shown = valueShownAs(text, format);
  return typeof shown === 'number' ? shown : escaped(fitted(text));
}

const fitted = (text: string): string =>
  text.length <= workbookBounds.cellLength
    ? text
    : text.slice(0, workbookBounds.cellLength - cutMark.length).replace(/\p{Cs}$/u, '') + cutMark;

/** The library escapes control characters as `_x0001_`, but neither text that looks like this nor non-characters. */
const escaped = (text: string): string =>
  text.replaceAll(
    /_(?=x[\dA-Fa-f]{4})|[\uFFFE\uFFFF]/g,
    (character) => `_x${character.codePointAt(0)?.toString(16).toUpperCase().padStart(4, '0')}_`,
  );
