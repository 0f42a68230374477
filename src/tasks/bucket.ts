/** At most `count` in `perMs`, of which `burst` may come at once. */
export interface Rate {
  readonly count: number;
  readonly perMs: number;
  /** A tenth of a second's worth if undefined, and at least 1. */
  readonly burst: number | undefined;
}

// A token bucket as one number (GCRA): `fullUs`, the time in microseconds at which it is full again. In any time w, at
// most burst + w / interval are taken from it.

const intervalUs = ({ count, perMs }: Rate): number => Math.ceil((perMs * 1000) / count);

export const burstOf = ({ count, perMs, burst }: Rate): number => burst ?? Math.ceil((100 * count) / perMs);

export const isSameRate = (a: Rate | undefined, b: Rate | undefined): boolean =>
  a?.count === b?.count && a?.perMs === b?.perMs && a?.burst === b?.burst;

/** How many may be taken at `ts`. */
export const tokensIn = (rate: Rate, fullUs: number, ts: number): number =>
  burstOf(rate) - Math.ceil(Math.max(0, fullUs - ts * 1000) / intervalUs(rate));

/** `fullUs` after one was taken. */
export const afterTaking = (rate: Rate, fullUs: number, ts: number): number => Math.max(fullUs, ts * 1000) + intervalUs(rate);

/** Milliseconds until so many may be taken. */
export const refillMs = (rate: Rate, fullUs: number, ts: number, count = 1): number =>
  Math.max(0, Math.ceil((fullUs - (burstOf(rate) - count) * intervalUs(rate)) / 1000 - ts));

/** `fullUs` under a new rate: at worst the bucket is empty. Otherwise one start a day would close it for that day. */
export const underRate = (rate: Rate | undefined, fullUs: number, ts: number): number =>
  rate === undefined ? fullUs : Math.min(fullUs, ts * 1000 + burstOf(rate) * intervalUs(rate));
