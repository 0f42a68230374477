import { type Dirent, lstatSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { linksOn, realPathOf } from './links.ts';
import type { PathRule } from './policy.ts';

// On Linux a sandbox begins empty, and gets the folders in which the system keeps its programs. A list of folders to
// hide would miss `/srv`, `/data` or `/var/www`, and a read-only mount closes no socket.

const programFolders = [
  ...'/usr /bin /sbin /lib /lib32 /lib64 /libx32 /etc /sys /nix/store /gnu/store'.split(' '),
  // Distributions keep these parts of their packages outside `/usr`.
  ...['ca-certificates', 'dpkg', 'gems', 'ghc', 'texmf'].map((name) => `/var/lib/${name}`),
];

/** Places within those folders in which people keep their own projects and data. */
const dataFolders = ['/usr/src', '/usr/local/src', '/usr/local/var', '/usr/home', '/usr/share/nginx'];

/** Programs need the settings in these folders, but services keep their secrets there too. */
const settingsFolders = ['/etc', '/usr/local/etc'];

const realPathsOf = (paths: readonly string[]): string[] => paths.flatMap((path) => realPathOf(path) ?? []);

/** The rules that hide all but the system's programs and their public settings. */
export function systemRules(): PathRule[] {
  return [
    { path: '/', access: 'hidden' },
    ...realPathsOf(programFolders).map((path): PathRule => ({ path, access: 'read' })),
    ...programFolders.flatMap(linksOn),
    ...realPathsOf(dataFolders).map((path): PathRule => ({ path, access: 'hidden' })),
    ...realPathsOf(settingsFolders).flatMap(secretsBelow),
  ];
}

/** Hides sockets, pipes, files of variables, and all that other users of the machine may not read. */
function secretsBelow(folder: string): PathRule[] {
  return entriesOf(folder).flatMap((entry): PathRule[] => {
    const path = join(folder, entry.name);
    const stats = lstatSync(path, { throwIfNoEntry: false });
    if (stats === undefined || stats.isSymbolicLink()) return [];
    if (stats.isDirectory()) return (stats.mode & 0o001) === 0 ? [{ path, access: 'hidden' }] : secretsBelow(path);
    const isPublic = stats.isFile() && (stats.mode & 0o004) !== 0 && !/^\.env\b|\.env$|^environment$/.test(entry.name);
    return isPublic ? [] : [{ path, access: 'hidden-file' }];
  });
}

function entriesOf(folder: string): Dirent[] {
  try {
    return readdirSync(folder, { withFileTypes: true });
  } catch {
    // The user's commands can't list it either.
    return [];
  }
}
