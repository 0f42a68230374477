import { randomUUID } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { type FileHandle, open, unlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { messageOf } from '../../../../src/core/errors.ts';
import { containerOf, type FileBytes } from '../../../../src/table/file-bytes.ts';
import { ListError } from '../../../../src/table/list-error.ts';
import { workbookBounds } from '../../../../src/table/workbook/flaws.ts';
import type { Context } from '../../../cli/context.ts';
import { CliError, exitCodes, interrupted, usageError } from '../../../cli/errors.ts';
import { pathIn, tooLarge } from '../../../cli/user-file.ts';

/** Limit of a list, so that an endless pipe doesn't fill the disk. */
const maxBytes = 4 * 2 ** 30;

/**
 * Runs a job on a copy of a file, or of stdin for `-`. A submission may wait all night for room, and what it sends must
 * be what was checked, also if someone saves the file meanwhile.
 */
export async function withListFile<T>(argument: string, context: Context, job: (file: FileBytes) => Promise<T>): Promise<T> {
  const path = pathIn(argument);
  const name = path === '-' ? 'stdin' : path;
  const temporary = join(tmpdir(), `quorate-${randomUUID()}`);
  const noCopy = (error: unknown): never => {
    throw new CliError(exitCodes.error, `${name} can't be copied: ${messageOf(error)}`, 'set TMPDIR to a directory with room for it');
  };
  await using copy = await open(temporary, 'wx+', 0o600).catch(noCopy);
  try {
    // Without a name, it is gone when this process ends in any way.
    await unlink(temporary);
    for await (const piece of checkedPieces(path, name, context)) await copy.appendFile(piece).catch(noCopy);
    return await job(await bytesOf(name, copy, context.interrupt));
  } catch (error) {
    throw error instanceof ListError ? usageError(error.message, error.next) : error;
  }
}

async function* checkedPieces(path: string, name: string, { stdinPieces, interrupt, encoding }: Context): AsyncGenerator<Buffer> {
  let size = 0;
  let limit = maxBytes;
  try {
    const pieces: AsyncIterable<Buffer> = path === '-' ? stdinPieces() : createReadStream(path, { signal: interrupt });
    for await (const piece of pieces) {
      if (size === 0 && containerOf(name, piece, encoding()) !== 'text') limit = workbookBounds.fileBytes;
      if ((size += piece.length) > limit) throw tooLarge(name, limit);
      yield piece;
    }
  } catch (error) {
    if (interrupt.aborted) throw interrupted();
    throw error instanceof CliError || error instanceof ListError
      ? error
      : usageError(`${name} can't be read: ${messageOf(error)}`, 'name a file that exists');
  }
}

async function bytesOf(name: string, file: FileHandle, interrupt: AbortSignal): Promise<FileBytes> {
  const read = async (position: number, length: number): Promise<Uint8Array> => {
    if (interrupt.aborted) throw interrupted();
    const { buffer, bytesRead } = await file.read(new Uint8Array(length), 0, length, position);
    return buffer.subarray(0, bytesRead);
  };
  return { name, size: (await file.stat()).size, read };
}
