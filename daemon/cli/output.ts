import { randomInt } from 'node:crypto';
import { styleText } from 'node:util';
import Table from 'cli-table3';
import { isObject } from '../../src/core/object-of.ts';
import { escapeUnseen } from '../../src/core/text.ts';
import type { Context } from './context.ts';
import type { Format } from './settings.ts';
import { quoted } from './suggestions.ts';

type Colors = Readonly<Record<'bold' | 'dim' | 'red' | 'green' | 'yellow', (text: string) => string>>;

const escape = '\u001b';
/** Our own colours have this number in front until they are printed, so that no text of a user can pass for one. */
const mark = randomInt(2 ** 47, 2 ** 48 - 1);
const ownColour = `${escape}[${mark};`;

/** Uses colours only on a terminal, and not if NO_COLOR is set (no-color.org). Only a `Printer` can print them. */
export function colorsFor({ env, stdoutIsTerminal }: Pick<Context, 'env' | 'stdoutIsTerminal'>): Colors {
  const hasColors = stdoutIsTerminal && (env['NO_COLOR'] ?? '') === '' && env['TERM'] !== 'dumb';
  const marked = (name: keyof Colors) => (text: string) => {
    const safe = visible(text, '\n\t');
    return (hasColors ? styleText(name, safe, { validateStream: false }) : safe).replaceAll(`${escape}[`, ownColour);
  };
  return { bold: marked('bold'), dim: marked('dim'), red: marked('red'), green: marked('green'), yellow: marked('yellow') };
}

/** Makes untrusted text safe for a terminal: escapes control and invisible characters as in JSON, except `kept`. */
export const visible = (text: string, kept = ''): string =>
  text
    .split(ownColour)
    .map((part) => escapeUnseen(part, kept))
    .join(ownColour);

/** Prints a remark for people to stderr, so that it never disturbs a pipe. */
export const noteTo = ({ err }: Pick<Context, 'err'>, text: string): void => err(`${visible(text, '\n\t')}\n`);

/** Formats `name=value`. Quotes a value that could pass for further fields or lines: clients choose keys. */
export const fieldText = (name: string, value: unknown): string =>
  `${name}=${typeof value === 'string' && !/[\p{Cc}"=]| {2}/u.test(value) ? value : JSON.stringify(value)}`;

/** Formats a table without borders, which is easy to read and to cut. `kept` as in `visible`. */
export function tableText(head: readonly string[], rows: readonly (readonly string[])[], colors: Colors, kept = ''): string {
  const chars = Object.fromEntries(
    [
      'top',
      'top-mid',
      'top-left',
      'top-right',
      'bottom',
      'bottom-mid',
      'bottom-left',
      'bottom-right',
      'left',
      'left-mid',
      'mid',
      'mid-mid',
      'right',
      'right-mid',
    ].map((part) => [part, '']),
  );
  const table = new Table({ chars: { ...chars, middle: '  ' }, style: { head: [], border: [], 'padding-left': 0, 'padding-right': 0 } });
  table.push(
    head.map((title) => colors.bold(title)),
    ...rows.map((row) => row.map((cell) => visible(cell, kept))),
  );
  return `${table
    .toString()
    .split('\n')
    .map((line) => line.trimEnd())
    .join('\n')}\n`;
}

/** The items of an answer with all their fields, also those that a table doesn't need. */
export const itemsIn = (answer: unknown): readonly unknown[] | undefined =>
  isObject(answer) && Array.isArray(answer['items']) ? answer['items'] : undefined;

/** Prints answers to stdout: as the API's JSON, as one line for each item, or as a table. */
export class Printer {
  readonly #context: Context;
  readonly format: Format;
  readonly colors: Colors;

  constructor(context: Context, format: Format) {
    this.#context = context;
    this.format = format;
    this.colors = colorsFor(context);
  }

  /** Prints stored content and ends its last line. Escapes it only on a terminal. */
  content(value: unknown, text: () => string): void {
    if (this.format === 'table' && !this.#context.stdoutIsTerminal) this.#write(text());
    else this.value(value, text);
  }

  /** Like `content`, but ends the line only on a terminal: with a line break, a key is another key. */
  exact(value: unknown, text: () => string): void {
    if (this.format === 'table' && !this.#context.stdoutIsTerminal) this.#context.out(text());
    else this.value(value, text);
  }

  /** Prints a single value. */
  value(value: unknown, text: () => string): void {
    if (this.format === 'table') this.line(text());
    else if (this.format === 'ndjson') this.line(JSON.stringify(value));
    else this.line(JSON.stringify(value, undefined, 2));
  }

  /** Prints a list. `whole` is the complete answer, for `-o json`. */
  rows<T>(whole: unknown, items: readonly T[], head: readonly string[], row: (item: T) => readonly string[], kept = ''): void {
    if (this.format === 'json') this.line(JSON.stringify(whole, undefined, 2));
    else if (this.format === 'ndjson') for (const item of itemsIn(whole) ?? items) this.line(JSON.stringify(item));
    else this.line(tableText(head, items.map(row), this.colors, kept));
  }

  /** Tells the user that a list has more pages, and how to get the next one. */
  more(cursor: string | null | undefined): void {
    if (this.format !== 'json' && typeof cursor === 'string')
      this.note(`There may be more. Next: the same with --cursor ${quoted(cursor)}`);
  }

  /** Prints one element of a stream: a line of text, or of JSON. */
  event(value: unknown, text: () => string): void {
    this.line(this.format === 'table' ? text() : JSON.stringify(value));
  }

  /** The same for stored content, which is escaped only on a terminal. */
  contentEvent(value: unknown, text: () => string): void {
    if (this.format === 'table') this.content(value, text);
    else this.event(value, text);
  }

  /** Prints our own text. Untrusted parts that must not start a new line need `visible` first. */
  line(text: string): void {
    this.#write(visible(text, '\n\t').replaceAll(ownColour, `${escape}[`));
  }

  note(text: string): void {
    noteTo(this.#context, text);
  }

  #write(text: string): void {
    this.#context.out(text.endsWith('\n') ? text : `${text}\n`);
  }
}
