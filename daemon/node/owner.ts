import { constants, type Stats } from 'node:fs';
import { lchown, lstat, open, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { codeOf } from '../../src/core/errors.ts';
import { isThere } from '../cli/files.ts';

/**
 * If this runs as root, gives new files to the owner of the directory, so that the service can open them. The owner may
 * have put a link to any place there. So only `store` may be one, to a directory that the owner has already.
 */
export async function giveToOwner(dataDir: string): Promise<void> {
  if (process.getuid?.() !== 0) return;
  const owner = await stat(dataDir);
  if (owner.uid === 0) return;
  await giveContents(dataDir, owner, true);
  const store = join(dataDir, 'store');
  if ((await isThere(store)) && (await lstat(store)).isSymbolicLink()) await giveContents(store, owner, true);
}

async function giveContents(path: string, owner: Stats, mayBeLink: boolean): Promise<void> {
  const directory = await open(path, constants.O_DIRECTORY | (mayBeLink ? 0 : constants.O_NOFOLLOW));
  try {
    if (mayBeLink && (await directory.stat()).uid !== owner.uid) return;
    // On Linux this names the open directory, even if the owner puts a link in its place meanwhile.
    const pinned = `/proc/self/fd/${directory.fd}`;
    const base = (await isThere(pinned)) ? pinned : path;
    for (const name of await readdir(base)) await give(join(base, name), owner);
  } finally {
    await directory.close();
  }
}

async function give(path: string, owner: Stats): Promise<void> {
  const found = await lstat(path);
  try {
    if (found.uid === 0) await lchown(path, owner.uid, owner.gid);
  } catch (error) {
    // Nothing is new there. It may be a file server's directory of snapshots, or a mounted key.
    if (codeOf(error) === 'EROFS') return;
    throw error;
  }
  if (found.isDirectory()) await giveContents(path, owner, false);
}
