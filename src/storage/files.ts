import { constants } from 'node:fs';
import { access, type FileHandle, mkdir, open, readFile, rename, rm, stat, statfs } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { callbackify } from 'node:util';
import { emptyBytes } from '../core/bytes.ts';
import { codeOf } from '../core/errors.ts';
import type { AppendOptions } from './engine.ts';
import { targetOf } from './links-and-mounts.ts';
import type { SmallFiles } from './start-files.ts';
import { Damage, StorageError } from './storage-error.ts';

/**
 * Writes a small file atomically and replaces an older one. The file and its name are on stable storage when this
 * resolves. A plain `writeFile` leaves a file of 0 bytes if the power fails within the next 30 s.
 *
 * A symbolic link stays, and its target is replaced. A file that is a mount point can only be overwritten in place,
 * which is not atomic.
 */
export async function writeDurably(name: string, data: string | Uint8Array, mode = 0o600): Promise<void> {
  const path = await targetOf(name);
  const fresh = `${path}.new`;
  // Left by a crash, perhaps with another mode.
  await rm(fresh, { force: true });
  const file = await open(fresh, 'wx', mode);
  try {
    try {
      if (path !== name) await keepOwner(file, path);
      await file.writeFile(data);
      await file.sync();
    } finally {
      await file.close();
    }
    await rename(fresh, path);
  } catch (error) {
    // The disk may be full, and this may be most of the reserve.
    await rm(fresh, { force: true });
    if (codeOf(error) !== 'EBUSY') throw error;
    await withFile(path, 'r+', async (mounted) => {
      await mounted.writeFile(data);
      await mounted.truncate(Buffer.byteLength(data));
      await mounted.sync();
    });
  }
  await syncPath(dirname(path));
}

/** Root gives the files within a data directory back to its owner, but not those behind its links. */
async function keepOwner(file: FileHandle, path: string): Promise<void> {
  if (process.getuid?.() !== 0) return;
  const { uid, gid } = await stat(path).catch(() => stat(dirname(path)));
  await file.chown(uid, gid);
}

/** The text of a file; undefined if there is none. Names the file in an error of the disk, which Node doesn't. */
export const readIfThere = (path: string): Promise<string | undefined> =>
  readFile(path, 'utf8').catch((error: unknown) => {
    if (codeOf(error) === 'ENOENT') return undefined;
    if (!isUnreadable(error)) throw error;
    throw new StorageError('io', `the disk can't read ${path} (EIO): check the disk, then run the same command again.`, { cause: error });
  });

/** The small files in a data directory. */
export const filesIn = (dataDir: string): SmallFiles => ({
  read: (name, done) => callbackify(readIfThere)(join(dataDir, name), (error, text) => done(error ?? undefined, text)),
  write: (name, text, done) => callbackify(() => writeDurably(join(dataDir, name), text))((error) => done(error ?? undefined)),
  pathOf: (name) => join(dataDir, name),
});

/** A small file that is written durably in the background. If several contents wait, only the latest is written. */
export class LatestFile {
  readonly #path: string;
  readonly #onError: (error: unknown) => void;
  #next: (() => string) | undefined;
  /** Resolves when the file is up to date, or its write has failed. */
  written = Promise.resolve();

  constructor(path: string, onError: (error: unknown) => void) {
    this.#path = path;
    this.#onError = onError;
  }

  write(content: () => string): void {
    if (this.#next === undefined) this.written = this.written.then(() => this.#writeNext()).catch(this.#onError);
    this.#next = content;
  }

  async #writeNext(): Promise<void> {
    const content = this.#next;
    this.#next = undefined;
    if (content !== undefined) await writeDurably(this.#path, content());
  }
}

/** Makes a file durable, or the names in a directory. */
export const syncPath = (path: string): Promise<void> => withFile(path, 'r', (file) => file.sync());

/** Space for the log while a file that didn't fit is deleted. */
const logBytes = 16 * 1024 * 1024;

/**
 * Appends to a file, and creates it if needed. With `sync` the file and its name are on stable storage afterwards. With
 * `canWait` it fails with ENOSPC if it would take space that the log needs, unless the file is smaller than the free
 * space.
 */
export async function appendFile(path: string, parts: readonly Uint8Array[], { sync, canWait = false }: AppendOptions): Promise<void> {
  await restoreDirectory(dirname(path));
  await withFile(path, 'a', async (file) => {
    if (canWait) {
      const { bavail, bsize } = await statfs(path);
      const size = parts.reduce((sum, part) => sum + part.length, (await file.stat()).size);
      if (bavail * bsize < Math.min(size, logBytes))
        throw Object.assign(new Error('the log needs the rest of the disk'), { code: 'ENOSPC' });
    }
    // `writev` would write what fits on a full disk, and not say that it is full.
    for (const part of parts) await file.writeFile(part);
    if (sync) await file.datasync();
  });
  if (sync) await syncPath(dirname(path));
}

/** Makes a lost directory again: the next snapshot may be the only way to save the state. */
const restoreDirectory = (path: string): Promise<void> =>
  mkdir(path, { mode: 0o700 }).then(
    () => syncPath(dirname(path)),
    // Mostly it exists. The write reports any other error.
    () => {},
  );

/** Reads `length` bytes from `offset` on; fewer at the end of the file, none if it doesn't exist. */
export function readPart(path: string, offset: number, length: number): Promise<Uint8Array> {
  return readSnapshot(() =>
    withFile(path, 'r', async (file) => {
      const { buffer, bytesRead } = await file.read(new Uint8Array(length), 0, length, offset);
      return buffer.subarray(0, bytesRead);
    }),
  );
}

/** Like `readPart`, but from the disk and not from the system's cache. */
export const readPartAtRest = (path: string, offset: number, length: number): Promise<Uint8Array> =>
  readSnapshot(() => readPastCache(path, offset, length));

async function readSnapshot(read: () => Promise<Uint8Array>): Promise<Uint8Array> {
  try {
    return await readWithRetries('the current snapshot', read);
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return emptyBytes;
    throw error;
  }
}

/** Direct reads begin and end at multiples of this, in the file and in memory. */
const sectorBytes = 4096;
/** Node aligns memory to this. */
const memoryStep = 16;

/**
 * Reads `length` bytes from `offset` on, from the disk and not from the system's cache, which hides damage. Reads from
 * the cache where the system, or a file system in memory, offers nothing else.
 */
export async function readPastCache(path: string, offset = 0, length = Infinity): Promise<Uint8Array> {
  const read = (flags: string | number): Promise<Uint8Array> => withFile(path, flags, (file) => readAligned(file, offset, length));
  try {
    return await read(constants.O_RDONLY | (constants.O_DIRECT ?? 0));
  } catch (error) {
    if (codeOf(error) !== 'EINVAL') throw error;
    return read('r');
  }
}

/** Writes to the disk again what the system's cache has of a file. */
export const writeAgain = (path: string): Promise<void> =>
  withFile(path, 'r+', async (file) => {
    const bytes = await file.readFile();
    await file.write(bytes, 0, bytes.length, 0);
    await file.datasync();
  });

async function readAligned(file: FileHandle, offset: number, length: number): Promise<Uint8Array> {
  // Only what was written before the read: at the end of a growing file the disk may have less than the cache.
  const { size } = await file.stat();
  const from = offset - (offset % sectorBytes);
  const end = Math.max(from, Math.min(size, offset + length));
  const room = Math.ceil((end - from) / sectorBytes) * sectorBytes;
  const buffer = new Uint8Array(room + sectorBytes);
  // JavaScript doesn't know where the buffer lies in memory. A large one mostly begins one step after a boundary.
  for (let shift = sectorBytes - memoryStep; ; shift -= memoryStep) {
    try {
      const { bytesRead } = await file.read(buffer, shift, room, from);
      return buffer.subarray(shift + offset - from, shift + Math.min(bytesRead, end - from));
    } catch (error) {
      if (codeOf(error) !== 'EINVAL' || shift === 0) throw error;
    }
  }
}

async function withFile<T>(path: string, flags: string | number, use: (file: FileHandle) => Promise<T>): Promise<T> {
  await using file = await open(path, flags, 0o600);
  return await use(file);
}

/** Pauses between attempts to read the same bytes. */
const pausesMs = [50, 200, 1000];

/**
 * Retries a read that fails with an I/O error, which may be a short fault of a network volume. If it stays unreadable,
 * throws Damage.
 */
export async function readWithRetries<T>(what: string, read: () => Promise<T>): Promise<T> {
  for (const pauseMs of pausesMs) {
    try {
      return await read();
    } catch (error) {
      if (!isUnreadable(error)) throw error;
      await setTimeout(pauseMs);
    }
  }
  return read().catch((error: unknown) => {
    throw isUnreadable(error) ? new Damage(`${what} can't be read`) : error;
  });
}

/**
 * Reads a file of a store that may be damaged. Sectors that stay unreadable become zeros, which checksums reveal like
 * any other damage. So a bad sector costs only its own records.
 */
export async function readReadable(path: string): Promise<Buffer> {
  try {
    return await readWithRetries(path, () => readFile(path));
  } catch (error) {
    if (!(error instanceof Damage)) throw error;
    return withFile(path, 'r', async (file) => readSectors((await file.stat()).size, (into, at) => file.read(into, 0, into.length, at)));
  }
}

/** Reads `size` bytes sector by sector, and leaves zeros for each unreadable one. */
export async function readSectors(size: number, read: (into: Uint8Array, offset: number) => Promise<unknown>): Promise<Buffer> {
  const bytes = Buffer.alloc(size);
  for (let at = 0; at < size; at += sectorBytes) {
    await read(bytes.subarray(at, at + sectorBytes), at).catch((error: unknown) => {
      if (!isUnreadable(error)) throw error;
    });
  }
  return bytes;
}

export const isUnreadable = (error: unknown): boolean => codeOf(error) === 'EIO';

export const isThere = (path: string): Promise<boolean> =>
  access(path).then(
    () => true,
    () => false,
  );
