import { createReadStream } from 'node:fs';
import type * as z from 'zod';
import type { Context } from './context.ts';
import { messageOf, usageError } from './errors.ts';

/** All of a record is held in memory, several times over. */
const maxBytes = 256 * 1024 * 1024;

/** Reads a file with a record of the past, or stdin for `-`. @throws CliError if it is unreadable or too large. */
export async function readRecord(path: string, context: Pick<Context, 'readStdin'>): Promise<string> {
  if (path === '-') return context.readStdin();
  const pieces: Buffer[] = [];
  try {
    for await (const piece of createReadStream(path, { end: maxBytes })) pieces.push(piece);
  } catch (error) {
    throw usageError(`${path} can't be read (${messageOf(error)})`);
  }
  const bytes = Buffer.concat(pieces);
  if (bytes.length > maxBytes) throw usageError(`${path} is larger than the limit of 256 MiB`, 'use a part of it');
  return bytes.toString('utf8').replace(/^\uFEFF/, '');
}

/** The value of a JSON text; undefined if it is no JSON. */
export function jsonIn(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** @throws CliError that names the place and the first field that doesn't fit, with `next` as the next step. */
export function fitted<T>(schema: z.ZodType<T>, value: unknown, place: string, next: string): T {
  if (value === undefined) throw usageError(`${place} is not JSON`, next);
  const { data, error } = schema.safeParse(value);
  if (error === undefined) return data;
  const { path, message } = error.issues[0] ?? { path: [], message: error.message };
  throw usageError(`${place}: ${path.length === 0 ? '' : `${path.join('.')}: `}${message}`, next);
}
