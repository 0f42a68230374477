import type { Change } from '../../contract/coding/change.ts';
import type { Git } from './git.ts';
import { readablePath } from './quoted-path.ts';
import type { Repository } from './repository.ts';
import { plainMerges } from './user-drivers.ts';
import { withScratchWorktree } from './worktree.ts';

export interface MergedCommits {
  readonly commit: string;
  /** The paths that git couldn't merge. The commit has them as git left them, most with conflict markers. */
  readonly conflicts: readonly string[];
}

/** Overrides of the user's settings, which could refuse a merge, or settle a conflict unseen. */
const settings = ['rerere.enabled=false', 'merge.verifySignatures=false', 'merge.autoStash=false'];

/** Returns a commit that has all these commits as ancestors. It is one of them if that has all the others. */
export async function mergeCommits(
  repository: Repository,
  commits: readonly string[],
  message: string,
  further: readonly string[] = [],
): Promise<MergedCommits> {
  const independent = await repository.git.lines(['merge-base', '--independent', ...commits]);
  const [first = '', ...others] = [...new Set(commits)].filter((each) => independent.includes(each));
  if (others.length === 0) return { commit: first, conflicts: [] };
  return await withScratchWorktree(repository, first, async ({ folder }) => {
    const git = repository.exactGit.with([...settings, ...further]).in(folder);
    const conflicts = new Set<string>();
    let commit = first;
    for (const other of others) {
      await git.run(['merge', '--quiet', '--no-commit', '--no-ff', '--strategy=recursive', other]).catch(async (error: unknown) => {
        const unmerged = await git.lines(['diff-files', '--name-only', '--diff-filter=U']);
        if (unmerged.length === 0) throw error;
        for (const path of unmerged) conflicts.add(path);
        await git.run(['update-index', '--add', '--remove', '--replace', '--stdin'], `${unmerged.join('\n')}\n`);
      });
      commit = await repository.signed(await repository.commit(await git.run(['write-tree']), [commit, other], message));
      await git.run(['reset', '--quiet', '--hard', commit]);
    }
    return { commit, conflicts: [...conflicts] };
  });
}

/**
 * Returns a commit on `onto` that makes the same edits as the change, like `git cherry-pick`. The commits below the
 * change's base stay out, because no one has approved them with it.
 */
export async function replayChange(
  repository: Repository,
  { base, commit }: Pick<Change, 'base' | 'commit'>,
  onto: string,
  further: readonly string[] = [],
): Promise<MergedCommits> {
  if (onto === base) return { commit, conflicts: [] };
  // A copy of `onto` as a child of the base makes that the merge base. Git 2.30 has no flag for it.
  const sibling = await repository.commit(`${onto}^{tree}`, [base], 'The target');
  const merged = await mergeCommits(repository, [sibling, commit], 'The change on the target', [
    ...(await plainMerges(repository.git)),
    ...further,
  ]);
  return { ...merged, commit: await repository.commit(`${merged.commit}^{tree}`, [onto], (await repository.read(commit)).message) };
}

/** The paths among these that still have conflict markers in a commit. */
export async function unresolvedIn(git: Git, commit: string, paths: readonly string[]): Promise<string[]> {
  if (paths.length === 0) return [];
  const pathspecs = paths.map((path) => `:(literal)${readablePath(path)}`);
  const found = await git.ask(['grep', '--no-color', '--name-only', '-E', '^(<{7,} HEAD|>{7,} [0-9a-f]{40})', commit, '--', ...pathspecs]);
  return found?.split('\n').map((line) => line.slice(commit.length + 1)) ?? [];
}
