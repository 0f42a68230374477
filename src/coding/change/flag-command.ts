import { realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { asWork, leaseWatchOf } from '../../client/worker/handler-call.ts';
import type { Environment } from '../../core/environment.ts';
import type { Execution } from '../../executor/execution/execution.ts';
import { hasEndedWithWorker } from '../../executor/execution/host.ts';
import { WorkerBrokenError } from '../../executor/execution/unavailable.ts';
import { runBounded } from '../../process/bounded-run.ts';
import { exitText } from '../../process/exit-error.ts';
import { noGitPlace } from '../git/git.ts';
import type { Worktree } from '../git/worktree.ts';
import type { CodingWorkspace } from '../sandbox/coding-driver.ts';
import type { ChangeParts } from './options.ts';

/** The end of a command's output that is kept, and that goes back to the tool. */
const tailBytes = 8192;

export interface CommandEnd {
  /** Such as "exit 1". Undefined if it has succeeded. */
  readonly failure?: string | undefined;
  /** The end of stdout and stderr together. */
  readonly output: string;
  /** The machine was paused while the command ran. */
  readonly wasPaused?: boolean | undefined;
}

/** The one for which a setup or check runs: an execution, or the worker at its start. */
export interface CommandOwner extends Pick<Execution, 'host' | 'env' | 'ended' | 'note'> {
  readonly context: Pick<Execution['context'], 'output'>;
}

/** Adds a port to the variables. It also keeps a command's own `git checkout` from converting line ends. */
export const changeEnv = (env: Environment, port: number): Environment => ({
  ...env,
  QUORATE_PORT: `${port}`,
  // Not `GIT_CONFIG_KEY_0`, because tools hide variables with KEY in their names from their commands.
  GIT_CONFIG_PARAMETERS: `${env['GIT_CONFIG_PARAMETERS'] ?? ''} 'core.autocrlf=false'`.trim(),
});

/** The steps in which the worker keeps a base, the verdict of a check, and a vote. */
const workersSteps = /^(base|(check|vote)-\d+)-[\da-f]{12}(-refused)?$/;

/** The folder and the variables with which setup, tool and check run in a worktree. */
export function workspaceIn({ repository, subfolder, sandbox }: ChangeParts, worktree: Worktree, base: string): CodingWorkspace {
  const folder = join(worktree.folder, subfolder);
  return {
    folder,
    env: { ...noGitPlace, PWD: folder, QUORATE_CHECKOUT: repository.root, QUORATE_BASE: base },
    onStart: worktree.lock.onStart,
    sandbox: sandbox?.around(worktree),
    leftovers: 'end',
    workersSteps,
  };
}

/** Runs the command of `--setup` or `--check`. None of its processes outlasts it. */
export async function runFlagCommand(
  flag: 'setup' | 'check',
  command: string,
  owner: CommandOwner,
  { folder: cwd, env: own, onStart, sandbox }: CodingWorkspace,
  timeoutMs: number,
): Promise<CommandEnd> {
  // A link in its place could lead out of the worktree.
  if ((await realpath(cwd).catch(() => undefined)) !== cwd) return { failure: `the folder ${cwd} is missing`, output: '' };
  const { secrets } = owner.host;
  let tail = '';
  const onText = (text: string): void => {
    owner.context.output(text);
    // With room for colours, which are dropped below.
    tail = `${tail}${text}`.slice(-4 * tailBytes);
  };
  const env = { ...owner.env, ...own };
  const started = (await sandbox?.confine(flag, command, env)) ?? { command, env };
  const streams = { stdin: '', secrets, onStdout: onText, onStderr: onText };
  const { ended, wasPaused } = await asWork(owner.context, () =>
    runBounded({
      ...started,
      cwd,
      onStart,
      lease: leaseWatchOf(owner.context),
      ...streams,
      timeoutMs,
      signal: owner.ended,
      leftovers: 'end',
    }),
  );
  if (ended !== undefined && hasEndedWithWorker(owner.host, ended)) throw new WorkerBrokenError('the worker stops');
  if (tail !== '' && !tail.endsWith('\n')) owner.context.output('\n');
  const output = Buffer.from(secrets.mask(stripVTControlCharacters(tail)))
    .subarray(-tailBytes)
    .toString()
    .replace(/^\uFFFD+/, '');
  if (ended === undefined)
    return { failure: `timed out after ${timeoutMs / 1000} s${flag === 'setup' ? ' (--check-timeout)' : ''}`, output, wasPaused };
  return { failure: ended.exit === 0 ? undefined : exitText(ended.exit), output, wasPaused };
}

/** A command that exhausts the machine's memory may itself cause a pause in each run. */
const maxRepeats = 5;

/** Repeats a run that has failed across a pause, because the command's own timers and connections saw the pause. */
export async function despitePauses<End extends CommandEnd>({ note }: Pick<CommandOwner, 'note'>, run: () => Promise<End>): Promise<End> {
  for (let repeats = 0; ; repeats++) {
    const end = await run();
    if (end.failure === undefined || end.wasPaused !== true || repeats === maxRepeats) return end;
    note('the command has failed across a pause of this machine, so it is repeated');
  }
}

/** The failure with the last lines of the output, short enough for a task's error. */
export const reasonOf = ({ failure, output }: CommandEnd): string =>
  `${failure}\n${output
    .trim()
    .slice(-1500)
    .replace(/^\p{Cs}/u, '')}`.trim();

/** The failure with its likely cause, in one line. Package managers print the cause before pages of help. */
export function briefReasonOf({ failure, output }: CommandEnd): string {
  const lines = output
    .split(/[\n\r]+/)
    .map((line) => line.trim())
    .filter((line) => line !== '');
  const first = lines.findIndex((line) => /^(npm )?(error|err[!_]|fatal)/i.test(line));
  const cause = (first < 0 ? lines.slice(-3) : lines.slice(first, first + 5)).map((line) => line.replace(/^npm (error|ERR!)/, ''));
  const text = Array.from(cause.join(' ').replaceAll(/\s+/g, ' ').trim()).slice(0, 400).join('');
  return text === '' ? `${failure}` : `${failure}: ${text}`;
}
