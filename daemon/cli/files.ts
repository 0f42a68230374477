import { mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { codeOf, isDiskFull, messageOf } from '../../src/core/errors.ts';
import { isThere, syncPath } from '../../src/storage/files.ts';
import { CliError, exitCodes } from './errors.ts';

export const alreadyExists = (path: string): CliError =>
  new CliError(exitCodes.error, `${path} already exists`, 'choose another name, or remove the file');

/** Writes a file that doesn't exist yet. @throws CliError if it does, or can't be written. */
export async function writeNewFile(path: string, text: string, mode = 0o666): Promise<void> {
  try {
    await writeFile(path, text, { flag: 'wx', mode });
  } catch (error) {
    if (codeOf(error) === 'EEXIST') throw alreadyExists(path);
    throw new CliError(exitCodes.error, `${path} can't be written: ${messageOf(error)}`, 'name a file that this user may write');
  }
}

/**
 * Creates a directory and its parents if they don't exist. Node's own `recursive` option loops forever where nothing
 * can be created, as in /proc.
 *
 * @throws CliError if it can't be created.
 */
export async function makeDirectory(path: string, mode: number): Promise<void> {
  try {
    if (!(await isThere(dirname(path)))) await makeDirectory(dirname(path), mode);
    await mkdir(path, { mode });
    // Otherwise a power failure may take the new directory with all that was synced in it.
    // Best effort: the parent may be closed to reading, and not all systems sync directories.
    await syncPath(dirname(path)).catch(() => {});
  } catch (error) {
    if (codeOf(error) === 'EEXIST') return;
    if (error instanceof CliError) throw error;
    throw new CliError(exitCodes.error, `${path} can't be created: ${messageOf(error)}`, 'choose a directory that this user may write', {
      cause: error,
    });
  }
}

/**
 * Runs a job that writes to a new or empty directory. If the job fails, the directory is empty again, so that the user
 * can repeat the command.
 *
 * @throws CliError if the directory isn't empty or its disk is full.
 */
export async function fillDirectory<T>(path: string, mode: number, job: () => Promise<T>): Promise<T> {
  await makeDirectory(path, mode);
  // A new disk has a directory for what its checks find.
  const contents = async (): Promise<string[]> => (await readdir(path)).filter((name) => name !== 'lost+found');
  if ((await contents()).length > 0)
    throw new CliError(exitCodes.error, `${path} is not empty`, 'choose another directory, or remove this one if its data is not needed');
  try {
    return await namingFullDisk(path, job);
  } catch (error) {
    for (const name of await contents()) await rm(join(path, name), { recursive: true });
    throw error;
  }
}

/** Runs a job that writes to a directory. @throws CliError that names the directory if its disk is full. */
export async function namingFullDisk<T>(path: string, job: () => Promise<T>): Promise<T> {
  try {
    return await job();
  } catch (error) {
    const isFull = isDiskFull(error) || (error instanceof Error && isDiskFull(error.cause));
    if (!isFull) throw error;
    throw new CliError(exitCodes.error, `the disk of ${path} is full`, 'make room, then run the same command again', { cause: error });
  }
}
