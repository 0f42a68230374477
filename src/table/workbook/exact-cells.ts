import type { ExactCells } from '../../contract/exact-cells.ts';
import type { NamedColumn } from '../column-names.ts';
import { generalFormat, numberShownAs } from './number-formats.ts';
import type { ShownRow } from './shown-rows.ts';

/** The value of an exported cell, unless its row has an exact one. `format` is the column's, and empty for text. */
export const valueShownAs = (text: string, format: string): number | string =>
  (format === '' ? undefined : numberShownAs(format, text)) ?? text;

/** The cells that their texts would not give back, such as 0.0349 in the format `0.00`. Undefined if there are none. */
export function exactCellsOf(
  { cells, numbers, stored }: ShownRow,
  columns: readonly NamedColumn[],
  formatOf: (column: number) => string,
): ExactCells | undefined {
  const truths = new Set(stored.cells.filter(({ type }) => type === 'b').map(({ column }) => column));
  const exact = columns.flatMap(({ at: column }, at): ExactCells => {
    const text = cells[column] ?? '';
    const number = numbers[column];
    if (truths.has(column)) return [{ at, value: text === 'TRUE' }];
    // A column with a text that could pass for a number has no format.
    if (number === undefined) return [];
    const { value, format } = number;
    if (format.pattern !== (formatOf(column) || generalFormat)) return [{ at, value, format: format.pattern }];
    return valueShownAs(text, formatOf(column)) === value ? [] : [{ at, value }];
  });
  return exact.length === 0 ? undefined : exact;
}
