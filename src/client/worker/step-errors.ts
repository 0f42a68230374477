import { checkJsonText } from '../../core/json-text.ts';
import { isObject } from '../../core/object-of.ts';
import { failedWith, reasonIn } from '../answers.ts';
import { FatalTaskError } from './handler.ts';

/** Characters of JSON that the name and the fields of a saved error may take. */
const maxDetailsLength = 64 * 1024;
const reserved: ReadonlySet<string> = new Set(['message', 'stack', 'cause', '__proto__']);

/**
 * The name and the fields of an error, as the value of its failed step. Only a `FatalTaskError` keeps nested fields,
 * because those of an HTTP library hold the request with its credentials.
 */
export function errorDetailsOf(thrown: unknown): string {
  if (!isObject(thrown) && !(thrown instanceof Error)) return 'null';
  const fields: string[] = [];
  let room = maxDetailsLength;
  for (const name of new Set(['name', 'code', ...Object.keys(thrown)])) {
    const field = reserved.has(name) ? undefined : fieldTextOf(thrown, name);
    if (field === undefined || field.length >= room || field === '"name":"FatalTaskError"') continue;
    room -= field.length + 1;
    fields.push(field);
  }
  return fields.length === 0 ? 'null' : `{${fields.join(',')}}`;
}

/** Undefined for a field that JSON can't carry. */
function fieldTextOf(error: object, name: string): string | undefined {
  try {
    const value: unknown = Reflect.get(error, name);
    if (typeof value === 'object' && value !== null && !(error instanceof FatalTaskError)) return undefined;
    const text = JSON.stringify({ [name]: value });
    checkJsonText(text);
    return text === '{}' ? undefined : text.slice(1, -1);
  } catch {
    return undefined;
  }
}

/** The error that the handler gets for a failed step. It is made from the saved texts, also in the first run. */
export function savedError(message: string, detailsText: string): FatalTaskError {
  const details: unknown = JSON.parse(detailsText);
  const fields = isObject(details) ? Object.entries(details).filter(([name]) => !reserved.has(name)) : [];
  return Object.assign(new FatalTaskError(message), Object.fromEntries(fields));
}

/** A value that doesn't fit its schema would be the same in every attempt. An error of the schema itself may not. */
export function fatalIfInvalid(error: unknown, preface = ''): never {
  throw failedWith(error, 'invalid_argument') ? new FatalTaskError(preface + reasonIn(error)) : error;
}

/** An argument that is not valid would be the same in every attempt. */
export function fatalIfThrown<Value>(what: string, make: () => Value): Value {
  try {
    return make();
  } catch (error) {
    throw new FatalTaskError(`${what} can't be saved: ${reasonIn(error)}`, { cause: error });
  }
}
