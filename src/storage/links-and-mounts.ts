// An operator may put any file or directory of a node elsewhere, by a symbolic link or a mount. It stays there: a node
// replaces its contents, and never its name.

import { lstat, readFile, readlink, realpath, stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { codeOf } from '../core/errors.ts';

/** As many as Linux follows. */
const maxLinks = 40;

const entryAt = (path: string) => lstat(path).catch((error: unknown) => (codeOf(error) === 'ENOENT' ? undefined : Promise.reject(error)));

/**
 * True for a symbolic link or the mount point of a directory. Two volumes of a container may be on one device, so this
 * also reads Linux's list of mounts.
 */
export async function isLinkOrMount(path: string): Promise<boolean> {
  const entry = await entryAt(path);
  if (entry?.isDirectory() !== true) return entry?.isSymbolicLink() === true;
  if (entry.dev !== (await stat(dirname(path))).dev) return true;
  const listed = (await realpath(path)).replaceAll(/[ \t\n\\]/g, (char) => `\\${char.charCodeAt(0).toString(8).padStart(3, '0')}`);
  const mounts = await readFile('/proc/self/mountinfo', 'utf8').catch(() => '');
  return mounts.split('\n').some((line) => line.split(' ')[4] === listed);
}

/**
 * The end of the symbolic links that begin at `path`. It need not exist.
 *
 * @throws Error if another user's link would lead root to write where that user can't.
 */
export async function targetOf(path: string): Promise<string> {
  let target = path;
  for (let links = 0; links < maxLinks; links++) {
    const link = await entryAt(target);
    if (link?.isSymbolicLink() !== true) return target;
    target = resolve(await realpath(dirname(target)), await readlink(target));
    if (process.getuid?.() === 0 && link.uid !== 0 && link.uid !== (await stat(dirname(target))).uid)
      throw new Error(`${path} is a link into a directory that does not belong to its owner; check the link, and run this as that user`);
  }
  throw new Error(`the symbolic links at ${path} form a circle`);
}
