import { isObject } from '../core/object-of.ts';
import { byText } from '../core/text.ts';
import { renderTemplate } from './template.ts';

const showsIndex = (prompt: string | undefined): boolean =>
  prompt === undefined || renderTemplate(prompt, { '': '0' }) !== renderTemplate(prompt, { '': '1' });

/**
 * A text that two payloads share only if one may reuse the other's answer. The order of the columns doesn't count. Nor
 * does an unnamed index of numbers under a prompt that can't show it, because one inserted row renumbers the others.
 */
export function rowContent(payload: unknown, prompt: string | undefined): string {
  if (!isObject(payload)) return JSON.stringify([payload]);
  const cells = Object.entries(payload).filter(
    ([name, cell]) => name !== '' || typeof cell !== 'string' || !/^\d+$/.test(cell) || showsIndex(prompt),
  );
  return JSON.stringify({ cells: cells.toSorted(([a], [b]) => byText(a, b)) });
}
