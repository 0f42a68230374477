import { existsSync } from 'node:fs';
import { constants } from 'node:os';
import { type TaskContext, type WorkerTask, WorkerUnavailableError } from '../../../src/client/index.ts';
import { messageOf } from '../../cli/errors.ts';
import type { Environment } from '../../cli/settings.ts';
import { withAttachments } from './attachments.ts';
import { CommandSteps } from './command-steps.ts';
import { type Attempt, type Exit, ExitError, type Job, type JobOf, unavailable, WorkerBrokenError } from './job.ts';
import { resultOf, type ResultRules } from './result.ts';
import { withStepSocket } from './step-socket.ts';
import { type Printed, Subprocess } from './subprocess.ts';
import { TaskFiles } from './task-files.ts';
import { type UsageMeter, usageMeterOf } from './usage-meter.ts';

export interface AttemptsOptions {
  readonly jobOf: JobOf;
  readonly rules: ResultRules;
  /** Commands may submit children. */
  readonly maySpawn: boolean;
  readonly env: Environment;
  /** Aborted once the worker is told to stop. */
  readonly stop: AbortSignal;
  /** Aborted once it is told to stop at once. */
  readonly hurry: AbortSignal;
  /** Prints one line for people. */
  readonly log: (text: string) => void;
}

interface Run extends Attempt, UsageMeter {
  /** Aborts at a wait or a failed step. The task is still held, and the reason is a text. */
  readonly paused: AbortSignal;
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
  run(task: WorkerTask, context: TaskContext): Promise<unknown> {
    const pause = new AbortController();
    const running = this.#run(task, context, pause.signal);
    // The next run may begin at once. So this one first ends its processes, and hands in its files and its usage.
    context.onPause(async (why) => {
      pause.abort(why);
      await running.catch(() => {});
    });
    return running;
  }

  async #run(task: WorkerTask, context: TaskContext, paused: AbortSignal): Promise<unknown> {
    const { jobOf, log } = this.#options;
    const { signal } = context;
    const say = (text: string): void => log(`task ${task.id}  attempt ${context.attempt}  ${text}`);
    const note = (text: string): void => {
      say(text);
      context.output(`quorate: ${text}\n`);
    };
    const attempt = { ...usageMeterOf(task), context, note, paused };
    try {
      const value = await this.#runWithFiles(await jobOf(attempt), attempt);
      for (const each of [signal, paused]) each.throwIfAborted();
      say('done');
      return value;
    } catch (error) {
      say(signal.aborted || paused.aborted ? messageOf(signal.reason ?? paused.reason) : outcomeOf(error));
      // The frames are this program's, and say nothing about the command.
      if (error instanceof Error) delete error.stack;
      throw error;
    }
  }

  async #runWithFiles(job: Job, attempt: Run): Promise<unknown> {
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
      return await withAttachments(attempt, (folder) => this.#runWithSteps(job, { ...env, QUORATE_FILES_DIR: folder }, attempt, files));
    } finally {
      const flaw = files.close();
      if (flaw !== undefined) this.#options.log(`task ${task.id}: its usage file is ignored: ${flaw}`);
    }
  }

  #runWithSteps(job: Job, env: Environment, attempt: Run, files: TaskFiles): Promise<unknown> {
    const { task, context, spend } = attempt;
    let command: Subprocess | undefined;
    const errorOf = (exit: Exit['exit']): Error => {
      const ended = { exit, stderr: command?.stderr };
      if (this.#hasEndedWithWorker(ended)) return new WorkerBrokenError('the worker stops');
      return job.errorOf?.(ended) ?? new ExitError(ended, task.id);
    };
    const steps = new CommandSteps({ context, spend, errorOf, maySpawn: this.#options.maySpawn, readUsage: () => files.readUsage() });
    return withStepSocket(
      (link) => steps.serve(link),
      (path) => {
        command = this.#start(job, { ...env, QUORATE_STEP_SOCKET: path, QUORATE_STEP_KEY: undefined }, context);
        return this.#follow(command, job, attempt);
      },
    );
  }

  #start(job: Job, env: Environment, context: TaskContext): Subprocess {
    context.signal.throwIfAborted();
    return new Subprocess({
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
  }

  async #follow(command: Subprocess, job: Job, { task, context, note, paused }: Run): Promise<unknown> {
    this.#running.add(command);
    for (const each of [context.signal, paused, job.stop]) each?.addEventListener('abort', () => command.kill(), { once: true });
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
  #hasEndedWithWorker({ exit }: Exit): boolean {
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
