import { cellText } from '../../../src/table/result-columns.ts';
import { csvText } from '../../../src/table/write-csv.ts';
import { visible } from '../../cli/output.ts';
import type { Format } from '../../cli/settings.ts';

/** The values of one row; undefined for an empty cell. */
export type Values = readonly unknown[];

/** Writes a table of any length. `start` sees the first rows, and `rows` gets those too. */
export interface TableFormat {
  start(first: readonly Values[]): string;
  rows(rows: readonly Values[]): string;
  readonly end: string;
}

const csvFormat = (names: readonly string[]): TableFormat => ({ start: () => csvText([names]), rows: csvText, end: '' });

/** By hand, because an object would move names like `2027` to its front. */
const objectText = (names: readonly string[], row: Values): string =>
  visible(`{${names.map((name, at) => `${JSON.stringify(name)}:${JSON.stringify(row[at] ?? null)}`).join(',')}}`);

const ndjsonFormat = (names: readonly string[]): TableFormat => ({
  start: () => '',
  rows: (rows) => rows.map((row) => `${objectText(names, row)}\n`).join(''),
  end: '',
});

function jsonFormat(names: readonly string[]): TableFormat {
  let written = 0;
  return {
    start: () => '{"items":[',
    rows: (rows) => rows.map((row) => `${written++ === 0 ? '' : ','}\n${objectText(names, row)}`).join(''),
    end: '\n]}\n',
  };
}

/** A longer cell is not cut, but moves the rest of its row. */
const maxColumnWidth = 40;

const shown = (value: unknown): string => visible(cellText(value)) || '-';

function textFormat(names: readonly string[]): TableFormat {
  let widths: readonly number[] = [];
  const lineOf = (row: Values): string => row.map((value, at) => shown(value).padEnd(widths[at] ?? 0)).join('  ');
  const rows = (all: readonly Values[]): string => all.map((row) => `${lineOf(row).trimEnd()}\n`).join('');
  return {
    start(first) {
      widths = names.map((_, at) => Math.min(maxColumnWidth, Math.max(...[names, ...first].map((row) => shown(row[at]).length))));
      return rows([names]);
    },
    rows,
    end: '',
  };
}

export const tableFormats: Readonly<Record<Format | 'csv', (names: readonly string[]) => TableFormat>> = {
  table: textFormat,
  csv: csvFormat,
  json: jsonFormat,
  ndjson: ndjsonFormat,
};
