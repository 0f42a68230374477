import { stringify } from 'csv-stringify/sync';
import { cellText } from './result-columns.ts';

/** Some spreadsheets skip white space before a formula, or take its first character in full width. */
const formula = /^[\t\r]|^\s*[=+\-@＝＋－＠]/;
/** For example `-5`, `-3.5%`, `-1,200.50`, `-$4` or `-1e-7`. None has an operator, a function or a reference. */
const negativeNumber = /^-\p{Sc}?[.,]?\d+([., \u00A0\u202F]\d+)*([eE][+-]?\d+)?([ \u00A0\u202F]?[%\p{Sc}])?$/u;

function cellOf(value: unknown): string {
  const text = cellText(value);
  return formula.test(text) && !negativeNumber.test(text) ? `'${text}` : text;
}

/** Rows as CSV in which a spreadsheet finds no formula, even if it also splits at semicolons and tabs. */
export const csvText = (rows: readonly (readonly unknown[])[]): string =>
  stringify(
    rows.map((row) => row.map(cellOf)),
    { quoted_match: /[;\t\r]/ },
  );
