import { writeXlsxStream } from 'hucre/xlsx';
import type { Remark } from './list-error.ts';
import { cellText, type ResultColumn, type TableRow } from './result-columns.ts';
import { workbookBounds } from './workbook/flaws.ts';
import { generalFormat, numberFormatOf, numberShownAs } from './workbook/number-formats.ts';

type Cell = string | number | boolean | null;

/** The width of a column, in characters. */
const [minWidth, maxWidth] = [10, 60];
/** Without wrapping, a long answer is hidden by its neighbour. */
const style = { alignment: { horizontal: 'left', vertical: 'top', wrapText: true } } as const;
const cutMark = '… [cut]';

/**
 * The table of a batch as an xlsx file, in constant memory. Text is typed as text, so no cell is a formula. A column
 * that had numbers or dates in the input's workbook has them again, in the same format.
 */
export async function* workbookBytes(
  columns: readonly ResultColumn[],
  pages: AsyncIterable<readonly TableRow[]>,
  note: Remark,
): AsyncGenerator<Uint8Array> {
  const formats = columns.map(({ format }) => format && numberFormatOf(0, format).pattern);
  const rest = pages[Symbol.asyncIterator]();
  const first = await rest.next();
  let [cuts, firstCut] = [0, ''];
  async function* rows(): AsyncGenerator<Cell[]> {
    yield columns.map(({ name }) => cellOf(name));
    for (let page = first; page.done !== true; page = await rest.next())
      for (const row of page.value)
        yield columns.map(({ name, valueOf }, at) => {
          const value = valueOf(row);
          if (cellText(value).length > workbookBounds.cellLength && cuts++ === 0) firstCut = `${name} of row ${row.row}`;
          return cellOf(value, formats[at]);
        });
  }
  const layout = columns.map((column, at) => {
    const numFmt = formats[at] ?? generalFormat;
    return { style, width: widthOf(column, first.done === true ? [] : first.value), ...(numFmt !== generalFormat && { numFmt }) };
  });
  const pieces = writeXlsxStream(rows(), { name: 'Results', columns: layout, freezePane: { rows: 1 } }).getReader();
  for (let piece = await pieces.read(); !piece.done; piece = await pieces.read()) yield piece.value;
  if (cuts > 0)
    note(
      `A workbook's cell holds ${workbookBounds.cellLength} characters, so longer texts are cut: ${firstCut}${cuts === 1 ? '' : ` and ${cuts - 1} more`}. CSV has them whole`,
    );
}

const widthOf = ({ name, valueOf }: ResultColumn, rows: readonly TableRow[]): number =>
  Math.min(maxWidth, 3 + rows.reduce((most, row) => Math.max(most, cellText(valueOf(row)).length), Math.max(minWidth, name.length)));

function cellOf(value: unknown, format?: string): Cell {
  // A spreadsheet keeps 15 digits, so it would change a longer id.
  if (typeof value === 'boolean' || (typeof value === 'number' && (Math.abs(value) < 1e15 || !Number.isSafeInteger(value)))) return value;
  const text = cellText(value);
  if (text === '') return null;
  return (format === undefined ? undefined : numberShownAs(format, text)) ?? escaped(fitted(text));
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
