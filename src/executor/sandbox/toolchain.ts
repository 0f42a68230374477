import { existsSync, readdirSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, isAbsolute, join, resolve } from 'node:path';
import { isBelow } from '../git/file-system.ts';

/** The parts of an installation beside its `bin`. Not all of it: `~/.cargo` and `~/.local` also hold credentials. */
const parts = ['bin', 'lib', 'lib64', 'libexec', 'include', 'versions', 'version', 'installs', 'pyenv.d', 'rbenv.d', 'pyvenv.cfg'];

/** The paths within the hidden folders that the programs on a PATH need. */
export function toolchainOf(searchPath: string, hidden: readonly string[]): string[] {
  const coversHidden = (path: string): boolean => hidden.some((folder) => isBelow(path, folder));
  const installationOf = (bin: string): string[] =>
    ['bin', 'shims'].includes(basename(bin)) && !coversHidden(dirname(bin)) ? parts.map((name) => join(dirname(bin), name)) : [];
  const needsOf = (program: string): string[] => {
    const modules = /^.*?\/node_modules(?=\/)/.exec(program)?.[0];
    if (modules !== undefined) return [modules];
    // A package of `npm link`.
    const linked = ['package.json', 'dist', 'node_modules'].map((name) => join(program, '../..', name));
    const installation = installationOf(dirname(program));
    return [program, ...installation, ...(installation.length > 0 && linked.every((path) => existsSync(path)) ? linked : [])];
  };
  const folders = searchPath.split(':').filter((folder) => isAbsolute(folder) && existsSync(folder));
  const paths = folders.flatMap((folder) => [
    resolve(folder),
    ...installationOf(folder),
    ...installationOf(realpathSync(folder)),
    ...linkTargetsIn(folder).flatMap(needsOf),
  ]);
  const wanted = [...new Set(paths)].filter(
    (path) => existsSync(path) && !coversHidden(realpathSync(path)) && hidden.some((folder) => isBelow(folder, path)),
  );
  return wanted.filter((path) => !wanted.some((other) => other !== path && isBelow(other, path)));
}

function linkTargetsIn(folder: string): string[] {
  try {
    const links = readdirSync(folder, { withFileTypes: true }).flatMap((entry) => (entry.isSymbolicLink() ? join(folder, entry.name) : []));
    return links.flatMap((link) => (existsSync(link) && statSync(link).isFile() ? realpathSync(link) : []));
  } catch {
    // The user can't run its programs either.
    return [];
  }
}
