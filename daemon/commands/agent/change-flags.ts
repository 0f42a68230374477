import { type Command, InvalidArgumentError, Option } from 'commander';
import { changeDefaults, type ChangeOptions } from '../../../src/coding/change/options.ts';
import { forgeKinds, type ForgeOptions } from '../../../src/coding/forge/open-forge.ts';
import { durationFrom } from '../../cli/arguments.ts';
import { usageError } from '../../cli/errors.ts';

export interface ChangeFlags {
  readonly worktree?: boolean;
  readonly dir?: string;
  readonly worktreeDir?: string;
  readonly branchPrefix?: string;
  readonly checkInWorktree?: boolean;
  readonly commitSetupFiles?: boolean;
  readonly push?: string;
  readonly setup?: string;
  readonly check?: string;
  readonly checkTimeout?: number;
  readonly protect?: readonly string[];
  readonly saveEvery?: number;
  readonly vote?: boolean;
  readonly sandbox?: boolean;
  readonly sandboxTool?: boolean;
  readonly sandboxRead?: readonly string[];
  readonly sandboxWrite?: readonly string[];
  readonly sandboxEnv?: readonly string[];
  readonly sandboxNetwork?: boolean;
  readonly forge?: ForgeOptions['kind'];
  readonly forgeUrl?: string;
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

/** For commander: `agents` means `agents/`. */
const prefix = (text: string): string => notEmpty(text).replace(/(?<![-/_.])$/, '/');

export const withChangeFlags = (command: Command): Command =>
  command
    .optionsGroup('Changes to a git repository:')
    .option('--worktree', 'give each task a git worktree; the result names its branch and commit, and `task diff` prints its diff')
    .option('--dir <folder>', 'folder of the repository in which setup, tool and check run (default: its top)', notEmpty)
    .option('--worktree-dir <folder>', 'folder for the worktrees, outside the checkout (default: ../REPO.work)', notEmpty)
    .option('--branch-prefix <prefix>', "beginning of the branches' names (default: quorate/)", prefix)
    .option('--push <remote>', "push saves and branches there, with every file of the tool that git doesn't ignore", notEmpty)
    .option('--save-every <duration>', 'time between two saves of a worktree (default 1m)', durationFrom('100ms', '1d'))
    .optionsGroup('Setup and check of a change:')
    .option('--setup <command>', 'shell command to run in each new worktree and before each check', notEmpty)
    .option('--commit-setup-files', 'also commit the files that only the setup has changed')
    .option(
      '--check <command>',
      'shell command that must pass in a fresh checkout of the commit; a failure goes back up to 3 times',
      notEmpty,
    )
    .option('--check-in-worktree', "check in the tool's worktree, without a second setup; a change may then pass and still fail in a clone")
    .option(
      '--check-timeout <duration>',
      'time after which a run of the setup or of the check fails (default 15m)',
      durationFrom('100ms', '1d'),
    )
    .option('--protect <glob...>', 'fail the check if such a file is changed, added or removed', glob)
    .option('--vote', 'end each passed change with a vote on its commit; needs four voters, and the scopes read and submit')
    .optionsGroup('The sandbox:')
    .option('--sandbox', 'let --setup, --check and --exec write only to the worktree, and hide your files and variables from them')
    .option('--sandbox-tool', 'like --sandbox, and confine the tool of --preset too; it keeps the network and its sign-in (Linux)')
    .option('--sandbox-read <path...>', 'let them also read these files or folders')
    .option('--sandbox-write <path...>', 'let them also read and write these')
    .option('--sandbox-env <name...>', 'give them these variables of the worker', variableNames)
    .option('--sandbox-network', "give the check this machine's network, which --setup and --exec always have")
    .optionsGroup('Pull requests:')
    .addOption(
      new Option(
        '--forge <kind>',
        'open pull requests for `land --pull-request` at the remote of --push (env QUORATE_FORGE_TOKEN)',
      ).choices(forgeKinds),
    )
    .option('--forge-url <url>', "URL of the forge's API, or of the repository in it (default: from the remote's URL)", notEmpty);

function variableNames(text: string, earlier: readonly string[] = []): string[] {
  if (!/^\w+(,\w+)*$/.test(text))
    throw new InvalidArgumentError("Expected names of variables. Their values come from the worker's environment.");
  return [...earlier, ...text.split(',')];
}

function sandboxOf({
  sandbox,
  sandboxTool: confinesTool = false,
  sandboxRead: read,
  sandboxWrite: write,
  sandboxEnv: variables,
  sandboxNetwork,
}: ChangeFlags): ChangeOptions['sandbox'] {
  if (sandbox === true || confinesTool)
    return { read: read ?? [], write: write ?? [], variables: variables ?? [], checkHasNetwork: sandboxNetwork === true, confinesTool };
  if ((read ?? write ?? variables ?? sandboxNetwork) !== undefined) throw usageError('there is no sandbox to widen', 'add --sandbox');
  return undefined;
}

function forgeOf({ forge: kind, forgeUrl: url, push }: ChangeFlags): ChangeOptions['forge'] {
  if (kind === undefined && url !== undefined) throw usageError('--forge-url needs --forge', 'add --forge github or --forge gitea');
  if (kind !== undefined && push === undefined) throw usageError('--forge needs --push', 'add --push origin');
  return kind && { kind, url };
}

/** Undefined without `--worktree`. @throws CliError for flags that need it then. */
export function changeOptionsOf(flags: ChangeFlags): ChangeOptions | undefined {
  const {
    worktree,
    dir,
    worktreeDir,
    branchPrefix,
    checkInWorktree,
    commitSetupFiles,
    push,
    setup,
    check,
    checkTimeout,
    protect,
    saveEvery,
    vote,
  } = flags;
  const sandbox = sandboxOf(flags);
  const forge = forgeOf(flags);
  if (worktree === true)
    return {
      sandbox,
      forge,
      dir,
      worktreeDir,
      branchPrefix,
      setupFiles: commitSetupFiles === true ? 'committed' : changeDefaults.setupFiles,
      checkIn: checkInWorktree === true ? 'worktree' : changeDefaults.checkIn,
      push,
      setup,
      check,
      checkTimeoutMs: checkTimeout ?? changeDefaults.checkTimeoutMs,
      protect: protect ?? [],
      saveEveryMs: saveEvery ?? changeDefaults.saveEveryMs,
      vote: vote === true,
    };
  const given = Object.entries({
    'sandbox-tool': flags.sandboxTool,
    sandbox,
    dir,
    'worktree-dir': worktreeDir,
    'branch-prefix': branchPrefix,
    'commit-setup-files': commitSetupFiles,
    'check-in-worktree': checkInWorktree,
    push,
    setup,
    check,
    'check-timeout': checkTimeout,
    protect,
    'save-every': saveEvery,
    vote,
  });
  const [name] = given.find(([, value]) => value !== undefined) ?? [];
  if (name !== undefined) throw usageError(`--${name} needs --worktree`, 'add --worktree, and start the worker in a git repository');
  return undefined;
}
