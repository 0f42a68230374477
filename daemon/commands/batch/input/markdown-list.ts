import { defined } from '../../../../src/core/assert.ts';

// Reads a list as people type it. A CommonMark parser would cut an item short at a code fence that isn't indented, or
// at a sub-item with two spaces below `1.`, and it would not return the item's text as it was written.

export interface ListEntry {
  /** The number of its first line. */
  readonly line: number;
  /** Without its marker, its checkbox and its indentation, between its headings and their introductions. */
  readonly text: string;
  readonly isDone: boolean;
}

export interface MarkdownList {
  readonly entries: readonly ListEntry[];
  /** The first line of text that follows an item of its section without being a part of it. */
  readonly strayLine: number | undefined;
  /** Lines that could as well be rows of a plain text: those outside the items, and unindented lines within one. */
  readonly plainLines: number;
  /** Whether it has a heading, a checkbox, a code fence or an indented line within an item. */
  readonly hasMarkup: boolean;
  /** The line of a code fence or a comment that has no end. */
  readonly unclosedLine: number | undefined;
}

const itemStart =
  /^\s*(?:(?:[-*+•–]|\d{1,9}[.)])(?:\s+|$|(?=\[[\sxX]\]))|(?=\[[\sxX]?\]\s))(?:\[(?<box>\s{0,3}[xX✓✔-]?\s{0,3})\](?![([]))?\s*/;
const fenceStart = /^\s*(`{3,}(?!.*`)|~{3,})/;
const headingLine = /^ {0,3}#{1,6}(\s|$)/;
const ruleLine = /^ {0,3}([-*_=])( *\1){2,}$/;
/** A line such as `Backend:` or `**Backend**` serves as a heading if an item follows it. */
const labelLine = /^(\S.*:|\*\*.+\*\*)$/;

const indentOf = (text: string): number => text.replace(/\S[^]*/, '').replaceAll('\t', '    ').length;

/** One line, or all lines of a code fence or a comment. */
interface Passage {
  readonly line: number;
  readonly kind: 'blank' | 'item' | 'heading' | 'label' | 'rule' | 'text' | 'code' | 'comment' | 'unclosed';
  readonly lines: readonly string[];
}

function* passagesOf(lines: readonly string[]): Generator<Passage> {
  const hasFrontMatter = lines[0] === '---' && /^[\w-]+:/.test(lines[1] ?? '');
  let hasLabels = false;
  for (let at = hasFrontMatter ? lines.indexOf('---', 1) + 1 : 0; at < lines.length; at++) {
    const first = at;
    const text = lines[at] ?? '';
    const fence = fenceStart.exec(text)?.[1];
    const kind: Passage['kind'] = fence !== undefined ? 'code' : text.startsWith('<!--') ? 'comment' : kindOfLine(lines, at, hasLabels);
    hasLabels ||= kind === 'label';
    if (kind === 'code') for (at++; at < lines.length && !new RegExp(`^\\s*${fence}+$`).test(lines[at] ?? '');) at++;
    if (kind === 'comment') while (lines[at]?.includes('-->') === false) at++;
    yield { line: first + 1, kind: at < lines.length ? kind : 'unclosed', lines: lines.slice(first, at + 1) };
  }
}

/** `hasLabels`: the list has sections with labels, so that a further label needs no empty line before it. */
function kindOfLine(lines: readonly string[], at: number, hasLabels: boolean): Passage['kind'] {
  const [before = '', text = '', next = '', afterNext = ''] = [-1, 0, 1, 2].map((offset) => lines[at + offset]);
  if (text === '') return 'blank';
  if (headingLine.test(text)) return 'heading';
  if (ruleLine.test(text)) return 'rule';
  if (itemStart.test(text)) return 'item';
  if (before === '' && /^(={3,}|-{3,})$/.test(next)) return 'heading';
  const standsApart = before === '' || headingLine.test(before) || hasLabels;
  return standsApart && labelLine.test(text) && itemStart.test(next || afterNext) ? 'label' : 'text';
}

/** Whether a line of text outside the items names those below it, although it has no markup. */
const isPlainLabel = (lines: readonly string[], at: number): boolean =>
  /[^.!?]$/.test(lines[at] ?? '') && (lines[at - 1] ?? '') === '' && itemStart.test(lines[at + 1] || (lines[at + 2] ?? ''));

interface Heading {
  /** From 1 to 6, or `labelLevel`. The beginning of the file has 0. */
  readonly level: number;
  readonly text: string;
  /** The lines between it and its first item. */
  readonly introduction: string[];
}

const labelLevel = 7;

/** The heading in a line, without its markup. `next` is the line below, which may underline it. */
function headingIn(line: string, next: string): Heading {
  const level = /^\s*(#{1,6})(\s|$)/.exec(line)?.[1]?.length ?? (next.startsWith('===') ? 1 : next.startsWith('---') ? 2 : labelLevel);
  const bare = line
    .replace(/^\s*#{1,6}(\s|$)/, '')
    .replace(/\s#+$/, '')
    .trim();
  return { level, text: bare.replace(/^\*\*(.+)\*\*:?$/, '$1').replace(/:$/, ''), introduction: [] };
}

/** An item while its lines are read. */
interface OpenItem {
  readonly line: number;
  readonly first: string;
  readonly rest: string[];
  readonly headings: readonly Heading[];
}

/** Whether a passage belongs to the item above it. */
function continues({ first, rest }: OpenItem, { kind, lines: [text = ''] }: Passage): boolean {
  const depth = indentOf(text) - indentOf(first);
  if (kind === 'blank' || kind === 'code' || depth >= 2) return true;
  if (kind === 'text') return depth > 0 || rest.at(-1) !== '';
  // Bullets right below a numbered item are its details.
  return kind === 'item' && /^\s*\d/.test(first) && !/^\s*\d/.test(text) && (rest.at(-1) !== '' || first.endsWith(':'));
}

function entryOf({ line, first, rest, headings }: OpenItem, documentTitle: Heading | undefined): ListEntry {
  const margin = rest.reduce((least, text) => (text === '' ? least : Math.min(least, text.search(/\S/))), Infinity);
  const title = first.replace(itemStart, '');
  const isTicked = /\S/.test(itemStart.exec(first)?.groups?.['box'] ?? '');
  const text = [title, ...rest.map((each) => each.slice(margin))].join('\n').trim();
  const path = headings.filter((heading) => heading !== documentTitle && heading.text !== '').map((heading) => heading.text);
  const introductions = headings.map(({ introduction }) => introduction.join('\n').trim()).filter((each) => each !== '');
  const whole = [path.length === 0 ? text : `${path.join(' > ')}: ${text}`, ...introductions].join('\n\n');
  return { line, text: text === '' ? '' : whole, isDone: isTicked || /^~~[^~]+~~$/.test(title) };
}

/** Finds the outermost items. Each keeps its headings, its further lines, its sub-items and its code. */
export function readMarkdownList(source: string): MarkdownList {
  const all = source.split(/\r\n?|\n/).map((text) => text.replace(/^\uFEFF/, '').trimEnd());
  const items: OpenItem[] = [];
  const found: Heading[] = [];
  let headings: readonly Heading[] = [{ level: 0, text: '', introduction: [] }];
  let strayLine: number | undefined;
  let open: OpenItem | undefined;
  let plainLines = 0;
  let hasMarkup = false;
  let unclosedLine: number | undefined;
  for (const passage of passagesOf(all)) {
    const { line, kind, lines } = passage;
    const [text = ''] = lines;
    if (kind === 'unclosed') unclosedLine = line;
    if (open !== undefined && continues(open, passage)) for (const each of lines) open.rest.push(each);
    else if (kind === 'item') items.push((open = { line, first: text, rest: [], headings }));
    else if (kind !== 'comment') {
      open = undefined;
      const section = defined(headings.at(-1), 'the beginning of the file is a section');
      if (kind === 'heading' || kind === 'label' || (kind === 'text' && isPlainLabel(all, line - 1))) {
        const heading = headingIn(text, all[line] ?? '');
        found.push(heading);
        headings = [...headings.filter(({ level }) => level < heading.level), heading];
      } else if (kind === 'rule') headings = headings.filter(({ level }) => level < labelLevel);
      else if (items.at(-1)?.headings.includes(section) !== true) section.introduction.push(...lines);
      else if (kind !== 'blank') strayLine ??= line;
    }
    if (kind === 'text' && (open === undefined || indentOf(text) === 0)) plainLines++;
    else if (kind !== 'blank') hasMarkup ||= open?.line !== line || itemStart.exec(text)?.groups?.['box'] !== undefined;
  }
  const title = titleAmong(found, items);
  const entries = items.map((item) => entryOf(item, title)).filter(({ text }) => text !== '');
  return { entries, strayLine, plainLines, hasMarkup, unclosedLine };
}

/** The first heading names the file and no section, if it has the top level and stands above all items. */
const titleAmong = ([first]: readonly Heading[], items: readonly OpenItem[]): Heading | undefined =>
  first?.level === 1 && items.every(({ headings }) => headings.includes(first)) ? first : undefined;
