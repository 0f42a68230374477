import { stripVTControlCharacters } from 'node:util';
import type { JobRunner, Place, Run } from '../job-runner.ts';
import { ExitError, WorkerBrokenError } from '../job.ts';
import { runBounded } from './bounded-run.ts';

/** The end of a command's output that is kept, and that goes back to the tool. */
const tailBytes = 8192;

export interface CommandEnd {
  /** Such as "exit 1". Undefined if it has succeeded. */
  readonly failure?: string | undefined;
  /** The end of stdout and stderr together. */
  readonly output: string;
}

/** Runs the command of `--setup` or `--check`. None of its processes outlasts it. */
export type RunFlagCommand = (command: string, timeoutMs: number) => Promise<CommandEnd>;

export const flagCommandsIn =
  ({ folder: cwd, env, onStart }: Place, run: Run, jobs: JobRunner): RunFlagCommand =>
  async (command, timeoutMs) => {
    let tail = '';
    const onText = (text: string): void => {
      run.context.output(text);
      // With room for colours, which are dropped below.
      tail = `${tail}${text}`.slice(-4 * tailBytes);
    };
    const streams = { stdin: '', onStdout: onText, onStderr: onText };
    const ended = await runBounded({
      command,
      cwd,
      env: { ...run.env, ...env },
      onStart,
      ...streams,
      timeoutMs,
      signal: run.ended,
      leftovers: 'end',
    });
    if (ended !== undefined && jobs.hasEndedWithWorker(ended)) throw new WorkerBrokenError('the worker stops');
    if (tail !== '' && !tail.endsWith('\n')) run.context.output('\n');
    const output = Buffer.from(stripVTControlCharacters(tail))
      .subarray(-tailBytes)
      .toString()
      .replace(/^\uFFFD+/, '');
    if (ended === undefined) return { failure: `timed out after ${timeoutMs / 1000} s`, output };
    return { failure: ended.exit === 0 ? undefined : new ExitError(ended, run.task.id).exit, output };
  };

/** The failure with the last lines of the output, short enough for a task's error. */
export const reasonOf = ({ failure, output }: CommandEnd): string =>
  `${failure}\n${output
    .trim()
    .slice(-1500)
    .replace(/^\p{Cs}/u, '')}`.trim();
