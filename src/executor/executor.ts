import { setMaxListeners } from 'node:events';
import type { TaskHandler } from '../client/index.ts';
import { changeFiles } from '../contract/change.ts';
import { landingType } from '../core/landing.ts';
import { repositoryCapability } from '../core/source.ts';
import { checkedAnswer, loadValidator } from './answers/checked-answer.ts';
import { makeChange } from './change/changes.ts';
import { changeDefaults, type ChangeOptions } from './change/options.ts';
import { prepareChanges } from './change/preflight.ts';
import type { Driver } from './drivers/driver.ts';
import { type Execution, executionHandler } from './execution/execution.ts';
import type { ExecutorHost } from './execution/host.ts';
import type { ResultRules } from './execution/result.ts';
import { withoutForgeToken } from './forge/open-forge.ts';
import { landingCapabilitiesOf, runLandingTask } from './landing/landing-task.ts';
import { SecretValues } from './process/secret-values.ts';

export interface ExecutorOptions
  extends Pick<ExecutorHost, 'client' | 'env'>,
    Partial<Pick<ExecutorHost, 'secrets' | 'maySpawn' | 'stallMs' | 'prepareAccess' | 'stop' | 'hurry' | 'log'>> {
  readonly driver: Driver;
  /** The folder in which the driver works. With `worktree`, it is any folder of the user's checkout. */
  readonly folder: string;
  /** Makes each task a change to the repository, in a git worktree of its own. */
  readonly worktree?: Partial<ChangeOptions> | undefined;
  readonly rules?: ResultRules;
}

/** A worker's handler. If its agent registers the `capabilities`, the cluster knows the agent's repository. */
export type Executor = TaskHandler & { readonly capabilities: readonly string[] };

/**
 * Returns a worker's handler that gives each task to the driver. This is the engine of `quorate agent run`.
 *
 * @throws SetupError if no task could succeed.
 */
export async function createExecutor(given: ExecutorOptions): Promise<Executor> {
  const { driver, folder, worktree } = given;
  const host = hostOf(given);
  await loadValidator();
  // Commands start at the folder's path, so it may be deleted and made again.
  if (worktree === undefined) return executorOf(host, [], (execution) => checkedAnswer(driver, execution, { folder }));
  const parts = await prepareChanges(folder, { ...changeDefaults, ...worktree }, driver, host, given.env);
  const capabilities = parts.repository.ids.map((repository) => repositoryCapability({ repository }));
  return executorOf(host, [...capabilities, ...landingCapabilitiesOf(parts, host.env)], (execution) =>
    (execution.task.type === landingType ? runLandingTask : makeChange)(parts, execution),
  );
}

function executorOf(host: ExecutorHost, capabilities: readonly string[], work: (execution: Execution) => Promise<unknown>): Executor {
  return Object.assign(executionHandler(host, work), { capabilities });
}

function hostOf(options: ExecutorOptions): ExecutorHost {
  const never = new AbortController().signal;
  const { client, env, worktree, prepareAccess, stallMs, maySpawn = false, stop = never, hurry = never, log = () => {} } = options;
  const { format, kind = 'all' } = options.rules ?? {};
  // The output of a change is only its summary, which is no reason to fail it.
  const rules: ResultRules = worktree === undefined ? { format, kind } : { format: format ?? 'text', kind: 'tail' };
  // Each running task listens.
  setMaxListeners(0, stop, hurry);
  const topics = new Set<string>();
  const logOnce = (topic: string, text: string): void => {
    if (!topics.has(topic)) log(text);
    topics.add(topic);
  };
  return {
    client,
    env: withoutForgeToken(env, worktree?.forge),
    secrets: options.secrets ?? new SecretValues(env),
    rules,
    answers: (worktree ?? options.driver.tool) === undefined ? 'data' : 'prose',
    files: options.driver.files,
    isSandboxed: worktree?.sandbox !== undefined,
    workersFiles: worktree === undefined ? [] : Object.values(changeFiles),
    maySpawn,
    stallMs,
    prepareAccess,
    stop,
    hurry,
    log,
    logOnce,
  };
}
