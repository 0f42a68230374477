import type { WorkbookPart } from './archive.ts';
import { limitCount, workbookBounds } from './flaws.ts';
import { isHiddenBy } from './stored-rows.ts';
import { xmlPieces } from './xml.ts';

/** Returns a test of whether a column, from 0, is hidden. A sheet says so before its rows (ECMA-376 §18.3.1.13). */
export async function hiddenColumnsOf(sheet: WorkbookPart): Promise<(column: number) => boolean> {
  const ranges: { readonly first: number; readonly last: number }[] = [];
  let hasReachedRows = false;
  const pieces = xmlPieces(sheet, {
    open(name, attributes, parent) {
      if (name === 'sheetData') hasReachedRows = true;
      if (name !== 'col' || parent !== 'cols' || !isHiddenBy(attributes, 'width')) return;
      const range = { first: Number(attributes['min']) - 1, last: Number(attributes['max']) - 1 };
      limitCount(ranges.push(range), workbookBounds.columns, 'columns');
    },
  });
  for await (const _ of pieces) if (hasReachedRows) break;
  return (column) => ranges.some(({ first, last }) => first <= column && column <= last);
}
