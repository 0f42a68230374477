import { access, constants, cp, mkdir, readdir, readFile, realpath, rm, stat, statfs, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { codeOf } from '../core/errors.ts';
import { isUnreadable, readWithRetries, readReadable, syncPath } from './files.ts';
import { openLevel, snapshotsDirectory } from './level-engine.ts';
import { intactChanges } from './leveldb-salvage.ts';
import { StorageError } from './storage-error.ts';

// LevelDB rewrites a database when it opens it. So a store that must stay as it is can only be opened as a copy.

/**
 * Space needed to start: LevelDB writes a table and a list of files, and then the node must be able to delete
 * something.
 */
export const startBytes = 32 * 1024 * 1024;

const lockFile = join('db', 'LOCK');

interface CopyOptions {
  /** The database is made from scratch, from all intact records. Opening the copy still notices lost ones. */
  readonly isRebuilt: boolean;
  /**
   * The copy is not synced, and only links to the snapshots, which are never changed. It shares the database's lock, so
   * it can't be opened beside a running node, even if someone has removed the lock of the data directory.
   */
  readonly isForReading: boolean;
}

/**
 * Copies the store in `directory` to `copy`, and replaces what is there. Leaves nothing if it fails.
 *
 * @throws StorageError `full`, or the error of the file system
 */
export async function copyStore(directory: string, copy: string, { isRebuilt, isForReading }: CopyOptions): Promise<void> {
  await rm(copy, { recursive: true, force: true });
  const from = await realpath(directory);
  const guards = (await readdir(from)).filter((name) => name.startsWith('guard-'));
  const database = await filesOf(from, 'db');
  const snapshots = await filesOf(from, snapshotsDirectory);
  await checkRoomFor(directory, [...guards, ...database, ...(isForReading ? [] : snapshots)], dirname(copy));
  // Otherwise the error would name the link.
  if (isForReading && database.includes(lockFile)) await access(join(from, lockFile), constants.W_OK);
  const copyFile = (name: string): Promise<void> => copyReadable(join(from, name), join(copy, name));
  try {
    for (const name of ['db', snapshotsDirectory]) await mkdir(join(copy, name), { recursive: true, mode: 0o700 });
    for (const name of guards) await (isForReading ? copyReadable : copyWhole)(join(from, name), join(copy, name));
    for (const name of [...database, ...snapshots]) {
      if (isForReading && (name === lockFile || snapshots.includes(name))) await symlink(join(from, name), join(copy, name));
      else if (!isRebuilt || snapshots.includes(name)) await copyFile(name);
    }
    if (isRebuilt) await rebuild(join(from, 'db'), join(copy, 'db'));
    if (!isForReading) for (const name of ['.', ...(await readdir(copy, { recursive: true }))]) await syncPath(join(copy, name));
  } catch (error) {
    await rm(copy, { recursive: true, force: true });
    throw error;
  }
}

/** For a guard file. With zeros in it, a copy that lacks the last write would pass for one with every record. */
async function copyWhole(from: string, to: string): Promise<void> {
  await writeFile(to, await readWithRetries(from, () => readFile(from)), { mode: 0o600 });
}

export async function copyReadable(from: string, to: string): Promise<void> {
  try {
    await cp(from, to, { dereference: true });
  } catch (error) {
    if (!isUnreadable(error)) throw error;
    await writeFile(to, await readReadable(from), { mode: 0o600 });
  }
}

/** The paths, relative to the store, of the files in one of its directories. */
export async function filesOf(directory: string, part: string): Promise<readonly string[]> {
  const found = await readdir(join(directory, part), { withFileTypes: true }).catch((error: unknown) => {
    if (codeOf(error) === 'ENOENT') return [];
    throw error;
  });
  return found.filter((each) => !each.isDirectory()).map(({ name }) => join(part, name));
}

async function rebuild(from: string, to: string): Promise<void> {
  const changes = await intactChanges(from);
  await using db = await openLevel(to, { createIfMissing: true });
  for (const { key, value } of changes) if (value !== undefined) await db.put(key, value);
}

async function checkRoomFor(directory: string, names: readonly string[], place: string): Promise<void> {
  const sizes = await Promise.all(names.map(async (name) => (await stat(join(directory, name))).size));
  const needed = startBytes + sizes.reduce((sum, size) => sum + size, 0);
  const { bavail, bsize } = await statfs(place);
  if (bavail * bsize >= needed) return;
  const found = `the disk has no space for a copy of ${directory}, which is needed to read or repair it`;
  throw new StorageError('full', `${found}: make ${Math.ceil(needed / 2 ** 20)} MB of room, then run the same command again.`);
}
