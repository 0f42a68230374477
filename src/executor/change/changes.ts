import { failedWith } from '../../client/answers.ts';
import type { QuorateClient } from '../../client/index.ts';
import { baseStep } from '../../core/source.ts';
import { versionWith } from '../../core/state-rules.ts';
import type { Execution } from '../execution/execution.ts';
import { WorkerBrokenError } from '../execution/unavailable.ts';
import { SetupError } from '../setup-error.ts';
import { bindToRepository, type BoundTask } from './binding.ts';
import { ChangeRun } from './change-run.ts';
import { WorkspaceOpener } from './change-workspace.ts';
import { withEarlyEnd } from './early-end.ts';
import { changeEnv } from './flag-command.ts';
import { renameLookalikes } from './hand-in.ts';
import type { ChangeParts } from './options.ts';
import { type Origin, originOf, originSchema } from './origin.ts';
import { withPort } from './ports.ts';
import { progressSchema } from './progress.ts';
import { errorOfAttempt, stepOf } from './run-step.ts';

// `agent run --worktree` (docs/guide/coding.md): each task is a change to the repository in which the worker starts.

const needsUpgrade = `--worktree needs state version ${versionWith.steps}`;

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

/** Returns the task's result. */
export const makeChange = (parts: ChangeParts, execution: Execution): Promise<unknown> =>
  withEarlyEnd(execution, async (shortened) => {
    const { repository } = parts;
    if (execution.task.createdIndex === undefined) throw new WorkerBrokenError(needsUpgrade);
    // A task that has begun has its base. One of release 1.1.0 is not bound, and must stay free to return to its files.
    const hasBegun = execution.checkpoint.read('change', progressSchema) !== undefined;
    const { commit, race }: BoundTask = hasBegun ? await repository.head() : await bindToRepository(execution, repository);
    const origin = originSchema.parse(
      await stepOf(execution, baseStep, async () => ({ ...(await originOf(execution, repository, commit)), race })),
    );
    return await withPort((port) => workFrom(origin, parts, { ...shortened, env: changeEnv(shortened.env, port) }));
  });

async function workFrom(origin: Origin, parts: ChangeParts, execution: Execution): Promise<unknown> {
  const opener = new WorkspaceOpener(parts, execution, origin);
  try {
    return await new ChangeRun(parts, execution, await opener.open()).carryOut();
  } catch (error) {
    throw errorOfAttempt(execution, error);
  } finally {
    await opener.worktree.lock.release();
    await renameLookalikes(execution);
  }
}
