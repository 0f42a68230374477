/** The form of a noun that goes with a count. */
export const nounFor = (count: number, one: string, many = `${one}s`): string => (count === 1 ? one : many);

/** Returns for example `1 task` or `3 tasks`. */
export const counted = (count: number, one: string, many?: string): string => `${count} ${nounFor(count, one, many)}`;

/** Returns for example `2.4 s`. */
export const secondsText = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;
