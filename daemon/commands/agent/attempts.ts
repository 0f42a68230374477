import { once } from 'node:events';
import { type TaskContext, type TaskHandler, type WorkerTask, WorkerUnavailableError } from '../../../src/client/index.ts';
import { anySignal } from '../../../src/core/any-signal.ts';
import { messageOf } from '../../cli/errors.ts';
import type { Environment } from '../../cli/settings.ts';
import { withAttachments } from './attachments.ts';
import { Checkpoint } from './checkpoint.ts';
import type { JobRunner, Run } from './job-runner.ts';
import { ExitError, type Performer, WorkerBrokenError } from './job.ts';
import { usageMeterOf } from './usage-meter.ts';

/** Carries out an attempt, and returns the task's result. */
export type Work = (run: Run) => Promise<unknown>;

export interface AttemptsOptions {
  readonly work: Work;
  readonly env: Environment;
  /** Prints one line for people. */
  readonly log: (text: string) => void;
}

/** One turn in the worker's own folder. Commands start at its path, so it may be deleted and made again. */
export const workInFolder =
  (folder: string, performer: Performer, jobs: JobRunner): Work =>
  async (run) => {
    const takeTurn = await performer({ ...run, folder, run: (job) => jobs.run(job, run, { folder }) });
    return await takeTurn({ round: 1 });
  };

/** The handler of the worker's tasks. It gives each attempt its surroundings, and logs its end. */
export const attemptHandler =
  (options: AttemptsOptions): TaskHandler =>
  (task, context) => {
    const pause = new AbortController();
    const running = runAttempt(options, task, context, pause.signal);
    // The next run may begin at once. So this one first ends its processes, and hands in its files and its usage.
    context.onPause(async (why) => {
      pause.abort(why);
      await running.catch(() => {});
    });
    return running;
  };

async function runAttempt(
  { work, env, log }: AttemptsOptions,
  task: WorkerTask,
  context: TaskContext,
  paused: AbortSignal,
): Promise<unknown> {
  const { signal } = context;
  const say = (text: string): void => log(`task ${task.id}  attempt ${context.attempt}  ${text}`);
  const note = (text: string): void => {
    say(text);
    context.output(`quorate: ${text}\n`);
  };
  const omitted = task.after.filter((each) => each.omitted).map(({ id }) => id);
  if (omitted.length > 0) note(`the long results of ${omitted.join(', ')} are omitted; the worker's token needs the scope read for them`);
  const about = {
    QUORATE_TASK_ID: task.id,
    QUORATE_TASK_TYPE: task.type,
    QUORATE_ATTEMPT: `${context.attempt}`,
    QUORATE_FENCE: `${context.fence}`,
  };
  const checkpoint = new Checkpoint(task, context, once(paused, 'abort'));
  const run = {
    ...usageMeterOf(task),
    context,
    note,
    paused,
    ended: anySignal(signal, paused),
    checkpoint,
    stepValues: new Map<string, unknown>(),
  };
  try {
    const value = await withAttachments(run, (folder) =>
      work({ ...run, filesFolder: folder, env: { ...env, ...about, QUORATE_FILES_DIR: folder } }),
    );
    run.ended.throwIfAborted();
    say('done');
    return value;
  } catch (error) {
    say(run.ended.aborted ? messageOf(signal.reason ?? paused.reason) : outcomeOf(error));
    // The frames are this program's, and say nothing about the command.
    if (error instanceof Error) delete error.stack;
    throw error;
  }
}

function outcomeOf(error: unknown): string {
  if (error instanceof ExitError) return `failed with ${error.exit}`;
  if (!(error instanceof WorkerUnavailableError)) return `failed: ${messageOf(error)}`;
  const { message, retryAfterMs = 0 } = error;
  const until = retryAfterMs > 0 ? `until ${new Date(Date.now() + retryAfterMs).toJSON()}` : 'for a while';
  return `given back without using the attempt${error instanceof WorkerBrokenError ? '' : `; the agent rests ${until}`}: ${message}`;
}
