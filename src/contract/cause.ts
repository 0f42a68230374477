import { bringsError, shortError } from '../tasks/history-records.ts';

/** Shorter than the error in a summary, so that it rarely matters where that was cut. */
const causeLength = 120;

/** The error of a command has what that wrote for a terminal. */
export const withoutColours = (text: string): string => text.replaceAll(/\p{Cc}\[[\d;]*m/gu, '');

/** Quoted texts, addresses, paths, and words with a digit. */
const particulars = /(?<![\w(])(["'`])[^"'`]*\1|\w+:\/\/\S+|\S+@\S+|(?<!\w)\/\S+|[\w-]*\d(?:[\w.-]*\w)?/g;
/** The text before a number that tells causes apart, as in `exit 2` or `HTTP 429`. */
const beforeCode = /(^|\b(exit|http|status|code|errno)\W{1,2}|error\W{1,2})$/i;

/** The part of a failure that similar ones share: `no customer 17` and `no customer 4` are both `no customer …`. */
export function causeOf(error: string | undefined, reason: string): string {
  const text = bringsError(reason)
    ? withoutColours(shortError(error) ?? '')
        .replaceAll(/\s+/g, ' ')
        .trim()
    : '';
  if (text === '') return reason.replaceAll('_', ' ');
  const general = text.replaceAll(particulars, (found, _quote, at: number) =>
    /^\d{1,3}$/.test(found) && beforeCode.test(text.slice(0, at)) ? found : '…',
  );
  return Array.from(general).slice(0, causeLength).join('');
}
