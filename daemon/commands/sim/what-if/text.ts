import type { Spread } from '../../../../sim/what-if/figures.ts';
import { secondsText } from '../../../../src/core/text.ts';
import { type Printer, tableText } from '../../../cli/output.ts';

export type Row<T> = readonly [title: string, cell: (column: T) => string | number];

export function timeText(ms: number | null): string {
  if (ms === null) return '-';
  return ms < 10_000 ? `${ms} ms` : secondsText(ms);
}

export const spreadRows = <T>(title: string, of: (column: T) => Spread): readonly Row<T>[] => [
  [`${title}: median`, (column) => timeText(of(column).median)],
  ['  99 %', (column) => timeText(of(column).p99)],
  ['  worst', (column) => timeText(of(column).worst)],
];

/** A table with the same figures of several runs side by side. */
export const sideBySide = <T>(columns: Readonly<Record<string, T>>, rows: readonly Row<T>[], { colors }: Printer): string =>
  tableText(
    ['', ...Object.keys(columns)],
    rows.map(([title, cell]) => [title, ...Object.values(columns).map((column) => String(cell(column)))]),
    colors,
  );
