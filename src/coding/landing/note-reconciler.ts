import type { LandingItem, ReadyItem } from '../../contract/coding/landing.ts';
import { BoundedMap } from '../../core/bounded-map.ts';
import type { Repository } from '../git/repository.ts';
import type { LandingLink } from './landing-link.ts';
import { type ChangePresence, findCopies, type NotedLanding, presenceIn } from './presence.ts';
import { ShownChanges } from './shown-change.ts';
import type { LandingTarget } from './target.ts';

export const undoneText = (onto: string, commit: string): string =>
  `it landed as ${commit.slice(0, 12)}, and ${onto} has undone it since; to bring it back, revert that, or submit a new task`;

/**
 * The approved commits that this process has found in a tip, for each landing. It saves a waiting landing a second look
 * at an unmoved target. The landing's checkpoint can't hold this, because any earlier holder may have written there.
 */
const findings = new BoundedMap<string, { readonly tip: string; readonly commits: Set<string> }>(64);

/**
 * Compares the cluster's notes with the target. A note says that a change has landed, but a person may have reset the
 * branch since, a later change may have undone it, or the note's writer may have lied. The reconciler lands nothing
 * again, because a reset may be meant.
 */
export class NoteReconciler {
  readonly #landing: string;
  readonly #repository: Repository;
  readonly #link: LandingLink;
  readonly #target: LandingTarget;

  constructor(landing: string, repository: Repository, link: LandingLink, target: LandingTarget) {
    this.#landing = landing;
    this.#repository = repository;
    this.#link = link;
    this.#target = target;
  }

  /** Corrects the notes, and returns the items as they are then. */
  async run(items: readonly LandingItem[]): Promise<readonly LandingItem[]> {
    const doubtful = items.flatMap(({ change, ...item }) =>
      change !== undefined && (item.state === 'merged' || item.mayBePushed === true) ? { ...item, change } : [],
    );
    if (doubtful.length === 0) return items;
    const tip = await this.#target.tip();
    const commits = this.#foundIn(tip);
    const open = doubtful.filter(({ state, change }) => state !== 'merged' || !commits.has(change.commit));
    for (const item of open) if (await this.#correct(item, tip)) commits.add(item.change.commit);
    return open.length === 0 ? items : await this.#link.items();
  }

  #foundIn(tip: string): Set<string> {
    const found = findings.get(this.#landing);
    const commits = found?.tip === tip ? found.commits : new Set<string>();
    findings.touch(this.#landing, { tip, commits });
    return commits;
  }

  /** The presence of a change whose refs may have been pruned. */
  async presenceOf(item: ReadyItem, tip: string, noted: NotedLanding | undefined): Promise<ChangePresence | undefined> {
    const repository = this.#repository;
    const { commit: id, base, worktree } = item.change;
    const commit =
      (await repository.resolve(id)) ??
      (await new ShownChanges(repository, this.#link).rebuilt(await this.#link.change(item.task))) ??
      (await repository.find(id, worktree));
    if (commit !== undefined && (await repository.resolve(base)) !== undefined)
      return await presenceIn(repository, { id, base, commit }, tip, noted);
    // Without its edits, only the target's history can tell.
    const [copy = noted?.commit] = await findCopies(repository, { id, base }, tip);
    return copy !== undefined && (await repository.isAncestor(copy, tip)) ? { is: 'there', commit: copy } : undefined;
  }

  /** Returns whether the target has the change. */
  async #correct(item: ReadyItem, tip: string): Promise<boolean> {
    const { onto, ownBranch } = this.#target;
    const { landedAs, pullRequest } = item;
    const noted = landedAs === undefined ? undefined : ({ commit: landedAs, by: pullRequest === undefined ? 'worker' : 'forge' } as const);
    const presence = await this.presenceOf(item, tip, noted);
    if (presence?.is === 'there') {
      const detail = `as ${presence.commit.slice(0, 12)}, before it lost its approval`;
      if (item.state !== 'merged') await this.#link.report(item, { state: 'merged', detail, landedAs: presence.commit, ownBranch });
      return true;
    }
    const lost = `it had landed, but ${onto} no longer has it; repeat \`quorate land\` to land it again, or reject it`;
    if (item.state === 'merged')
      await this.#link.report(item, { state: 'failed', detail: presence?.is === 'undone' ? undoneText(onto, presence.commit) : lost });
    return false;
  }
}
