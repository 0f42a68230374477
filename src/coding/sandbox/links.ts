import { lstatSync, readdirSync, readlinkSync, realpathSync } from 'node:fs';
import { symlink } from 'node:fs/promises';
import { basename, dirname, isAbsolute, join } from 'node:path';
import { makePlainFolder, removeFolder } from '../../process/untrusted-files.ts';
import type { PathRule } from './policy.ts';

/** The kernel's limit for one path. */
const maxLinks = 40;

/** Undefined if the path leads nowhere. */
export function realPathOf(path: string): string | undefined {
  try {
    return realpathSync(path);
  } catch {
    return undefined;
  }
}

/** The rules that repeat each symbolic link on the way of a path, so that the path works in a sandbox too. */
export function linksOn(path: string): PathRule[] {
  if (realPathOf(path) === undefined) return [];
  const links: PathRule[] = [];
  const names = path.split('/');
  let folder = '/';
  for (let name = names.shift(); name !== undefined && links.length < maxLinks; name = names.shift()) {
    const next = join(folder, name);
    if (lstatSync(next, { throwIfNoEntry: false })?.isSymbolicLink() !== true) {
      folder = next;
      continue;
    }
    const target = readlinkSync(next);
    links.push({ path: next, access: 'link', from: target });
    names.unshift(...target.split('/'));
    if (isAbsolute(target)) folder = '/';
  }
  return links;
}

/** The symbolic links within a folder, at any depth, but not those of packages and repositories. */
export function linksBelow(folder: string): string[] {
  try {
    return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
      const path = join(folder, entry.name);
      if (entry.isSymbolicLink()) return path;
      return entry.isDirectory() && !['node_modules', '.git', '.venv'].includes(entry.name) ? linksBelow(path) : [];
    });
  } catch {
    // It is a file, or the user can't read it either.
    return [];
  }
}

/** Puts a link at a path below a folder that commands can write. No command may be running. */
export async function placeLink(root: string, path: string, target: string): Promise<void> {
  const link = join(await makePlainFolder(root, dirname(path)), basename(path));
  await removeFolder(link);
  await symlink(target, link);
}
