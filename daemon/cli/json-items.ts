import { messageOf } from '../../src/core/errors.ts';
import { InexactJson } from '../../src/core/exact-json.ts';
import { endOfString } from '../../src/core/json-text.ts';
import { parseJson } from '../../src/core/parse-json.ts';
import { CliError, exitCodes, usageError } from './errors.ts';
import { jsonSlipIn } from './slips.ts';
import { maxValueBytes, tooLarge } from './user-file.ts';

/** One item of a list in a file. */
export interface Item<T = unknown> {
  /** The line on which it begins. */
  readonly line: number;
  /** Its position in a list, from 1. For lines of JSON it is the line, so that empty lines count. */
  readonly place: number;
  readonly value: T;
}

/** Parses JSON. @throws CliError that says where it is wrong, with `next` unless the slip is a common one. */
export function jsonAt(text: string, nameOf: (line: number) => string, next: string): unknown {
  try {
    return parseJson(text);
  } catch (error) {
    const why = messageOf(error);
    const nameAt = (position: number): string => nameOf(1 + breaksIn(text.slice(0, position)));
    if (error instanceof InexactJson) throw new CliError(exitCodes.usage, `${nameAt(error.position)}: ${why}`, undefined, { cause: error });
    throw usageError(`${nameAt(Number(/at position (\d+)/.exec(why)?.[1] ?? 0))} is not JSON: ${why}`, jsonSlipIn(text) ?? next);
  }
}

function breaksIn(text: string): number {
  let breaks = 0;
  for (let at = text.indexOf('\n'); at >= 0; at = text.indexOf('\n', at + 1)) breaks++;
  return breaks;
}

/**
 * Splits JSON into the texts of its objects: those of one array, or those that follow each other on lines. So a long
 * list is never parsed as a whole. A line that is no object is an item too, for its reader to refuse.
 *
 * @throws CliError if an item is too large, or the array is cut off.
 */
export function* jsonItems(text: string, name: string): Generator<Item<string>> {
  const isArray = text.trimStart().startsWith('[');
  if (isArray && !text.trimEnd().endsWith(']'))
    throw usageError(`${name} begins a list, but doesn't end with ]`, 'check that it is complete');
  const inner = isArray ? text.slice(0, text.lastIndexOf(']')) : text;
  const beginning = /[^\s,]/g;
  beginning.lastIndex = isArray ? text.indexOf('[') + 1 : 0;
  let line = 1;
  let place = 0;
  let previous = 0;
  for (let found = beginning.exec(inner); found !== null; found = beginning.exec(inner)) {
    line += breaksIn(inner.slice(previous, found.index));
    if (!isArray && line === place) throw usageError(`${name}: line ${line} goes on after its object`, 'write one object a line');
    place = isArray ? place + 1 : line;
    previous = found.index;
    const value = firstItem(inner.slice(found.index, found.index + maxValueBytes + 1));
    if (value.length > maxValueBytes) throw tooLarge(`${name}: line ${line}`, maxValueBytes);
    beginning.lastIndex = found.index + value.length;
    yield { line, place, value };
  }
}

/** The object with which a text begins. If there is none, or it is never closed, the first line. */
function firstItem(text: string): string {
  for (let at = 1, depth = text.startsWith('{') ? 1 : 0; depth > 0 && at < text.length; at++) {
    if (text[at] === '"') at = endOfString(text, at);
    else if (text[at] === '{') depth++;
    else if (text[at] === '}' && --depth === 0) return text.slice(0, at + 1);
  }
  return text.split('\n', 1).join('');
}
