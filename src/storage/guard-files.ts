import { constants, fdatasync, fstatSync, writev } from 'node:fs';
import { open, readFile, type FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { codeOf } from '../core/errors.ts';
import type { SlotNumber } from './engine.ts';
import { isUnreadable } from './files.ts';
import type { Done } from './store.ts';

/**
 * On Linux, each write to a file opened so is synced before it is done, like by `fdatasync`, but in one step. Other
 * systems may leave it in the cache of the disk.
 */
const syncedWrites = process.platform === 'linux' ? constants.O_DSYNC : 0;
const slotFlags = constants.O_RDWR | constants.O_CREAT | syncedWrites;

const slotPath = (directory: string, slot: SlotNumber): string => join(directory, `guard-${slot}`);

/** The guard's two slots as files. */
export class GuardFiles {
  readonly #handles: readonly [FileHandle, FileHandle];
  readonly #toWipe = new Set<SlotNumber>();

  private constructor(handles: readonly [FileHandle, FileHandle]) {
    this.#handles = handles;
  }

  static async open(directory: string): Promise<GuardFiles> {
    const first = await open(slotPath(directory, 0), slotFlags, 0o600);
    try {
      return new GuardFiles([first, await open(slotPath(directory, 1), slotFlags, 0o600)]);
    } catch (error) {
      await first.close();
      throw error;
    }
  }

  /** Overwrites a slot in place. Once it has grown to the largest write, a sync writes data only, no metadata. */
  write(slot: SlotNumber, given: readonly Uint8Array[], done: Done): void {
    const { fd } = this.#handles[slot];
    const tail = this.#toWipe.delete(slot) ? given.reduce((left, part) => left - part.length, fstatSync(fd).size) : 0;
    const parts = tail > 0 ? [...given, new Uint8Array(tail)] : given;
    writev(fd, parts, 0, (error, bytesWritten) => {
      if (error !== null) return done(error);
      const bytes = parts.reduce((sum, part) => sum + part.length, 0);
      if (bytesWritten !== bytes) return done(new Error(`only ${bytesWritten} of ${bytes} bytes were written`));
      if (syncedWrites === 0) fdatasync(fd, (failure) => done(failure ?? undefined));
      else done(undefined);
    });
  }

  /** Makes the next write of each slot also overwrite the remains of longer ones. */
  wipeTails(): void {
    this.#toWipe.add(0).add(1);
  }

  /** Makes durable what a killed process left in the page cache. */
  async sync(): Promise<void> {
    await Promise.all(this.#handles.map((handle) => handle.datasync()));
  }

  async close(): Promise<void> {
    await Promise.all(this.#handles.map((handle) => handle.close()));
  }
}

/**
 * Reads both files; undefined for one that is missing or unreadable. An unreadable one counts as torn: the other copy
 * of the write decides. The next write over it lets the disk replace the sector.
 */
export async function readGuardFiles(
  directory: string,
  read: (path: string) => Promise<Uint8Array> = readFile,
): Promise<readonly [Uint8Array | undefined, Uint8Array | undefined]> {
  return Promise.all([readSlot(slotPath(directory, 0), read), readSlot(slotPath(directory, 1), read)]);
}

async function readSlot(path: string, read: (path: string) => Promise<Uint8Array>): Promise<Uint8Array | undefined> {
  try {
    return await read(path);
  } catch (error) {
    if (isUnreadable(error) || codeOf(error) === 'ENOENT') return undefined;
    throw error;
  }
}
