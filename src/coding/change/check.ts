import { dirname, join, resolve } from 'node:path';
import type { Execution } from '../../executor/execution/execution.ts';
import { changedPaths, pathspecsOf, someOf } from '../git/diff.ts';
import { editsBetween, isSymlink, objectIdOf } from '../git/edits.ts';
import { isBelow } from '../git/file-system.ts';
import { unresolvedIn } from '../git/merge.ts';
import { readablePath } from '../git/quoted-path.ts';
import type { Repository } from '../git/repository.ts';
import { submodulesIn } from '../git/worktree-files.ts';
import { ruleOutSetupFault } from './base-faults.ts';
import type { ChangeWorkspace } from './change-workspace.ts';
import { runCheck, runFreshCheck, type CheckOutcome, undisturbed } from './fresh-check.ts';
import type { ChangeParts } from './options.ts';

/** Judges the commit of a change. Nothing that the check writes becomes part of the change. */
export async function checkCommit(
  parts: ChangeParts,
  execution: Execution,
  opened: ChangeWorkspace,
  commit: string,
): Promise<CheckOutcome> {
  const { setup, check, checkIn } = parts.options;
  const {
    origin,
    workspace,
    snapshots: { files },
  } = opened;
  const objection = await objectionTo(parts, opened, commit);
  if (objection !== undefined || (setup ?? check) === undefined) return { failure: objection, output: '' };
  if (checkIn === 'worktree')
    return await undisturbed(parts, execution, async () => {
      const outcome = await runCheck(parts, execution, { workspace, files, commit });
      await files.restore(commit);
      return outcome;
    });
  const outcome = await undisturbed(parts, execution, () =>
    runFreshCheck(parts, execution, { commit, base: origin.commit, shownFolder: opened.worktree.folder, upTo: 'check' }),
  );
  if (outcome.failedAt === 'setup') await ruleOutSetupFault(parts, execution, origin);
  return outcome;
}

/** A reason for which the commit fails, whatever the check would say. */
async function objectionTo(
  { options: { protect }, repository }: ChangeParts,
  { origin, snapshots, workspace }: ChangeWorkspace,
  commit: string,
): Promise<string | undefined> {
  const { git } = repository;
  const { commit: base, conflicts = [] } = origin;
  const touched = protect.length === 0 ? [] : await changedPaths(git, base, commit, '--', ...pathspecsOf(protect));
  if (touched.length > 0) return `protected files must be as in commit ${base.slice(0, 12)}, but these differ: ${someOf(touched)}`;
  const nested = [
    ...submodulesIn(await git.lines(['diff-tree', '-r', base, commit])),
    ...(await snapshots.files.unsaved(workspace.sandbox?.forGit('looking'))),
  ];
  if (nested.length > 0) return `changes in a submodule or a nested repository can't be saved: ${someOf([...new Set(nested)])}`;
  const unresolved = await unresolvedIn(git, commit, conflicts);
  if (unresolved.length > 0) return `these files still have conflict markers: ${someOf(unresolved)}`;
  const links = await localLinks(repository, base, commit);
  return links.length === 0 ? undefined : `these links lead to folders of this machine, and would be broken in a clone: ${someOf(links)}`;
}

/** The new symbolic links that leave the repository and lead into the user's checkout or a worktree. */
async function localLinks({ git, root, workFolder }: Repository, base: string, commit: string): Promise<string[]> {
  const links: string[] = [];
  // Stands for any worktree.
  const top = join(workFolder, commit);
  for (const [path, { after }] of await editsBetween(git, base, commit)) {
    if (!isSymlink(after)) continue;
    const target = resolve(top, dirname(readablePath(path)), await git.run(['cat-file', 'blob', objectIdOf(after)]));
    if (!isBelow(top, target) && (isBelow(root, target) || isBelow(workFolder, target))) links.push(path);
  }
  return links;
}
