import { approval, type GuardedAction } from '../../byzantine/certificates/guard.ts';
import type { Hashes } from '../../byzantine/crypto.ts';
import { retryPauseMs } from '../../core/backoff.ts';
import type { Logger } from '../../core/logger.ts';
import type { Clock } from '../../core/time.ts';
import type { Voting } from '../../voting/voting.ts';
import { changeContext } from '../../wire/guarded.ts';

export interface PromotionPorts {
  /** Votes of the newest epoch that this node knows, once it takes part in them. */
  readonly votes: () => Pick<Voting, 'configuration' | 'succession' | 'open'> | undefined;
  readonly hashes: Hashes;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Time for people and agents to cast their ballots. Policies approve at once. */
const timeoutMs = 600_000;
/** Long enough never to matter: the change is valid only in its epoch anyway. */
const validMs = 86_400_000;
/**
 * Pause after a vote without a decision, before the next vote on the same change. It doubles each time, up to the
 * maximum.
 */
const backoff = { firstMs: 60_000, maxMs: 3_600_000 };
/** Pause after a vote could not be opened, for example because too few members were reachable. */
const refusedPauseMs = 1000;
/** How long a needed change waits for anything but a vote of this leader. Any client or liar can cause the others. */
const patienceMs = 15_000;

/**
 * Has the members vote on the changes that a leader wants to make by itself, one at a time. It relies only on the
 * votes' own state, so the next leader finds the open vote or its certificate and continues. It retries failed votes
 * after a growing pause, but rejected changes only if they are needed.
 */
export class Promotions {
  readonly #ports: PromotionPorts;
  #epoch = 0;
  /** The vote that was opened last. */
  #opened: GuardedAction | undefined;
  /** Earliest time of the next vote, by payload. */
  readonly #notBeforeMs = new Map<string, number>();
  /** Time from which a needed change gets a vote in any case. */
  #insistsMs: number | undefined;

  constructor(ports: PromotionPorts) {
    this.#ports = ports;
  }

  /**
   * Returns the certificate in base64, or undefined while there is none. The caller asks repeatedly. A vote is opened
   * only if `mayAsk`, or if the change `isNeeded` and has waited for long.
   */
  approvalOf(action: GuardedAction, mayAsk = true, isNeeded = false): string | undefined {
    const votes = this.#ports.votes();
    if (votes === undefined) return undefined;
    if (votes.configuration.epoch !== this.#epoch) this.#begin(votes.configuration.epoch);
    const found = votes.succession(action);
    if (isNeeded && found.state !== 'approved') {
      const nowMs = this.#ports.clock.monotonicMs();
      this.#insistsMs ??= nowMs + patienceMs;
      if (nowMs >= this.#insistsMs) {
        this.#open(votes, action, 0, true);
        return undefined;
      }
    }
    switch (found.state) {
      case 'approved':
        return changeContext(this.#ports.hashes, found.certificate.toBase64());
      case 'open':
        this.#notBeforeMs.delete(action.payload);
        return undefined;
      case 'rejected':
        return undefined;
      case 'none':
        // A member approves one change at a time.
        if (!mayAsk) return undefined;
        if (this.#opened !== undefined && votes.succession(this.#opened).state === 'open') return undefined;
        if (this.#hasPaused(action, found.failed)) this.#open(votes, action, found.failed, isNeeded);
        return undefined;
    }
  }

  #begin(epoch: number): void {
    this.#epoch = epoch;
    this.#opened = this.#insistsMs = undefined;
    this.#notBeforeMs.clear();
  }

  #hasPaused({ payload }: GuardedAction, failed: number): boolean {
    const nowMs = this.#ports.clock.monotonicMs();
    const notBeforeMs = this.#notBeforeMs.getOrInsertComputed(payload, () => nowMs + pauseMs(failed));
    return nowMs >= notBeforeMs;
  }

  #open(votes: Pick<Voting, 'open'>, action: GuardedAction, failed: number, isNeeded: boolean): void {
    const { clock, logger } = this.#ports;
    const { kind, subject, payload } = action;
    const nowMs = clock.monotonicMs();
    if (isNeeded) this.#insistsMs = nowMs + timeoutMs + backoff.firstMs;
    this.#opened = action;
    this.#notBeforeMs.set(payload, nowMs + pauseMs(failed + 1));
    const options = [approval, 'reject'];
    const request = { kind, subject, payload: new TextEncoder().encode(payload), options, minSupport: undefined, timeoutMs, validMs };
    votes.open(request, undefined, (answer) => {
      if (answer.ok) logger.info({ vote: answer.value.id, kind, subject }, 'the members vote on a change that this leader wants');
      else this.#notBeforeMs.set(payload, nowMs + refusedPauseMs);
      if (!answer.ok && isNeeded) this.#insistsMs = nowMs + patienceMs;
    });
  }
}

const pauseMs = (failed: number): number => (failed === 0 ? 0 : retryPauseMs(backoff, failed));
