import { randomUUID } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { type FileHandle, open, unlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Encoding, isWestern, wideEncodingOf } from '../../../../src/client/encoding.ts';
import type { Context } from '../../../cli/context.ts';
import { CliError, exitCodes, interrupted, messageOf, usageError } from '../../../cli/errors.ts';
import { noteTo } from '../../../cli/output.ts';
import { guessRemark, notUtf8, pathIn, tooLarge, unknownEncoding } from '../../../cli/user-file.ts';

/** Limit of a list, so that an endless pipe doesn't fill the disk. */
const maxBytes = 4 * 2 ** 30;
const pieceBytes = 2 ** 16;
/** Characters from which the form of a list is told. Some rows of the largest size fit. */
export const headLength = 2 ** 20;

/** A list as text, which can be read several times in constant memory. */
export interface ListFile {
  readonly name: string;
  readonly encoding: Encoding;
  /** Its beginning. */
  readonly head: string;
  readonly texts: () => AsyncIterable<string>;
}

/** Files that are no lists, by their first bytes. */
const otherFiles: readonly (readonly [beginning: RegExp, kind: string])[] = [
  [/^PK\p{Cc}{2}(?<![\t\r\n])/u, 'a workbook (xlsx, ods) or another ZIP archive'],
  [/^\xd0\xcf.\xe0/, 'a workbook (xls) or another Office document'],
  [/^.{0,3}\s*<(\?xml|!doctype html|html)/i, 'a workbook or a page in XML or HTML'],
  [/^\p{Cc}\x8b/u, 'compressed with gzip'],
  [/^%PDF-/, 'a PDF document'],
];

/**
 * Runs a job on a copy of a file, or of stdin for `-`. A submission may wait all night for room, and what it sends must
 * be what was checked, also if someone saves the file meanwhile.
 */
export async function withListFile<T>(argument: string, context: Context, job: (file: ListFile) => Promise<T>): Promise<T> {
  const path = pathIn(argument);
  const name = path === '-' ? 'stdin' : path;
  const temporary = join(tmpdir(), `quorate-${randomUUID()}`);
  const noCopy = (error: unknown): never => {
    throw new CliError(exitCodes.error, `${name} can't be copied: ${messageOf(error)}`, 'set TMPDIR to a directory with room for it');
  };
  const copy = await open(temporary, 'wx+', 0o600).catch(noCopy);
  try {
    // Without a name, it is gone when this process ends in any way.
    await unlink(temporary);
    for await (const piece of checkedPieces(path, name, context)) await copy.appendFile(piece).catch(noCopy);
    return await job(await decodedFile(name, () => piecesOf(copy, context.interrupt), context));
  } finally {
    await copy.close();
  }
}

async function* checkedPieces(path: string, name: string, { stdinPieces, interrupt }: Context): AsyncGenerator<Buffer> {
  let size = 0;
  try {
    const pieces: AsyncIterable<Buffer> = path === '-' ? stdinPieces() : createReadStream(path, { signal: interrupt });
    for await (const piece of pieces) {
      if (size === 0) checkBeginning(name, piece);
      if ((size += piece.length) > maxBytes) throw tooLarge(name, maxBytes);
      yield piece;
    }
  } catch (error) {
    if (interrupt.aborted) throw interrupted();
    throw error instanceof CliError ? error : usageError(`${name} can't be read: ${messageOf(error)}`, 'name a file that exists');
  }
}

function checkBeginning(name: string, bytes: Buffer): void {
  const [, kind] = otherFiles.find(([beginning]) => beginning.test(bytes.toString('latin1', 0, 64))) ?? [];
  if (kind !== undefined) throw usageError(`${name} is ${kind}`, 'save the list as CSV, and name that file');
  if (wideEncodingOf(bytes) === 'UTF-32') throw notUtf8({ name, bytes });
  if (wideEncodingOf(bytes) === undefined && bytes.includes(0)) throw binary(name);
}

const binary = (name: string): CliError => usageError(`${name} is not text: it has zero bytes`, 'save the list as CSV in UTF-8');

async function* piecesOf(file: FileHandle, interrupt: AbortSignal): AsyncGenerator<Buffer> {
  for (let position = 0; !interrupt.aborted; ) {
    const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(pieceBytes), 0, pieceBytes, position);
    if (bytesRead === 0) return;
    position += bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
  throw interrupted();
}

/** Tries each encoding on the whole file, because its only accent may be in the last row. */
async function decodedFile(name: string, pieces: () => AsyncGenerator<Buffer, void>, context: Context): Promise<ListFile> {
  const first = await pieces().next();
  const wide = first.done === true ? undefined : wideEncodingOf(first.value);
  for (const encoding of wide === undefined ? (['UTF-8', 'Windows-1252'] as const) : [wide]) {
    const texts = () => textsIn(pieces(), encoding);
    let [head, accented] = ['', ''];
    try {
      for await (const text of texts()) {
        if (text.includes('\0')) throw binary(name);
        if (head.length < headLength) head += text;
        if (encoding === 'Windows-1252' && accented === '' && /\P{ASCII}/u.test(text)) accented = text;
      }
    } catch (error) {
      if (error instanceof TypeError) continue;
      throw error;
    }
    if (accented !== '') noteTo(context, guessRemark(name, accented));
    return { name, encoding, head, texts };
  }
  throw unknownEncoding(name);
}

/** @throws TypeError if the bytes are not of this encoding. */
async function* textsIn(pieces: AsyncIterable<Buffer>, encoding: Encoding): AsyncGenerator<string> {
  const decoder = new TextDecoder(encoding, { fatal: true });
  for await (const piece of pieces) {
    const text = decoder.decode(piece, { stream: true });
    if (encoding === 'Windows-1252' && !isWestern(text)) throw new TypeError('the text has another code page');
    yield text;
  }
  yield decoder.decode();
}
