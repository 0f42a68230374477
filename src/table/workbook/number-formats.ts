import { format, formatColor, getFormatFromId, isDateFormat, isValidFormat, parseValue } from 'numfmt';
import { maxFormatLength } from '../../state/bounds.ts';

export const generalFormat = 'General';

/**
 * A format that a workbook names only by number (ECMA-376 §18.8.30). Its short date and its currency follow the
 * settings of the reader's computer, which the file doesn't have. So the date is as in ISO 8601, and `$` is left out.
 */
const builtIn = (id: number): string => (getFormatFromId(id) || generalFormat).replace('m/d/yyyy', 'yyyy-mm-dd').replaceAll('$', '');

export interface NumberFormat {
  readonly pattern: string;
  /** `date`: it shows a day of the calendar. `unknown`: it can't be applied, so the plain number is shown. */
  readonly kind: 'number' | 'date' | 'unknown';
  /** The values of which it shows nothing, as `;;;` does. A hidden number has the general format as its pattern. */
  readonly hides?: { readonly numbers: boolean; readonly texts: boolean };
}

/** The format with this id, and with this pattern if the workbook defines one. */
export function numberFormatOf(id: number, pattern = builtIn(id)): NumberFormat {
  if (/^(general|@|)$/i.test(pattern)) return { pattern: generalFormat, kind: 'number' };
  if (pattern.length > maxFormatLength || !isValidFormat(pattern)) return { pattern: generalFormat, kind: 'unknown' };
  const codes = pattern.replaceAll(/"[^"]*"|\\.|\[(?![hms]+\])[^\]]*\]/gi, '');
  const isBlank = (value: number | string): boolean => format(pattern, value).trim() === '';
  // A pattern with a placeholder shows some number, even if it hides those within a condition.
  const hides = { numbers: !/[\d#?]/.test(codes) && [1, -1, 0].every(isBlank), texts: isBlank('a') };
  if (hides.numbers) return { pattern: generalFormat, kind: 'number', hides };
  return { pattern, kind: isDateFormat(pattern) && (/[dy]/i.test(codes) || !/[hs[]/i.test(codes)) ? 'date' : 'number', hides };
}

/** The text of a number in a cell. Without a format it has all 15 digits, of which a narrow column would hide some. */
export function shownNumber(pattern: string, value: number): string {
  if (pattern === generalFormat) return String(Number.isSafeInteger(value) ? value : Number(value.toPrecision(15)));
  const text = format(pattern, value, { nbsp: false }).trim();
  return value < 0 && /[1-9]/.test(text) && lacksSign(pattern, value, text) ? `-${text}` : text;
}

/** The characters that may say "negative": a minus, parentheses, an arrow or a word such as `CR`. */
const marksIn = (text: string): string => text.replaceAll(/[\d\s.,%+\p{Sc}]/gu, '');

/** True if this negative number reads as a positive one. Some formats rely on a colour, which a text lacks. */
function lacksSign(pattern: string, value: number, text: string): boolean {
  const positive = shownNumber(pattern, -value);
  const isColoured = formatColor(pattern, value) !== formatColor(pattern, -value);
  return isColoured ? marksIn(positive).includes(marksIn(text)) : text === positive;
}

const readings: readonly ((text: string) => unknown)[] = [
  Number,
  (text) => parseValue(text)?.value,
  (text) => parseValue(text.replace(/^(\d\d?)[./-](\d\d?)[./-]/, '$2/$1/'))?.value,
  (text) => Number(text.replaceAll(/[^\d.-]/g, '')),
];

/** A number that the format shows as exactly this text, if one is found. */
export function numberShownAs(pattern: string, text: string): number | undefined {
  if (!/\d/.test(text)) return undefined;
  for (const reading of readings) {
    const value = reading(text);
    if (typeof value === 'number' && Number.isFinite(value) && shownNumber(pattern, value) === text) return value;
  }
  return undefined;
}
