import { stripVTControlCharacters } from 'node:util';
import type { Workspace } from '../drivers/driver.ts';
import type { Execution } from '../execution/execution.ts';
import { hasEndedWithWorker } from '../execution/host.ts';
import { WorkerBrokenError } from '../execution/unavailable.ts';
import { runBounded } from '../process/bounded-run.ts';
import { ExitError } from '../process/exit-error.ts';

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
  ({ folder: cwd, env, onStart }: Workspace, execution: Execution): RunFlagCommand =>
  async (command, timeoutMs) => {
    let tail = '';
    const onText = (text: string): void => {
      execution.context.output(text);
      // With room for colours, which are dropped below.
      tail = `${tail}${text}`.slice(-4 * tailBytes);
    };
    const streams = { stdin: '', onStdout: onText, onStderr: onText };
    const { ended } = await runBounded({
      command,
      cwd,
      env: { ...execution.env, ...env },
      onStart,
      ...streams,
      timeoutMs,
      signal: execution.ended,
      leftovers: 'end',
    });
    if (ended !== undefined && hasEndedWithWorker(execution.host, ended)) throw new WorkerBrokenError('the worker stops');
    if (tail !== '' && !tail.endsWith('\n')) execution.context.output('\n');
    const output = Buffer.from(stripVTControlCharacters(tail))
      .subarray(-tailBytes)
      .toString()
      .replace(/^\uFFFD+/, '');
    if (ended === undefined) return { failure: `timed out after ${timeoutMs / 1000} s`, output };
    return { failure: ended.exit === 0 ? undefined : new ExitError(ended, execution.task.id).exit, output };
  };

/** The failure with the last lines of the output, short enough for a task's error. */
export const reasonOf = ({ failure, output }: CommandEnd): string =>
  `${failure}\n${output
    .trim()
    .slice(-1500)
    .replace(/^\p{Cs}/u, '')}`.trim();
