import { type Git, GitError } from './git.ts';

// Git LFS keeps pointers in commits, and uploads their contents from a hook. The worker's git runs no hook.

/** The words with which Git LFS says that neither this clone nor the remote has a content. */
const lacksContent = /missing or corrupt|\((missing|corrupt)\)|Unable to find source|object.* is missing/i;

export const lacksLargeFile = ({ message }: GitError): boolean => lacksContent.test(message);

/**
 * Whether Git LFS must upload contents before this commit is pushed.
 *
 * @throws GitError if the commit has pointers, and Git LFS is not installed.
 */
export async function hasLargeFiles(git: Git, commit: string): Promise<boolean> {
  const has = async (text: string, ...paths: string[]): Promise<boolean> =>
    (await git.ask(['grep', '--quiet', '--text', '-E', text, commit, '--', ...paths])) !== undefined;
  if (!(await has('filter=lfs', ':(glob)**/.gitattributes'))) return false;
  if ((await git.ask(['lfs', 'version'])) !== undefined) return true;
  if (await has('^oid sha256:[0-9a-f]{64}$')) throw new GitError('the commit has files of Git LFS; install git-lfs', 1);
  return false;
}
