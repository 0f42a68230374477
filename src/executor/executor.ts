import { setMaxListeners } from 'node:events';
import type { TaskHandler } from '../client/index.ts';
import { makeChange, prepareRepository } from './change/changes.ts';
import { changeDefaults, type ChangeOptions } from './change/options.ts';
import type { Driver } from './drivers/driver.ts';
import { executionHandler } from './execution/execution.ts';
import type { ExecutorHost } from './execution/host.ts';
import type { ResultRules } from './execution/result.ts';

export interface ExecutorOptions
  extends Pick<ExecutorHost, 'client' | 'env'>,
    Partial<Pick<ExecutorHost, 'maySpawn' | 'stop' | 'hurry' | 'log'>> {
  readonly driver: Driver;
  /** The folder in which the driver works. With `worktree`, it is any folder of the user's checkout. */
  readonly folder: string;
  /** Makes each task a change to the repository, in a git worktree of its own. */
  readonly worktree?: Partial<ChangeOptions> | undefined;
  readonly rules?: ResultRules;
}

/**
 * Returns a worker's handler that gives each task to the driver. This is the engine of `quorate agent run`.
 *
 * @throws SetupError if no task could succeed.
 */
export async function createExecutor(given: ExecutorOptions): Promise<TaskHandler> {
  const { driver, folder, worktree } = given;
  const host = hostOf(given);
  // Commands start at the folder's path, so it may be deleted and made again.
  if (worktree === undefined) return executionHandler(host, (execution) => driver.takeTurn(execution, { workspace: { folder }, round: 1 }));
  const options = { ...changeDefaults, ...worktree };
  const repository = await prepareRepository(folder, options, driver, host);
  return executionHandler(host, (execution) => makeChange({ options, repository, driver }, execution));
}

function hostOf(options: ExecutorOptions): ExecutorHost {
  const never = new AbortController().signal;
  const { client, env, worktree, maySpawn = false, stop = never, hurry = never, log = () => {} } = options;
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
  return { client, env, rules, maySpawn, stop, hurry, log, logOnce };
}
