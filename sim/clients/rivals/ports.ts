import type { QuorateClient } from '../../../src/client/client.ts';
import { type FailureCode, QuorateError } from '../../../src/core/errors.ts';
import type { Observer } from '../../invariants/observer.ts';
import { refusalOf } from '../../violation.ts';
import type { Computer } from '../surroundings.ts';
import type { Uplink } from '../uplink.ts';

export interface RivalPorts {
  /** The client knows all nodes, or only `node`. */
  readonly client: (computer?: Computer, node?: number) => QuorateClient;
  readonly uplink: () => Uplink;
  readonly pause: (ms: number) => Promise<void>;
  readonly now: () => number;
  readonly below: (bound: number) => number;
  /** Lets the work go on by itself. If it throws, the run fails. */
  readonly spawn: (work: Promise<unknown>) => void;
  readonly observer: Observer;
}

/** The common fields of the rivals' tasks. Each must reach a handler in the end. */
export const usual = { requires: ['rivals'], maxAttempts: 100, leaseMs: 2000, backoff: { baseMs: 100, factor: 2, maxMs: 1000 } };

/** Repeats a call until it succeeds, or fails with one of these codes. */
export async function retryUntilAnswered<T>(
  { pause }: RivalPorts,
  call: () => Promise<T>,
  ...final: FailureCode[]
): Promise<T | FailureCode> {
  for (;;) {
    const answer = await call().catch(refusalOf);
    if (!(answer instanceof QuorateError)) return answer;
    if (final.includes(answer.code)) return answer.code;
    await pause(300);
  }
}
