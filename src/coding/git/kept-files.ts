import { lstat, mkdir, readdir, rename } from 'node:fs/promises';
import { hostname } from 'node:os';
import { basename, dirname, join, relative } from 'node:path';
import { removeFolder } from '../../process/untrusted-files.ts';
import { isThere } from '../../storage/files.ts';
import type { Repository } from './repository.ts';

// A commit lacks the files that git ignores, and a worktree goes when its task succeeds. Such a file may be the very
// thing that was asked for, such as `dist/report.html`. So these files move to a folder that stays on this machine.

/** The field `kept` of a change's result. */
export interface KeptFiles {
  readonly machine: string;
  readonly folder: string;
  /** The first of their paths below the folder. */
  readonly files: readonly string[];
}

const maxNamed = 100;

/** A package manager or a compiler makes these folders again, and they may have gigabytes. */
const cacheNames: ReadonlySet<string> = new Set(['node_modules', '__pycache__']);
const cacheMarks: ReadonlySet<string> = new Set(['CACHEDIR.TAG', 'pyvenv.cfg']);

/** No worktree has this name, because the slug of a task ends with a digit. */
const topFolderOf = ({ workFolder }: Repository): string => join(workFolder, 'kept');

export const keptFolderOf = (repository: Repository, slug: string, fence: number): string =>
  join(topFolderOf(repository), `${slug}-${fence}`);

export const keptIn = (folder: string, files: readonly string[]): KeptFiles => ({
  machine: hostname(),
  folder,
  files: files.toSorted().slice(0, maxNamed),
});

/** The files at or below these paths of a folder that have changed after a time. It follows no link. */
export async function* filesWrittenAfter(timeMs: number, folder: string, paths: readonly string[]): AsyncGenerator<string> {
  for (const given of paths) {
    const path = given.replace(/\/$/, '');
    const stats = await lstat(join(folder, path));
    if (stats.isFile() && stats.ctimeMs > timeMs) yield path;
    if (!stats.isDirectory() || cacheNames.has(basename(path))) continue;
    const names = await readdir(join(folder, path));
    if (names.some((name) => cacheMarks.has(name))) continue;
    yield* filesWrittenAfter(
      timeMs,
      folder,
      names.map((name) => join(path, name)),
    );
  }
}

/** Moves files of a worktree to `folder`, which may have others from a run that has crashed. */
export async function keepIgnored(worktree: string, paths: readonly string[], folder: string): Promise<KeptFiles | undefined> {
  for (const path of paths) {
    await mkdir(dirname(join(folder, path)), { recursive: true, mode: 0o700 });
    await rename(join(worktree, path), join(folder, path));
  }
  if (!(await isThere(folder))) return undefined;
  const entries = await readdir(folder, { recursive: true, withFileTypes: true });
  const files = entries.filter((entry) => entry.isFile()).map(({ parentPath, name }) => relative(folder, join(parentPath, name)));
  return keptIn(folder, files);
}

export async function removeKeptBefore(repository: Repository, timeMs: number): Promise<void> {
  const top = topFolderOf(repository);
  if (!(await isThere(top))) return;
  for (const name of await readdir(top)) if ((await lstat(join(top, name))).mtimeMs < timeMs) await removeFolder(join(top, name));
}
