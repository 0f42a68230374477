import { access, constants } from 'node:fs/promises';
import { failedWith } from '../../../../src/client/answers.ts';
import type { QuorateClient } from '../../../../src/client/index.ts';
import { versionWith } from '../../../../src/core/state-rules.ts';
import { CliError, exitCodes } from '../../../cli/errors.ts';
import { makeDirectory } from '../../../cli/files.ts';
import type { Environment } from '../../../cli/settings.ts';
import type { Work } from '../attempts.ts';
import type { Run } from '../job-runner.ts';
import { WorkerBrokenError } from '../job.ts';
import { type ChangeParts, ChangeRun } from './change-run.ts';
import { pathspecsOf } from './diff.ts';
import { withEarlyEnd } from './early-end.ts';
import type { ChangeChoice } from './flags.ts';
import { renameLookalikes } from './hand-in.ts';
import { type Origin, originOf, originSchema } from './origin.ts';
import { openRepository } from './repository.ts';
import { errorOfAttempt, stepOf } from './run-step.ts';
import { sweep } from './sweep.ts';
import { Workplace } from './workplace.ts';

// `agent run --worktree` (docs/guide/coding.md): each task is a change to the repository in which the worker starts.

export type ChangeSetting = Pick<ChangeParts, 'choice' | 'repository'>;

const sweepEveryMs = 3_600_000;
const needsUpgrade = `--worktree needs state version ${versionWith.steps}`;

/** Opens the repository, and from now on sweeps it. @throws CliError if no task could succeed in it. */
export async function prepareChanges(
  choice: ChangeChoice,
  exec: string | undefined,
  env: Environment,
  log: (text: string) => void,
): Promise<ChangeSetting> {
  const repository = await openRepository(process.cwd(), choice.push, env);
  const { git, root, workFolder, recordsFolder } = repository;
  for (const folder of [workFolder, recordsFolder]) await makeDirectory(folder, 0o700).then(() => access(folder, constants.W_OK));
  log(`each task runs at the top of a worktree of its own, in ${workFolder}`);
  if ((await git.run(['status', '--porcelain', '--untracked-files=no'])) !== '')
    log(`warning: ${root} has changes that are not committed, so no task sees them`);
  const words = new Set([exec, choice.setup, choice.check].join(' ').split(/[\s"';&|()]+/));
  for (const path of await git.untracked())
    if (words.has(path) || words.has(`./${path}`))
      log(`warning: ${path} is not committed, so no worktree has it; commit it, or write "$QUORATE_CHECKOUT/${path}"`);
  for (const glob of choice.protect)
    if ((await git.run(['ls-files', '--', ...pathspecsOf([glob])])) === '') log(`warning: --protect ${glob} matches no file in ${root}`);
  const sweepNow = (): void => void sweep(repository, Date.now(), log).then(() => setTimeout(sweepNow, sweepEveryMs).unref());
  sweepNow();
  return { choice, repository };
}

/** Without the scope `read`, the worker finds out at its first task. @throws CliError if the cluster has no steps. */
export async function checkStateVersion(client: QuorateClient, signal: AbortSignal): Promise<void> {
  try {
    const { stateVersion = 0 } = await client.status({ signal });
    if (stateVersion >= versionWith.steps) return;
  } catch (error) {
    if (failedWith(error, 'forbidden')) return;
    throw error;
  }
  throw new CliError(exitCodes.error, needsUpgrade, 'upgrade every node, then run `quorate upgrade finish`');
}

export const workInWorktree =
  (parts: ChangeParts): Work =>
  (run) =>
    withEarlyEnd(run, async (shortened) => {
      if (run.task.createdIndex === undefined) throw new WorkerBrokenError(needsUpgrade);
      const origin = originSchema.parse(await stepOf(run, 'base', () => originOf(run.task, parts.repository)));
      return await workFrom(origin, parts, shortened);
    });

async function workFrom(origin: Origin, parts: ChangeParts, run: Run): Promise<unknown> {
  const { choice, repository, jobs } = parts;
  const workplace = new Workplace(repository, jobs, run, origin);
  try {
    const progress = await workplace.enter(choice.setup);
    return await new ChangeRun(parts, run, workplace, progress).carryOut();
  } catch (error) {
    throw errorOfAttempt(run, error);
  } finally {
    await workplace.worktree.lock.release();
    await renameLookalikes(run);
  }
}
