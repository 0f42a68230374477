import { mkdir } from 'node:fs/promises';
import { basename, join, resolve } from 'node:path';
import { familyIdOf, idInFamily } from '../../contract/coding/repository.ts';
import { maxSourceName, type TaskSource } from '../../core/source.ts';
import { isThere } from '../../storage/files.ts';
import { type Git, withoutCredentials } from './git.ts';

/** The folder of the worktrees' records and locks. A worker makes it at its start. */
export const recordsFolderIn = (gitFolder: string): string => join(gitFolder, 'quorate');

/**
 * Shows submitters that the checkout has a worker. A script may submit in the moment in which it starts the worker, so
 * this comes before the slow parts of the start. Those report any fault.
 */
export async function announceWorker(git: Git): Promise<void> {
  const gitFolder = await git.ask(['rev-parse', '--absolute-git-dir']);
  if (gitFolder !== undefined) await mkdir(recordsFolderIn(gitFolder), { recursive: true, mode: 0o700 }).catch(() => {});
}

/** A relative path is relative to the top of the checkout, and would hide the owner of the remote. */
export const remoteNameOf = (url: string, top: string): string => (/^\.\.?(\/|$)/.test(url) ? resolve(top, url) : withoutCredentials(url));

/**
 * The repository around the folder of `git`, with its `HEAD`. Undefined if there is no commit.
 *
 * The id covers the first commit, and the owner and project in the name. So it is equal in clones that reach their
 * remote by different URLs. It differs between forks, and between projects that began as copies of one template.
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
  const name = url === undefined ? basename(/^(.*)\/\.git\/worktrees\/[^/]+$/.exec(gitFolder)?.[1] ?? top) : remoteNameOf(url, top);
  const repository = idInFamily(familyIdOf(firstCommit, name), name);
  return { repository, name: name.slice(-maxSourceName) || '/', commit, hadWorkers: await isThere(recordsFolderIn(gitFolder)) };
}
