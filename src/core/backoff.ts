/** Pauses that double after each failure, from `firstMs` up to `maxMs`. */
export interface Backoff {
  readonly firstMs: number;
  readonly maxMs: number;
}

/** The pause after so many failures in a row; `failures >= 1`. */
export const retryPauseMs = ({ firstMs, maxMs }: Backoff, failures: number): number => Math.min(firstMs * 2 ** (failures - 1), maxMs);

/** 0.5 to 1.5 times the pause, so that clients that failed together don't retry together; `0 <= random < 1`. */
export const jittered = (pauseMs: number, random: number): number => pauseMs * (0.5 + random);
