import { readdir } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { readIfThere } from '../../storage/files.ts';
import type { Repository } from './repository.ts';

/**
 * The folder with a worktree's own index and `HEAD`. It is looked up in the repository, because a command may have
 * replaced the worktree's `.git`, and git would obey the settings of any folder that this names.
 */
export async function ownGitFolderOf({ git, root }: Pick<Repository, 'git' | 'root'>, folder: string): Promise<string | undefined> {
  const all = resolve(root, await git.run(['rev-parse', '--git-path', 'worktrees']));
  for (const name of await readdir(all).catch((): string[] => [])) {
    const back = await readIfThere(join(all, name, 'gitdir')).catch(() => undefined);
    if (back !== undefined && resolve(all, name, back.trimEnd()) === join(folder, '.git')) return join(all, name);
  }
  return undefined;
}
