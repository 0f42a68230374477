import { type Command, InvalidArgumentError } from 'commander';
import { changeDefaults, type ChangeOptions } from '../../../src/executor/change/options.ts';
import { durationFrom } from '../../cli/arguments.ts';
import { usageError } from '../../cli/errors.ts';

export interface ChangeFlags {
  readonly worktree?: boolean;
  readonly push?: string;
  readonly setup?: string;
  readonly check?: string;
  readonly checkTimeout?: number;
  readonly protect?: readonly string[];
  readonly saveEvery?: number;
  readonly vote?: boolean;
}

/** For commander. An unset variable in `--check "$TESTS"` would let every change pass. */
function notEmpty(text: string): string {
  if (text.trim() === '') throw new InvalidArgumentError('It is empty.');
  return text;
}

/** For commander: adds a glob to those before it. */
function glob(text: string, earlier: readonly string[] = []): string[] {
  if (/^!|,|^[./]*$|(^|\/)\.\.(\/|$)/.test(text))
    throw new InvalidArgumentError('Expected a glob within the repository, without ! or commas. Repeat the flag for several.');
  return [...earlier, text];
}

export const withChangeFlags = (command: Command): Command =>
  command
    .optionsGroup('Changes to a git repository:')
    .option('--worktree', 'give each task a git worktree; the result names its branch and commit, and `task diff` prints its diff')
    .option('--push <remote>', "push saves and branches there, with every file that git doesn't ignore", notEmpty)
    .option('--setup <command>', "shell command to run once in each new worktree, outside the tool's sandbox", notEmpty)
    .option('--check <command>', "shell command that must pass, outside the tool's sandbox; a failure goes back up to 3 times", notEmpty)
    .option('--check-timeout <duration>', 'time after which the check fails (default 15m)', durationFrom('100ms', '1d'))
    .option('--protect <glob...>', 'fail the check if such a file is changed, added or removed', glob)
    .option('--vote', 'end each passed change with a vote on its commit; needs four voters, and the scopes read and submit')
    .option('--save-every <duration>', 'time between two saves of a worktree (default 1m)', durationFrom('100ms', '1d'));

/** Undefined without `--worktree`. @throws CliError for flags that need it then. */
export function changeOptionsOf(flags: ChangeFlags): ChangeOptions | undefined {
  const { worktree, push, setup, check, checkTimeout, protect, saveEvery, vote } = flags;
  if (worktree === true)
    return {
      push,
      setup,
      check,
      checkTimeoutMs: checkTimeout ?? changeDefaults.checkTimeoutMs,
      protect: protect ?? [],
      saveEveryMs: saveEvery ?? changeDefaults.saveEveryMs,
      vote: vote === true,
    };
  const given = Object.entries({ push, setup, check, 'check-timeout': checkTimeout, protect, 'save-every': saveEvery, vote });
  const [name] = given.find(([, value]) => value !== undefined) ?? [];
  if (name !== undefined) throw usageError(`--${name} needs --worktree`, 'add --worktree, and start the worker in a git repository');
  return undefined;
}
