import { once } from 'node:events';
import { type TaskContext, type TaskHandler, type WorkerTask, WorkerUnavailableError } from '../../client/index.ts';
import { keepAllOutput } from '../../client/worker/handler-call.ts';
import { anySignal } from '../../core/abort-signals.ts';
import type { Environment } from '../../core/environment.ts';
import { messageOf } from '../../core/errors.ts';
import { ExitError } from '../../process/exit-error.ts';
import { withAttachments } from './attachments.ts';
import { Checkpoint } from './checkpoint.ts';
import type { ExecutorHost } from './host.ts';
import { unavailable, WorkerBrokenError } from './unavailable.ts';
import { type UsageMeter, usageMeterOf } from './usage-meter.ts';

/** The context of one call of the worker's handler. A task has a new execution after each retry and each wait. */
export interface Execution extends UsageMeter {
  readonly host: ExecutorHost;
  readonly context: TaskContext;
  readonly checkpoint: Checkpoint;
  /** Adds a remark to the worker's log and the task's output. */
  readonly note: (text: string) => void;
  /** Aborts at a wait or a failed step. The task is still held, and the reason is a text. */
  readonly paused: AbortSignal;
  /** Aborts with `paused`, and with the context's signal. */
  readonly ended: AbortSignal;
  /** The variables of the worker and of the task. */
  readonly env: Environment;
  /** The folder whose files are attached at the end. Empty for a driver without files. */
  readonly filesFolder: string;
  /** The values of the steps that commands have run, by name. Later turns reuse them. */
  readonly stepValues: Map<string, Promise<unknown>>;
}

/** Returns a handler that calls `work` with a new execution for each task, and logs the outcome. */
export const executionHandler =
  (host: ExecutorHost, work: (execution: Execution) => Promise<unknown>): TaskHandler =>
  (task, context) => {
    const pause = new AbortController();
    const running = execute(host, work, task, context, pause.signal);
    // The next execution may begin at once. So this one first ends its processes, and reports its files and usage.
    context.onPause(async (why) => {
      pause.abort(why);
      await running.catch(() => {});
    });
    return running;
  };

async function execute(
  host: ExecutorHost,
  work: (execution: Execution) => Promise<unknown>,
  task: WorkerTask,
  context: TaskContext,
  paused: AbortSignal,
): Promise<unknown> {
  const { signal } = context;
  keepAllOutput(context);
  const say = (text: string): void => host.log(`task ${task.id}  attempt ${context.attempt}  ${text}`);
  const note = (text: string): void => {
    say(text);
    context.output(`quorate: ${host.secrets.mask(text)}\n`);
  };
  const about = {
    QUORATE_TASK_ID: task.id,
    QUORATE_TASK_TYPE: task.type,
    QUORATE_ATTEMPT: `${context.attempt}`,
    QUORATE_FENCE: `${context.fence}`,
  };
  const checkpoint = new Checkpoint(context, once(paused, 'abort'));
  const execution = {
    ...usageMeterOf(task),
    host,
    context,
    note,
    paused,
    ended: anySignal(signal, paused),
    checkpoint,
    stepValues: new Map<string, Promise<unknown>>(),
  };
  try {
    const omitted = task.after.filter((each) => each.omitted).map(({ id }) => id);
    if (omitted.length > 0)
      throw new Error(`the worker can't read the long results of ${omitted.join(', ')}; its token needs the scope read`);
    await host.prepareAccess?.().catch((error: unknown) => {
      throw unavailable(task, messageOf(error));
    });
    const value = await (host.files === 'none'
      ? work({ ...execution, filesFolder: '', env: host.env })
      : withAttachments(execution, (folder) =>
          work({ ...execution, filesFolder: folder, env: { ...host.env, ...about, QUORATE_FILES_DIR: folder } }),
        ));
    execution.ended.throwIfAborted();
    say('done');
    return value;
  } catch (error) {
    say(execution.ended.aborted ? messageOf(signal.reason ?? paused.reason) : outcomeOf(error));
    throw reportable(error, host);
  }
}

/** Masks an error's message. Its frames and causes go, because they say nothing about the task. */
export function reportable(error: unknown, { secrets }: Pick<ExecutorHost, 'secrets'>): unknown {
  if (!(error instanceof Error)) return error;
  delete error.stack;
  delete error.cause;
  return Object.defineProperty(error, 'message', { value: secrets.mask(error.message), writable: true, configurable: true });
}

function outcomeOf(error: unknown): string {
  if (error instanceof ExitError) return `failed with ${error.exit}`;
  if (!(error instanceof WorkerUnavailableError)) return `failed: ${messageOf(error)}`;
  const { message, retryAfterMs = 0 } = error;
  const until = retryAfterMs > 0 ? `until ${new Date(Date.now() + retryAfterMs).toJSON()}` : 'for a while';
  return `given back without using the attempt${error instanceof WorkerBrokenError ? '' : `; the agent rests ${until}`}: ${message}`;
}
