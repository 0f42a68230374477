import type { LogIndex } from '../core/ids.ts';
import type { Seats } from '../registry/seats.ts';
import { fenceOf, indexOfFence, lastFencedIndex } from '../tasks/task.ts';

/**
 * Indices skipped between a state and the cluster that continues from it. The old cluster may have gone on after the
 * state was saved, and its versions and fences must not be reused. At 56,000 writes a second it needs 200 days for so
 * many.
 */
const skippedIndices = 1_000_000_000_000;

/** Whether a recovery lies between a fence and `index`. The old cluster may then have given higher ones to others. */
export const isOfOldCluster = (fence: number, index: LogIndex): boolean => index - indexOfFence(fence) >= skippedIndices;

/**
 * Prepares the state at `index` for a new cluster, and returns the index at which its log begins. From the eighth time
 * on it skips half of what is left, so that fences stay exact.
 */
export function skipAhead({ seats }: { readonly seats: Seats }, index: LogIndex): LogIndex {
  const first = index + Math.min(skippedIndices, Math.floor((lastFencedIndex - index) / 2));
  // Workers and guarded systems ignore a fence below one that the old cluster gave after the state was saved.
  for (const seat of seats.all()) seats.put({ ...seat, fence: fenceOf(first, 0) });
  return first;
}
