/** Time, provided by the environment. Protocols themselves count ticks or take a time as an argument. */
export interface Clock {
  /** Milliseconds since an arbitrary start; never goes back. For leases and timers. */
  monotonicMs(): number;
  /** Unix milliseconds by the wall clock, which may jump. Only for timestamps. */
  unixMs(): number;
}

/** Runs jobs later: through the event loop in production, through the virtual clock in the simulator. */
export interface Timers {
  /** Runs `job` once, in `ms` milliseconds. The returned function cancels it. */
  after(ms: number, job: () => void): () => void;
  /** Runs `job` after everything that the event loop has already queued. */
  defer(job: () => void): void;
}

export const dayMs = 86_400_000;

/** The date at a time that the caller gives. Pure code makes dates only here, so it can't read the clock by mistake. */
export const dateAt = (unixMs: number): Date => new Date(unixMs);
