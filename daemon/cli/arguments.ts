import { type Command, InvalidArgumentError } from 'commander';
import { quantityIn, isBareNumber, mayBeMonths, millisecondsIn, secondsIn, wholeIn } from '../../src/core/quantities.ts';

const unitMs: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** Parses a duration such as `500ms` or `1h30m`, or a bare number of milliseconds; undefined for any other text. */
export function durationMs(text: string): number | undefined {
  const ms = Math.round(millisecondsIn(text) ?? Number.NaN);
  return Number.isSafeInteger(ms) ? ms : undefined;
}

/** Remarks on a duration without a unit, which people often mean as seconds. Also takes a backoff. */
export function unitRemarks(text: string): readonly string[] {
  const [first = '', _factor, most = ''] = text.split(',');
  return [first, most].filter(isBareNumber).flatMap((bare) => {
    const ms = quantityIn(bare) ?? 0;
    const meant = new Set([`${ms}s`, durationText(Math.round(1000 * ms))]);
    const read = ms < 1000 ? `${ms} ms` : `${ms / 1000} s`;
    return ms === 0 ? [] : `${bare} is read as ${read}; write ${[...meant].join(' or ')} if you mean seconds`;
  });
}

/** Writes a duration in the largest unit that divides it, as `durationMs` reads it. */
export function durationText(ms: number): string {
  const [unit, size] = Object.entries(unitMs).findLast(([, each]) => ms >= each && ms % each === 0) ?? ['ms', 1];
  return `${ms / size}${unit}`;
}

/** For commander: a duration in milliseconds. */
export function duration(text: string): number {
  const ms = durationMs(text);
  if (mayBeMonths(text)) throw new InvalidArgumentError('M may mean minutes or months; write min, or days such as 30d.');
  if (ms === undefined) throw new InvalidArgumentError('Expected a duration such as 500ms, 5s or 2m.');
  return ms;
}

/** For commander: a duration within limits, which are written in the same way. */
export const durationFrom =
  (least: string, most: string) =>
  (text: string): number => {
    const ms = duration(text);
    if (ms < duration(least) || ms > duration(most)) throw new InvalidArgumentError(`Expected a duration from ${least} to ${most}.`);
    return ms;
  };

/** For commander: a whole number within limits. `read` knows its units. */
export const wholeNumber =
  (least: number, most: number, read = quantityIn) =>
  (text: string): number => {
    const value = wholeIn(text, read);
    if (value === undefined || value < least || value > most)
      throw new InvalidArgumentError(`Expected a whole number from ${least} to ${most}.`);
    return value;
  };

/** For commander: comma-separated whole numbers. */
export const wholeNumbers =
  (least: number, most: number) =>
  (text: string): number[] =>
    text.split(',').map(wholeNumber(least, most));

/** A word of Quorate's own in its usual spelling: `Round_Robin` is `round-robin`. */
export const keyword = (text: string): string => text.trim().toLowerCase().replaceAll(/[_ ]/g, '-');

/** The choice that a text names: exactly, or else the only one in another spelling. */
export function choiceIn<Name extends string>(text: string, choices: readonly Name[]): Name | undefined {
  const alike = choices.filter((choice) => keyword(choice) === keyword(text));
  return alike.length === 1 ? alike[0] : alike.find((choice) => choice === text);
}

/** For commander: comma-separated names, each one of `names`. */
export const someOf =
  <Name extends string>(names: readonly Name[]) =>
  (text: string): Name[] =>
    text.split(',').map((part) => {
      const name = choiceIn(part, names);
      if (name === undefined) throw new InvalidArgumentError(`Expected one or more of ${names.join(', ')}.`);
      return name;
    });

/** For commander: comma-separated `name=value` pairs. */
export function pairs(text: string): Record<string, string> {
  const entries = list(text).map((pair): [string, string] => {
    const at = pair.indexOf('=');
    if (at < 1) throw new InvalidArgumentError('Expected comma-separated name=value pairs.');
    return [pair.slice(0, at).trim(), pair.slice(at + 1).trim()];
  });
  return Object.fromEntries(entries);
}

/** The same for a filter. An empty variable in a script must not select everything. */
export function somePairs(text: string): Record<string, string> {
  if (list(text).length === 0) throw new InvalidArgumentError('Expected at least one name=value pair.');
  return pairs(text);
}

/** For commander: the standard name of an encoding, by any of its labels. */
export function encodingNamed(label: string): string {
  try {
    return new TextDecoder(label).encoding;
  } catch {
    throw new InvalidArgumentError('Expected an encoding such as windows-1252, windows-1250, shift_jis, gbk or utf-16le.');
  }
}

/** Flags of a list that is shown page by page. */
export interface PageFlags {
  readonly limit?: number;
  readonly cursor?: string;
}

/** Adds the flags of a paged list. `Printer.more` tells the user how to continue. */
export const withPages = (command: Command): Command =>
  command
    .option('--limit <n>', 'length of a page, at most 1000 (default 100)', wholeNumber(1, 1000))
    .option('--cursor <cursor>', 'continue after the page that ended with this cursor');

/** For commander: comma-separated names. */
export function list(text: string): string[] {
  return text
    .split(',')
    .map((part) => part.trim())
    .filter((part) => part !== '');
}

/** Seed of a simulated run. The random streams of a run are 2^32 seeds apart. */
export const seedNumber = wholeNumber(0, 2 ** 32 - 1);

/** Number of parallel processes. */
export const processes = wholeNumber(1, 64);

/** For commander: the duration of a job in seconds. A number without a unit is seconds, as in `bench --seconds 5`. */
export function seconds(text: string): number {
  const value = secondsIn(text) ?? 0;
  if (value < 1 || value > 86_400) throw new InvalidArgumentError('Expected a duration from 1s to 1d, or seconds.');
  return Math.round(value);
}

export const port = wholeNumber(1, 65_535);
