import { type Command, InvalidArgumentError } from 'commander';
import { durationFrom } from '../../../cli/arguments.ts';
import { usageError } from '../../../cli/errors.ts';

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

/** All of it comes from flags, and nothing from a payload. */
export interface ChangeChoice {
  readonly push: string | undefined;
  readonly setup: string | undefined;
  readonly check: string | undefined;
  readonly checkTimeoutMs: number;
  readonly protect: readonly string[];
  readonly saveEveryMs: number;
  readonly vote: boolean;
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
    .option('--worktree', 'give each task a git worktree and a branch of its own; its diff is the result')
    .option('--push <remote>', "push saves and branches there, with every file that git doesn't ignore", notEmpty)
    .option('--setup <command>', "shell command to run once in each new worktree, outside the tool's sandbox", notEmpty)
    .option('--check <command>', "shell command that must pass, outside the tool's sandbox; a failure goes back up to 3 times", notEmpty)
    .option('--check-timeout <duration>', 'time after which the check fails (default 15m)', durationFrom('100ms', '1d'))
    .option('--protect <glob...>', 'fail the check if such a file is changed, added or removed', glob)
    .option('--vote', 'end each passed change with a vote on its commit; needs four voters, and the scopes read and submit')
    .option('--save-every <duration>', 'time between two saves of a worktree (default 1m)', durationFrom('100ms', '1d'));

/** Undefined without `--worktree`. @throws CliError for flags that need it then. */
export function changeChoiceOf(flags: ChangeFlags): ChangeChoice | undefined {
  const { worktree, push, setup, check, checkTimeout, protect, saveEvery, vote } = flags;
  if (worktree === true)
    return {
      push,
      setup,
      check,
      checkTimeoutMs: checkTimeout ?? 900_000,
      protect: protect ?? [],
      saveEveryMs: saveEvery ?? 60_000,
      vote: vote === true,
    };
  const given = Object.entries({ push, setup, check, 'check-timeout': checkTimeout, protect, 'save-every': saveEvery, vote });
  const [name] = given.find(([, value]) => value !== undefined) ?? [];
  if (name !== undefined) throw usageError(`--${name} needs --worktree`, 'add --worktree, and start the worker in a git repository');
  return undefined;
}
