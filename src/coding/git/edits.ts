import type { Git } from './git.ts';

/** The mode and the object of a path, such as `100644 e69de29…`. A path that doesn't exist has only zeros. */
export type TreeEntry = string;

export interface FileEdit {
  readonly before: TreeEntry;
  readonly after: TreeEntry;
}

/** The paths in which two trees differ, as git prints them. A renamed file has two edits. */
export type FileEdits = ReadonlyMap<string, FileEdit>;

export const isAbsent = (entry: TreeEntry): boolean => entry.startsWith('000000');
export const isPlainFile = (entry: TreeEntry): boolean => entry.startsWith('100');
export const isSymlink = (entry: TreeEntry): boolean => entry.startsWith('120');
export const objectIdOf = (entry: TreeEntry): string => entry.slice(7);

export async function editsBetween(git: Git, from: string, to: string): Promise<FileEdits> {
  const raw = await git.run(['diff-tree', '-r', '--ignore-submodules=none', from, to]);
  return new Map(
    Array.from(raw.matchAll(/^:(\d+) (\d+) (\w+) (\w+) \w\t(.*)$/gm), ([, oldMode, mode, oldId, id, path = '']) => [
      path,
      { before: `${oldMode} ${oldId}`, after: `${mode} ${id}` },
    ]),
  );
}

/** Returns a tree with some entries replaced. It overwrites the index of `git`. */
export async function treeWith(git: Git, tree: string, entries: readonly (readonly [path: string, entry: TreeEntry])[]): Promise<string> {
  if (entries.length === 0) return tree;
  await git.run(['read-tree', tree]);
  await git.run(['update-index', '--index-info'], entries.map(([path, entry]) => `${entry}\t${path}\n`).join(''));
  // No ref keeps the objects of a setup's edits, so `git gc` may have removed them.
  return await git.run(['write-tree', '--missing-ok']);
}
