import type * as z from 'zod';
import { usageError } from './errors.ts';
import { maxListBytes, type Reader, readDocument } from './user-file.ts';

/** Reads a file with a record of the past, or stdin for `-`. @throws CliError if it is unreadable or too large. */
export const readRecord = async (path: string, reader: Reader): Promise<string> => (await readDocument(path, maxListBytes, reader)).text;

/** @throws CliError that names the place and the first field that doesn't fit, with `next` as the next step. */
export function fitted<T>(schema: z.ZodType<T>, value: unknown, place: string, next: string): T {
  if (value === undefined) throw usageError(`${place} is not JSON`, next);
  const { data, error } = schema.safeParse(value);
  if (error === undefined) return data;
  const { path, message } = error.issues[0] ?? { path: [], message: error.message };
  throw usageError(`${place}: ${path.length === 0 ? '' : `${path.join('.')}: `}${message}`, next);
}
