import { stringify } from 'csv-stringify/sync';
import { cellText } from './result-columns.ts';

/** Some spreadsheets skip white space before a formula, or take its first character in full width. */
const formula = /^[\t\r]|^\s*[=+\-@＝＋－＠]/;
/** For example `-5`, `-3.5%`, `-1,200.50`, `-$4` or `-1e-7`. None has an operator, a function or a reference. */
const negativeNumber = /^-\p{Sc}?[.,]?\d+([., \u00A0\u202F]\d+)*([eE][+-]?\d+)?([ \u00A0\u202F]?[%\p{Sc}])?$/u;

/** The text after each character at which a spreadsheet may begin a cell, if its delimiter is not the comma. */
const laterPieces = /(?<=[;\t\r\n])[^;\t\r\n]+/g;
/** An item of a list in a long answer. Without these characters, a formula calls no function, program or other file. */
const harmlessItem = /^\s*(-+\s*|[-+] [\p{L}*"][^(|![]*)$/u;

const isFormula = (text: string): boolean => formula.test(text) && !negativeNumber.test(text);

/** Quotes don't protect a piece: they count only at the beginning of a cell, and another delimiter moves that. */
const guardedPiece = (piece: string): string =>
  isFormula(piece.replace(/^[\s"]+/, '').trimEnd()) && !harmlessItem.test(piece) ? `'${piece}` : piece;

function cellOf(value: unknown): string {
  const text = cellText(value).replaceAll(laterPieces, guardedPiece);
  return isFormula(text) ? `'${text}` : text;
}

/** Rows as CSV in which a spreadsheet finds no formula, even if it also splits at semicolons and tabs. */
export const csvText = (rows: readonly (readonly unknown[])[]): string =>
  stringify(
    rows.map((row) => row.map(cellOf)),
    { quoted_match: /[;\t\r]/ },
  );
