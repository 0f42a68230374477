import { type Git, GitError } from './git.ts';
import { refuseIfAmbiguous } from './refs.ts';

/** The remote doesn't answer, or doesn't let this machine in. No task is at fault. */
export class RemoteDownError extends Error {}

/** Hosts report their own faults as rejections too. */
const hostFault =
  /internal (server )?error|internal API|bad gateway|unavailable|\b(HTTP|status|error|code):? (429|5\d\d)\b|timed? ?out\b|temporar|try again (later|in)|rate limit|too many requests|maintenance|read-only|no space left|unpacker error|(cannot|failed to|unable to) (lock|update ref|migrate|write)|\((failure|failed)\)/i;

/** Whether the remote objects to what was pushed. Only its own words count, because a branch may have any name. */
function isRefusal(message: string): boolean {
  const words = message.match(/remote: .*|(?<=rejected].*)\(.*/g)?.join('\n') ?? '';
  return /^ *! \[(remote )?rejected]/m.test(message) && !hostFault.test(words.replaceAll(/\S*\/\S*/g, ''));
}

/** Another repository. No push takes a commit off it, and a fetch from it changes no ref. */
export class Remote {
  readonly #git: Git;
  readonly #name: string;

  constructor(git: Git, name: string) {
    this.#git = git;
    this.#name = name;
  }

  /** The objects of its refs that match, by the refs' names. */
  async refs(patterns: readonly string[]): Promise<ReadonlyMap<string, string>> {
    const listed = await this.#call(['ls-remote', '--refs'], patterns);
    return new Map([...listed.matchAll(/^(\w+)\t(.+)$/gm)].map(([, id = '', ref = '']) => [ref, id]));
  }

  /** The object of a branch or tag, whose name may begin with the remote's. @throws AmbiguousNameError */
  named(name: string, refs: ReadonlyMap<string, string>): string | undefined {
    const branch = name.startsWith(`${this.#name}/`) ? name.slice(this.#name.length + 1) : name;
    refuseIfAmbiguous(name, refs, [`refs/tags/${name}`, `refs/heads/${branch}`]);
    return refs.get(name) ?? refs.get(`refs/tags/${name}`) ?? refs.get(`refs/heads/${branch}`);
  }

  async fetch(ids: Iterable<string>): Promise<void> {
    const wanted = [...new Set(ids)].join('\n');
    if (wanted !== '')
      await this.#call(
        ['fetch', '--quiet', '--no-tags', '--no-prune', '--no-write-fetch-head', '--no-recurse-submodules', '--stdin'],
        [],
        wanted,
      );
  }

  /** Pushes a commit, after the contents of its files in Git LFS. @throws GitError if the remote refuses either. */
  async push(commit: string, ref: string, ...flags: ('--dry-run' | `--force-with-lease=${string}`)[]): Promise<void> {
    if ((await hasLargeFiles(this.#git, commit)) && !flags.includes('--dry-run'))
      await this.#git.run(['lfs', 'push', '--', this.#name, commit]).catch((error: unknown) => {
        throw error instanceof GitError && !lacksLargeFile(error) ? new RemoteDownError(error.message, { cause: error }) : error;
      });
    await this.#call(['push', '--quiet', '--no-follow-tags', '--no-signed', '--recurse-submodules=no', ...flags], [`${commit}:${ref}`]);
  }

  /** Moves a branch to a descendant of `tip`, unless it has moved. A plain push would undo a person's reset. */
  advance(ref: string, tip: string, commit: string): Promise<void> {
    return this.push(commit, ref, `--force-with-lease=${ref}:${tip}`);
  }

  async delete(refs: readonly string[]): Promise<void> {
    if (refs.length > 0) await this.#call(['push', '--quiet', '--no-signed', '--delete'], refs);
  }

  async #call(command: readonly string[], names: readonly string[], stdin?: string): Promise<string> {
    try {
      return await this.#git.run([...command, '--end-of-options', this.#name, ...names], stdin);
    } catch (error) {
      if (!(error instanceof GitError) || isRefusal(error.message)) throw error;
      throw new RemoteDownError(error.message, { cause: error });
    }
  }
}

// Git LFS keeps pointers in commits, and uploads their contents from a hook. The worker's git runs no hook.

/** The words with which Git LFS says that neither this clone nor the remote has a content. */
const lacksContent = /missing or corrupt|\((missing|corrupt)\)|Unable to find source|object.* is missing/i;

const lacksLargeFile = ({ message }: GitError): boolean => lacksContent.test(message);

/**
 * Whether Git LFS must upload contents before this commit is pushed.
 *
 * @throws GitError if the commit has pointers, and Git LFS is not installed.
 */
async function hasLargeFiles(git: Git, commit: string): Promise<boolean> {
  const has = async (text: string, ...paths: string[]): Promise<boolean> =>
    (await git.ask(['grep', '--quiet', '--text', '-E', text, commit, '--', ...paths])) !== undefined;
  if (!(await has('filter=lfs', ':(glob)**/.gitattributes'))) return false;
  if ((await git.ask(['lfs', 'version'])) !== undefined) return true;
  if (await has('^oid sha256:[0-9a-f]{64}$')) throw new GitError('the commit has files of Git LFS; install git-lfs', 1);
  return false;
}
