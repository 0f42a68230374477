import { constants, type Stats } from 'node:fs';
import { lchown, lstat, open, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { codeOf } from '../../src/core/errors.ts';
import { isThere } from '../../src/storage/files.ts';
import { CliError, exitCodes } from '../cli/errors.ts';

/** The directory's owner, if that is another user and this runs as root. */
async function otherOwnerOf(dataDir: string): Promise<Stats | undefined> {
  if (process.getuid?.() !== 0) return undefined;
  const owner = await stat(dataDir);
  return owner.uid === 0 ? undefined : owner;
}

/** Whether the owner can read and change a file, or all entries of a directory, without root's help. */
function isOpenTo(owner: Stats, found: Stats): boolean {
  if (found.uid === owner.uid) return true;
  const isSticky = (found.mode & 0o1000) !== 0;
  // `chown USER` leaves a directory in root's group, although the user is not in it.
  const rights = found.gid === owner.gid && owner.gid !== 0 ? found.mode >> 3 : found.mode;
  return !isSticky && (rights & 0o6) === 0o6;
}

/**
 * Root would read, move and replace whatever the owner's links lead to.
 *
 * @throws CliError if one in or below the chosen entries leads to a place that is closed to the owner.
 */
export async function checkLinks(dataDir: string, isChosen: (name: string) => boolean): Promise<void> {
  const owner = await otherOwnerOf(dataDir);
  if (owner === undefined) return;
  const paths = (await readdir(dataDir)).filter(isChosen).map((name) => join(dataDir, name));
  const seen = new Set<string>();
  for (const path of paths) {
    const own = await lstat(path).catch(() => undefined);
    const found = await stat(path).catch(() => undefined);
    if (own?.isSymbolicLink() === true && (found === undefined || !isOpenTo(owner, found)))
      throw new CliError(
        exitCodes.error,
        `${path} is a link to a place that is missing, or does not belong to the owner of ${dataDir}`,
        'check the link, and run this as that user',
      );
    if (found?.isDirectory() !== true || seen.has(identityOf(found))) continue;
    seen.add(identityOf(found));
    for (const name of await readdir(path).catch(() => [])) paths.push(join(path, name));
  }
}

/** Names a file also after it was moved. */
const identityOf = ({ dev, ino }: Stats): string => `${dev}:${ino}`;

/**
 * The entries of others in a linked store that is not the owner's. It may be any directory that the owner shares with
 * them, and the owner can give their files any name.
 */
export async function foreignIn(dataDir: string): Promise<ReadonlySet<string>> {
  const owner = await otherOwnerOf(dataDir);
  const store = join(dataDir, 'store');
  if (owner === undefined || !(await isThere(store))) return new Set();
  if (!(await lstat(store)).isSymbolicLink() || (await stat(store)).uid === owner.uid) return new Set();
  const entries = await Promise.all((await readdir(store)).map((name) => lstat(join(store, name))));
  return new Set(entries.filter(({ uid }) => uid !== owner.uid).map(identityOf));
}

/**
 * If this runs as root, gives new files to the owner of the directory, so that the service can open them. The owner may
 * have put a link to any place there. So only `store` may be one, to a directory that is open to the owner.
 *
 * @param foreign what `foreignIn` found before the new files were written. It stays as it is.
 */
export async function giveToOwner(dataDir: string, foreign: ReadonlySet<string> = new Set()): Promise<void> {
  const owner = await otherOwnerOf(dataDir);
  if (owner === undefined) return;
  await giveContents(dataDir, owner, foreign, true);
  const store = join(dataDir, 'store');
  if ((await isThere(store)) && (await lstat(store)).isSymbolicLink()) await giveContents(store, owner, foreign, true);
}

async function giveContents(path: string, owner: Stats, foreign: ReadonlySet<string>, mayBeLink: boolean): Promise<void> {
  await using directory = await open(path, constants.O_DIRECTORY | (mayBeLink ? 0 : constants.O_NOFOLLOW));
  if (mayBeLink && !isOpenTo(owner, await directory.stat())) return;
  // On Linux this names the open directory, even if the owner puts a link in its place meanwhile.
  const pinned = `/proc/self/fd/${directory.fd}`;
  const base = (await isThere(pinned)) ? pinned : path;
  for (const name of await readdir(base)) await give(join(base, name), owner, foreign);
}

async function give(path: string, owner: Stats, foreign: ReadonlySet<string>): Promise<void> {
  const found = await lstat(path);
  if (foreign.has(identityOf(found))) return;
  try {
    if (found.uid === 0) await lchown(path, owner.uid, owner.gid);
  } catch (error) {
    // Nothing is new there. It may be a file server's directory of snapshots, or a mounted key.
    if (codeOf(error) === 'EROFS') return;
    throw error;
  }
  if (found.isDirectory()) await giveContents(path, owner, foreign, false);
}
