import { isFilled, lettersOf, type LineCells } from '../line-cells.ts';
import type { TableLayout } from '../table-layout.ts';
import type { WorkbookPart } from './archive.ts';
import { limitCount, workbookBounds } from './flaws.ts';
import { cellAddress, isHiddenBy, type StoredCell, type StoredRow } from './stored-rows.ts';
import type { Workbook } from './workbook.ts';
import { xmlPieces } from './xml.ts';

/** Of rows and cells, a remark names so many. */
const maxNamed = 10;

/** The first places of a kind, and the number of all. */
class Places {
  readonly #first: string[] = [];
  count = 0;

  add(place: string): void {
    if (this.count++ < maxNamed) this.#first.push(place);
  }

  /** For example `rows 3, 4 and 9 more`. */
  text(noun: string): string {
    const more = this.count - this.#first.length;
    return `${noun}${this.count === 1 ? '' : 's'} ${this.#first.join(', ')}${more === 0 ? '' : ` and ${more} more`}`;
  }
}

/**
 * Takes out what a sheet doesn't show: hidden columns, hidden or filtered rows, and cells whose format shows nothing.
 * It remembers what the last reading has left out.
 */
export class HiddenParts {
  readonly #isHiddenColumn: readonly boolean[];
  readonly #workbook: Workbook;
  /** The user has named this row as the header, so it is read even if it is hidden. */
  readonly #headerLine: number | undefined;
  /** The hidden columns that have a value. */
  readonly #columns = new Set<number>();
  #rows = new Places();
  #cells = new Places();

  private constructor(isHiddenColumn: readonly boolean[], workbook: Workbook, headerLine: number | undefined) {
    this.#isHiddenColumn = isHiddenColumn;
    this.#workbook = workbook;
    this.#headerLine = headerLine;
  }

  static async of(sheet: WorkbookPart, workbook: Workbook, headerLine: number | undefined): Promise<HiddenParts> {
    return new HiddenParts(await hiddenColumnsOf(sheet), workbook, headerLine);
  }

  get isEmpty(): boolean {
    return this.#columns.size + this.#rows.count + this.#cells.count === 0;
  }

  /** Leaves out hidden rows and cells. */
  async *withoutRows(rows: AsyncIterable<StoredRow>): AsyncGenerator<StoredRow> {
    this.#rows = new Places();
    this.#cells = new Places();
    let above: (StoredRow & { hiddenBelow: number }) | undefined;
    for await (const row of rows) {
      if (row.isHidden && row.line !== this.#headerLine) {
        this.#rows.add(String(row.line));
        if (above !== undefined) above.hiddenBelow++;
        continue;
      }
      if (above !== undefined) yield above;
      above = { ...row, cells: row.cells.filter((cell) => this.#isShown(cell, row.line)), hiddenBelow: 0 };
    }
    if (above !== undefined) yield above;
  }

  async *withoutColumns(rows: AsyncIterable<StoredRow>): AsyncGenerator<StoredRow> {
    for await (const row of rows) {
      for (const { column } of row.cells) if (this.#isHiddenColumn[column]) this.#columns.add(column);
      yield this.#columns.size === 0 ? row : { ...row, cells: row.cells.filter(({ column }) => !this.#columns.has(column)) };
    }
  }

  /** The same layout, in which hidden columns have no names. */
  layoutWithoutColumns({ header, indexAt, ...rest }: TableLayout): TableLayout {
    const cells = header.cells.map((cell, column) => (this.#isHiddenColumn[column] ? '' : cell));
    return { ...rest, header: { ...header, cells }, indexAt: indexAt !== undefined && this.#isHiddenColumn[indexAt] ? undefined : indexAt };
  }

  /** Names all that was left out. `header` has the names of all columns. */
  textUnder(header: LineCells): string {
    const columns = [...this.#columns]
      .toSorted((a, b) => a - b)
      .map((column) => (isFilled(header.cells[column] ?? '') ? JSON.stringify(header.cells[column]?.trim()) : lettersOf(column)));
    return [
      ...(columns.length === 0 ? [] : [`column${columns.length === 1 ? '' : 's'} ${columns.join(', ')}`]),
      ...(this.#rows.count === 0 ? [] : [this.#rows.text('row')]),
      ...(this.#cells.count === 0 ? [] : [this.#cells.text('cell')]),
    ].join('; ');
  }

  #isShown({ column, type, style }: StoredCell, line: number): boolean {
    const { hides } = this.#workbook.formatOfStyle(style);
    const isHidden = (type === 'n' || type === 'd' ? hides?.numbers : hides?.texts) === true;
    if (isHidden) this.#cells.add(cellAddress(column, line));
    return !isHidden;
  }
}

/** Says for each column, from 0, whether it is hidden. A sheet has that before its rows (ECMA-376 §18.3.1.13). */
async function hiddenColumnsOf(sheet: WorkbookPart): Promise<readonly boolean[]> {
  const isHidden = Array.from({ length: workbookBounds.columns }, () => false);
  let ranges = 0;
  let hasReachedRows = false;
  const pieces = xmlPieces(sheet, {
    open(name, attributes, parent) {
      if (name === 'sheetData') hasReachedRows = true;
      // If most columns are hidden, a sheet may list only the others.
      if (name === 'sheetFormatPr') isHidden.fill(isHiddenBy({ width: attributes['defaultColWidth'] }, 'width'));
      if (name !== 'col' || parent !== 'cols') return;
      limitCount(++ranges, workbookBounds.columns, 'columns');
      const hides = isHiddenBy(attributes, 'width');
      if (hides || attributes['width'] !== undefined) isHidden.fill(hides, Number(attributes['min']) - 1, Number(attributes['max']));
    },
  });
  for await (const _ of pieces) if (hasReachedRows) break;
  return isHidden;
}
