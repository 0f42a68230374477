import type { Action } from '../plan/plan.ts';

/** How many faults of each kind the machines of a world had. */
export const noFaults = () => ({
  crashes: 0,
  pauses: 0,
  skews: 0,
  corruptStates: 0,
  diskFailures: 0,
  lostDisks: 0,
  restores: 0,
  releasesInstalled: 0,
  bitFlips: 0,
  rewrittenLogs: 0,
  /** Snapshots taken and installed by processes that have ended. */
  snapshots: 0,
  installs: 0,
  /** The kind of each step that began, and later found nothing to act on. */
  abandoned: [] as Action['kind'][],
});
