import type { Queue } from '../queues.ts';
import { type QueueGate, quoted, spanText } from './gate.ts';

/** Failed attempts in a row that make an outage. */
export const outageFailures = 100;

export const hasOutage = ({ failures }: Queue): boolean => failures !== undefined && failures.count >= outageFailures;

/** After so long, trials count as attempts. The tasks themselves may be at fault, and then they must come to an end. */
const maxSparedMs = 86_400_000;

/** Whether a failure in this queue costs its task no attempt. */
export const sparesAttempts = ({ failures }: Queue, ts: number): boolean =>
  failures?.sinceTs !== undefined && ts < failures.sinceTs + maxSparedMs;

/**
 * Closed while the queue's last attempts have all failed, but for one trial at a time. If a provider is down, every
 * task fails at every agent, and without this gate all of them would die.
 */
export const outageGate: QueueGate = {
  name: 'outage',
  room: (queue, _held, ts) => (hasOutage(queue) ? Number(ts >= (queue.failures?.trialTs ?? 0)) : Infinity),
  why: ({ name, failures, settings }) => ({
    detail: `the last ${failures?.count} attempts in queue ${name} failed${quoted(', the last with ', failures?.lastError)}; one task is tried each ${spanText(settings.breaker.trialMs)}`,
  }),
  opensTs: ({ failures }) => failures?.trialTs,
  onAssigned(queue, ts) {
    if (queue.failures !== undefined && hasOutage(queue))
      queue.failures = { ...queue.failures, trialTs: ts + queue.settings.breaker.trialMs };
  },
};
