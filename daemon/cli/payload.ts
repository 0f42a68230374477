import { isUtf8 } from 'node:buffer';
import { messageOf } from '../../src/core/errors.ts';
import { parseJson } from '../../src/core/parse-json.ts';
import { encodingOf } from '../../src/core/text-encoding.ts';
import { usageError } from './errors.ts';
import { noteTo } from './output.ts';
import { jsonAt } from './json-items.ts';
import { exactTextIn, maxValueBytes, type Reader, readSettings, textIn, type UserFile, userFile } from './user-file.ts';

// Values in arguments: the argument itself, `@file`, or `-` for stdin.

const namesFile = (argument: string): boolean => argument === '-' || argument.startsWith('@');

async function fileOf(argument: string, reader: Reader): Promise<UserFile> {
  if (!namesFile(argument)) return { name: 'the argument', bytes: Buffer.from(argument) };
  const next = 'name a file that exists; use - and stdin for a text that starts with @';
  return await userFile(argument === '@-' ? './-' : argument.replace(/^@/, ''), maxValueBytes, reader, next);
}

export const textOf = async (argument: string, reader: Reader): Promise<string> =>
  namesFile(argument) ? textIn(await fileOf(argument, reader), reader) : argument;

/** Reads a value that is signed or secret. @throws CliError if the user asks for its conversion. */
async function exactFileOf(argument: string, reader: Reader): Promise<UserFile> {
  if (namesFile(argument) && (reader.encoding() ?? 'utf-8') !== 'utf-8')
    throw usageError('secrets and the payloads of votes are never converted', 'save the file as UTF-8, and leave out --encoding');
  return await fileOf(argument, reader);
}

/** Reads a text that must keep its bytes. */
export const exactTextOf = async (argument: string, reader: Reader): Promise<string> => exactTextIn(await exactFileOf(argument, reader));

export const bytesOf = async (argument: string, reader: Reader): Promise<Uint8Array> => (await exactFileOf(argument, reader)).bytes;

/** Reads the value of a key. UTF-8 keeps its bytes, so that the same file comes back. */
export async function keyValueOf(argument: string, reader: Reader): Promise<string> {
  if (!namesFile(argument)) return argument;
  const file = await fileOf(argument, reader);
  const isKept = encodingOf(file.bytes, reader.encoding()) === 'utf-8' && isUtf8(file.bytes);
  const text = isKept ? exactTextIn(file) : textIn(file, reader);
  if (text.startsWith('\uFEFF')) noteTo(reader, `${file.name} begins with a byte-order mark, which stays in the value`);
  return text;
}

/** Reads a certificate or a genesis. @throws CliError */
export const readText = (path: string): Promise<string> =>
  readSettings(path).catch((error: unknown) => {
    throw usageError(`${path} can't be read: ${messageOf(error)}`, 'name a file that exists');
  });

/** @throws CliError if the text isn't JSON, or would change. `what` names the text in the message. */
export const jsonOf = (text: string, what: string): unknown =>
  jsonAt(text, (line) => (line === 1 ? what : `line ${line} of ${what}`), `quote it, for example '{"a":1}' or '"a text"'`);

/** Parses JSON. Returns the text if it isn't JSON, or would change. */
export function jsonOrText(text: string): unknown {
  try {
    return parseJson(text);
  } catch {
    return text;
  }
}

/** Reads words of a person, which may be JSON. `1.10` and `4021e17` stay texts, because as numbers they change. */
export async function wordsOf(argument: string, reader: Reader): Promise<unknown> {
  const text = await textOf(argument, reader);
  const value = jsonOrText(text);
  return typeof value === 'number' && String(value) !== text.trim() ? text : value;
}
