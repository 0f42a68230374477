import { dayMs } from '../../core/time.ts';
import { limitBytes, limitCount, workbookBounds, WorkbookFlaw } from './flaws.ts';
import { generalFormat, type NumberFormat, shownNumber } from './number-formats.ts';
import { cellAddress, type StoredCell, type StoredRow } from './stored-rows.ts';
import type { Workbook } from './workbook.ts';

/** A row as a spreadsheet program shows it. */
export interface ShownRow {
  readonly line: number;
  readonly cells: readonly string[];
  /** The numbers behind the cells, by column. */
  readonly numbers: readonly (CellNumber | undefined)[];
  readonly stored: StoredRow;
}

export interface CellNumber {
  /** A date counts the days from 1900, whatever its workbook does. */
  readonly value: number;
  readonly format: NumberFormat;
}

/** The days from the beginning of Excel's calendar to 1904. */
const daysTo1904 = 1462;
/** The same to 1970. */
const daysTo1970 = 25_569;

/** The rows that show something. @throws WorkbookFlaw for a cell whose value the file lacks. */
export async function* shownRows(rows: AsyncIterable<StoredRow>, workbook: Workbook): AsyncGenerator<ShownRow> {
  let total = 0;
  for await (const stored of rows) {
    const cells: string[] = [];
    const numbers: (CellNumber | undefined)[] = [];
    let length = 0;
    for (const cell of stored.cells) {
      const content = contentOf(cell, stored.line, workbook);
      const text = typeof content === 'string' ? content : shownNumber(content.format.pattern, content.value);
      if (typeof content !== 'string') numbers[cell.column] = content;
      while (cells.length < cell.column) cells.push('');
      cells[cell.column] = text;
      limitCount((length += text.length), workbookBounds.rowLength, 'characters in a row');
    }
    // Many small cells may refer to one long text.
    limitBytes((total += length + cells.length), workbookBounds.sheetBytes, 'the text of its cells');
    if (cells.some((text) => text.trim() !== '')) yield { line: stored.line, cells, numbers, stored };
  }
}

function contentOf(cell: StoredCell, line: number, workbook: Workbook): string | CellNumber {
  const { column, type, value } = cell;
  const isText = type === 'str' || type === 'inlineStr';
  if (value === undefined || (value === '' && !isText))
    throw new WorkbookFlaw('uncalculated', `the formula in cell ${cellAddress(column, line)} has no saved value`);
  if (isText || type === 'e') return value;
  if (type === 'b') return value === '0' || value === 'false' ? 'FALSE' : 'TRUE';
  const content = type === 's' ? workbook.strings(Number(value)) : numberOf(cell, value, workbook);
  if (content === undefined) throw new WorkbookFlaw('damaged', `cell ${cellAddress(column, line)} has no valid value`);
  return content;
}

function numberOf({ type, style }: StoredCell, text: string, { formatOfStyle, isFrom1904 }: Workbook): CellNumber | string | undefined {
  const format = formatOfStyle(style);
  if (type === 'd') {
    const value = Date.parse(/T[\d:.]+$/.test(text) ? `${text}Z` : text) / dayMs + daysTo1970;
    return Number.isNaN(value) || format.pattern === generalFormat ? text : { value, format };
  }
  const value = Number(text) + (isFrom1904 && format.kind === 'date' ? daysTo1904 : 0);
  return Number.isFinite(value) ? { value, format } : undefined;
}
