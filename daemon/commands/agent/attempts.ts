import { existsSync } from 'node:fs';
import { constants } from 'node:os';
import { type TaskContext, type WorkerTask, WorkerUnavailableError } from '../../../src/client/index.ts';
import { messageOf } from '../../cli/errors.ts';
import type { Environment } from '../../cli/settings.ts';
import { withAttachments } from './attachments.ts';
import { type Attempt, ExitError, type Job, type JobOf, unavailable, WorkerBrokenError } from './job.ts';
import { resultOf, type ResultRules } from './result.ts';
import { type Printed, Subprocess, type SubprocessResult } from './subprocess.ts';
import { TaskFiles } from './task-files.ts';

export interface AttemptsOptions {
  readonly jobOf: JobOf;
  readonly rules: ResultRules;
  readonly env: Environment;
  /** Aborted once the worker is told to stop. */
  readonly stop: AbortSignal;
  /** Aborted once it is told to stop at once. */
  readonly hurry: AbortSignal;
  /** Prints one line for people. */
  readonly log: (text: string) => void;
}

/** Runs the command of each attempt. An attempt that doesn't succeed ends only when all its processes have. */
export class Attempts {
  readonly #options: AttemptsOptions;
  /** Commands start at this path, so a folder that was deleted and made again still works. */
  readonly #folder = process.cwd();
  readonly #running = new Set<Subprocess>();
  #hasWarnedOfGuess = false;

  constructor(options: AttemptsOptions) {
    this.#options = options;
    options.stop.addEventListener('abort', () => {
      if (this.#running.size > 0 && !options.hurry.aborted)
        options.log('stopping: running tasks have the time of --grace; a second signal stops them at once');
    });
    options.hurry.addEventListener('abort', () => {
      for (const command of this.#running) command.killNow();
    });
  }

  /** The handler of the worker's tasks. */
  async run(task: WorkerTask, context: TaskContext): Promise<unknown> {
    const { jobOf, log } = this.#options;
    const { signal } = context;
    const say = (text: string): void => log(`task ${task.id}  attempt ${context.attempt}  ${text}`);
    const note = (text: string): void => {
      say(text);
      context.output(`quorate: ${text}\n`);
    };
    const attempt = { task, context, note };
    try {
      const value = await this.#runWithFiles(await jobOf(attempt), attempt);
      signal.throwIfAborted();
      say('done');
      return value;
    } catch (error) {
      say(signal.aborted ? messageOf(signal.reason) : outcomeOf(error));
      // The frames are this program's, and say nothing about the command.
      if (error instanceof Error) delete error.stack;
      throw error;
    }
  }

  async #runWithFiles(job: Job, attempt: Attempt): Promise<unknown> {
    const { task, context, note } = attempt;
    const omitted = task.after.filter((each) => each.omitted).map(({ id }) => id);
    if (omitted.length > 0) note(`the long results of ${omitted.join(', ')} are omitted; the worker's token needs the scope read for them`);
    const files = new TaskFiles(task);
    const about = {
      QUORATE_TASK_ID: task.id,
      QUORATE_TASK_TYPE: task.type,
      QUORATE_ATTEMPT: `${context.attempt}`,
      QUORATE_FENCE: `${context.fence}`,
    };
    try {
      const env = { ...this.#options.env, ...about, ...files.env, ...job.env };
      return await withAttachments(attempt, (folder) => this.#runCommand(job, { ...env, QUORATE_FILES_DIR: folder }, attempt));
    } finally {
      const flaw = files.close();
      if (flaw !== undefined) this.#options.log(`task ${task.id}: its usage file is ignored: ${flaw}`);
    }
  }

  async #runCommand(job: Job, env: Environment, { task, context, note }: Attempt): Promise<unknown> {
    context.signal.throwIfAborted();
    const command = new Subprocess({
      command: job.command,
      stdin: job.stdin,
      env,
      cwd: this.#folder,
      onStdout: (text) => job.onStdout(text),
      onStderr(text) {
        context.output(text);
        job.onStderr?.(text);
      },
    });
    this.#running.add(command);
    for (const each of [context.signal, job.stop]) each?.addEventListener('abort', () => command.kill(), { once: true });
    try {
      const ended = await command.result.catch((error: unknown) => {
        // A task's variable with a NUL would fail at every worker.
        if (error instanceof TypeError) throw error;
        throw unavailable(
          task,
          `no command can start: ${existsSync(this.#folder) ? messageOf(error) : `the folder ${this.#folder} is gone`}`,
        );
      });
      if (job.stop?.aborted !== true && this.#hasEndedWithWorker(ended)) throw new WorkerBrokenError('the worker stops');
      const value = this.#valueOf(job.outputOf(ended), note);
      if (job.leftovers === 'end') command.kill();
      else if (ended.isCut) note('it left processes that still had its output open, and what they print is lost');
      return value;
    } catch (error) {
      // Children in the background would run beside the next attempt.
      command.kill();
      throw error;
    } finally {
      await command.gone();
      this.#running.delete(command);
    }
  }

  /** A service manager sends SIGTERM to the worker and its commands together. */
  #hasEndedWithWorker({ exit }: SubprocessResult): boolean {
    const { stop, hurry } = this.#options;
    return hurry.aborted ? exit !== 0 : stop.aborted && (exit === 'SIGTERM' || exit === 128 + constants.signals.SIGTERM);
  }

  #valueOf(printed: Printed, note: Attempt['note']): unknown {
    const { value, change, loss } = resultOf(printed, this.#options.rules);
    if (loss !== undefined) note(loss);
    if (change !== undefined && !this.#hasWarnedOfGuess) {
      this.#hasWarnedOfGuess = true;
      this.#options.log(
        `warning: a result differs from its output: ${change}. --stdout text keeps it as printed, --stdout json demands JSON`,
      );
    }
    return value;
  }
}

function outcomeOf(error: unknown): string {
  if (error instanceof ExitError) return `failed with ${error.exit}`;
  if (!(error instanceof WorkerUnavailableError)) return `failed: ${messageOf(error)}`;
  const { message, retryAfterMs = 0 } = error;
  const until = retryAfterMs > 0 ? `until ${new Date(Date.now() + retryAfterMs).toJSON()}` : 'for a while';
  return `given back without using the attempt${error instanceof WorkerBrokenError ? '' : `; the agent rests ${until}`}: ${message}`;
}
