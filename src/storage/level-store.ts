import { link, mkdir, open as openFile, readdir, readFile, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { Level } from 'level';
import { codeOf } from '../core/errors.ts';
import { isUnreadable, readWithRetries, syncPath } from './files.ts';
import { GuardFiles, readGuardFiles } from './guard-files.ts';
import { decodeSlots } from './guard.ts';
import { type Database, LevelEngine, openLevel, snapshotsDirectory } from './level-engine.ts';
import { checkList, checkTables } from './leveldb-files.ts';
import { isLinkOrMount } from './links-and-mounts.ts';
import { type OpenedStore, type OpenOptions, openStore } from './opening.ts';
import { promiseOf } from './routine.ts';
import { Damage, damaged, StorageError } from './storage-error.ts';

/**
 * Opens a data directory: checks every record, restores a last write that only the guard has, and counts the boot.
 * Initialises an empty directory. The caller holds the directory's lock (`lockDirectory`) until `release`, which is
 * called when the store is closed. With `path`, opens the copy that lies there.
 *
 * @throws StorageError
 */
export async function openLevelStore(
  options: OpenOptions & { readonly path?: string },
  release: () => Promise<void> = () => Promise.resolve(),
  open: typeof openStore = openStore,
): Promise<OpenedStore> {
  const { path: directory = options.directory, logger } = options;
  let db: Database | undefined;
  let guard: GuardFiles | undefined;
  try {
    // The node's own directory, so nothing else may lie in it.
    await mkdir(join(directory, snapshotsDirectory), { recursive: true, mode: 0o700 });
    db = await openDatabase(directory);
    guard = await GuardFiles.open(directory);
    await syncPath(directory);
    await syncPath(dirname(directory));
    const opened = await promiseOf(open(new LevelEngine({ directory, db, guard, logger, release }), options));
    await releaseLogs(join(directory, 'db'));
    return opened;
  } catch (error) {
    await guard?.close();
    await db?.close();
    const unreadable = isDiskError(error) ? await unreadableIn(join(directory, 'db')) : undefined;
    throw openingError(options.directory, unreadable ?? error);
  }
}

const databaseFile = /^CURRENT$|^MANIFEST-|\.(log|ldb)$/;

/**
 * The damage, if the disk can't read a file of a closed database. LevelDB's error doesn't say whether a read or a write
 * has failed, and a store is intact after a failed write.
 */
async function unreadableIn(path: string): Promise<Damage | undefined> {
  for (const name of await filesIn(path).catch(() => [])) {
    if (!databaseFile.test(name)) continue;
    const found = await readWithRetries(`the file db/${name}`, () => readFile(join(path, name))).catch((error: unknown) => error);
    if (found instanceof Damage) return found;
  }
  return undefined;
}

/** True if the disk has answered LevelDB with EIO. */
function isDiskError(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  const { code, message } = reasonOf(error);
  return code === 'LEVEL_IO_ERROR' && /Input\/output error|I\/O error/.test(message);
}

/** True if the disk has failed a write with EIO. That says nothing against what it has stored before. */
export function isFailedWrite(error: unknown): boolean {
  if (error instanceof StorageError) return error.code === 'io' && isFailedWrite(error.cause);
  const call = error instanceof Error && 'syscall' in error ? String(error.syscall) : '';
  return isDiskError(error) || (isUnreadable(error) && /write|sync|rename|mkdir|unlink|rmdir/.test(call));
}

async function openDatabase(directory: string): Promise<Database> {
  const path = join(directory, 'db');
  const [newest] = decodeSlots(await readGuardFiles(directory));
  // An empty database is valid only if nothing was ever written. If only CURRENT is missing, LevelDB would create an
  // empty database and delete the tables.
  const files = await filesIn(path);
  const mayBegin = (newest?.sequence ?? 0) <= 1 && !files.some((name) => name.endsWith('.ldb'));
  // LevelDB goes on without a log that it can't open, as if its writes had never been made.
  for (const name of files) if (name.endsWith('.log')) await (await openFile(join(path, name))).close();
  await checkTables(path);
  await checkList(path, files);
  await holdLogs(path, files);
  // LevelDB would let all users read it.
  await mkdir(path, { recursive: true, mode: 0o700 });
  return openLevel(path, { createIfMissing: mayBegin });
}

/** The end of a log's second name. LevelDB ignores such a file, and a rebuild reads it like any log. */
const heldLog = '.held.log';

/**
 * Gives each log a second name until the store has been checked. LevelDB skips what it fails to read of a log, and then
 * deletes the log. So one failed read would destroy intact records. Not all file systems have links.
 */
async function holdLogs(path: string, files: readonly string[]): Promise<void> {
  for (const name of files.filter((each) => /^\d+\.log$/.test(each))) {
    const log = join(path, name);
    // Each start that is refused leaves an empty one.
    if ((await stat(log)).size > 0) await link(log, join(path, name.replace('.log', heldLog))).catch(() => {});
  }
}

async function releaseLogs(path: string): Promise<void> {
  for (const name of await filesIn(path)) if (name.endsWith(heldLog)) await rm(join(path, name));
}

async function filesIn(path: string): Promise<readonly string[]> {
  try {
    return await readdir(path);
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return [];
    throw error;
  }
}

/** LevelDB's messages for missing or unreadable files, for which `level` has no code. */
const isComplaint = /^(Invalid argument|Corruption|NotFound|Not implemented): /;

/** Translates an error at opening into one for the operator. Bugs pass through. */
export function openingError(directory: string, error: unknown): unknown {
  if (error instanceof StorageError || !(error instanceof Error)) return error;
  if (error instanceof Damage) return damaged(directory, error.message, error);
  const { code, message } = reasonOf(error);
  const isDamage = code === 'LEVEL_IO_ERROR' ? message.includes('No such file') : code === 'LEVEL_CORRUPTION' || isComplaint.test(message);
  if (isDamage) return damaged(directory, message, error);
  return code === '' ? error : cannotOpen(directory, error);
}

/** LevelDB's reason is the cause of `level`'s "failed to open". */
function reasonOf(error: Error): { readonly code: string; readonly message: string } {
  const reason = error.cause instanceof Error ? error.cause : error;
  return { code: codeOf(reason), message: reason.message };
}

/** Another process has the database open. */
const isLocked = (error: unknown): error is Error => error instanceof Error && reasonOf(error).code === 'LEVEL_LOCKED';

/** The error for a data directory that can't be opened, although no damage was found. */
function cannotOpen(directory: string, error: unknown): StorageError {
  const { code, message } = error instanceof Error ? reasonOf(error) : { code: '', message: String(error) };
  if (code === 'LEVEL_LOCKED')
    return new StorageError('in_use', `the data directory ${directory} is in use by another process: stop that process first.`, {
      cause: error,
    });
  const advice = 'check that the disk works, has free space and is writable for this user, then run the same command again';
  return new StorageError('io', `the data directory ${directory} can't be opened (${message}): ${advice}.`, { cause: error });
}

/**
 * Locks a data directory against other processes, until the returned function is called. Node has no file locks, so an
 * empty LevelDB provides one. The operating system releases it when the process ends.
 *
 * @throws StorageError `in_use`, or `io` if the disk is full or not writable
 */
export async function lockDirectory(dataDir: string): Promise<() => Promise<void>> {
  const path = join(dataDir, 'lock');
  const lock = await openLock(path).catch(async (error: unknown) => {
    if (isLocked(error)) throw cannotOpen(dataDir, error);
    // It holds no data, so a damaged one is replaced.
    try {
      const parts = (await isLinkOrMount(path)) ? (await filesIn(path)).filter((name) => databaseFile.test(name)) : ['.'];
      for (const name of parts) await rm(join(path, name), { recursive: true, force: true });
      return await openLock(path);
    } catch (again) {
      throw cannotOpen(dataDir, again);
    }
  });
  return () => lock.close();
}

async function openLock(path: string): Promise<Level> {
  const lock = new Level(path);
  await lock.open();
  return lock;
}
