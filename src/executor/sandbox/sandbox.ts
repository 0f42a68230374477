import { existsSync, mkdirSync, realpathSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import type { Environment } from '../../core/environment.ts';
import type { Repository } from '../git/repository.ts';
import type { Worktree } from '../git/worktree.ts';
import { runBounded } from '../process/bounded-run.ts';
import { argvOf, type SubprocessOptions } from '../process/subprocess.ts';
import { SetupError } from '../setup-error.ts';
import { bubblewrapOf, type PathRule, seatbeltOf } from './policy.ts';
import { toolchainOf } from './toolchain.ts';

/** The rights that the user adds to those of the sandbox. */
export interface SandboxOptions {
  readonly read: readonly string[];
  readonly write: readonly string[];
  readonly variables: readonly string[];
  readonly checkHasNetwork: boolean;
}

export type SandboxedFlag = 'setup' | 'check' | 'exec';

/** The sandbox of one worktree. */
export interface Confinement {
  /** Returns the private home, and creates it if it is missing. */
  openHome(): string;
  /** Turns a command with all its variables into the process to start. */
  confine(flag: SandboxedFlag, command: SubprocessOptions['command'], env: Environment): Pick<SubprocessOptions, 'command' | 'env'>;
}

export type Sandbox = (worktree: Worktree) => Confinement;

/** The variables that every command gets: the locale, and those that the worker sets for a task. */
const usualVariables =
  /^(PATH|PWD|LANG|LC_[A-Z]+|TZ|TERM|TRACEPARENT|BAGGAGE|QUORATE_(TASK_ID|TASK_TYPE|ATTEMPT|FENCE|QUEUE|CORRELATION|ROUND|PORT|BASE|CHECKOUT|FILES_DIR|STEP_SOCKET|(FEEDBACK|AFTER|USAGE)_FILE))$/;

/** Enough for `git status`, `diff` and `log`. The repository's `config` may hold a password. */
const gitParts = ['HEAD', 'objects', 'refs', 'packed-refs', 'shallow', 'info', 'worktrees'];

const wordsOf = process.platform === 'darwin' ? seatbeltOf : bubblewrapOf;

const real = (paths: readonly (string | undefined)[]): string[] =>
  paths.flatMap((path) => (path && existsSync(path) ? realpathSync(path) : []));
const rulesOf = (access: PathRule['access'], paths: readonly string[]): PathRule[] => paths.map((path) => ({ path, access }));

/** @throws SetupError if the sandbox can't start on this machine. */
export async function openSandbox(options: SandboxOptions, repository: Repository, own: Environment): Promise<Sandbox> {
  const missing = [...options.read, ...options.write].find((path) => !existsSync(path));
  if (missing !== undefined) throw new SetupError(`--sandbox can't share ${missing}, which doesn't exist`, 'create it, or leave it out');
  const [rustup] = real([own['RUSTUP_HOME'] ?? join(own['HOME'] ?? '/', '.rustup')]);
  const shared = [...(await sharedRules(options, repository, own)), ...rulesOf('read', real([rustup]))];
  await probe(wordsOf({ paths: shared, hasNetwork: options.checkHasNetwork }), own);
  return ({ folder, home }) => ({
    openHome() {
      mkdirSync(home, { recursive: true, mode: 0o700 });
      return home;
    },
    confine(flag, command, env) {
      const paths = [
        ...shared,
        ...rulesOf('write', real([folder, this.openHome(), env['QUORATE_FILES_DIR'], env['QUORATE_STEP_SOCKET']])),
        // The worker's own git follows `.git`, and would obey the settings of any folder that it names.
        ...rulesOf('read', real([join(folder, '.git'), env['QUORATE_FEEDBACK_FILE']])),
      ];
      const named = Object.entries(env).filter(([name]) => usualVariables.test(name) || options.variables.includes(name));
      return {
        command: [...wordsOf({ paths, hasNetwork: flag !== 'check' || options.checkHasNetwork }), ...argvOf(command)],
        env: { HOME: home, TMPDIR: process.platform === 'darwin' ? home : '/tmp', RUSTUP_HOME: rustup, ...Object.fromEntries(named) },
      };
    },
  });
}

async function sharedRules({ read, write }: SandboxOptions, { git, root, workFolder }: Repository, env: Environment): Promise<PathRule[]> {
  const gitFolder = resolve(root, await git.run(['rev-parse', '--git-common-dir']));
  const homes = ['HOME', 'XDG_CONFIG_HOME', 'XDG_DATA_HOME', 'XDG_STATE_HOME', 'XDG_CACHE_HOME', 'XDG_RUNTIME_DIR'].map(
    (name) => env[name],
  );
  // `/run` has the sockets of Docker, D-Bus and agents for keys. A read-only mount closes no socket.
  const hidden = real([...homes, '/home', '/root', '/Users', '/run', '/mnt', '/media', root, workFolder]).filter((path) => path !== '/');
  const scratch = real(['/tmp', '/var/tmp', tmpdir(), gitFolder]);
  return [
    ...rulesOf('hidden', hidden),
    ...rulesOf('scratch', scratch),
    ...rulesOf('read', toolchainOf(env['PATH'] ?? '', [...hidden, ...scratch])),
    ...rulesOf('read', [...gitParts.map((name) => join(gitFolder, name)), ...real(['/etc/resolv.conf', ...read])]),
    ...rulesOf('write', real(write)),
  ];
}

async function probe(words: readonly string[], env: Environment): Promise<void> {
  const { ended } = await runBounded({
    command: [...words, 'sh', '-c', ':'],
    stdin: '',
    env,
    cwd: '/',
    timeoutMs: 60_000,
    leftovers: 'end',
  });
  if (ended?.exit === 0) return;
  const why = `--sandbox can't start: ${ended?.stderr.bytes.toString().trim() ?? 'it has timed out'}`;
  if (process.platform === 'darwin') throw new SetupError(why, 'start the worker outside any other sandbox');
  if (ended?.exit === 127) throw new SetupError(why, 'install bubblewrap: `sudo apt install bubblewrap`, or `sudo dnf install bubblewrap`');
  throw new SetupError(
    why,
    'bubblewrap needs user namespaces: allow them in your container, or on Ubuntu 24.04 give bwrap an AppArmor profile',
  );
}

/** The worker would follow a link among a task's attachments, and so publish a file that the sandbox hides. */
export async function removeLinks(folder: string): Promise<void> {
  for (const entry of await readdir(folder, { withFileTypes: true }).catch(() => []))
    if (entry.isSymbolicLink()) await rm(join(folder, entry.name));
}
