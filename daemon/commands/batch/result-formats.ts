import { stringify } from 'csv-stringify/sync';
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

const textOf = (value: unknown): string =>
  typeof value === 'string' ? value : value === undefined || value === null ? '' : JSON.stringify(value);

/** Some spreadsheets skip white space before a formula, or take its first character in full width. */
const formula = /^[\t\r]|^\s*[=+\-@＝＋－＠]/;
const negativeNumber = /^-\d+([.,]\d+)?$/;

function cellOf(value: unknown): string {
  const text = textOf(value);
  return formula.test(text) && !negativeNumber.test(text) ? `'${text}` : text;
}

function csvFormat(names: readonly string[]): TableFormat {
  // A spreadsheet may also split at semicolons and tabs, and a formula could begin there.
  const rows = (all: readonly Values[]): string =>
    stringify(
      all.map((row) => row.map(cellOf)),
      { quoted_match: /[;\t\r]/ },
    );
  return { start: () => rows([names]), rows, end: '' };
}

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

const shown = (value: unknown): string => visible(textOf(value)) || '-';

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
