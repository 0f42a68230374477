import { existsSync } from 'node:fs';
import { constants } from 'node:os';
import { isCancelled } from '../../../src/client/worker/task-runner.ts';
import { messageOf } from '../../cli/errors.ts';
import type { Environment } from '../../cli/settings.ts';
import { CommandSteps } from './command-steps.ts';
import { type Attempt, type Exit, ExitError, type Job, unavailable, WorkerBrokenError } from './job.ts';
import { resultOf, type ResultRules } from './result.ts';
import { withStepSocket } from './step-socket.ts';
import { type Printed, Subprocess, type SubprocessOptions } from './subprocess.ts';
import { TaskFiles } from './task-files.ts';
import type { UsageMeter } from './usage-meter.ts';

export interface JobRunnerOptions {
  readonly rules: ResultRules;
  /** Commands may submit children. */
  readonly maySpawn: boolean;
  /** Aborted once the worker is told to stop. */
  readonly stop: AbortSignal;
  /** Aborted once it is told to stop at once. */
  readonly hurry: AbortSignal;
  /** Prints one line for people. */
  readonly log: (text: string) => void;
}

/** One call of the worker's handler. */
export interface Run extends Omit<Attempt, 'folder' | 'run'>, UsageMeter {
  /** Aborts at a wait or a failed step. The task is still held, and the reason is a text. */
  readonly paused: AbortSignal;
  /** The variables of the worker and of the task. */
  readonly env: Environment;
  /** The folder whose files are attached at the end. */
  readonly filesFolder: string;
  readonly stepValues: Map<string, unknown>;
}

/** The folder of a job. Only a worktree has more than its path. */
export interface Place extends Pick<SubprocessOptions, 'onStart'>, Partial<Pick<Job, 'env' | 'leftovers'>> {
  readonly folder: string;
  readonly saveFiles?: () => Promise<void>;
}

/** Runs the jobs of a worker. A job that doesn't succeed ends only when all its processes have. */
export class JobRunner {
  readonly #options: JobRunnerOptions;
  readonly #running = new Set<Subprocess>();
  #hasWarnedOfGuess = false;

  constructor(options: JobRunnerOptions) {
    this.#options = options;
    options.stop.addEventListener('abort', () => {
      if (this.#running.size > 0 && !options.hurry.aborted)
        options.log('stopping: running tasks have the time of --grace; a second signal stops them at once');
    });
    options.hurry.addEventListener('abort', () => {
      for (const command of this.#running) command.killNow();
    });
  }

  /** Returns the job's result. */
  async run(job: Job, run: Run, place: Place): Promise<unknown> {
    const files = new TaskFiles(run.task);
    try {
      return await this.#runWithSteps(job, run, place, files);
    } finally {
      const flaw = files.close();
      run.carryOver();
      if (flaw !== undefined) this.#options.log(`task ${run.task.id}: its usage file is ignored: ${flaw}`);
    }
  }

  #runWithSteps(job: Job, run: Run, place: Place, files: TaskFiles): Promise<unknown> {
    const { task, context, checkpoint, spend, stepValues: values } = run;
    let command: Subprocess | undefined;
    const errorOf = (exit: Exit['exit']): Error => {
      const ended = { exit, stderr: command?.stderr };
      if (this.hasEndedWithWorker(ended)) return new WorkerBrokenError('the worker stops');
      return job.errorOf?.(ended) ?? new ExitError(ended, task.id);
    };
    const [{ maySpawn }, { saveFiles }] = [this.#options, place];
    const steps = new CommandSteps({
      context,
      checkpoint,
      values,
      spend,
      errorOf,
      maySpawn,
      saveFiles,
      readUsage: () => files.readUsage(),
    });
    return withStepSocket(
      (link) => steps.serve(link),
      (path) => {
        const env = { ...run.env, ...files.env, ...place.env, ...job.env, QUORATE_STEP_SOCKET: path, QUORATE_STEP_KEY: undefined };
        command = this.#start(job, env, run, place);
        return this.#follow(command, job, run, place);
      },
    );
  }

  #start(job: Job, env: Environment, { context, ended }: Run, { folder, onStart }: Place): Subprocess {
    ended.throwIfAborted();
    return new Subprocess({
      command: job.command,
      stdin: job.stdin,
      env,
      cwd: folder,
      onStart,
      onStdout: (text) => job.onStdout(text),
      onStderr(text) {
        context.output(text);
        job.onStderr?.(text);
      },
    });
  }

  async #follow(command: Subprocess, job: Job, run: Run, place: Place): Promise<unknown> {
    const { task, context, note } = run;
    this.#running.add(command);
    const kill = (): void => command.kill(isCancelled(context.signal) ? job.cancelSignal : undefined);
    for (const each of [run.ended, job.stop]) each?.addEventListener('abort', kill, { once: true });
    try {
      const ended = await command.result.catch((error: unknown) => {
        // A task's variable with a NUL would fail at every worker.
        if (error instanceof TypeError) throw error;
        throw unavailable(
          task,
          `no command can start: ${existsSync(place.folder) ? messageOf(error) : `the folder ${place.folder} is gone`}`,
        );
      });
      if (job.stop?.aborted !== true && this.hasEndedWithWorker(ended)) throw new WorkerBrokenError('the worker stops');
      const value = this.#valueOf(job.outputOf(ended), note);
      if ((place.leftovers ?? job.leftovers) === 'end') command.kill();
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
  hasEndedWithWorker({ exit }: Exit): boolean {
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
