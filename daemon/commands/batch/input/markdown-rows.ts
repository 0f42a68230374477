import { counted } from '../../../../src/core/words.ts';
import { headLength, type ListFile } from '../../../../src/table/text-file.ts';
import { usageError } from '../../../cli/errors.ts';
import { type ListEntry, readMarkdownList } from './markdown-list.ts';

/** With more lines of plain text for each item, a file may be a list of lines of which some begin with a dash. */
const maxPlainLines = 2;

/** Whether a file of text is a Markdown list. @throws CliError if it may as well have a row in each line. */
export function isMarkdownList({ name, head }: ListFile): boolean {
  const { entries, plainLines, hasMarkup } = readMarkdownList(head);
  const isNamed = /\.(md|markdown)$/i.test(name);
  if (isNamed && entries.length === 0 && /^(#+ |\|.*-{3})/m.test(head))
    throw usageError(`${name} is Markdown, but has no list`, 'begin each row with "- ", or give --format text for a row in each line');
  if (entries.length === 0 || !(isNamed || hasMarkup)) return false;
  if ((isNamed && hasMarkup) || plainLines <= maxPlainLines * (entries.length - 1)) return true;
  if (!isNamed && entries.length === 1 && !/^\s*[-*+] \[[ xX]\]/m.test(head)) return false;
  throw usageError(
    `${name} is ambiguous: it has ${counted(entries.length, 'list item')}, and ${counted(plainLines, 'line')} of plain text`,
    'give --format markdown for a row for each item, or --format text for a row in each line',
  );
}

/** The open items of a Markdown list. @throws CliError for text that may belong to several. */
export function openItemsOf({ name, head }: ListFile, note: (text: string) => void): readonly ListEntry[] {
  if (head.length >= headLength)
    throw usageError(`${name} is too long for a Markdown list; the limit is ${headLength} characters`, 'split it, or give --format text');
  const { entries, strayLine, unclosedLine } = readMarkdownList(head);
  if (unclosedLine !== undefined) throw usageError(`${name}: the code fence or comment of line ${unclosedLine} has no end`);
  if (strayLine !== undefined)
    throw usageError(
      `${name} is ambiguous: line ${strayLine} follows an item, but is no part of it`,
      'indent it for that item, or move it above the items for all of them',
    );
  const open = entries.filter(({ isDone }) => !isDone);
  const done = open.length === entries.length ? '' : `, without ${counted(entries.length - open.length, 'ticked item')}`;
  note(`${name} is read as a Markdown list: ${counted(open.length, 'row')}${done}`);
  return open;
}
