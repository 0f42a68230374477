import { changedPaths, pathspecsOf, someOf } from '../git/diff.ts';
import type { Git } from '../git/git.ts';
import { submodulesIn, type WorktreeSnapshots } from '../git/snapshots.ts';
import type { CommandEnd, RunFlagCommand } from './flag-command.ts';
import type { ChangeOptions } from './options.ts';

export interface CheckParts {
  readonly options: Pick<ChangeOptions, 'check' | 'checkTimeoutMs' | 'protect'>;
  readonly git: Git;
  readonly snapshots: WorktreeSnapshots;
  readonly runCommand: RunFlagCommand;
}

/**
 * Judges a commit whose files are in the worktree. Afterwards the worktree has these files again, so that no report of
 * the check becomes part of the change.
 */
export async function checkCommit(parts: CheckParts, base: string, commit: string): Promise<CommandEnd> {
  const { options, git, snapshots, runCommand } = parts;
  const objection = await objectionTo(parts, base, commit);
  if (objection !== undefined || options.check === undefined) return { failure: objection, output: '' };
  const { failure, output } = await runCommand(options.check, options.checkTimeoutMs);
  // The filter leaves out the files that the check has added.
  const changed = await changedPaths(git, commit, await snapshots.restore(commit), '--diff-filter=a');
  const why = failure ?? (changed.length > 0 ? `it changed tracked files, which is undone: ${someOf(changed)}` : undefined);
  return { failure: why && `\`${options.check}\`: ${why}`, output };
}

async function objectionTo(
  { options: { protect }, git, snapshots }: CheckParts,
  base: string,
  commit: string,
): Promise<string | undefined> {
  const touched = protect.length === 0 ? [] : await changedPaths(git, base, commit, '--', ...pathspecsOf(protect));
  if (touched.length > 0) return `protected files must be as in commit ${base.slice(0, 12)}, but these differ: ${someOf(touched)}`;
  // The check would see their files, and the commit would lack them.
  const nested = [...submodulesIn(await git.lines(['diff-tree', '-r', base, commit])), ...(await snapshots.unsaved())];
  return nested.length === 0 ? undefined : `changes in a submodule or a nested repository can't be saved: ${someOf([...new Set(nested)])}`;
}
