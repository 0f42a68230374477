import { access, constants, mkdir } from 'node:fs/promises';
import { failedWith, messageOf } from '../../client/answers.ts';
import type { QuorateClient } from '../../client/index.ts';
import { versionWith } from '../../core/state-rules.ts';
import type { Driver } from '../drivers/driver.ts';
import type { Execution } from '../execution/execution.ts';
import type { ExecutorHost } from '../execution/host.ts';
import { WorkerBrokenError } from '../execution/unavailable.ts';
import { pathspecsOf } from '../git/diff.ts';
import { openRepository, type Repository } from '../git/repository.ts';
import { sweep } from '../git/sweep.ts';
import { SetupError } from '../setup-error.ts';
import { type ChangeParts, ChangeRun } from './change-run.ts';
import { ChangeWorkspace } from './change-workspace.ts';
import { withEarlyEnd } from './early-end.ts';
import { renameLookalikes } from './hand-in.ts';
import type { ChangeOptions } from './options.ts';
import { type Origin, originOf, originSchema } from './origin.ts';
import { errorOfAttempt, stepOf } from './run-step.ts';

// `agent run --worktree` (docs/guide/coding.md): each task is a change to the repository in which the worker starts.

const sweepEveryMs = 3_600_000;
const needsUpgrade = `--worktree needs state version ${versionWith.steps}`;

/** Opens the repository, and from now on sweeps it. @throws SetupError if no task could succeed in it. */
export async function prepareRepository(
  start: string,
  options: ChangeOptions,
  driver: Driver,
  { env, log }: ExecutorHost,
): Promise<Repository> {
  const repository = await openRepository(start, options.push, env);
  const { git, root, workFolder, recordsFolder } = repository;
  for (const folder of [workFolder, recordsFolder])
    await mkdir(folder, { recursive: true, mode: 0o700 })
      .then(() => access(folder, constants.W_OK))
      .catch((error: unknown) => {
        throw new SetupError(`${folder} can't be created: ${messageOf(error)}`, 'choose a directory that this user may write');
      });
  log(`each task runs at the top of a worktree of its own, in ${workFolder}`);
  if ((await git.run(['status', '--porcelain', '--untracked-files=no'])) !== '')
    log(`warning: ${root} has changes that are not committed, so no task sees them`);
  const words = new Set([driver.script, options.setup, options.check].join(' ').split(/[\s"';&|()]+/));
  for (const path of await git.untracked())
    if (words.has(path) || words.has(`./${path}`))
      log(`warning: ${path} is not committed, so no worktree has it; commit it, or write "$QUORATE_CHECKOUT/${path}"`);
  for (const glob of options.protect)
    if ((await git.run(['ls-files', '--', ...pathspecsOf([glob])])) === '') log(`warning: --protect ${glob} matches no file in ${root}`);
  const sweepNow = (): void => void sweep(repository, Date.now(), log).then(() => setTimeout(sweepNow, sweepEveryMs).unref());
  sweepNow();
  return repository;
}

/** Without the scope `read`, the worker finds out at its first task. @throws SetupError if the cluster has no steps. */
export async function checkStateVersion(client: QuorateClient, signal: AbortSignal): Promise<void> {
  try {
    const { stateVersion = 0 } = await client.status({ signal });
    if (stateVersion >= versionWith.steps) return;
  } catch (error) {
    if (failedWith(error, 'forbidden')) return;
    throw error;
  }
  throw new SetupError(needsUpgrade, 'upgrade every node, then run `quorate upgrade finish`');
}

export const makeChange = (parts: ChangeParts, execution: Execution): Promise<unknown> =>
  withEarlyEnd(execution, async (shortened) => {
    if (execution.task.createdIndex === undefined) throw new WorkerBrokenError(needsUpgrade);
    const origin = originSchema.parse(await stepOf(execution, 'base', () => originOf(execution.task, parts.repository)));
    return await workFrom(origin, parts, shortened);
  });

async function workFrom(origin: Origin, parts: ChangeParts, execution: Execution): Promise<unknown> {
  const { options, repository } = parts;
  const workspace = new ChangeWorkspace(repository, execution, origin);
  try {
    const progress = await workspace.enter(options.setup);
    return await new ChangeRun(parts, execution, workspace, progress).carryOut();
  } catch (error) {
    throw errorOfAttempt(execution, error);
  } finally {
    await workspace.worktree.lock.release();
    await renameLookalikes(execution);
  }
}
