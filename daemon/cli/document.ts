import { parse } from 'yaml';
import type { Context } from './context.ts';
import { messageOf, usageError } from './errors.ts';
import { readText } from './payload.ts';

/** Limit of the uses of one anchor: each task of a flow may use it. A nested one counts many times. */
const maxAliasCount = 2000;

/**
 * Reads a list from a YAML or JSON file, or from stdin for `-`. The list may also stand in an object, as `field`.
 *
 * @throws CliError if the file has anything else.
 */
export async function readList(file: string, field: string, context: Pick<Context, 'readStdin'>): Promise<readonly unknown[]> {
  const name = file === '-' ? 'stdin' : file.replace(/^@/, '');
  const document = parsed(file === '-' ? await context.readStdin() : await readText(name), name);
  const isWrapped = typeof document === 'object' && document !== null && !Array.isArray(document);
  const list: unknown = isWrapped ? Reflect.get(document, field) : document;
  if (!Array.isArray(list)) throw usageError(`${name} has no list of ${field}`, `write a list, or an object with the list as "${field}"`);
  return list;
}

function parsed(text: string, name: string): unknown {
  try {
    return parse(text, exact, { intAsBigInt: true, merge: true, maxAliasCount, logLevel: 'error' });
  } catch (error) {
    // The further lines quote the text.
    const [why = ''] = messageOf(error).split('\n');
    throw usageError(`${name} is not valid YAML or JSON: ${why.replace(/:$/, '')}`);
  }
}

/** Rejects numbers that JSON would change. */
function exact(_key: unknown, value: unknown): unknown {
  if (typeof value !== 'bigint' && typeof value !== 'number') return value;
  const isKept = typeof value === 'bigint' ? Number.isSafeInteger(Number(value)) : Number.isFinite(value);
  if (!isKept) throw new RangeError(`the number ${value} doesn't fit into a 64-bit float; put it in quotes`);
  return Number(value);
}
