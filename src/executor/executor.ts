import { setMaxListeners } from 'node:events';
import type { TaskHandler } from '../client/index.ts';
import { SecretValues } from '../process/secret-values.ts';
import { checkedAnswer, loadValidator } from './checked-answer.ts';
import type { Driver } from './drivers/driver.ts';
import { type Execution, executionHandler } from './execution/execution.ts';
import type { ExecutorHost } from './execution/host.ts';
import type { ResultRules } from './execution/result.ts';

export interface ExecutorOptions
  extends Pick<ExecutorHost, 'client' | 'env'>,
    Partial<Pick<ExecutorHost, 'secrets' | 'maySpawn' | 'stallMs' | 'prepareAccess' | 'stop' | 'hurry' | 'log'>> {
  readonly driver: Driver;
  /** The folder in which the driver works. */
  readonly folder: string;
  readonly rules?: ResultRules;
}

/** A worker's handler, with the capabilities that its agent must register. */
export type Executor = TaskHandler & { readonly capabilities: readonly string[] };

/** Returns a worker's handler that gives each task to the driver. This is the engine of `quorate agent run`. */
export async function createExecutor(given: ExecutorOptions): Promise<Executor> {
  const { driver, folder } = given;
  const host = hostOf(given);
  await loadValidator();
  // Commands start at the folder's path, so it may be deleted and made again.
  return executorOf(host, [], (execution) => checkedAnswer(driver, execution, { folder }));
}

export function executorOf(
  host: ExecutorHost,
  capabilities: readonly string[],
  work: (execution: Execution) => Promise<unknown>,
): Executor {
  return Object.assign(executionHandler(host, work), { capabilities });
}

/** Fills in the defaults of the options. */
export function hostOf(options: ExecutorOptions): ExecutorHost {
  const never = new AbortController().signal;
  const { client, env, driver, prepareAccess, stallMs, maySpawn = false, stop = never, hurry = never, log = () => {} } = options;
  const { format, kind = 'all' } = options.rules ?? {};
  // Each running task listens.
  setMaxListeners(0, stop, hurry);
  const topics = new Set<string>();
  const logOnce = (topic: string, text: string): void => {
    if (!topics.has(topic)) log(text);
    topics.add(topic);
  };
  return {
    client,
    env,
    secrets: options.secrets ?? new SecretValues(env),
    rules: { format, kind },
    answers: driver.answers ?? 'data',
    files: driver.files,
    isSandboxed: false,
    workersFiles: [],
    maySpawn,
    stallMs,
    prepareAccess,
    stop,
    hurry,
    log,
    logOnce,
  };
}
