import { lettersOf } from '../line-cells.ts';
import type { WorkbookPart } from './archive.ts';
import { limitCount, workbookBounds, WorkbookFlaw } from './flaws.ts';
import { isShownText, isXmlTrue, withoutCellEscapes, type XmlAttributes, xmlPieces, type XmlVisitor } from './xml.ts';

/** A cell as the file has it (ECMA-376 §18.3.1.4). */
export interface StoredCell {
  /** From 0. */
  readonly column: number;
  readonly type: string;
  readonly style: number;
  value: string | undefined;
  isFormula: boolean;
}

export interface StoredRow {
  /** From 1. */
  readonly line: number;
  readonly isHidden: boolean;
  readonly cells: StoredCell[];
  /** The columns whose cells are merged with the row above. */
  readonly continued?: readonly number[];
  /** The number of hidden rows between it and the next row that is read. */
  readonly hiddenBelow?: number;
}

/** Returns 1 for `B7`. */
export function columnOfCell(address: string): number {
  let column = 0;
  for (let at = 0; (address.codePointAt(at) ?? 0) > 64; at++) column = 26 * column + ((address.codePointAt(at) ?? 0) % 32);
  return column - 1;
}

export const cellAddress = (column: number, line: number): string => `${lettersOf(column)}${line}`;

/** Below this height in points, or this width in characters, nothing of a cell can be read. */
const leastSize = { ht: 2, width: 0.5 };

/** Whether a row or a column is hidden, filtered, in a collapsed group, or too small to show anything. */
export const isHiddenBy = (attributes: XmlAttributes, size: 'ht' | 'width'): boolean =>
  isXmlTrue(attributes['hidden']) || Number.parseFloat(attributes[size] ?? '') < leastSize[size];

/** The rows of a sheet that have a value or a formula. */
export async function* storedRows(sheet: WorkbookPart): AsyncGenerator<StoredRow> {
  const collector = new RowCollector();
  for await (const _ of xmlPieces(sheet, collector)) yield* collector.rows.splice(0);
}

/** Rows and cells may lack their addresses. Then each follows the one before. */
class RowCollector implements XmlVisitor {
  readonly rows: StoredRow[] = [];
  #row: StoredRow = { line: 0, isHidden: false, cells: [] };
  #cell: StoredCell | undefined;
  #column = -1;
  #length = 0;

  open(name: string, attributes: XmlAttributes, parent: string | undefined): void {
    if (name === 'c' && parent === 'row') {
      const { r: address, t: type = 'n', s: style = '0' } = attributes;
      const column = address === undefined ? this.#column + 1 : columnOfCell(address);
      if (column <= this.#column) throw new WorkbookFlaw('damaged', `the cells of row ${this.#row.line} are out of order`);
      limitCount(column + 1, workbookBounds.columns, 'columns');
      this.#column = column;
      this.#cell = { column, type, style: Number(style), value: undefined, isFormula: false };
    } else if (name === 'row' && parent === 'sheetData') {
      const line = Number(attributes['r'] ?? this.#row.line + 1);
      if (!Number.isInteger(line) || line <= this.#row.line)
        throw new WorkbookFlaw('damaged', `the rows after row ${this.#row.line} are out of order`);
      limitCount(line, workbookBounds.rows, 'rows');
      this.#row = { line, isHidden: isHiddenBy(attributes, 'ht'), cells: [] };
      this.#column = -1;
      this.#length = 0;
    }
  }

  close(name: string, text: string, parent: string | undefined): void {
    const cell = this.#cell;
    if (cell === undefined) {
      if (name === 'row' && parent === 'sheetData' && this.#row.cells.length > 0) this.rows.push(this.#row);
    } else if (name === 'c') {
      if (cell.isFormula || cell.value) this.#row.cells.push(cell);
      this.#cell = undefined;
    } else if (name === 'f') cell.isFormula = true;
    else if (cell.type === 'inlineStr' ? isShownText(name, parent) : name === 'v') {
      limitCount((this.#length += text.length), workbookBounds.rowLength, 'characters in a row');
      cell.value = (cell.value ?? '') + withoutCellEscapes(text);
    }
  }
}
