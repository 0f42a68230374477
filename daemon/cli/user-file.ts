import { isUtf8 } from 'node:buffer';
import { existsSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { getHeapStatistics } from 'node:v8';
import { atMost } from '../../src/client/at-most.ts';
import { boundedLines } from '../../src/client/bounded-lines.ts';
import { maxSettingsBytes, settingsBytes } from '../../src/client/contexts/settings-file.ts';
import { messageOf } from '../../src/core/errors.ts';
import { decoded, EncodingError, encodingOf } from '../../src/core/text-encoding.ts';
import type { Context } from './context.ts';
import { CliError, usageError } from './errors.ts';

// Reads every file that a user hands over, and stdin (docs/reference/input.md).

const mebibyte = 2 ** 20;

/** Limit of a value or a flow. A request has at most 1 MiB, and UTF-16 or indentation make its file larger. */
export const maxValueBytes = 4 * mebibyte;
/** Limit of a list of tasks or a history, which is held in memory several times over. */
export const maxListBytes = Math.min(256, Math.floor(getHeapStatistics().heap_size_limit / 8 / mebibyte)) * mebibyte;

export type Reader = Pick<Context, 'readStdin' | 'err' | 'encoding'>;

/** The bytes of a file, and its name for messages. */
export interface UserFile {
  readonly name: string;
  readonly bytes: Buffer;
}

export const tooLarge = (name: string, maxBytes: number): CliError =>
  usageError(
    `${name} is larger than the limit of ${maxBytes / mebibyte} MiB`,
    'split it, or hand over a path or URL in place of large data',
  );

/** Joins the pieces of a stream. @throws CliError as soon as they pass the limit. */
export async function bytesWithin(pieces: AsyncIterable<Uint8Array>, name: string, maxBytes: number): Promise<Buffer> {
  return Buffer.concat(await Array.fromAsync(atMost(pieces, maxBytes, () => tooLarge(name, maxBytes))));
}

async function bytesAt(path: string, maxBytes: number): Promise<Buffer> {
  await using file = await open(path);
  if ((await file.stat()).size > maxBytes) throw tooLarge(path, maxBytes);
  // A pipe has no size.
  return await bytesWithin(file.createReadStream({ autoClose: false }), path, maxBytes);
}

/** Reads a file, or stdin for `-`. @throws CliError if it is too large, or with `next` if it can't be read. */
export async function userFile(path: string, maxBytes: number, reader: Reader, next = 'name a file that exists'): Promise<UserFile> {
  if (path === '-') {
    const given = await reader.readStdin(maxBytes);
    return { name: 'stdin', bytes: typeof given === 'string' ? Buffer.from(given) : given };
  }
  try {
    return { name: path, bytes: await bytesAt(path, maxBytes) };
  } catch (error) {
    throw error instanceof CliError ? error : usageError(`${path} can't be read: ${messageOf(error)}`, next);
  }
}

/** The path in an argument that always names a file. It may have `@` in front, as a value's file has. */
export const pathIn = (argument: string): string => (existsSync(argument) ? argument : argument.replace(/^@/, ''));

/** Decodes a file, also by `--encoding`. @throws CliError that names the line of bytes which are no text. */
export function textIn({ name, bytes }: UserFile, { encoding }: Pick<Reader, 'encoding'>): string {
  try {
    return decoded(bytes, encoding());
  } catch (error) {
    throw error instanceof EncodingError ? usageError(`${name} ${error.message}`, `${error.next}; encode binary data first`) : error;
  }
}

/** The same for a file to which `--encoding` doesn't apply, because other programs read it too. */
export function markedTextIn({ name, bytes }: UserFile): string {
  try {
    return decoded(bytes);
  } catch (error) {
    throw error instanceof EncodingError ? usageError(`${name} ${error.message}`, 'save it as UTF-8') : error;
  }
}

/** The text with exactly these bytes, for what is signed or secret. @throws CliError unless they are UTF-8. */
export function exactTextIn({ name, bytes }: UserFile): string {
  if (isUtf8(bytes)) return bytes.toString();
  throw usageError(`${name} is not text in UTF-8, and is never converted`, 'save it as UTF-8, or encode it first if it is binary data');
}

/** Ends all lines with LF. `cat` leaves the byte-order marks of the files that it joins at the starts of lines. */
export const withPlainLines = (text: string): string => text.replaceAll(/\r*\n\uFEFF|\r\n?/g, '\n');

/** Reads a file that is parsed by lines, or stdin for `-`. @throws CliError */
export async function readDocument(
  path: string,
  maxBytes: number,
  reader: Reader,
): Promise<{ readonly name: string; readonly text: string }> {
  const file = await userFile(path, maxBytes, reader);
  return { name: file.name, text: withPlainLines(textIn(file, reader)) };
}

/** Reads settings, a key or a certificate. @throws the system's error, for which the caller knows the next step. */
export const settingsFile = async (path: string): Promise<UserFile> => ({ name: path, bytes: await bytesAt(path, maxSettingsBytes) });

/** The same as text. */
export const readSettings = async (path: string): Promise<string> => withPlainLines(markedTextIn(await settingsFile(path)));

export function readSettingsSync(path: string): string {
  const bytes = settingsBytes(path);
  if (bytes === undefined) throw tooLarge(path, maxSettingsBytes);
  return withPlainLines(markedTextIn({ name: path, bytes }));
}

/** The lines of a file of any size, in UTF-8 or with a byte-order mark. */
export async function* linesOf(file: FileHandle, name: string): AsyncGenerator<string> {
  yield* linesIn(textsOf(file.createReadStream({ autoClose: false })), name, maxListBytes);
}

async function* textsOf(pieces: AsyncIterable<Buffer>): AsyncGenerator<string> {
  let decoder: InstanceType<typeof TextDecoder> | undefined;
  for await (const piece of pieces) yield (decoder ??= new TextDecoder(encodingOf(piece))).decode(piece, { stream: true });
}

/** The lines of a text that comes in pieces. @throws CliError if one is too long. */
export const linesIn = (texts: AsyncIterable<string>, name: string, maxLength: number): AsyncGenerator<string> =>
  boundedLines(texts, maxLength, () => tooLarge(`a line of ${name}`, maxLength));
