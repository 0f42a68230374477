import type { SplitClass, View } from './classify.ts';

/** `healing`: all links work again, and the effects of the split are being repaired. */
export type PartitionState = 'healthy' | 'suspect' | 'majority' | 'minority' | 'no_quorum' | 'healing';

/**
 * How long a view must last before it counts: three adverts at the fast pace, and as much again for their delivery. It
 * evicts no node, so a quick decision is harmless.
 */
const stableAfterMs = 300;

/** True for a split that has lasted long enough to count. */
export const isStableSplit = (state: PartitionState): boolean => state === 'majority' || state === 'minority' || state === 'no_quorum';

export interface Standing {
  readonly state: PartitionState;
  readonly class: SplitClass;
  /** Raft can make progress, but not every link works. */
  readonly degraded: boolean;
}

/**
 * The state that a node reports: `healthy → suspect → majority | minority | no_quorum → healing → healthy`. A changed
 * view is `suspect` until it has lasted for `stableAfterMs`. Between two splits, the node keeps reporting the earlier
 * one until the new view is stable.
 */
export class PartitionWatch {
  #standing: Standing = { state: 'healthy', class: 'none', degraded: false };
  /** The view that is not stable yet. */
  #pending: { readonly key: string; readonly sinceMs: number } | undefined;
  #stableKey: string | undefined;
  #isHealing = false;

  get standing(): Standing {
    return this.#standing;
  }

  /** True while the current view is not stable yet. */
  get isChanging(): boolean {
    return this.#pending !== undefined;
  }

  /** True if the standing changed. */
  observe(view: View, nowMs: number): boolean {
    const key = keyOf(view);
    if (key === this.#stableKey && this.#pending === undefined) return this.#settle(view);
    if (this.#pending?.key !== key) this.#pending = { key, sinceMs: nowMs };
    if (nowMs - this.#pending.sinceMs < stableAfterMs) {
      if (this.#standing.state !== 'healthy' && this.#standing.state !== 'healing') return false;
      return view.class === 'none' ? false : this.#become({ state: 'suspect', class: view.class, degraded: view.raftOk });
    }
    this.#pending = undefined;
    // A stable split leaves effects to repair; a short suspicion doesn't.
    const wasSplit = isStableSplit(this.#standing.state);
    if (view.class !== 'none') this.#isHealing = false;
    else if (wasSplit) this.#isHealing = true;
    this.#stableKey = key;
    return this.#settle(view);
  }

  /**
   * The heal protocol has finished. It checks longer and more closely than this class, so its result counts at once if
   * all links are up in this view too. True if the standing changed.
   */
  onHealed(view: View): boolean {
    this.#isHealing = false;
    if (view.class !== 'none') return false;
    this.#pending = undefined;
    this.#stableKey = keyOf(view);
    return this.#settle(view);
  }

  #settle(view: View): boolean {
    if (view.class === 'none') return this.#become({ state: this.#isHealing ? 'healing' : 'healthy', class: 'none', degraded: false });
    return this.#become({
      state: stateOf(view),
      class: view.class,
      degraded: view.raftOk && view.class !== 'node-loss' && view.class !== 'complete',
    });
  }

  #become(next: Standing): boolean {
    const { state, class: kind, degraded } = this.#standing;
    if (state === next.state && kind === next.class && degraded === next.degraded) return false;
    this.#standing = next;
    return true;
  }
}

function stateOf({ canFollow, othersMayDecide }: View): PartitionState {
  if (canFollow) return 'majority';
  return othersMayDecide ? 'minority' : 'no_quorum';
}

const keyOf = ({ class: kind, sides, canFollow }: View): string =>
  `${kind} ${canFollow} ${kind === 'none' ? '' : sides.map((side) => side.join()).join(' ')}`;
