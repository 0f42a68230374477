import { commitSchema } from '../../contract/source.ts';
import { isThere } from '../../storage/files.ts';
import { diffOf } from './diff.ts';
import type { Confine, Git } from './git.ts';
import { ownGitFolderOf } from './own-git-folder.ts';
import { branchRef, landedBranchOf } from './refs.ts';
import type { Repository } from './repository.ts';
import type { Worktree } from './worktree.ts';

/**
 * The base of a worktree's files, after its tool may have rebased them or merged a newer main line into them. Only the
 * main lines count. Any other branch may hold the tool's own work, which must stay in the diff.
 */
export async function baseAfterTurn(
  repository: Repository,
  worktree: Worktree,
  base: string,
  tree: string,
  confine: Confine | undefined,
): Promise<string> {
  const { git } = repository;
  const tools = await toolsGitOf(repository, worktree, confine);
  if (tools === undefined) return base;
  const head =
    (await tools.ask(['rev-parse', '--verify', '--quiet', 'MERGE_HEAD'])) ??
    (await tools.ask(['rev-parse', '--verify', '--quiet', 'HEAD']));
  if (head === undefined || head === base) return base;
  const lines = await mainLines(repository);
  // Only a private repository has the tool's commits. Its answer is the tool's word, so the user's git confirms it.
  const claimed = commitSchema.safeParse(await tools.ask(['merge-base', '--end-of-options', head, ...lines])).data;
  const moved = claimed && (await git.ask(['merge-base', claimed, ...lines]));
  if (moved === undefined || moved === base || !(await repository.isAncestor(base, moved))) return base;
  // After `git reset --soft`, the files lack the newer commits, and the change would undo those.
  const { size: before } = await diffOf(git, base, tree);
  const { size: after } = await diffOf(git, moved, tree);
  return after.files + after.added + after.removed <= before.files + before.added + before.removed ? moved : base;
}

/** Git with the tool's `HEAD`. It obeys the settings of a private repository, so it reads that only in the sandbox. */
async function toolsGitOf(
  repository: Repository,
  { folder, privateGit }: Worktree,
  confine: Confine | undefined,
): Promise<Git | undefined> {
  if (await isThere(privateGit)) return confine && repository.git.within(confine).in(folder, { GIT_DIR: privateGit });
  const own = await ownGitFolderOf(repository, folder);
  return own === undefined ? undefined : repository.git.in(own, { GIT_DIR: own });
}

/** The user's checked-out commit, and the usual main branches here and at the remotes. */
async function mainLines(repository: Repository): Promise<string[]> {
  const { git, branchPrefix } = repository;
  const names = ['main', 'master', 'HEAD', (await git.run(['branch', '--show-current'])) || 'main'];
  const patterns = [branchRef(landedBranchOf(branchPrefix, '')), ...names.flatMap((name) => [branchRef(name), `refs/remotes/*/${name}`])];
  return [(await repository.head()).commit, ...(await git.lines(['for-each-ref', '--format=%(objectname)', ...patterns]))];
}
