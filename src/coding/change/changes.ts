import * as z from 'zod';
import { anySignal } from '../../core/abort-signals.ts';
import { baseStep } from '../../core/source.ts';
import type { Execution } from '../../executor/execution/execution.ts';
import { timeLimits } from '../../process/time-limits.ts';
import type { Repository } from '../git/repository.ts';
import { bindToRepository, type BoundTask } from './binding.ts';
import { ChangeRun } from './change-run.ts';
import { WorkspaceOpener } from './change-workspace.ts';
import { changeEnv } from './flag-command.ts';
import type { ChangeParts } from './options.ts';
import { buildsOnChanges, type Origin, originOf, originSchema, requirePushed, revisionOf } from './origin.ts';
import { withPort } from './ports.ts';
import { progressSchema } from './progress.ts';
import { errorOfAttempt, stepOf } from './run-step.ts';

// `agent run --worktree` (docs/guide/coding.md): each task is a change to the repository in which the worker starts.

/** Returns the task's result. */
export const makeChange = (parts: ChangeParts, execution: Execution): Promise<unknown> =>
  withEarlyEnd(execution, async (shortened) => {
    const origin = await savedOriginOf(execution, parts.repository);
    return await withPort((port) => workFrom(origin, parts, { ...shortened, env: changeEnv(shortened.env, port) }));
  });

/** Until a task's tool has begun, the task follows its source. A person may move that while a setup is failing. */
async function savedOriginOf(execution: Execution, repository: Repository): Promise<Origin> {
  const { checkpoint } = execution;
  // A begun task of release 1.1.0 is not bound, and must stay free to return to its files.
  const hasBegun = checkpoint.read('change', progressSchema) !== undefined;
  const { commit, race }: BoundTask = hasBegun ? await repository.head() : await bindToRepository(execution, repository);
  const saved = async (step: string): Promise<Origin> =>
    originSchema.parse(await stepOf(execution, step, async () => ({ ...(await originOf(execution, repository, commit)), race })));
  const first = await saved(baseStep);
  const followsSource = !hasBegun && first.sourceCommit === undefined && revisionOf(execution.task) === undefined;
  if (followsSource) checkpoint.amend({ baseStep: first.commit === commit ? undefined : `${baseStep}-${commit.slice(0, 12)}` });
  const later = checkpoint.read('baseStep', z.string());
  return later === undefined ? first : await saved(later);
}

async function workFrom(origin: Origin, parts: ChangeParts, execution: Execution): Promise<unknown> {
  const { task } = execution;
  const opener = new WorkspaceOpener(parts, execution, origin);
  try {
    await requirePushed(task, parts.repository, origin.commit, buildsOnChanges(task) ? 'of-people' : 'all');
    return await new ChangeRun(parts, execution, await opener.open()).carryOut();
  } catch (error) {
    throw errorOfAttempt(execution, error);
  } finally {
    await opener.worktree.lock.release();
  }
}

/** Time to stop the tool, save its files and attach the diff. A short attempt gives a fifth of its time. */
const handInMs = 10_000;

/** Ends the run shortly before the attempt times out, because the cluster takes no diff after that. */
async function withEarlyEnd<Value>(execution: Execution, work: (execution: Execution) => Promise<Value>): Promise<Value> {
  const { attemptTimeoutMs: timeoutMs } = execution.context;
  if (timeoutMs === undefined) return await work(execution);
  const early = new AbortController();
  const why = "the attempt timed out; a retry by hand goes on with its files, and gets the queue's --attempt-timeout if that is longer";
  const cancel = timeLimits.after(timeoutMs - Math.min(handInMs, timeoutMs / 5), () => early.abort(new Error(why)));
  return await work({ ...execution, ended: anySignal(execution.ended, early.signal) }).finally(cancel);
}
