/** Buckets for each doubling of a duration. A quantile that is read from them is at most 19 % too high. */
const perDoubling = 4;
const leastMs = 0.25;
/** The last one ends at 65 s, and takes all that is longer. */
export const latencyBuckets = 73;

export const latencyBucketOf = (ms: number): number =>
  Math.min(latencyBuckets - 1, Math.max(0, Math.ceil(perDoubling * Math.log2(ms / leastMs))));

export const latencyBoundOf = (bucket: number): number => leastMs * 2 ** (bucket / perDoubling);
