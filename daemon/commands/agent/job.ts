import { stripVTControlCharacters } from 'node:util';
import { type TaskContext, type WorkerTask, WorkerUnavailableError } from '../../../src/client/index.ts';
import type { Environment } from '../../cli/settings.ts';
import type { Checkpoint } from './checkpoint.ts';
import type { Format } from './result.ts';
import type { Printed, SubprocessOptions, SubprocessResult } from './subprocess.ts';

/** The command of one attempt, and how its output is read. */
export interface Job extends Pick<SubprocessOptions, 'command' | 'stdin'> {
  /** Variables that replace those of the worker and the task. */
  readonly env?: Environment;
  /** Aborts if the command is to be killed. */
  readonly stop?: AbortSignal;
  /** If the task is cancelled, the command gets this signal before it is killed. */
  readonly cancelSignal?: NodeJS.Signals | undefined;
  /** The fate of the processes that a successful command leaves behind. */
  readonly leftovers: 'stay' | 'end';
  onStdout(text: string): void;
  onStderr?(text: string): void;
  /** The error for an exit of the command or of one of its steps, if it is not always an `ExitError`. */
  errorOf?(ended: Exit): Error;
  /** The bytes that become the result. @throws Error if the attempt has failed. */
  outputOf(ended: SubprocessResult): Printed;
}

/** An exit code or the name of a signal, and the end of stderr. */
export interface Exit {
  readonly exit: number | string;
  readonly stderr: Printed | undefined;
}

export interface Attempt {
  readonly task: WorkerTask;
  readonly context: TaskContext;
  /** Adds a remark to the worker's log and the task's output. */
  readonly note: (text: string) => void;
  /** Aborts with the context's signal, and at a wait or a failed step. */
  readonly ended: AbortSignal;
  readonly checkpoint: Checkpoint;
  /** The folder in which its jobs run. */
  readonly folder: string;
  /** Returns the job's result. Each job reports its own totals to `task.usage`, and the attempt adds them up. */
  readonly run: (job: Job) => Promise<unknown>;
}

/** One request to a command or a coding tool. An attempt has several if a check fails. */
export interface Turn {
  /** From 1. A turn that was interrupted is taken again with the same number. */
  readonly round: number;
  /** The output of a failed check or the words of a reviewer, as a message that follows the task's prompt. */
  readonly request?: string | undefined;
  /** A message about the work that the folder has already, for a tool that doesn't remember it. */
  readonly earlierWork?: string | undefined;
}

/** Returns the answer. */
export type TakeTurn = (turn: Turn) => Promise<unknown>;

/** A command or a coding tool. It is called once in an attempt. */
export type Performer = (attempt: Attempt) => Promise<TakeTurn> | TakeTurn;

/** No task can succeed at this worker until a person acts. The task goes back, and the worker stops. */
export class WorkerBrokenError extends WorkerUnavailableError {
  override readonly scope = 'agent';
}

/** A command has ended with another exit code than 0. */
export class ExitError extends Error {
  /** Such as "exit 3". */
  readonly exit: string;

  constructor({ exit, stderr }: Exit, taskId: string) {
    const { bytes = Buffer.of(), droppedBytes = 0 } = stderr ?? {};
    const how = typeof exit === 'number' ? `exit ${exit}` : `exit by signal ${exit}`;
    const cut = droppedBytes === 0 ? '' : `[${droppedBytes} bytes of stderr are cut; \`quorate task output ${taskId}\` has more] `;
    const said = `${cut}${stripVTControlCharacters(bytes.toString('utf8')).trim()}`;
    super(said === '' ? how : `${how}: ${said}`);
    this.exit = how;
  }
}

export interface ShellChoice {
  readonly command: string;
  readonly stdin: Format | undefined;
  /** Exit codes by which the command says that no task could succeed for now. */
  readonly unavailableExits: readonly number[];
}

/** Text as it is, and other values as JSON. */
export const plainTextOf = (payload: unknown): string => (typeof payload === 'string' ? payload : JSON.stringify(payload));

export const shellPerformer =
  ({ command, stdin, unavailableExits }: ShellChoice): Performer =>
  ({ task, context, run }) => {
    const errorOf = (ended: Exit): Error => {
      const error = new ExitError(ended, task.id);
      return unavailableExits.some((code) => code === ended.exit) ? unavailable(task, error.message, { scope: 'account' }) : error;
    };
    const job: Job = {
      command,
      stdin: stdin === 'text' ? plainTextOf(task.payload ?? '') : JSON.stringify(task.payload),
      leftovers: 'stay',
      onStdout: (text) => context.output(text),
      errorOf,
      outputOf(ended) {
        if (ended.exit === 0) return ended.stdout;
        throw errorOf(ended);
      },
    };
    return () => run(job);
  };

/**
 * Gives a task back. It costs only the usage that was reported, and not its queue's reserve. Unless `rest` has another
 * scope, only this agent rests.
 */
export function unavailable(
  task: WorkerTask,
  reason: string,
  rest: Partial<Pick<WorkerUnavailableError, 'retryAfterMs' | 'scope'>> = {},
): WorkerUnavailableError {
  task.usage({});
  return new WorkerUnavailableError(reason, { scope: 'agent', ...rest });
}
