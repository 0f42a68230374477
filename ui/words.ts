import { nounFor, secondsText } from '../src/core/text.ts';

const compact = new Intl.NumberFormat('en', { notation: 'compact', maximumFractionDigits: 1 });
/** Never rounds an amount to 0. */
const small = new Intl.NumberFormat('en', { maximumSignificantDigits: 2 });

export const number = (value: number): string => value.toLocaleString('en');

export const counted = (count: number, one: string, many?: string): string => `${number(count)} ${nounFor(count, one, many)}`;

export const listed = (names: readonly string[]): string =>
  new Intl.ListFormat('en').format(names.length > 4 ? [...names.slice(0, 3), `${names.length - 3} more`] : names);

export function duration(ms: number): string {
  if (ms < 1000) return `${Math.max(0, Math.round(ms))} ms`;
  if (ms < 10_000) return secondsText(ms);
  return elapsed(ms).replace(/ 0 \w+$/, '');
}

/** A time that goes on: whole seconds at the finest. */
export function elapsed(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1000));
  const minutes = Math.floor(seconds / 60);
  const hours = Math.floor(seconds / 3600);
  if (minutes === 0) return `${seconds} s`;
  if (hours === 0) return `${minutes} min ${seconds % 60} s`;
  return hours < 48 ? `${hours} h ${minutes % 60} min` : `${Math.floor(hours / 24)} days`;
}

/** Only the largest unit, so that lists stay still. */
export const ago = (ms: number): string => (ms < 60_000 ? 'just now' : `${elapsed(ms).split(' ', 2).join(' ')} ago`);

const clockFormat = new Intl.DateTimeFormat('en-GB', { timeStyle: 'medium' });
const dateFormat = new Intl.DateTimeFormat('en-GB', { dateStyle: 'medium', timeStyle: 'medium' });
const minuteFormat = new Intl.DateTimeFormat('en-GB', { day: 'numeric', month: 'short', hour: '2-digit', minute: '2-digit' });

export const minute = (atMs: number): string => minuteFormat.format(atMs);
export const clock = (atMs: number): string => clockFormat.format(atMs);
export const date = (atMs: number): string => dateFormat.format(atMs);

export const bytes = (count: number): string =>
  count >= 2 ** 30 ? `${(count / 2 ** 30).toFixed(1)} GiB` : `${Math.round(count / 2 ** 20)} MiB`;

export const fileSize = (count: number): string =>
  count < 1024 ? counted(count, 'byte') : count < 2 ** 20 ? `${(count / 1024).toFixed(1)} KiB` : `${(count / 2 ** 20).toFixed(1)} MiB`;

const dollars = (amount: number): string => `$${amount > 0 && amount < 0.01 ? small.format(amount) : amount.toFixed(2)}`;

/** Formats the usage of an attempt: `$0.42 · 12.3K tokens`. */
export const cost = (usage: Readonly<Record<string, number>> = {}): string =>
  Object.entries(usage)
    .toSorted(([a], [b]) => Number(b === 'usd') - Number(a === 'usd'))
    .map(([unit, amount]) => (unit === 'usd' ? dollars(amount) : `${(amount < 1 ? small : compact).format(amount)} ${unit}`))
    .join(' · ');

/** Only the first unit, for narrow places. */
export const mainCost = (usage: Readonly<Record<string, number>> | undefined): string => cost(usage).split(' · ')[0] ?? '';

/** Only for a text that begins with a word of ours. A refusal may begin with a name, whose case must stay. */
export const sentence = (text: string): string => `${text.charAt(0).toUpperCase()}${text.slice(1)}${text.endsWith('.') ? '' : '.'}`;

/** A text of at most so many characters, and a sign if there were more. */
export const cut = (text: string, most = 200): string => (text.length > most ? `${text.slice(0, most)}…` : text);

/** Cuts an id that a node has made up. */
export const shortId = (id: string): string => (/^[0-9a-f]{32}$/.test(id) ? `${id.slice(0, 8)}…` : id);

export const spaced = (name: string): string => name.replaceAll('_', ' ');

/** Quotes a word for the shell, so that a copied command runs nothing that a stranger wrote. */
export const quoted = (word: string): string => (/^\w[\w:.@/-]*$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`);
