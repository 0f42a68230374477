import type { TimeSource } from '../../core/awake-timer.ts';
import { proofEvent, proofEveryMs } from '../../core/proofs.ts';
import type { ServerEvent } from './http-body.ts';

/** A stream leaves a node that has missed two proofs. Another node can give one before the watch is stale. */
export const proofSilenceMs = 2.5 * proofEveryMs;

/**
 * Drops the proofs that may have waited in a buffer, as while the process was frozen. Such a proof is read late, and
 * the others of its buffer right after it.
 */
export async function* withoutLateProofs(events: AsyncIterable<ServerEvent>, time: Pick<TimeSource, 'now'>): AsyncGenerator<ServerEvent> {
  let lastMs = time.now();
  let countsFromMs = lastMs;
  for await (const event of events) {
    if (event.event === proofEvent) {
      const nowMs = time.now();
      if (nowMs - lastMs > proofSilenceMs) countsFromMs = nowMs + proofEveryMs / 2;
      lastMs = nowMs;
      if (nowMs < countsFromMs) continue;
    }
    yield event;
  }
}
