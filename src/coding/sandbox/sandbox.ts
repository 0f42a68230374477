import { existsSync, lstatSync, realpathSync, statSync } from 'node:fs';
import { mkdir, mkdtemp, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, isAbsolute, join, resolve } from 'node:path';
import type { Environment } from '../../core/environment.ts';
import type { CommandSandbox, SandboxedFlag, Started } from '../../executor/drivers/driver.ts';
import { runBounded } from '../../process/bounded-run.ts';
import { exitText } from '../../process/exit-error.ts';
import { SetupError } from '../../process/setup-error.ts';
import type { SubprocessOptions, SubprocessResult } from '../../process/subprocess.ts';
import { removeFolder } from '../../process/untrusted-files.ts';
import { isBelow } from '../git/file-system.ts';
import type { Confine } from '../git/git.ts';
import { ownGitFolderOf } from '../git/own-git-folder.ts';
import type { Repository } from '../git/repository.ts';
import type { Worktree } from '../git/worktree.ts';
import { type GitShare, gitShareOf } from './git-share.ts';
import { linksOn } from './links.ts';
import { accessAt, bubblewrapOf, letsRead, type PathRule, seatbeltOf } from './policy.ts';
import { filtersInUse, furnishPrivateGit } from './private-git.ts';
import { passwdWith, PrivateHome, projectFiles } from './private-home.ts';
import { SharedSignIn, type SignInUse } from './shared-sign-in.ts';
import { systemRules } from './system-folders.ts';
import { type CodingTool, furnishToolHome, reachOf, type ToolShare } from './tool-home.ts';
import type { SettingsBounds } from './tool-settings.ts';
import { findProgram, pathsOfProgram, type Toolchain, type ToolchainBounds, toolchainOf } from './toolchain.ts';

/** The rights that the user adds to those of the sandbox. */
export interface SandboxOptions {
  readonly read: readonly string[];
  readonly write: readonly string[];
  readonly variables: readonly string[];
  readonly checkHasNetwork: boolean;
  /** A coding tool runs in the sandbox too. */
  readonly confinesTool: boolean;
  /** The files and folders with the user's tokens. They are hidden wherever they lie. */
  readonly secrets?: readonly string[];
}

export interface ToolConfinement extends CommandSandbox {
  /** The folder that has the tool's own folders, as a home would. */
  readonly stateHome: string;
  /** Keeps the tool's sign-in equal to the user's, from before `confine` until the tool has ended. */
  useSignIn(): SignInUse;
}

/** The sandbox of one worktree. */
export interface Confinement extends CommandSandbox {
  /** Set with `--sandbox-tool`. */
  readonly tool: ToolConfinement | undefined;
  /** For the worker's git. While `saving`, it may add objects, so it must run no program that a command has named. */
  forGit(purpose: GitPurpose): Confine;
}

/**
 * With `looking` and `finding-base`, git obeys settings that commands have written. An error of `looking` reaches the
 * task, so that git has only the shared history. Of `finding-base`, the worker reads nothing but a commit's id.
 */
type GitPurpose = 'looking' | 'finding-base' | 'saving';

type Place = Pick<Worktree, 'folder' | 'home' | 'toolHome' | 'privateGit' | 'passwdFile'>;

/** The variables that every command gets: the locale, and those that the worker sets for a task. */
const usualVariables =
  /^(PATH|PWD|LANG|LC_[A-Z]+|TZ|TERM|TRACEPARENT|TRACESTATE|BAGGAGE|QUORATE_(TASK_ID|TASK_TYPE|ATTEMPT|FENCE|QUEUE|CORRELATION|ROUND|PORT|BASE|CHECKOUT|FILES_DIR|STEP_SOCKET|(FEEDBACK|AFTER|PROMPT|USAGE)_FILE))$/;
const gitVariables = /^(PATH|LC_ALL|GIT_(DIR|WORK_TREE|INDEX_FILE|OPTIONAL_LOCKS|TERMINAL_PROMPT))$/;

const isMac = process.platform === 'darwin';

/** The value of `$HOME`. Hooks and scripts write it without quotes, so a home with a space in its path gets a link. */
const shownHomeOf = (home: string): string => (!isMac && /\s/.test(home) ? join(realpathSync('/tmp'), '.quorate-home') : home);

const real = (paths: readonly (string | undefined)[]): string[] =>
  paths.flatMap((path) => (path && existsSync(path) ? realpathSync(path) : []));
const rulesOf = (access: PathRule['access'], paths: readonly string[]): PathRule[] => paths.map((path) => ({ path, access }));
const only = (env: Environment, isWanted: (name: string) => boolean): Environment =>
  Object.fromEntries(Object.entries(env).filter(([name]) => isWanted(name)));
const argvOf = (command: SubprocessOptions['command']): readonly string[] =>
  typeof command === 'string' ? ['sh', '-c', command] : command;
/** A relative entry would find a program of the worktree. */
const searchPathOf = (env: Environment): string[] => (env['PATH'] ?? '').split(':').filter(isAbsolute);

/** @throws SetupError if the sandbox can't start on this machine, or the tool can't run in it. */
export async function openSandbox(options: SandboxOptions, repository: Repository, own: Environment, tool?: CodingTool): Promise<Sandbox> {
  const missing = [...options.read, ...options.write].find((path) => !existsSync(path));
  if (missing !== undefined) throw new SetupError(`--sandbox can't share ${missing}, which doesn't exist`, 'create it, or leave it out');
  if (options.confinesTool && tool !== undefined && isMac)
    throw new SetupError(
      `${tool.name} can't run in the sandbox of macOS`,
      "use --sandbox with the tool's own sandbox, or a worker on Linux",
    );
  const program = isMac ? '/usr/bin/sandbox-exec' : findProgram('bwrap', searchPathOf(own));
  if (program === undefined)
    throw new SetupError(
      "--sandbox can't start: there is no program bwrap on the PATH",
      'install bubblewrap: `sudo apt install bubblewrap`, or `sudo dnf install bubblewrap`',
    );
  const git = await gitShareOf(repository, own);
  const whole = { ...options, read: options.read.map((path) => resolve(path)), write: options.write.map((path) => resolve(path)) };
  const sandbox = new Sandbox({ options: whole, repository, own, program, git, tool: options.confinesTool ? tool : undefined });
  await sandbox.tryOut();
  return sandbox;
}

interface SandboxParts {
  readonly options: SandboxOptions;
  readonly repository: Repository;
  /** The worker's variables. */
  readonly own: Environment;
  /** The path of `bwrap` or `sandbox-exec`. */
  readonly program: string;
  readonly git: GitShare;
  readonly tool: CodingTool | undefined;
}

/** Decides what the commands of a worker can read and write. */
export class Sandbox {
  readonly #parts: SandboxParts;
  readonly #bounds: ToolchainBounds;
  readonly #toolchain: Toolchain;
  /** The rules of all worktrees. */
  readonly #shared: readonly PathRule[];
  readonly #home: PrivateHome;
  readonly #signIn: SharedSignIn | undefined;

  constructor(parts: SandboxParts) {
    const { options, repository, own, git } = (this.#parts = parts);
    const homes = ['HOME', 'XDG_CONFIG_HOME', 'XDG_DATA_HOME', 'XDG_STATE_HOME', 'XDG_CACHE_HOME', 'XDG_RUNTIME_DIR'].map(
      (name) => own[name],
    );
    // No toolchain opens one of these as a whole. `/run` has the sockets of Docker, D-Bus and agents for keys.
    const usual = ['/home', '/root', '/Users', '/run', '/mnt', '/media', ...(isMac ? ['/Volumes'] : ['/opt', '/srv', '/var'])];
    const hidden = real([...homes, ...usual, repository.root, repository.workFolder]).filter((path) => path !== '/');
    const scratch = real(['/tmp', '/var/tmp', tmpdir(), git.folder, repository.recordsFolder]);
    const closed = [...(isMac ? [] : systemRules()), ...rulesOf('hidden', hidden), ...rulesOf('scratch', scratch)];
    // Most systems have links such as `/bin`, which lead into `/usr`.
    const isOpen = (path: string): boolean =>
      letsRead(path, closed) || closed.some((rule) => rule.access === 'link' && isBelow(rule.path, path));
    this.#bounds = { hidden: [...hidden, ...scratch], writable: real(options.write), isOpen };
    this.#toolchain = toolchainOf(own, this.#bounds);
    const rules = [
      ...closed,
      ...rulesOf('read', [...this.#toolchain.paths, ...(isMac ? git.readable : []), ...real(['/etc/resolv.conf', ...options.read])]),
      ...rulesOf('write', this.#bounds.writable),
      ...this.#toolchain.links,
      ...['/etc/resolv.conf', ...options.read, ...options.write].flatMap(linksOn),
      { path: join(git.folder, 'config'), access: 'read', from: git.formatFile } as const,
    ];
    const exposed = real(options.secrets ?? []).filter((path) => !real(options.read).includes(path) && letsRead(path, rules));
    this.#shared = [
      ...rules,
      ...exposed.map((path): PathRule => ({ path, access: statSync(path).isDirectory() ? 'hidden' : 'hidden-file' })),
    ];
    this.#home = new PrivateHome(own, options, (path) => letsRead(path, this.#shared));
    this.#signIn = parts.tool && new SharedSignIn(parts.tool.needs, own);
  }

  /** Names the things that honest work has outside the sandbox, and lacks in it. */
  async *warnings(): AsyncGenerator<string> {
    const { tool, own, repository } = this.#parts;
    const missing = tool === undefined ? [] : [...(await reachOf(tool.needs, own, this.#settingsBounds)).missing];
    if (missing.length > 0)
      yield `the settings of ${tool?.name} lead to files that the sandbox hides, so a hook, rule or skill that needs them has no effect; share those that hold no secret: ${missing.map((path) => `--sandbox-read ${path}`).join(' ')}`;
    const flags = await this.#packageFlags();
    if (flags !== '') yield `the sandbox hides settings or packages of your package managers; if tasks need them, add ${flags}`;
    const filters = await filtersInUse(repository);
    if (filters.length > 0)
      yield `git in the sandbox lacks your filters (${filters.join(', ')}), so a command that checks out such a file gets it as git stores it`;
  }

  async #packageFlags(): Promise<string> {
    const files: string[] = [];
    for (const name of projectFiles)
      if ((await this.#parts.repository.git.printed(['ls-files', '--', `:(glob)**/${name}`])).bytes.length > 0) files.push(name);
    return this.#home.missingFlags(files).join(' ');
  }

  get #settingsBounds(): SettingsBounds {
    const { own, options } = this.#parts;
    return {
      home: own['HOME'] ?? '/',
      isReadable: (path) => letsRead(path, this.#shared),
      isWritable: (path) => accessAt(path, this.#shared) === 'write' || isBelow(this.#parts.repository.workFolder, path),
      closed: [...this.#bounds.hidden, ...real(options.secrets ?? [])],
    };
  }

  around(place: Place): Confinement {
    const { tool } = this.#parts;
    const signIn = this.#signIn;
    const openHome = (): Promise<string> => this.#openHome(place);
    return {
      openHome,
      confine: (flag, command, env) => this.#confine(place, flag, command, env),
      tool: tool &&
        signIn && {
          openHome,
          useSignIn: () => signIn.use(),
          stateHome: place.toolHome,
          confine: async (flag, command, env) => await this.#confine(place, flag, command, env, await this.#shareOf(tool, place, env)),
        },
      forGit: (purpose) => (command, env) => this.#confineGit(place, purpose, command, env),
    };
  }

  /** The flags that may help a command which has failed with this output. */
  async adviceOn(output: string): Promise<string> {
    const { own, repository } = this.#parts;
    const mentioned = (output.match(/(?<![\w.~/])\/[^\s'"`:,;()]+/g) ?? []).filter((path) => !isBelow(repository.workFolder, path));
    const hidden = real(mentioned).filter(
      (path) => !letsRead(path, this.#shared) && !this.#bounds.hidden.includes(path) && !/^\/($|(dev|proc)\b)/.test(path),
    );
    const variables = Object.keys(own).filter((name) => /^[A-Z]+_\w+$/.test(name) && !usualVariables.test(name) && output.includes(name));
    const flags = await this.#packageFlags();
    const forPackages = flags === '' ? '' : `; for packages, add ${flags}`;
    const read = [...new Set(hidden)].slice(0, 5).join(' ') || 'PATH';
    return `the sandbox hides your files and your variables; if that is the cause, add --sandbox-read ${read} or --sandbox-env ${variables.join(',') || 'NAME'}${forPackages}`;
  }

  /** @throws SetupError unless a command starts in the sandbox, and the tool too. */
  async tryOut(): Promise<void> {
    const { repository, own, tool } = this.#parts;
    const top = await mkdtemp(join(repository.workFolder, '.probe-'));
    try {
      const folder = join(top, 'work');
      await mkdir(folder);
      const confinement = this.around({
        folder,
        home: join(top, 'home'),
        toolHome: join(top, 'tool'),
        privateGit: join(top, 'git'),
        passwdFile: join(top, 'passwd'),
      });
      const failure = await failureOf(await confinement.confine('check', ':', own), folder);
      const next = isMac
        ? 'start the worker outside any other sandbox'
        : 'bubblewrap needs user namespaces: allow them in your container, or on Ubuntu 24.04 give bwrap an AppArmor profile';
      if (failure !== undefined) throw new SetupError(`--sandbox can't start: ${failure}`, next);
      if (tool === undefined || confinement.tool === undefined) return;
      const { trial, advice } = tool.needs;
      const why = await failureOf(
        await confinement.tool.confine('exec', [tool.name, ...(trial?.(tool.args) ?? ['--version'])], own),
        folder,
      );
      if (why !== undefined)
        throw new SetupError(`${tool.name} can't run in the sandbox: ${why}`, [await this.adviceOn(why), advice ?? []].flat().join('; '));
    } finally {
      await removeFolder(top);
    }
  }

  async #openHome({ home }: Place): Promise<string> {
    const isNew = (await mkdir(home, { recursive: true, mode: 0o700 })) !== undefined;
    const { versionsFile } = this.#toolchain;
    if (isNew) await this.#home.furnish(home, versionsFile === undefined ? [] : [versionsFile]);
    return home;
  }

  async #shareOf({ name, needs }: CodingTool, place: Place, env: Environment): Promise<ToolShare> {
    const share = await furnishToolHome(needs, { home: await this.#openHome(place), stateHome: place.toolHome }, env, this.#settingsBounds);
    const trusted = searchPathOf(env).filter((folder) => !this.#bounds.writable.some((each) => isBelow(each, real([folder])[0] ?? folder)));
    const program = findProgram(name, trusted);
    const programs = rulesOf('read', program === undefined ? [] : pathsOfProgram(program, this.#bounds));
    const signIn = this.#signIn?.share;
    return { env: { ...share.env, ...signIn?.env }, paths: [...programs, ...share.paths, ...(signIn?.paths ?? [])] };
  }

  get #historyRule(): PathRule {
    const { folder, history } = this.#parts.git;
    return { path: join(folder, 'objects'), access: 'read', from: history.objects };
  }

  /** The mounts that put files of the worktree's own in place of the user's. */
  async #standInsOf({ folder, home, privateGit, passwdFile }: Place): Promise<PathRule[]> {
    if (isMac) return [];
    const { repository, git } = this.#parts;
    const rules: PathRule[] = [];
    const ownGitFolder = await ownGitFolderOf(repository, folder);
    if (ownGitFolder !== undefined) {
      await furnishPrivateGit(privateGit, ownGitFolder, repository, git);
      rules.push({ path: ownGitFolder, access: 'write', from: privateGit }, this.#historyRule);
    }
    const shownHome = shownHomeOf(home);
    if (shownHome !== home) rules.push({ path: shownHome, access: 'link', from: home });
    const passwd = passwdWith(shownHome);
    if (passwd !== undefined) {
      await writeFile(passwdFile, passwd);
      rules.push({ path: realpathSync('/etc/passwd'), access: 'read', from: passwdFile });
    }
    return rules;
  }

  async #confine(
    place: Place,
    flag: SandboxedFlag,
    command: SubprocessOptions['command'],
    env: Environment,
    tool?: ToolShare,
  ): Promise<Started> {
    const { variables, checkHasNetwork } = this.#parts.options;
    const home = await this.#openHome(place);
    const gitFile = join(place.folder, '.git');
    const given = only(env, (name) => usualVariables.test(name) || variables.includes(name));
    const paths = [
      ...rulesOf('write', real([place.folder, home, env['QUORATE_FILES_DIR'], env['QUORATE_STEP_SOCKET']])),
      ...rulesOf('read', real([env['QUORATE_FEEDBACK_FILE'], given['QUORATE_USER_DIR']])),
      // For a person who runs git in the worktree. A link in its place would have its target mounted.
      ...rulesOf('read', lstatSync(gitFile, { throwIfNoEntry: false })?.isFile() === true ? [gitFile] : []),
      ...(await this.#standInsOf(place)),
      ...(tool?.paths ?? []),
    ];
    const usual = {
      HOME: shownHomeOf(home),
      TMPDIR: isMac ? home : '/tmp',
      MISE_TRUSTED_CONFIG_PATHS: place.folder,
      ...this.#toolchain.env,
    };
    return {
      command: this.#wordsOf(paths, flag !== 'check' || checkHasNetwork, argvOf(command)),
      env: { ...usual, ...tool?.env, ...given },
    };
  }

  #confineGit({ folder, privateGit }: Place, purpose: GitPurpose, [program = '', ...args]: readonly string[], env: Environment): Started {
    const { git, repository } = this.#parts;
    const index = env['GIT_INDEX_FILE'];
    const stores = [...git.stores, ...(index === undefined ? [] : [dirname(index)])];
    const paths = [
      ...rulesOf('read', [
        folder,
        ...git.readable,
        git.excludesFile,
        join(repository.recordsFolder, '.empty'),
        ...(purpose === 'saving' ? [] : [privateGit]),
      ]),
      ...rulesOf(purpose === 'saving' ? 'write' : 'read', stores),
      ...(purpose === 'looking' && !isMac ? [this.#historyRule] : []),
    ];
    return {
      command: this.#wordsOf(paths, false, [program, ...git.settings.flatMap((each) => ['-c', each]), ...args]),
      env: only(env, (name) => gitVariables.test(name)),
    };
  }

  #wordsOf(own: readonly PathRule[], hasNetwork: boolean, command: readonly string[]): string[] {
    // A secret may be gone since the worker's start, and a read-only folder takes no new mount point.
    const shared = this.#shared.filter(({ path, access }) => !access.startsWith('hidden') || existsSync(path));
    const policy = { paths: [...shared, ...own], hasNetwork };
    return [this.#parts.program, ...(isMac ? seatbeltOf : bubblewrapOf)(policy), ...command];
  }
}

const lastWordsOf = ({ stdout, stderr, exit }: SubprocessResult): string =>
  stderr.bytes.toString().trim() || stdout.bytes.subarray(-2048).toString().trim() || exitText(exit);

/** Undefined if the command succeeds. */
async function failureOf(started: Started, cwd: string): Promise<string | undefined> {
  const { ended } = await runBounded({ ...started, stdin: '', cwd, timeoutMs: 60_000, leftovers: 'end' });
  if (ended === undefined) return 'it has timed out';
  return ended.exit === 0 ? undefined : lastWordsOf(ended);
}
