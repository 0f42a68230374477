import type { WorkbookPart } from './archive.ts';
import { limitCount, workbookBounds } from './flaws.ts';
import { cellAddress, columnOfCell, type StoredCell, type StoredRow } from './stored-rows.ts';

export interface MergedCells {
  /** The last line of each cell that is merged over several rows, by the cell's address. */
  readonly down: ReadonlyMap<string, number>;
  /** For each line in which a header may be, the last column of each cell that is merged over several, by its first. */
  readonly across: ReadonlyMap<number, ReadonlyMap<number, number>>;
}

/** Covers a tag that two pieces of text share. */
const overlap = 200;

/**
 * A sheet lists its merged cells after its rows. A search finds them in a fraction of the time of a parser. So this
 * pass is also the quickest to refuse a sheet that is damaged or has too many rows.
 */
export async function mergedCellsOf(sheet: WorkbookPart, mayHaveHeader: (line: number) => boolean): Promise<MergedCells> {
  const merged = new Map<string, number>();
  const across = new Map<number, Map<number, number>>();
  let spans = 0;
  let text = '';
  let rows = 0;
  for await (const piece of sheet.texts()) {
    limitCount((rows += piece.match(/<row[ />]/g)?.length ?? 0), workbookBounds.rows, 'rows');
    text = text.slice(-overlap) + piece;
    if (!text.includes('mergeCell')) continue;
    for (const [, left = '', first, right = '', last] of text.matchAll(
      /<(?:\w+:)?mergeCell\s+ref=["']([A-Z]{1,3})(\d{1,7}):([A-Z]{1,3})(\d+)["']/g,
    )) {
      const line = Number(first);
      if (first !== last) merged.set(cellAddress(columnOfCell(left), line), Number(last));
      if (left !== right && mayHaveHeader(line) && spans++ < workbookBounds.merges)
        across.set(line, (across.get(line) ?? new Map<number, number>()).set(columnOfCell(left), columnOfCell(right)));
    }
    limitCount(merged.size, workbookBounds.merges, 'cells that are merged over several rows');
  }
  return { down: merged, across };
}

/** Repeats a merged cell in each row that it spans, because a reader sees it beside each. */
export async function* withMergedCells(rows: AsyncIterable<StoredRow>, merged: MergedCells['down']): AsyncGenerator<StoredRow> {
  const open = new Map<number, { readonly cell: StoredCell; readonly last: number }>();
  for await (const row of rows) {
    for (const [column, { last }] of open) if (last < row.line) open.delete(column);
    const own = row.cells.filter(({ column }) => !open.has(column));
    if (own.length > 0) yield { ...row, cells: [...own, ...Array.from(open.values(), ({ cell }) => cell)], continued: [...open.keys()] };
    for (const cell of own) {
      const last = merged.get(cellAddress(cell.column, row.line));
      if (last !== undefined) open.set(cell.column, { cell, last });
    }
  }
}
