import type { LogIndex } from '../core/ids.ts';
import type { Seats } from '../registry/seats.ts';
import { fenceOf, indexOfFence, lastFencedIndex } from '../tasks/task.ts';

/**
 * The fewest indices between a state and the cluster that continues from it. The old cluster may have gone on after the
 * state was saved, and its versions and fences must not be reused. At 56,000 writes a second it needs 200 days for so
 * many.
 */
const skippedIndices = 1_000_000_000_000;

/** The index that the clock has reached: 10,000 a second since 2025. Fences have room for that until 2049. */
const indexOfTime = (unixMs: number): number => 10 * Math.max(0, Math.floor(unixMs) - 1_735_689_600_000);

/** Whether a recovery lies between a fence and `index`. The old cluster may then have given higher ones to others. */
export const isOfOldCluster = (fence: number, index: LogIndex): boolean => index - indexOfFence(fence) >= skippedIndices;

/** The moment of a recovery, and the number of others that the state doesn't know of. */
export interface RecoveryMoment {
  readonly unixMs: number;
  readonly earlierRecoveries?: number | undefined;
}

/**
 * Prepares the state at `index` for a new cluster, and returns the index at which its log begins: a whole number of
 * skips ahead of the clock, and one more than the old cluster was. So of two recoveries from one cluster the later one
 * begins higher, whichever backups they use. Near the end it skips half of what is left, so that fences stay exact.
 */
export function skipAhead(
  { seats, ts }: { readonly seats: Seats; readonly ts: number },
  index: LogIndex,
  { unixMs, earlierRecoveries = 0 }: RecoveryMoment,
): LogIndex {
  const oldSkips = Math.max(0, Math.ceil((index - indexOfTime(ts)) / skippedIndices));
  const wanted = indexOfTime(Math.max(unixMs, ts)) + (oldSkips + earlierRecoveries + 1) * skippedIndices;
  const first = Math.min(wanted, Math.floor((Math.max(index, lastFencedIndex - skippedIndices) + lastFencedIndex) / 2));
  // Workers and guarded systems ignore a fence below one that the old cluster gave after the state was saved.
  for (const seat of seats.all()) seats.put({ ...seat, fence: fenceOf(first, 0) });
  return first;
}
