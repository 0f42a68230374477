import { isAbsolute } from 'node:path';
import type { Environment } from '../../core/environment.ts';
import { runBounded } from '../../process/bounded-run.ts';
import type { Printed, SubprocessOptions } from '../../process/subprocess.ts';

/** Time for one call. A remote may never answer. */
const timeoutMs = 600_000;

/** Overrides of the user's settings: a call runs no hook, starts nothing in the background, and sees all files. */
const overrides = [
  'core.hooksPath=/dev/null',
  'core.fsmonitor=false',
  'gc.auto=0',
  'maintenance.auto=false',
  'submodule.recurse=false',
  'core.sparseCheckout=false',
  'core.splitIndex=false',
  'core.ignoreStat=false',
  'core.trustctime=true',
  'core.checkStat=default',
  'core.untrackedCache=false',
  'core.safecrlf=false',
  'core.quotePath=true',
  'i18n.commitEncoding=UTF-8',
  // A checkpoint may name only a commit that is on the disk. Git knows this from 2.36.
  'core.fsync=objects,reference',
];

/** Hides the variables that would lead git from a worktree to the user's checkout. Git sets them for its hooks. */
export const noGitPlace: Environment = {
  GIT_DIR: undefined,
  GIT_WORK_TREE: undefined,
  GIT_INDEX_FILE: undefined,
  GIT_COMMON_DIR: undefined,
};

export const withoutCredentials = (text: string): string => text.replaceAll(/(?<=:\/\/)[^\s/]*@/g, '');

export class GitError extends Error {
  /** Undefined if it has timed out. */
  readonly exit: number | string | undefined;

  constructor(message: string, exit: GitError['exit']) {
    super(withoutCredentials(message));
    this.exit = exit;
  }
}

/** Turns a command with its variables into the process to start. */
export type Confine = (command: readonly string[], env: Environment) => Pick<SubprocessOptions, 'command' | 'env'>;

/** In a worktree, a relative or empty entry of a search path would find a program or a library of the task. */
const absoluteOnly = (searchPath: string | undefined): string | undefined => searchPath?.split(':').filter(isAbsolute).join(':');

/** The program `git` in one folder. No shell reads its arguments, and it has no terminal at which to ask. */
export class Git {
  readonly #cwd: string;
  readonly #env: Environment;
  readonly #settings: readonly string[];
  readonly #confine: Confine | undefined;

  constructor(cwd: string, env: Environment, settings: readonly string[] = overrides, confine?: Confine) {
    this.#confine = confine;
    this.#settings = settings;
    this.#cwd = cwd;
    const searchPaths = { PATH: absoluteOnly(env['PATH']), LD_LIBRARY_PATH: absoluteOnly(env['LD_LIBRARY_PATH']) };
    this.#env = {
      ...env,
      ...searchPaths,
      LC_ALL: 'C',
      GIT_TERMINAL_PROMPT: '0',
      GIT_OPTIONAL_LOCKS: '0',
      GIT_LITERAL_PATHSPECS: undefined,
    };
  }

  in(cwd: string, env: Environment = {}): Git {
    return new Git(cwd, { ...this.#env, ...env }, this.#settings, this.#confine);
  }

  /** The same git with further settings, such as `core.fileMode=true`. */
  with(settings: readonly string[]): Git {
    return new Git(this.#cwd, this.#env, [...this.#settings, ...settings], this.#confine);
  }

  /** The same git in a sandbox, if there is one. */
  within(confine: Confine | undefined): Git {
    return new Git(this.#cwd, this.#env, this.#settings, confine);
  }

  /** @throws GitError unless it exits with 0. */
  async printed(args: readonly string[], stdin = '', onStdout?: SubprocessOptions['onStdout']): Promise<Printed> {
    const command = ['git', ...this.#settings.flatMap((each) => ['-c', each]), ...args];
    const started = this.#confine?.(command, this.#env) ?? { command, env: this.#env };
    // A cache of credentials or a shared connection of ssh is meant to stay.
    const { ended } = await runBounded({ ...started, stdin, onStdout, cwd: this.#cwd, timeoutMs, leftovers: 'stay' });
    if (ended?.exit === 0) return ended.stdout;
    // Git LFS names the cause of a failure on stdout.
    const said = [args[0] === 'lfs' ? ended?.stdout : undefined, ended?.stderr]
      .map((each) => each?.bytes.toString().trim())
      .filter(Boolean);
    const why = ended === undefined ? 'it has timed out' : said.join('\n') || `exit ${ended.exit}`;
    throw new GitError(`git ${args[0]}: ${why}`, ended?.exit);
  }

  /** Removes the named pipes in its folder that git would open, and then wait at without end. */
  async removePipes(): Promise<void> {
    const command = ['find', '.', '-type', 'p', '(', '-name', '.git*', '-o', '-path', '*/.git/*', ')', '-delete'];
    await runBounded({ command, stdin: '', env: this.#env, cwd: this.#cwd, timeoutMs, leftovers: 'end' });
  }

  /** Its output without the last line break. */
  async run(args: readonly string[], stdin?: string): Promise<string> {
    const { bytes, droppedBytes } = await this.printed(args, stdin);
    if (droppedBytes > 0) throw new Error(`git ${args[0]} lists over 8 MiB of files; add generated folders to .gitignore`);
    return bytes.toString().replace(/\n$/, '');
  }

  async lines(args: readonly string[], stdin?: string): Promise<string[]> {
    return (await this.run(args, stdin)).split('\n').filter((line) => line !== '');
  }

  /** The paths that git neither tracks nor ignores. That of a nested repository ends with a slash. */
  async untracked(): Promise<string[]> {
    return (await this.run(['ls-files', '-z', '--others', '--exclude-standard'])).split('\0').slice(0, -1);
  }

  /** For a question that git may answer with an exit code: undefined then. */
  async ask(args: readonly string[]): Promise<string | undefined> {
    try {
      return await this.run(args);
    } catch (error) {
      if (error instanceof GitError && typeof error.exit === 'number') return undefined;
      throw error;
    }
  }
}
