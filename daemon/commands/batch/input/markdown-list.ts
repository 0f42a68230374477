// Reads a list as people type it. A CommonMark parser would cut an item short at a code fence that isn't indented, or
// at a sub-item with two spaces below `1.`, and it would not return the item's text as it was written.

export interface ListEntry {
  /** The number of its first line. */
  readonly line: number;
  /** Without its marker, its checkbox and its indentation. */
  readonly text: string;
  readonly isDone: boolean;
}

export interface MarkdownList {
  readonly entries: readonly ListEntry[];
  /** The numbers of the lines with text that belongs to no item. Headings and comments aren't among them. */
  readonly strayLines: readonly number[];
  /** Lines that could as well be the rows of a plain text: stray lines, and unindented lines that continue an item. */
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
  readonly kind: 'blank' | 'item' | 'heading' | 'text' | 'code' | 'comment' | 'unclosed';
  readonly lines: readonly string[];
}

function* passagesOf(lines: readonly string[]): Generator<Passage> {
  const hasFrontMatter = lines[0] === '---' && /^[\w-]+:/.test(lines[1] ?? '');
  for (let at = hasFrontMatter ? lines.indexOf('---', 1) + 1 : 0; at < lines.length; at++) {
    const [first, text] = [at, lines[at] ?? ''];
    const fence = fenceStart.exec(text)?.[1];
    const kind = fence !== undefined ? 'code' : text.startsWith('<!--') ? 'comment' : kindOfLine(lines, at);
    if (kind === 'code') for (at++; at < lines.length && !new RegExp(`^\\s*${fence}+$`).test(lines[at] ?? '');) at++;
    if (kind === 'comment') while (lines[at]?.includes('-->') === false) at++;
    yield { line: first + 1, kind: at < lines.length ? kind : 'unclosed', lines: lines.slice(first, at + 1) };
  }
}

function kindOfLine(lines: readonly string[], at: number): Passage['kind'] {
  const [before = '', text = '', next = '', afterNext = ''] = [-1, 0, 1, 2].map((offset) => lines[at + offset]);
  if (text === '') return 'blank';
  if (headingLine.test(text) || ruleLine.test(text)) return 'heading';
  if (itemStart.test(text)) return 'item';
  const isTitle = /^(={3,}|-{3,})$/.test(next) || (labelLine.test(text) && itemStart.test(next || afterNext));
  return before === '' && isTitle ? 'heading' : 'text';
}

/** An item while its lines are read. */
interface OpenItem {
  readonly line: number;
  readonly first: string;
  readonly rest: string[];
}

/** Whether a passage belongs to the item above it. */
function continues({ first, rest }: OpenItem, { kind, lines: [text = ''] }: Passage): boolean {
  const depth = indentOf(text) - indentOf(first);
  if (kind === 'blank' || kind === 'code' || depth >= 2) return true;
  if (kind === 'text') return depth > 0 || rest.at(-1) !== '';
  // Bullets right below a numbered item are its details.
  return kind === 'item' && /^\s*\d/.test(first) && !/^\s*\d/.test(text) && (rest.at(-1) !== '' || first.endsWith(':'));
}

function entryOf({ line, first, rest }: OpenItem): ListEntry {
  const margin = rest.reduce((least, text) => (text === '' ? least : Math.min(least, text.search(/\S/))), Infinity);
  const title = first.replace(itemStart, '');
  const isTicked = /\S/.test(itemStart.exec(first)?.groups?.['box'] ?? '');
  const text = [title, ...rest.map((each) => each.slice(margin))].join('\n').trim();
  return { line, text, isDone: isTicked || /^~~[^~]+~~$/.test(title) };
}

/** Finds the outermost items. Each keeps its further lines, its sub-items and its code. */
export function readMarkdownList(source: string): MarkdownList {
  const [items, strayLines]: [OpenItem[], number[]] = [[], []];
  let open: OpenItem | undefined;
  let [plainLines, hasMarkup] = [0, false];
  let unclosedLine: number | undefined;
  for (const passage of passagesOf(source.split(/\r\n?|\n/).map((text) => text.replace(/^\uFEFF/, '').trimEnd()))) {
    const { line, kind, lines } = passage;
    const [text = ''] = lines;
    if (kind === 'unclosed') unclosedLine = line;
    if (open !== undefined && continues(open, passage)) for (const each of lines) open.rest.push(each);
    else if (kind === 'item') items.push((open = { line, first: text, rest: [] }));
    else if (kind !== 'comment') open = undefined;
    if (open === undefined && (kind === 'text' || kind === 'code')) strayLines.push(line);
    if (kind === 'text' && (open === undefined || indentOf(text) === 0)) plainLines++;
    else if (kind !== 'blank') hasMarkup ||= open?.line !== line || itemStart.exec(text)?.groups?.['box'] !== undefined;
  }
  return { entries: items.map(entryOf).filter(({ text }) => text !== ''), strayLines, plainLines, hasMarkup, unclosedLine };
}
