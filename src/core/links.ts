/**
 * Versions of frames between nodes that this release supports, newest first. Two nodes use the newest version that both
 * know, and `encodeFrame` writes that version. Release 0.1.0 used version 1.
 */
export const linkVersions: readonly [newest: number, ...older: number[]] = [2];

/**
 * Limit of members for which every pair exchanges pings, rows and gossip batches directly. These costs grow with the
 * square of the number, so larger clusters use SWIM and gossip instead.
 */
export const directMembers = 64;

/** A link flaps if it is lost this often without a rest (docs/decisions/0015-damped-links.md). */
export const flapLosses = 3;
/** A loss this long after the last one begins a new count. Otherwise a relapse in one heal would hold up the next. */
const flapRestMs = 5000;
/** The longest time from the first loss of a flapping link to its third. */
export const flapWindowMs = (flapLosses - 1) * flapRestMs;
/** How long a flapping link stays lost. */
export const flapHoldMs = 10_000;

/** The times of a link's losses that count after one more, the newest last. */
export const withLoss = (losses: readonly number[], nowMs: number): readonly number[] =>
  nowMs - (losses.at(-1) ?? -Infinity) < flapRestMs ? [...losses, nowMs].slice(-flapLosses) : [nowMs];
