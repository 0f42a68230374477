import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as z from 'zod';
import { type Change, changeFiles, revisionSchema } from '../../contract/coding/change.ts';
import type { ChangeAnswer } from '../../contract/coding/reviews.ts';
import { temporaryPrefix } from '../../process/temporary-files.ts';
import { lacksCommit } from '../change/messages.ts';
import { type Resolution, resolutionOf } from '../change/resolution.ts';
import { isSamePatch, diffOf } from '../git/diff.ts';
import { GitError } from '../git/git.ts';
import { hiddenTextIn, sectionsOf } from '../git/hidden-text.ts';
import type { Repository } from '../git/repository.ts';
import type { LandingLink } from './landing-link.ts';

// Reviewers read files that the holder of a task has attached. Here those files are compared with git.

/** Says why a change doesn't land. The landing goes on with the other changes. */
export class UnfitChangeError extends Error {}

type Commits = Pick<Change, 'base' | 'commit'>;
type Shown = Pick<ChangeAnswer, 'task' | 'base' | 'commit' | 'worktree' | 'patchBytes'>;

const mismatch = ({ task, commit }: Shown, what: string): UnfitChangeError =>
  new UnfitChangeError(
    `${what} of task ${task} does not match its commit ${commit.slice(0, 12)}, so the approval is not for that commit. Find out who held the task`,
  );

const isSameSize = (a: Resolution['size'], b: Resolution['size']): boolean =>
  a.files === b.files && a.added === b.added && a.removed === b.removed && a.untouched === b.untouched;

/** Both are undefined if the diff is too large to attach. */
const isSameOrAbsent = (shown: Uint8Array | undefined, real: Uint8Array | undefined): boolean =>
  shown === undefined || real === undefined ? shown === real : isSamePatch(shown, real);

export class ShownChanges {
  readonly #repository: Repository;
  readonly #link: LandingLink;

  constructor(repository: Repository, link: LandingLink) {
    this.#repository = repository;
    this.#link = link;
  }

  /**
   * Returns a commit of this clone that makes exactly the edits that reviewers were shown.
   *
   * @param hasLanded The change's commit may have been pruned.
   * @throws UnfitChangeError
   */
  async verified(shown: ChangeAnswer, hasLanded: boolean): Promise<Commits & Pick<Resolution['size'], 'dropped'>> {
    const repository = this.#repository;
    const { base, worktree } = shown;
    const commit = (await repository.find(shown.commit, worktree)) ?? (hasLanded ? await this.rebuilt(shown) : undefined);
    if (commit === undefined) throw new UnfitChangeError(lacksCommit(repository, shown.commit));
    // With any other parent, the commit would bring along a history that no one has seen.
    const { parents } = await repository.read(commit);
    if (commit !== base && parents.join() !== base) throw mismatch(shown, 'the base');
    const patch = await this.#patchOf(shown);
    const diff = await diffOf(repository.git, base, commit);
    if (!isSameOrAbsent(patch, diff.patch)) throw await this.#faultOfPatch(shown, patch);
    if (!isSameSize(shown, diff.size)) throw mismatch(shown, 'the size');
    const size = shown.resolution && (await this.#verifyResolution(shown, shown.resolution, { base, commit }, hasLanded));
    return { base, commit, dropped: size?.dropped };
  }

  /** Makes a commit from the attached patch. Undefined if the patch or its base is missing, or they don't fit. */
  async rebuilt(shown: Shown): Promise<string | undefined> {
    const repository = this.#repository;
    const { base, worktree } = shown;
    const patch = await this.#patchOf(shown);
    if (patch === undefined || (await repository.find(base, worktree)) === undefined) return undefined;
    await using temporary = await mkdtempDisposable(join(tmpdir(), temporaryPrefix('patch')));
    const folder = temporary.path;
    try {
      const git = repository.exactGit.in(repository.root, { GIT_INDEX_FILE: join(folder, 'index') });
      await writeFile(join(folder, 'patch'), patch);
      await git.run(['read-tree', base]);
      await git.run(['apply', '--cached', '--whitespace=nowarn', join(folder, 'patch')]);
      return await repository.commit(await git.run(['write-tree']), [base], 'The approved diff');
    } catch (error) {
      if (error instanceof GitError && typeof error.exit === 'number') return undefined;
      throw error;
    }
  }

  /** An honest worker of release 1.3.0 attaches a binary patch of text, too. */
  async #faultOfPatch(shown: Shown, patch: Uint8Array = new Uint8Array()): Promise<UnfitChangeError> {
    // A forged patch may name blobs that don't exist.
    const hidden = await hiddenTextIn(this.#repository.git, sectionsOf(patch)).catch(() => []);
    if (hidden.length === 0) return mismatch(shown, 'the diff');
    return new UnfitChangeError(
      `its diff shows text as binary, so no reviewer has read it; \`quorate task review ${shown.task} --base BRANCH\` makes a new diff`,
    );
  }

  #patchOf({ task, patchBytes }: Shown): Promise<Uint8Array | undefined> {
    return patchBytes === undefined ? Promise.resolve(undefined) : this.#link.file(task, changeFiles.patch);
  }

  /** The approval of a resolution rests on that of the change before it, so that change is verified too. */
  async #verifyResolution(
    shown: ChangeAnswer,
    claimed: NonNullable<Change['resolution']>,
    own: Commits,
    hasLanded: boolean,
  ): Promise<Resolution['size']> {
    const asked = z.object({ revision: revisionSchema }).safeParse((await this.#link.task(shown.task)).payload).data?.revision;
    const before = await this.#link.change(claimed.of);
    if (asked?.commit !== before.commit) throw mismatch(shown, 'the earlier version');
    const earlier = await this.verified(before, hasLanded);
    const patch = shown.resolutionBytes === undefined ? undefined : await this.#link.file(shown.task, changeFiles.resolution);
    // Release 1.2.0 has written its resolutions with the user's style of conflict markers.
    for (const markers of ['plain', 'configured'] as const) {
      const real = await resolutionOf(this.#repository, earlier, own, markers);
      // Without its own patch, reviewers have seen the whole diff.
      if (isSameSize(claimed, real.size) && (shown.resolutionBytes === undefined || isSameOrAbsent(patch, real.patch))) return real.size;
    }
    throw mismatch(shown, 'the resolution');
  }
}
