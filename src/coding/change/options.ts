import type { Forge } from '../forge/forge.ts';
import type { ForgeOptions } from '../forge/open-forge.ts';
import type { RepositoryOptions } from '../git/open-repository.ts';
import type { Repository } from '../git/repository.ts';
import type { CodingDriver } from '../sandbox/coding-driver.ts';
import type { Sandbox, SandboxOptions } from '../sandbox/sandbox.ts';

/** The way in which a worker makes changes. No payload can set any of these options. */
export interface ChangeOptions extends RepositoryOptions {
  /** The folder of setup, tool and check: from the worker's own folder, or else from the top of the repository. */
  readonly dir?: string | undefined;
  readonly setup: string | undefined;
  /** The fate of the files that only the setup has changed. */
  readonly setupFiles: 'left-out' | 'committed';
  readonly check: string | undefined;
  /** The place of the check that decides. In the tool's worktree, a check sees files that the commit lacks. */
  readonly checkIn: 'fresh-checkout' | 'worktree';
  /** The time for each run of the setup, and for each run of the check. */
  readonly checkTimeoutMs: number;
  readonly protect: readonly string[];
  readonly saveEveryMs: number;
  readonly vote: boolean;
  readonly sandbox?: SandboxOptions | undefined;
  /** The host of the remote, on which this worker opens pull requests. */
  readonly forge?: ForgeOptions | undefined;
}

export const changeDefaults: ChangeOptions = {
  setup: undefined,
  setupFiles: 'left-out',
  check: undefined,
  checkIn: 'fresh-checkout',
  checkTimeoutMs: 900_000,
  protect: [],
  saveEveryMs: 60_000,
  vote: false,
};

/** The parts that all changes of one worker share. */
export interface ChangeParts {
  readonly options: ChangeOptions;
  readonly repository: Repository;
  /** The folder of `options.dir`, from the top of the repository. Empty for the top itself. */
  readonly subfolder: string;
  readonly driver: CodingDriver;
  readonly sandbox?: Sandbox | undefined;
  readonly forge?: Forge | undefined;
  /** The reasons for which a check may pass a broken change. The output of each change repeats them. */
  readonly caveats: readonly string[];
}
