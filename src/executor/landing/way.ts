import type { LandingItem, ReadyItem } from '../../contract/landing.ts';
import { lacksCommit } from '../change/messages.ts';
import type { Repository } from '../git/repository.ts';
import type { LandingLink } from './landing-link.ts';

/** A way into the target: the merge queue, or pull requests. */
export interface LandingWay {
  /** Brings each change as far as it can come now. `memory` is that of the pass before, perhaps on another worker. */
  pass(items: readonly LandingItem[], memory: unknown): Promise<PassEnd>;
}

export interface PassEnd {
  /** JSON. */
  readonly memory: unknown;
  /** The shortest pause before the next pass. */
  readonly restMs?: number;
}

/** Reports what keeps the change from being tried at all. */
export async function isHeldUp(repository: Repository, link: LandingLink, item: ReadyItem, tip: string): Promise<boolean> {
  const { base, commit, worktree } = item.change;
  if ((await repository.find(commit, worktree)) === undefined) {
    await link.report(item, { state: 'failed', detail: lacksCommit(repository, commit) });
    return true;
  }
  if (item.after.length === 0 || (await repository.isAncestor(base, tip))) return false;
  const coming = (await link.items()).filter(({ state }) => state !== 'failed' && state !== 'rejected').map(({ id }) => id);
  const state = item.after.every((id) => coming.includes(id)) ? 'queued' : 'failed';
  await link.report(item, { state, detail: `it builds on ${item.after.join(' and ')}, which must land first` });
  return true;
}
