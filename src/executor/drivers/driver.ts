import type { Environment } from '../../core/environment.ts';
import type { SubprocessOptions } from '../../process/subprocess.ts';
import type { Execution } from '../execution/execution.ts';

/** The part of an executor that does a task's work: a command, a coding tool or a model. It serves all tasks. */
export interface Driver {
  /** The user's shell command, if the driver runs one. A worktree must have the files that it names. */
  readonly script?: string;
  /** Set if its answers are prose, in which secrets are masked. Other answers are data, which is never altered. */
  readonly answers?: 'prose';
  /** Set if it starts no process. Its tasks then need no folder for attachments, and never wait for the disk. */
  readonly files?: 'none';
  /**
   * Returns the answer to one request. The turns of an execution never overlap.
   *
   * @throws WorkerUnavailableError if the task is not at fault, and should keep its attempt.
   */
  takeTurn(execution: Execution, turn: Turn): Promise<unknown>;
}

/** One request to a driver. An execution has several turns if a check fails, or an answer is wrong. */
export interface Turn {
  readonly workspace: Workspace;
  /** From 1. A turn that was interrupted is taken again with the same number. */
  readonly round: number;
  /** A message that follows the task's prompt: a failed check, the flaw of an answer, or the words of a reviewer. */
  readonly request?: string | undefined;
  /** A message about the work that the folder has already, for a tool that doesn't remember it. */
  readonly earlierWork?: string | undefined;
}

/** The folder in which a driver works. Only a worktree has more than its path. */
export interface Workspace extends Pick<SubprocessOptions, 'onStart'> {
  readonly folder: string;
  /** Variables that replace those of the worker and the task. */
  readonly env?: Environment;
  /** Set with `--sandbox`. */
  readonly sandbox?: CommandSandbox | undefined;
  /** Set if no process may outlast the command that has started it. */
  readonly leftovers?: 'end';
  /** Matches the names of steps that no command may take, because the worker acts on their values. */
  readonly workersSteps?: RegExp;
  /** Makes the folder's files durable. It is called before a command's step is saved. */
  readonly saveFiles?: () => Promise<void>;
}

export type SandboxedFlag = 'setup' | 'check' | 'exec';
export type Started = Pick<SubprocessOptions, 'command' | 'env'>;

/** Runs commands with fewer rights than the worker has. */
export interface CommandSandbox {
  /** Returns the private home, and creates it if it is missing. */
  openHome(): Promise<string>;
  /** Turns a command with all its variables into the process to start. No other command may run in the worktree. */
  confine(flag: SandboxedFlag, command: SubprocessOptions['command'], env: Environment): Promise<Started>;
}
