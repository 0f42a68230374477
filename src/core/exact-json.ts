import { endOfString } from './json-text.ts';

/** JSON that is well-formed, but of which parsing would change or drop a part. */
export class InexactJson extends SyntaxError {
  /** Where that part begins in the text. */
  readonly position: number;

  constructor(message: string, position: number) {
    super(message);
    this.position = position;
  }
}

/** Programs print a 64-bit float with up to this many digits, and differ in the last ones. */
const floatDigits = 17;

/**
 * Whether a number of JSON stays the same when it is parsed and written again. An integer must keep its digits, because
 * it may be an id. Any other number must be in the range of a 64-bit float, and have no more digits than one has.
 */
export function isKeptNumber(written: string): boolean {
  const value = Number(written);
  if (Number.isFinite(value) && String(value) === written) return true;
  const integer = /^-?(\d+)(?:\.0+)?$/.exec(written)?.[1];
  if (integer !== undefined) return String(Math.abs(value)) === integer;
  const [digits] = /[1-9](?:\d*[1-9])?/.exec(written.replaceAll(/\.|e.*/gi, '')) ?? [''];
  return Number.isFinite(value) && (value !== 0 || digits === '') && digits.length <= floatDigits;
}

const isDigit = (code: number): boolean => code >= 0x30 && code <= 0x39;
/** Also `+`, `-`, `.`, `E` and `e`. */
const isInNumber = (code: number): boolean => isDigit(code) || code === 0x2b || code === 0x2d || code === 0x2e || (code | 0x20) === 0x65;
/** Only numbers with 16 digits or an exponent of three can change. */
const riskyNumber = /[\d.]{16}|\de[-+]?\d{3}/i;
const shortestRisky = '1e400'.length;

/** Checks well-formed JSON. @throws InexactJson for a number that would change, or a field that an object has twice. */
export function checkExact(text: string): void {
  /** The names so far of each open object. */
  const open: (Set<string> | undefined)[] = [];
  let start = 0;
  let end = 0;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === 0x22) {
      start = at;
      at = end = endOfString(text, at);
    } else if (code === 0x7b) open.push(undefined);
    else if (code === 0x7d) open.pop();
    else if (code === 0x3a) addName((open[open.length - 1] ??= new Set()), text.slice(start + 1, end), start);
    else if (isDigit(code)) at = checkNumber(text, at) - 1;
  }
}

/** Returns the position after the number. */
function checkNumber(text: string, start: number): number {
  let end = start + 1;
  while (isInNumber(text.charCodeAt(end))) end++;
  if (end - start < shortestRisky) return end;
  const written = text.slice(start, end);
  if (!riskyNumber.test(written) || isKeptNumber(written)) return end;
  throw new InexactJson(`the number ${written.slice(0, 32)} doesn't fit into a 64-bit float; send it as a string`, start);
}

function addName(names: Set<string>, written: string, position: number): void {
  const name: string = written.includes('\\') ? JSON.parse(`"${written}"`) : written;
  if (names.has(name)) throw new InexactJson(`an object has the field ${JSON.stringify(name.slice(0, 64))} twice; keep one`, position);
  names.add(name);
}
