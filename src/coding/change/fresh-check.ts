import { join } from 'node:path';
import { type LockMode, withFolderLock } from '../../process/folder-lock.ts';
import { changedPaths, someOf } from '../git/diff.ts';
import { bareBaseline, type Baseline, type WorktreeFiles } from '../git/worktree-files.ts';
import { withScratchWorktree, type Worktree } from '../git/worktree.ts';
import type { CodingWorkspace } from '../sandbox/coding-driver.ts';
import { type CommandEnd, type CommandOwner, despitePauses, runFlagCommand, workspaceIn } from './flag-command.ts';
import type { ChangeParts } from './options.ts';

// Runs setup and check on a commit in a checkout of its own. The checkout has nothing but the commit's files, so the
// outcome is the same as in a fresh clone.

export interface CheckOutcome extends CommandEnd {
  /** The command that has failed. Undefined if both have passed. */
  readonly failedAt?: 'setup' | 'check' | undefined;
}

export interface CheckSubject {
  readonly commit: string;
  /** The value of `$QUORATE_BASE`. */
  readonly base: string;
  /** The folder that the output names in place of the checkout, which is gone when a tool or a person reads it. */
  readonly shownFolder: string;
  /** The last command to run. */
  readonly upTo: 'setup' | 'check';
}

export function runFreshCheck(parts: ChangeParts, owner: CommandOwner, subject: CheckSubject): Promise<CheckOutcome> {
  return withScratchWorktree(parts.repository, subject.commit, async (worktree) => {
    const outcome = await runCommandsIn(worktree, parts, owner, subject);
    return { ...outcome, output: outcome.output.replaceAll(worktree.folder, () => subject.shownFolder) };
  });
}

async function runCommandsIn(
  worktree: Worktree,
  parts: ChangeParts,
  owner: CommandOwner,
  { commit, base, upTo }: CheckSubject,
): Promise<CheckOutcome> {
  const { setup, check } = parts.options;
  const workspace = workspaceIn(parts, worktree, base);
  const end = setup === undefined ? undefined : await runFlagCommand('setup', setup, owner, workspace, parts.options.checkTimeoutMs);
  if (end?.failure !== undefined) return { ...end, failedAt: 'setup', failure: `the setup \`${setup}\`: ${end.failure}` };
  if (check === undefined || upTo === 'setup') return { output: '' };
  const filesWith = (baseline: Baseline): WorktreeFiles => worktree.snapshots(commit, 0, baseline).files;
  const baseline = setup === undefined ? bareBaseline : await filesWith(bareBaseline).baselineFrom(commit);
  return await runCheck(parts, owner, { workspace, files: filesWith(baseline), commit });
}

/** Runs `--check` in a folder that has the files of a commit. A check that changes them has judged other code. */
export async function runCheck(
  { options: { check, checkTimeoutMs }, repository }: ChangeParts,
  owner: CommandOwner,
  { workspace, files, commit }: { readonly workspace: CodingWorkspace; readonly files: WorktreeFiles; readonly commit: string },
): Promise<CheckOutcome> {
  if (check === undefined) return { output: '' };
  const { failure, output, wasPaused } = await runFlagCommand('check', check, owner, workspace, checkTimeoutMs);
  // The filter leaves out the files that the check has added.
  const changed = failure === undefined ? await changedPaths(repository.git, commit, await files.tree(), '--diff-filter=a') : [];
  const why = changed.length > 0 ? `it changed tracked files, which is undone: ${someOf(changed)}` : failure;
  return why === undefined ? { output } : { failedAt: 'check', failure: `\`${check}\`: ${why}`, output, wasPaused };
}

/** Tests whose own server couldn't start may have passed against the server of another change. */
const portClash = /EADDRINUSE|address already in use/i;

/** Returns an outcome of `attempt` that neither a pause nor another check of this clone has caused. */
export async function undisturbed(
  { repository }: ChangeParts,
  owner: CommandOwner,
  attempt: () => Promise<CheckOutcome>,
  firstMode: LockMode = 'shared',
): Promise<CheckOutcome> {
  const folder = join(repository.recordsFolder, '.checks');
  for (let mode = firstMode; ; mode = 'alone') {
    const { value, hadCompany } = await withFolderLock(folder, mode, owner.ended, () => despitePauses(owner, attempt));
    if (mode === 'alone' || !hadCompany || (value.failure === undefined && !portClash.test(value.output))) return value;
    owner.note('other checks ran at the same time, and may have disturbed this one, so it is repeated alone');
  }
}

/** Tries a commit without any change, to learn whether a failure is a change's fault. No task gets the output. */
export function tryBase(
  parts: ChangeParts,
  owner: Pick<CommandOwner, 'host' | 'env' | 'ended'>,
  base: string,
  upTo: CheckSubject['upTo'],
): Promise<CheckOutcome> {
  const silent = { ...owner, note: () => {}, context: { output: () => {} } };
  return undisturbed(
    parts,
    silent,
    () => runFreshCheck(parts, silent, { commit: base, base, shownFolder: parts.repository.root, upTo }),
    'alone',
  );
}
