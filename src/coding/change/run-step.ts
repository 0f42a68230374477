import { once } from 'node:events';
import { FatalTaskError } from '../../client/index.ts';
import type { AfterJson } from '../../client/worker/step-context.ts';
import { isDiskFull, messageOf } from '../../core/errors.ts';
import { type Execution, reportable } from '../../executor/execution/execution.ts';
import { unavailable } from '../../executor/execution/unavailable.ts';
import { GitError } from '../git/git.ts';
import { AmbiguousNameError } from '../git/refs.ts';
import { RemoteDownError } from '../git/remote.ts';
import { SigningError } from '../git/repository.ts';

/**
 * Awaits a call of the run's context. One that pauses the run never settles, and the pause waits for the run. So this
 * throws then, and the run can save its work and leave its worktree.
 */
export async function unlessPaused<Value>({ paused, ended }: Execution, call: () => Promise<Value>): Promise<Value> {
  ended.throwIfAborted();
  const settled = new AbortController();
  const pausing = once(paused, 'abort', { signal: settled.signal }).then(() => Promise.reject(new Error(messageOf(paused.reason))));
  return await Promise.race([call(), pausing]).finally(() => settled.abort());
}

export const stepOf = <Value>(execution: Execution, name: string, make: () => Promise<Value>): Promise<AfterJson<Value>> =>
  unlessPaused(execution, () =>
    execution.context.step(name, () => make().catch((error: unknown) => Promise.reject(errorOfAttempt(execution, error)))),
  );

const noRoom = /No space left on device|Disk quota exceeded|Out of diskspace/;

/** Gives the task back without an attempt if the remote or the disk is at fault, or if git was killed. */
export function errorOfAttempt({ task, host }: Execution, error: unknown): unknown {
  const isMachines = error instanceof GitError ? typeof error.exit === 'string' || noRoom.test(error.message) : isDiskFull(error);
  if (error instanceof AmbiguousNameError) return new FatalTaskError(error.message);
  const isExcused = isMachines || error instanceof RemoteDownError || error instanceof SigningError;
  return reportable(isExcused ? unavailable(task, messageOf(error)) : error, host);
}
