import { createReadStream } from 'node:fs';
import { link, open, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { codeOf, messageOf } from '../../src/core/errors.ts';
import {
  type HistoryContents,
  type HistoryOwner,
  importHistory,
  inspectSnapshot,
  loadSnapshot,
  readHistoryFile,
  type SavedHistory,
  type SnapshotContents,
  SnapshotFileError,
  syncPath,
} from '../../src/index.ts';
import { isThere } from '../../src/storage/files.ts';
import { CliError, exitCodes } from '../cli/errors.ts';
import { alreadyExists } from '../cli/files.ts';

/**
 * Saves a snapshot that a node sends under a temporary name, checks it, and then renames it.
 *
 * @throws CliError if the file exists or the snapshot is incomplete.
 */
export const saveSnapshot = (path: string, body: AsyncIterable<Uint8Array>, makeLink = link): Promise<SnapshotContents> =>
  saveChecked('snapshot', path, body, inspectSnapshot, makeLink);

/** The file with the history of a snapshot file that has only the state. */
export const historyBeside = (path: string): string => `${path}.history`;

/** Like `saveSnapshot`. */
export const saveHistory = (path: string, body: AsyncIterable<Uint8Array>, owner: HistoryOwner): Promise<HistoryContents> =>
  saveChecked('history', path, body, (source) => readHistoryFile(source, owner), link);

type Read<T> = (source: AsyncIterable<Uint8Array>) => Promise<T>;

async function saveChecked<T>(
  what: string,
  path: string,
  body: AsyncIterable<Uint8Array>,
  check: Read<T>,
  makeLink: typeof link,
): Promise<T> {
  // Another command may be saving to the same path.
  const partial = `${path}.${process.pid}.partial`;
  try {
    const file = await open(partial, 'w', 0o600);
    try {
      for await (const piece of body) await file.writeFile(piece);
      await file.sync();
    } finally {
      await file.close();
    }
    const contents = await check(createReadStream(partial));
    await nameAnew(partial, path, makeLink);
    await syncPath(dirname(path));
    return contents;
  } catch (error) {
    if (error instanceof SnapshotFileError)
      throw new CliError(exitCodes.error, `the ${what} is incomplete: ${error.message}`, 'retry, or ask another node', {
        cause: error,
      });
    if (error instanceof CliError) throw error;
    const isOfDisk = error instanceof Error && 'syscall' in error;
    const next = isOfDisk ? 'name a file that this user may write, on a disk with free space' : 'retry, or ask another node';
    throw new CliError(exitCodes.error, `the ${what} could not be saved: ${messageOf(error)}`, next, { cause: error });
  } finally {
    await rm(partial, { force: true });
  }
}

/** Unlike a rename, a link never replaces another file. FAT and many network shares have no links. */
async function nameAnew(from: string, to: string, makeLink: typeof link): Promise<void> {
  try {
    await makeLink(from, to);
  } catch (error) {
    if (codeOf(error) === 'EEXIST' || (await isThere(to))) throw alreadyExists(to);
    await rename(from, to);
  }
}

/** @throws CliError when the file can't be read or is damaged. */
export const inspectFile = (path: string): Promise<SnapshotContents> => reading(path, inspectSnapshot);

/** @throws CliError when the file can't be read or is damaged. */
export const loadFile = (path: string): ReturnType<typeof loadSnapshot> => reading(path, loadSnapshot);

/** @throws CliError when the file can't be read, is damaged, or belongs to another snapshot. */
export const inspectHistory = (path: string, owner: HistoryOwner): Promise<HistoryContents> =>
  reading(path, (source) => readHistoryFile(source, owner), 'history');

/** @throws CliError as `inspectHistory` does. */
export const restoreHistory = (path: string, owner: HistoryOwner, place: Parameters<typeof importHistory>[0]): Promise<HistoryContents> =>
  reading(path, (source) => importHistory(place, source, owner), 'history');

/** Imports the history that follows the state in a snapshot file. @throws CliError if it is damaged. */
export const restoreOwnHistory = (
  path: string,
  { source, owner }: SavedHistory,
  place: Parameters<typeof importHistory>[0],
): Promise<HistoryContents> => reading(path, () => importHistory(place, source, owner));

async function reading<T>(path: string, read: Read<T>, what = 'snapshot'): Promise<T> {
  try {
    // Opened on demand, because the error of a stream that no one reads yet would end the process.
    return await read({ [Symbol.asyncIterator]: () => createReadStream(path, { highWaterMark: 1024 * 1024 })[Symbol.asyncIterator]() });
  } catch (error) {
    if (error instanceof SnapshotFileError)
      throw new CliError(exitCodes.error, `the ${what} ${path} can't be used: ${error.message}`, 'use another copy', { cause: error });
    throw new CliError(exitCodes.error, `the ${what} ${path} can't be read: ${messageOf(error)}`, 'check its name and its mode', {
      cause: error,
    });
  }
}
