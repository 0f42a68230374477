import { sizeOf } from './diff.ts';
import { ownGitFolderOf } from './own-git-folder.ts';
import { branchRef, landedBranchOf } from './refs.ts';
import type { Repository } from './repository.ts';

/**
 * The base of a worktree's files, after its tool may have rebased them or merged a newer main line into them. Only the
 * main lines count. Any other branch may hold the tool's own work, which must stay in the diff.
 */
export async function baseAfterTurn(repository: Repository, folder: string, base: string, tree: string): Promise<string> {
  const { git } = repository;
  const own = await ownGitFolderOf(repository, folder);
  if (own === undefined) return base;
  const tools = git.in(own, { GIT_DIR: own });
  const head =
    (await tools.ask(['rev-parse', '--verify', '--quiet', 'MERGE_HEAD'])) ??
    (await tools.ask(['rev-parse', '--verify', '--quiet', 'HEAD']));
  if (head === undefined || head === base) return base;
  const moved = await git.ask(['merge-base', head, ...(await mainLines(repository))]);
  if (moved === undefined || moved === base || !(await repository.isAncestor(base, moved))) return base;
  // After `git reset --soft`, the files lack the newer commits, and the change would undo those.
  const [before, after] = [await sizeOf(git, base, tree), await sizeOf(git, moved, tree)];
  return after.files + after.added + after.removed <= before.files + before.added + before.removed ? moved : base;
}

/** The user's checked-out commit, and the usual main branches here and at the remotes. */
async function mainLines({ git, branchPrefix }: Repository): Promise<string[]> {
  const names = ['main', 'master', 'HEAD', (await git.run(['branch', '--show-current'])) || 'main'];
  const patterns = [branchRef(landedBranchOf(branchPrefix, '')), ...names.flatMap((name) => [branchRef(name), `refs/remotes/*/${name}`])];
  return ['HEAD', ...(await git.lines(['for-each-ref', '--format=%(objectname)', ...patterns]))];
}
