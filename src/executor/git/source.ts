import { hash } from 'node:crypto';
import { basename, join } from 'node:path';
import { maxSourceName, type TaskSource } from '../../core/source.ts';
import { isThere } from '../../storage/files.ts';
import { type Git, withoutCredentials } from './git.ts';

/** The folder of the worktrees' records and locks. A worker makes it at its start. */
export const recordsFolderIn = (gitFolder: string): string => join(gitFolder, 'quorate');

/**
 * The repository around the folder of `git`, with its `HEAD`. Undefined if there is no commit.
 *
 * The id covers the first commit and the last part of the name. So it is equal in clones that reach their remote by
 * different URLs, and differs between projects that began as copies of one template.
 */
export async function sourceAt(git: Git): Promise<TaskSource | undefined> {
  const [top, gitFolder = '', commit] = (await git.ask(['rev-parse', '--show-toplevel', '--absolute-git-dir', 'HEAD']))?.split('\n') ?? [];
  if (top === undefined || commit === undefined) return undefined;
  const [remotes = '', firstCommit] = await Promise.all([
    git.ask(['config', '--get-regexp', String.raw`^remote\..*\.url$`]),
    git.run(['rev-list', '--first-parent', '--max-parents=0', commit]),
  ]);
  const url = (/^remote\.origin\.url (.+)/m.exec(remotes) ?? / (.+)/.exec(remotes))?.[1];
  // A linked worktree has the name of its main checkout.
  const name = url === undefined ? basename(/^(.*)\/\.git\/worktrees\/[^/]+$/.exec(gitFolder)?.[1] ?? top) : withoutCredentials(url);
  const lastPart = name
    .replace(/\/*(\.git|\/\.)?\/*$/, '')
    .replace(/.*[/:]/, '')
    .toLowerCase();
  const repository = `${lastPart.replaceAll(/[^\w.-]/g, '-').slice(0, 40)}-${hash('sha256', `${firstCommit} ${lastPart}`).slice(0, 12)}`;
  return { repository, name: name.slice(-maxSourceName) || '/', commit, hadWorkers: await isThere(recordsFolderIn(gitFolder)) };
}
