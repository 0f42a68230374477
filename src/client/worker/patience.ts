import { failure, QuorateError } from '../../core/errors.ts';
import { defaultTtlMs } from '../../state/bounds.ts';
import type { AgentRegistration } from '../types.ts';

// The times of a patient worker (decision 80), counted from its last renewal: `patience < certain < hold`.

const maxPatienceMs = 12 * 3_600_000;
/** Time to reach a node after an outage, besides one interval. */
const reconnectMs = 4000;
/** Time to end a command that ignores SIGTERM. */
const stopMs = 2500;
/** The leader's clock may be faster than the worker's by this factor. */
const drift = 1.02;
/** An agent with a shorter hold is marked down at the end of its time to live, which costs its tasks an attempt. */
const minHoldMs = defaultTtlMs + 1;

/** The time between two renewals, if they make a worker certain for this long. */
export const patientIntervalMs = (certainMs: number): number => Math.min(Math.max(certainMs / 26, 1000), 5000);

/** How long after a renewal a handler may run. */
export const certainMsOfHold = (holdMs: number): number => (holdMs - stopMs) / drift;

/**
 * The `holdMs` of a worker's agent; undefined if the worker is not patient. A given `ttlMs` wins over the patience.
 *
 * @throws QuorateError if the patience is not valid, or not possible for this agent.
 */
export function holdMsOf({ holdMs, ttlMs, group, soft }: AgentRegistration, patienceMs = 0): number | undefined {
  if (typeof patienceMs !== 'number' || !(patienceMs >= 0 && patienceMs <= maxPatienceMs))
    throw new QuorateError(failure('invalid_argument', `patienceMs is ${patienceMs}; it must be a number from 0 to ${maxPatienceMs}`));
  if (patienceMs === 0) return holdMs;
  if (group !== undefined || soft === true)
    throw new QuorateError(
      failure('invalid_argument', "a soft agent or the member of a group can't have patience; raise its time to live"),
    );
  if (ttlMs !== undefined) return ttlMs > defaultTtlMs ? ttlMs : undefined;
  // The last renewal may be one interval old when the outage begins.
  return Math.max(minHoldMs, Math.ceil((patienceMs + reconnectMs + 2 * patientIntervalMs(patienceMs)) * drift + stopMs));
}
