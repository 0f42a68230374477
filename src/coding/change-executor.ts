import { changeFiles } from '../contract/coding/change.ts';
import { landingType } from '../core/landing.ts';
import { repositoryCapability } from '../core/source.ts';
import { loadValidator } from '../executor/checked-answer.ts';
import type { ExecutorHost } from '../executor/execution/host.ts';
import { type Executor, executorOf, type ExecutorOptions, hostOf } from '../executor/executor.ts';
import { makeChange } from './change/changes.ts';
import { changeDefaults, type ChangeOptions } from './change/options.ts';
import { prepareChanges } from './change/preflight.ts';
import { withoutForgeToken } from './forge/open-forge.ts';
import { landingCapabilitiesOf, runLandingTask } from './landing/landing-task.ts';
import type { CodingDriver } from './sandbox/coding-driver.ts';

export interface ChangeExecutorOptions extends ExecutorOptions {
  readonly driver: CodingDriver;
  /** Any folder of the user's checkout. */
  readonly folder: string;
  readonly worktree: Partial<ChangeOptions>;
}

/**
 * Returns a worker's handler that makes each task a change to the repository, in a git worktree of its own, and that
 * lands changes. Its capabilities tell the cluster the repository. This is the engine of `quorate agent run
 * --worktree`.
 *
 * @throws SetupError if no task could succeed.
 */
export async function createChangeExecutor(given: ChangeExecutorOptions): Promise<Executor> {
  const { driver, folder, worktree, env } = given;
  const host: ExecutorHost = {
    ...hostOf(given),
    env: withoutForgeToken(env, worktree.forge),
    // The output of a change is only its summary, which is no reason to fail it.
    rules: { format: given.rules?.format ?? 'text', kind: 'tail' },
    answers: 'prose',
    isSandboxed: worktree.sandbox !== undefined,
    workersFiles: Object.values(changeFiles),
  };
  await loadValidator();
  const parts = await prepareChanges(folder, { ...changeDefaults, ...worktree }, driver, host, env);
  const capabilities = parts.repository.ids.map((repository) => repositoryCapability({ repository }));
  return executorOf(host, [...capabilities, ...landingCapabilitiesOf(parts, host.env)], (execution) =>
    (execution.task.type === landingType ? runLandingTask : makeChange)(parts, execution),
  );
}
