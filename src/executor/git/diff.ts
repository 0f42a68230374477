import type { Change } from '../../contract/change.ts';
import { fileBounds } from '../../state/bounds.ts';
import type { Git } from './git.ts';
import { readablePath } from './quoted-path.ts';

// `diff-tree` ignores the user's settings for colours, prefixes and drivers, any of which would break `git apply`.

export async function sizeOf(git: Git, from: string, to: string): Promise<Pick<Change, 'files' | 'added' | 'removed'>> {
  const line = await git.run(['diff-tree', '-r', '-M', '--shortstat', from, to]);
  const count = (word: string): number => Number(new RegExp(`(\\d+) ${word}`).exec(line)?.[1] ?? 0);
  return { files: count('file'), added: count('insertion'), removed: count('deletion') };
}

/** Undefined if it is too large to attach. */
export async function patchOf(git: Git, from: string, to: string, ...filter: string[]): Promise<Uint8Array | undefined> {
  const { bytes, droppedBytes } = await git.printed(['diff-tree', '-r', '-M', '--patch', '--binary', from, to, ...filter]);
  return droppedBytes > 0 || bytes.length > fileBounds.bytes ? undefined : bytes;
}

/** The paths that differ. A renamed file has both. `filter` has further flags, or `--` and pathspecs. */
export const changedPaths = (git: Git, from: string, to: string, ...filter: string[]): Promise<string[]> =>
  git.lines(['diff-tree', '-r', '--name-only', from, to, ...filter]);

/** Reads globs as `.gitignore` does: one without a slash matches at any depth, and a folder stands for its files. */
export const pathspecsOf = (globs: readonly string[]): string[] =>
  globs.flatMap((given) => {
    const glob = given.replace(/\/+$/, '');
    const rooted = glob.includes('/') ? glob.replace(/^\.?\//, '') : `**/${glob}`;
    return [`:(glob)${rooted}`, `:(glob)${rooted}/**`];
  });

const maxNamed = 10;

export const someOf = (paths: readonly string[]): string =>
  `${paths.slice(0, maxNamed).map(readablePath).join(', ')}${paths.length > maxNamed ? ` and ${paths.length - maxNamed} more` : ''}`;
