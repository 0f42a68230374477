import { mkdir, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import type { Environment } from '../../core/environment.ts';
import { readIfThere } from '../../storage/files.ts';
import type { Repository } from '../git/repository.ts';
import { SharedHistory } from './shared-history.ts';

/** The parts of a repository that git needs in a sandbox. Its `config` stays hidden: it may hold a password. */
export interface GitShare {
  /** The folder that all worktrees of the repository share. */
  readonly folder: string;
  /** Enough for `git status`, `diff` and `log`. They include the stash, so on Linux only the worker's git gets them. */
  readonly readable: readonly string[];
  /** The objects that commands get on Linux. */
  readonly history: SharedHistory;
  /** The lines of a `config` that name the repository's hash function. */
  readonly objectFormat: string;
  /** A file that stands in for `config`, with only the formats of objects and refs. */
  readonly formatFile: string;
  /** The stores to which a save adds files. */
  readonly stores: readonly string[];
  /** The user's own list of files to ignore. */
  readonly excludesFile: string;
  /** The settings by which git finds those two. */
  readonly settings: readonly string[];
}

const readableParts = ['HEAD', 'objects', 'refs', 'reftable', 'packed-refs', 'shallow', 'info', 'worktrees'];

export async function gitShareOf(repository: Repository, env: Environment): Promise<GitShare> {
  const { git, root, recordsFolder } = repository;
  const folder = resolve(root, await git.run(['rev-parse', '--git-common-dir']));
  const setting = (name: string): Promise<string | undefined> => git.ask(['config', '--type=path', '--get', name]);
  const objects = join(folder, 'objects');
  const alternates = ((await readIfThere(join(objects, 'info/alternates'))) ?? '').match(/^[^#\n].*/gm) ?? [];
  const usualExcludes = join(env['XDG_CONFIG_HOME'] || join(env['HOME'] ?? '/', '.config'), 'git/ignore');
  const excludesFile = resolve(root, (await setting('core.excludesFile')) ?? usualExcludes);
  const largeFiles = resolve(folder, (await setting('lfs.storage')) ?? 'lfs');
  if ((await setting('filter.lfs.clean')) !== undefined) await mkdir(largeFiles, { recursive: true });
  const extension = async (name: string, usual: string): Promise<string> => {
    const value = (await git.ask(['config', '--local', '--get', `extensions.${name}`])) ?? usual;
    return value === usual ? '' : `[core]\nrepositoryFormatVersion = 1\n[extensions]\n${name} = ${value}\n`;
  };
  const objectFormat = await extension('objectFormat', 'sha1');
  const formatFile = join(recordsFolder, '.format');
  const formats = `${objectFormat}${await extension('refStorage', 'files')}`;
  if (formats !== ((await readIfThere(formatFile)) ?? '')) await writeFile(formatFile, formats);
  return {
    folder,
    objectFormat,
    formatFile,
    readable: [...readableParts.map((name) => join(folder, name)), ...alternates.map((path) => resolve(objects, path))],
    history: new SharedHistory(repository, folder),
    stores: [objects, largeFiles],
    excludesFile,
    settings: [`core.excludesFile=${excludesFile}`, `lfs.storage=${largeFiles}`],
  };
}
