import { isUtf8 } from 'node:buffer';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { FatalTaskError } from '../../client/index.ts';
import { messageOf } from '../../core/errors.ts';
import { parseJson } from '../../core/parse-json.ts';
import type { Printed } from '../../process/subprocess.ts';
import { keptPath } from '../../process/temporary-files.ts';
import { maxResultLength } from '../../state/bounds.ts';

export const resultKinds = ['all', 'tail'] as const;
export const formats = ['text', 'json'] as const;
export type Format = (typeof formats)[number];

export interface ResultRules {
  /** Undefined: JSON if that keeps the value, else the printed text. */
  readonly format: Format | undefined;
  /** For output that is too long or no text: `all` fails the task, `tail` keeps what it can. */
  readonly kind: (typeof resultKinds)[number];
}

export interface Result {
  readonly value: unknown;
  /** The part of the output that a tail lacks. */
  readonly loss?: string | undefined;
}

/**
 * Converts the output of a command to the result of a task. A tail is always text.
 *
 * @throws FatalTaskError if the output is too long or no text, because a retry would print the same again.
 * @throws Error if it is not the JSON that was demanded.
 */
export function resultOfOutput(printed: Printed, { format, kind }: ResultRules): Result {
  const { bytes, droppedBytes } = printed;
  const text = bytes.toString('utf8');
  const isText = isUtf8(bytes);
  if (!isText && kind === 'all')
    throw refusal(printed, 'the output is not text in UTF-8. Encode it, for example with base64, or run the agent with --result tail');
  const value = format === 'text' || droppedBytes > 0 ? text : format === 'json' ? demanded(text) : valueOfOutput(text);
  const length = JSON.stringify(value).length + droppedBytes;
  if (length <= maxResultLength) return { value, loss: isText ? undefined : 'the result has U+FFFD for bytes that are not UTF-8' };
  const excess = `the result is ${Math.ceil(length / 1024)} KiB; the limit is ${maxResultLength / 1024} KiB of JSON`;
  if (kind === 'all') throw refusal(printed, `${excess}. Print less, or run the agent with --result tail`);
  return { value: tailOf(text), loss: `${excess}, so only its end is kept` };
}

function demanded(text: string): unknown {
  try {
    return parseJson(text.trim());
  } catch (error) {
    throw new Error(`the output is not JSON, which --stdout json demands: ${messageOf(error)}`, { cause: error });
  }
}

/** Nothing is null. A single line loses its line end, but a patch or a file needs that of its last line. */
function valueOfOutput(text: string): unknown {
  if (text === '') return null;
  const json = jsonOfOutput(text.trim());
  return json === undefined ? text.replace(/^([^\n]*?)\r?\n$/, '$1') : json;
}

/** Undefined unless it is JSON that parsing keeps. The version `1.10` and the hash `4021e17` only look like numbers. */
function jsonOfOutput(text: string): unknown {
  try {
    const value = parseJson(text);
    return typeof value === 'number' && String(value) !== text ? undefined : value;
  } catch {
    return undefined;
  }
}

/** Saves the output for the error to name, because it may have cost hours or money. */
function refusal({ bytes, droppedBytes }: Printed, why: string): FatalTaskError {
  const file = keptPath('output');
  try {
    writeFileSync(file, bytes, { flag: 'wx', mode: 0o600 });
  } catch (error) {
    if (existsSync(file)) rmSync(file);
    return new FatalTaskError(`${why}. The output could not be saved: ${messageOf(error)}`);
  }
  const saved = droppedBytes === 0 ? 'The output is' : `The last ${bytes.length} bytes are`;
  return new FatalTaskError(`${why}. ${saved} on ${hostname()} in ${file}`);
}

/** Returns the longest end of a text whose JSON fits. */
function tailOf(text: string): string {
  let tail = text.slice(-maxResultLength);
  for (let excess = 1; excess > 0;) {
    excess = JSON.stringify(tail).length - maxResultLength;
    // A character has up to six characters in JSON, so a sixth of the excess never cuts too much.
    if (excess > 0) tail = tail.slice(Math.ceil(excess / 6));
  }
  // Doesn't begin with half of a surrogate pair.
  return /^[\uDC00-\uDFFF]/.test(tail) ? tail.slice(1) : tail;
}
