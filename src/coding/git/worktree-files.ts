import { constants, copyFile, lstat, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { isPlainFolder, readUntrusted, removeFolder } from '../../process/untrusted-files.ts';
import { isThere } from '../../storage/files.ts';
import { editsBetween, type FileEdits, isAbsent, isPlainFile, objectIdOf, type TreeEntry, treeWith } from './edits.ts';
import { hasSpelling } from './file-system.ts';
import type { Confine, Git } from './git.ts';
import { filesWrittenAfter } from './kept-files.ts';
import { ownGitFolderOf } from './own-git-folder.ts';
import { readablePath, unquoted } from './quoted-path.ts';
import type { Repository } from './repository.ts';

/** The state of a worktree between its setup and the tool's first turn. Whatever is still so is not the tool's work. */
export const baselineSchema = z.object({
  /** The edits of the setup. */
  edits: z.array(z.tuple([z.string(), z.object({ before: z.string(), after: z.string() })])),
  /** The files that git ignored. The path of a folder ends with a slash. */
  ignored: z.array(z.string()),
  /** By the file system's clock. */
  atMs: z.number(),
});
export type Baseline = z.infer<typeof baselineSchema>;

export interface WorktreeFilesOptions {
  readonly repository: Repository;
  readonly folder: string;
  /** The path of an index that nothing else uses. Paths that begin with it are used too. */
  readonly index: string;
  /** The repository of the sandboxed commands. If it exists, it has the tool's index. */
  readonly privateGit: string;
  readonly base: string;
  /** Undefined in a worktree of release 1.1.0, which was checked out with the user's settings. */
  readonly baseline: Baseline | undefined;
  /** The sandbox in which git reads the folder. */
  readonly confine?: Confine | undefined;
}

type Entries = (readonly [path: string, entry: TreeEntry])[];

/** Enough for two million files. */
const maxIndexBytes = 268_435_456;

/** The baseline of a folder in which no setup has run. */
export const bareBaseline: Baseline = { edits: [], ignored: [], atMs: 0 };

/**
 * Turns the files of a worktree into a git tree, and back. The tree differs from the base by exactly the tool's work.
 * The worktree's own index and `HEAD` belong to the tool, and count only for ignored files.
 * Git starts no process in a nested repository, whose settings are the tool's, except for `unsaved`.
 * Calls must not overlap.
 */
export class WorktreeFiles {
  readonly #options: WorktreeFilesOptions;
  readonly #baseline: Baseline;
  /** With an index that mirrors the folder. */
  readonly #git: Git;
  /** With an index for building trees. */
  readonly #builder: Git;
  #ownGitFolder: Promise<string | undefined> | undefined;

  constructor(options: WorktreeFilesOptions) {
    const { repository, folder, index, baseline, confine } = (this.#options = options);
    const git = baseline === undefined ? repository.git : repository.exactGit;
    this.#baseline = baseline ?? bareBaseline;
    this.#git = git.within(confine).in(folder, { GIT_DIR: repository.gitFolder, GIT_WORK_TREE: folder, GIT_INDEX_FILE: index });
    this.#builder = this.#git.in(folder, { GIT_INDEX_FILE: `${index}.builder` });
  }

  /** The base with the tool's work. */
  async tree(): Promise<string> {
    const all = await this.#allFiles();
    const undone = [
      ...(await this.#untouched(all.edits)),
      ...(await this.#setupUndone(all.tree)),
      ...(await this.#placeholders(all.edits)),
    ];
    return await treeWith(this.#builder, all.tree, undone);
  }

  /** Removes the placeholders that a killed tool has left, which would keep the next one from writing those files. */
  async removePlaceholders(): Promise<void> {
    for (const [path] of await this.#placeholders((await this.#allFiles()).edits)) await rm(pathIn(this.#options.folder, path));
  }

  /** Describes the folder as it is now. It had the files of `commit` before the setup ran. */
  async baselineFrom(commit: string): Promise<Baseline> {
    const clock = `${this.#options.index}.clock`;
    const edits = await editsBetween(this.#git, commit, (await this.#allFiles()).tree);
    const ignored = await this.#ignored();
    await writeFile(clock, '');
    return { edits: [...edits], ignored, atMs: (await stat(clock)).ctimeMs };
  }

  /** Makes a commit the tool's work. Ignored files and those of the setup stay. */
  async restore(commit: string): Promise<void> {
    const edits = await editsBetween(this.#git, await this.tree(), commit);
    if (edits.size === 0) return;
    const wanted = await treeWith(
      this.#builder,
      await this.#git.run(['write-tree']),
      Array.from(edits, ([path, { after }]) => [path, after]),
    );
    await this.#git.run(['read-tree', '--reset', '-u', wanted]);
    const tools = await this.#tools();
    const ignored = await this.#git.lines(listIgnored);
    const forced = ignored.filter((path) => edits.has(path));
    if (tools === undefined || forced.length === 0) return;
    await addPaths(tools, forced);
    if (!(await isThere(this.#options.privateGit))) return;
    const privateIndex = join(this.#options.privateGit, 'index');
    await removeFolder(privateIndex);
    await copyFile(this.#indexCopy, privateIndex, constants.COPYFILE_EXCL);
  }

  /**
   * The submodules and nested repositories with changes that no tree has. It follows `tree` or `restore`. Git runs the
   * filters that a submodule's settings name, so it looks at those of a sandboxed command in that command's sandbox.
   */
  async unsaved(confine: Confine | undefined): Promise<string[]> {
    const paths = (await this.#submodules()).map((path) => `:(literal)${readablePath(path)}`);
    const look = ['diff-files', '--raw', '--ignore-submodules=untracked', '--', ...paths];
    const changed = paths.length === 0 ? [] : await this.#git.within(confine).lines(look);
    const nested = (await this.#nestedRepositories()).filter((path) => !this.#baseline.ignored.includes(`${readablePath(path)}/`));
    return [...submodulesIn(changed), ...nested];
  }

  /** The files and folders that have appeared since the setup, and that git ignores. It follows `tree` or `restore`. */
  async leftOut(): Promise<string[]> {
    const known = new Set(this.#baseline.ignored);
    return (await this.#ignored()).filter((path) => !known.has(path));
  }

  /** The ignored files that were written since the setup, but no caches. It follows `tree` or `restore`. */
  async ignoredWork(): Promise<string[]> {
    const listed = await this.#git.lines(['ls-files', '--others', '--ignored', '--exclude-standard', '--directory']);
    const written = await Array.fromAsync(filesWrittenAfter(this.#baseline.atMs, this.#options.folder, listed.map(readablePath)));
    return [...new Set(written)];
  }

  /** Fills the index with the files that git doesn't ignore, and with the ignored ones that the tool tracks. */
  async #allFiles(): Promise<{ readonly tree: string; readonly edits: FileEdits }> {
    const { base, repository } = this.#options;
    if (repository.isSandboxed) await this.#git.removePipes();
    // From the base each time, so that a file drops out once the tool has added it to `.gitignore`.
    await this.#git.run(['read-tree', '--reset', base]);
    const submodules = await this.#settleSubmodules();
    // `add` would run `git status` in a submodule, and would add no file at all if a nested repository has no commit.
    const excluded = [...submodules, ...(await this.#nestedRepositories())].map((path) => path.replace(/^"?/, '$&:(exclude,literal)'));
    await this.#git.run(['add', '--all', '--pathspec-from-file=-'], `${['.', ...excluded].join('\n')}\n`);
    await this.#trackIgnoredLikeTool();
    for (;;) {
      const tree = await this.#git.run(['write-tree']);
      const edits = await editsBetween(this.#git, base, tree);
      const stale = await this.#formerSpellings(edits);
      if (stale.length === 0) return { tree, edits };
      await removePaths(this.#git, stale);
    }
  }

  /**
   * Takes out of the index the submodules that are gone, and the files that a repository has replaced. Returns the
   * submodules that are left.
   */
  async #settleSubmodules(): Promise<string[]> {
    const { folder, repository } = this.#options;
    const kept: string[] = [];
    const gone: string[] = [];
    for (const path of await this.#submodules()) ((await isPlainFolder(pathIn(folder, path))) ? kept : gone).push(path);
    const retyped = await this.#git.lines(['diff-files', '--raw', '--diff-filter=T', '--ignore-submodules=dirty']);
    await removePaths(this.#git, [...gone, ...submodulesIn(retyped)]);
    // This reads a submodule's `HEAD`, and its `.git` may lead to any repository of the user.
    if (!repository.isSandboxed) await addPaths(this.#git, kept);
    return kept;
  }

  /** The submodules of the base. */
  async #submodules(): Promise<string[]> {
    const { repository, base } = this.#options;
    return (await repository.git.lines(['ls-tree', '-r', '-d', base])).flatMap((line) => /^160000 .*?\t(.*)/.exec(line)?.[1] ?? []);
  }

  get #indexCopy(): string {
    return `${this.#options.index}.tools`;
  }

  /** With the tool's index, or a copy of a private one. Undefined if the tool has made git forget the worktree. */
  async #tools(): Promise<Git | undefined> {
    const { repository, folder, privateGit } = this.#options;
    if (await isThere(privateGit))
      try {
        await rm(this.#indexCopy, { force: true });
        await writeFile(this.#indexCopy, readUntrusted(privateGit, 'index', maxIndexBytes), { flag: 'wx' });
        return this.#git.in(folder, { GIT_INDEX_FILE: this.#indexCopy });
      } catch {
        return undefined;
      }
    const own = await (this.#ownGitFolder ??= ownGitFolderOf(repository, folder));
    return own === undefined ? undefined : this.#git.in(folder, { GIT_DIR: own, GIT_INDEX_FILE: undefined });
  }

  /** Follows the tool's `git add --force` and `git rm --cached` of ignored files. */
  async #trackIgnoredLikeTool(): Promise<void> {
    const listed = await (await this.#tools())?.ask(listIgnored);
    // The tool has destroyed its own index.
    if (listed === undefined) return;
    const wanted = new Set(listed.split('\n').filter((path) => path !== ''));
    await removePaths(
      this.#git,
      (await this.#git.lines(listIgnored)).filter((path) => !wanted.has(path)),
    );
    const { folder, repository } = this.#options;
    // Git would read the `HEAD` of a folder, whose `.git` may lead to any repository of the user.
    if (repository.isSandboxed) for (const path of wanted) if (await isPlainFolder(pathIn(folder, path))) wanted.delete(path);
    await addPaths(this.#git, [...wanted]);
  }

  /** The entries that leave out the placeholders of a tool's own sandbox. */
  async #placeholders(edits: FileEdits): Promise<Entries> {
    const entries: Entries = [];
    for (const [path, { before }] of edits)
      if (isAbsent(before) && (await isPlaceholder(readablePath(path), pathIn(this.#options.folder, path)))) entries.push([path, before]);
    return entries;
  }

  /** The paths of the index that the tool has renamed to another case, on a file system that ignores case. */
  async #formerSpellings(edits: FileEdits): Promise<string[]> {
    const { folder } = this.#options;
    const folded = (path: string): string => readablePath(path).toLowerCase();
    const added = new Set([...edits].flatMap(([path, { before }]) => (isAbsent(before) ? folded(path) : [])));
    if (added.size === 0 || !(await isThere(`${folder}/.GIT`))) return [];
    const stale: string[] = [];
    for (const path of await this.#git.lines(['ls-files']))
      if (added.has(folded(path)) && !(await hasSpelling(folder, readablePath(path)))) stale.push(path);
    return stale;
  }

  /** The base's entries for files that differ only because a rule of `.gitattributes` or `.gitignore` is newer. */
  async #untouched(edits: FileEdits): Promise<Entries> {
    const { ignored, atMs } = this.#baseline;
    const modified = [...edits].filter(([, { before, after }]) => isPlainFile(before) && isPlainFile(after));
    const paths = modified.map(([path]) => `${path}\n`).join('');
    const ids = paths === '' ? [] : await this.#git.lines(['hash-object', '--no-filters', '--stdin-paths'], paths);
    const entries: Entries = modified
      .filter(([, { before }], at) => ids[at] === objectIdOf(before))
      .map(([path, { before, after }]) => [path, after.replace(objectIdOf(after), objectIdOf(before))]);
    for (const [path, { before }] of edits) {
      const name = readablePath(path);
      if (!isAbsent(before) || !ignored.some((each) => (each.endsWith('/') ? name.startsWith(each) : name === each))) continue;
      const { ctimeMs } = await lstat(pathIn(this.#options.folder, path));
      if (ctimeMs <= atMs) entries.push([path, before]);
    }
    return entries;
  }

  /** The entries from before the setup, for the paths that only the setup has changed. */
  async #setupUndone(tree: string): Promise<Entries> {
    const { edits } = this.#baseline;
    if (edits.length === 0) return [];
    const asSetUp = await treeWith(
      this.#builder,
      tree,
      edits.map(([path, { after }]) => [path, after]),
    );
    const touched = await editsBetween(this.#git, asSetUp, tree);
    return edits.filter(([path]) => !touched.has(path)).map(([path, { before }]) => [path, before]);
  }

  async #ignored(): Promise<string[]> {
    const paths = await this.#git.lines(['ls-files', '--others', '--ignored', '--exclude-standard', '--directory']);
    return [...paths.map(readablePath), ...(await this.#nestedRepositories()).map((path) => `${readablePath(path)}/`)];
  }

  /** Their paths as git prints them. */
  async #nestedRepositories(): Promise<string[]> {
    const untracked = await this.#git.lines(['ls-files', '--others', '--exclude-standard']);
    return untracked.filter((path) => /\/"?$/.test(path)).map((path) => path.replace(/\/(?="?$)/, ''));
  }
}

const pathIn = (folder: string, quoted: string): Buffer => Buffer.concat([Buffer.from(`${folder}/`), unquoted(quoted)]);

/** Lists the files that an index has although a rule ignores them. */
const listIgnored = ['ls-files', '--cached', '--ignored', '--exclude-standard'];

async function removePaths(git: Git, paths: readonly string[]): Promise<void> {
  if (paths.length > 0) await git.run(['update-index', '--force-remove', '--stdin'], `${paths.join('\n')}\n`);
}

async function addPaths(git: Git, paths: readonly string[]): Promise<void> {
  if (paths.length > 0) await git.run(['update-index', '--add', '--remove', '--replace', '--stdin'], `${paths.join('\n')}\n`);
}

/** The paths in the lines of a raw diff that now are submodules, or repositories of their own. */
export const submodulesIn = (lines: readonly string[]): string[] => lines.flatMap((line) => /^:\d+ 160000 .*?\t(.*)/.exec(line)?.[1] ?? []);

/**
 * Whether a new file only marks a mount of a tool's own sandbox. Claude Code guards names such as `.bashrc` so, and
 * removes the files after each command, unless it is killed. bubblewrap makes them empty and read-only.
 */
async function isPlaceholder(name: string, path: string | Buffer): Promise<boolean> {
  if (!/(^|\/)\./.test(name)) return false;
  const found = await lstat(path).catch(() => undefined);
  return found !== undefined && found.isFile() && found.size === 0 && (found.mode & 0o222) === 0;
}
