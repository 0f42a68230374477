import type { Clock, Timers } from '../../core/time.ts';
import type { Voting } from '../../voting/voting.ts';
import type { Interruption } from '../service.ts';
import { waitUntil } from '../waits.ts';

/** How often the others are asked for a vote that is unknown here. At the start of an epoch their keys are missing. */
const askEveryMs = 500;

interface VoteWaitParts {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly timers: Pick<Timers, 'after'>;
  /** The votes of the current epoch. */
  readonly voting: () => Voting;
}

/** Resolves when the vote has a certificate or is void, or the time is up. It follows the vote into later epochs. */
export async function untilCertified(
  { clock, timers, voting }: VoteWaitParts,
  id: string,
  waitMs: number,
  signal?: Interruption,
): Promise<void> {
  const endMs = clock.monotonicMs() + waitMs;
  const wasKnown = voting().view(id) !== undefined;
  for (let leftMs = waitMs; leftMs > 0; leftMs = endMs - clock.monotonicMs()) {
    const votes = voting();
    votes.seek(id);
    const pauseMs = votes.view(id) === undefined ? Math.min(leftMs, askEveryMs) : leftMs;
    await waitUntil(timers, (end) => votes.onCertified(id, end), pauseMs, signal);
    if (signal?.aborted === true) return;
    const view = voting().view(id);
    // When its epoch has ended, a vote is unknown until its proposer's new proposal arrives.
    const goesOn = view === undefined ? wasKnown && !voting().isVoid(id) : view.state === 'open';
    if (!goesOn) return;
  }
}
