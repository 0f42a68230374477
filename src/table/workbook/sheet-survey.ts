import { inputBounds } from '../../state/bounds.ts';
import { WorkbookFlaw } from './flaws.ts';
import { numberShownAs } from './number-formats.ts';
import type { CellNumber, ShownRow } from './shown-rows.ts';
import { cellAddress } from './stored-rows.ts';
import type { Workbook } from './workbook.ts';

/** Gathers what only all rows of a sheet show: the formats of its columns, and the cells that deserve a remark. */
export class SheetSurvey {
  /** The format that all numbers of a column share. It is empty if the column has to stay text. */
  readonly #formats: (string | undefined)[] = [];
  readonly #oddities = new Map<string, { readonly first: string; count: number }>();
  #formulas: 'none' | 'all zero' | 'calculated' = 'none';

  add({ line, cells, numbers, stored }: ShownRow): void {
    for (const { column, type, value, isFormula } of stored.cells) {
      const text = cells[column] ?? '';
      const number = numbers[column];
      const before = this.#formats[column];
      if (type === 'e') this.#count('error values are read as text', `${text} in ${cellAddress(column, line)}`);
      if (number?.format.kind === 'unknown') this.#count('numbers with an unknown format are read without it', cellAddress(column, line));
      if (isFormula && this.#formulas !== 'calculated') this.#formulas = value === '0' ? 'all zero' : 'calculated';
      // A text without a digit, such as `n/a`, is never taken for a number.
      if (before === '' || !/\d/.test(text)) continue;
      const format = restoringFormat(text, number);
      this.#formats[column] = (before ?? format) === format ? format : '';
    }
  }

  formatOf(column: number): string {
    return this.#formats[column] ?? '';
  }

  get remarks(): readonly string[] {
    return Array.from(this.#oddities, ([what, { first, count }]) => `${what}: ${first}${count === 1 ? '' : ` and ${count - 1} more`}`);
  }

  /** XlsxWriter saves 0 for each formula. @throws WorkbookFlaw if the values seem to be such placeholders. */
  checkFormulas({ asksForCalculation }: Workbook): void {
    if (asksForCalculation && this.#formulas === 'all zero')
      throw new WorkbookFlaw('uncalculated', 'each formula has 0 as its saved value');
  }

  #count(what: string, place: string): void {
    const oddity = this.#oddities.get(what) ?? { first: place, count: 0 };
    oddity.count++;
    this.#oddities.set(what, oddity);
  }
}

/** The format by which the cell's text can become its number again; empty if there is none. */
function restoringFormat(text: string, number: CellNumber | undefined): string {
  if (number === undefined || number.format.pattern.length > inputBounds.formatLength) return '';
  const { pattern, kind } = number.format;
  if (kind !== 'date' || (/yyyy/i.test(pattern) && /d/i.test(pattern))) return pattern;
  // A date that hides its century or its day could come back as another date.
  return Math.floor(numberShownAs(pattern, text) ?? Number.NaN) === Math.floor(number.value) ? pattern : '';
}
