import { uptime } from 'node:os';
import { systemClock, systemTimers } from '../core/system-time.ts';
import type { Timers } from '../core/time.ts';

/** How far the wall clock must have moved against the monotonic one before the machine may have slept. */
const jumpMs = 500;

/**
 * Monotonic time that goes on while the machine sleeps. On Linux, the process's own clock stands still then, and a
 * worker would still trust leases that ended hours ago. The machine's uptime counts sleep but takes long to read, so it
 * is read only after the wall clock has jumped.
 */
export function sleeplessClock(monotonicMs: () => number, wallMs: () => number, uptimeMs: () => number): () => number {
  const startMs = uptimeMs() - monotonicMs();
  let aheadMs = wallMs() - monotonicMs();
  let sleptMs = 0;
  return () => {
    const nowMs = monotonicMs();
    const newAheadMs = wallMs() - nowMs;
    if (Math.abs(newAheadMs - aheadMs) > jumpMs) {
      aheadMs = newAheadMs;
      sleptMs = Math.max(sleptMs, uptimeMs() - nowMs - startMs);
    }
    return nowMs + sleptMs;
  };
}

/** The real timers and clock, for code that needs no connection. */
export const realTime: Timers & { readonly now: () => number } = {
  ...systemTimers,
  now: sleeplessClock(
    () => systemClock.monotonicMs(),
    () => Date.now(),
    () => 1000 * uptime(),
  ),
};
