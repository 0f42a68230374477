import { closeSync, constants, fstatSync, openSync, readlinkSync, readSync, realpathSync } from 'node:fs';
import { chmod, lstat, mkdir, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { codeOf } from '../core/errors.ts';

// The worker's one way to the paths that a command could write (docs/security.md lists them). `root` is a folder that
// the worker has made, and that the command can't replace. Below it no link is followed, and no pipe or device is read.

/**
 * Opens a plain file for reading. The command may still be running, so it is the open file that is examined.
 *
 * @throws Error if it is missing, is no plain file, or lies behind a link.
 */
export function openUntrusted(root: string, path: string): number {
  const whole = join(realpathSync(root), path);
  const linked = (): Error => new Error(`${path} is a symbolic link, or lies behind one`);
  let file: number;
  try {
    file = openSync(whole, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK | constants.O_NOCTTY);
  } catch (error) {
    throw codeOf(error) === 'ELOOP' ? linked() : error;
  }
  try {
    // `O_NOFOLLOW` covers only the last name.
    if (/(^|\/)\.\.(\/|$)/.test(path) || (path.includes('/') && placeOf(file, whole) !== whole)) throw linked();
    if (!fstatSync(file).isFile()) throw new Error(`${path} is not a plain file`);
    return file;
  } catch (error) {
    closeSync(file);
    throw error;
  }
}

const placeOf = (file: number, path: string): string =>
  process.platform === 'linux' ? readlinkSync(`/proc/self/fd/${file}`) : realpathSync(path);

/** The bytes of a plain file. @throws as `openUntrusted` does, and an Error if the file is over the limit. */
export function readUntrusted(root: string, path: string, maxBytes: number): Buffer {
  const file = openUntrusted(root, path);
  try {
    const { size } = fstatSync(file);
    if (size > maxBytes) throw new Error(`it must be a file of at most ${maxBytes} bytes`);
    const bytes = Buffer.alloc(size);
    return bytes.subarray(0, readSync(file, bytes));
  } finally {
    closeSync(file);
  }
}

/** Whether a path is a folder, and no link to one. */
export const isPlainFolder = (path: string | Buffer): Promise<boolean> =>
  lstat(path).then(
    (found) => found.isDirectory(),
    () => false,
  );

/** Creates a folder with its parents, in place of any link or file on the way. No command may be running. */
export async function makePlainFolder(root: string, path: string): Promise<string> {
  let folder = root;
  for (const name of path.split('/').filter((each) => each !== '')) {
    folder = join(folder, name);
    if (await isPlainFolder(folder)) continue;
    await rm(folder, { force: true });
    await mkdir(folder);
  }
  return folder;
}

/** Like `rm -rf`, but also for the read-only folders that builds leave, such as Go's cache of modules. */
export async function removeFolder(folder: string): Promise<void> {
  if (await isPlainFolder(folder))
    await makeWritable(Buffer.from(folder)).catch((error: unknown) => {
      if (codeOf(error) !== 'ENOENT') throw error;
    });
  await rm(folder, { recursive: true, force: true });
}

/**
 * Files keep their modes, because they may be hard links into a store of packages. Names stay bytes: as text, the name
 * of a folder that is not UTF-8 could become that of a link beside it.
 */
async function makeWritable(folder: Buffer): Promise<void> {
  // A container may have left a folder of another user, which can still go if it is empty.
  await chmod(folder, 0o700).catch(() => {});
  for (const entry of await readdir(folder, { withFileTypes: true, encoding: 'buffer' }))
    if (entry.isDirectory()) await makeWritable(Buffer.concat([folder, Buffer.from('/'), entry.name]));
}
