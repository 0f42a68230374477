import { handedLength } from '../../tasks/handed-texts.ts';
import { maxClaimWaitMs } from '../../wire/limits.ts';
import { failedWith } from '../answers.ts';
import type { QuorateClient } from '../client.ts';
import { Lane } from '../lane.ts';
import type { ClaimedTask } from '../types.ts';

/** If a fast link falls to 0.5 Mbit/s, the most still arrives within half of the default lease. */
const [least, most] = [64 * 1024, 256 * 1024];
const quickMs = 500;
/** The limits that release 0.1.0 accepts. */
const earlierLimits = { waitMs: 30_000 };

const lanes = new WeakMap<QuorateClient, Lane[]>();

/** The workers of a client share its stream to a cell. If that is slow, they claim one at a time, without waiting. */
export function slowLane(client: QuorateClient, cell: number): Lane {
  const byCell = lanes.get(client) ?? [];
  lanes.set(client, byCell);
  return (byCell[cell] ??= new Lane(client.surroundings, 1));
}

/**
 * How much text a worker asks for with one claim. On a slow link no heartbeat is answered while the tasks arrive. So
 * the limit begins low, and doubles while full answers come quickly.
 */
export class ClaimWindow {
  #maxText = least;
  #isEarlier = false;
  #isSlow = false;

  /** True if the last answer was long and came late. The calls that begin its tasks must not wait behind another. */
  get isSlow(): boolean {
    return this.#isSlow;
  }

  get limits(): { readonly waitMs: number; readonly maxText?: number } {
    return this.#isEarlier ? earlierLimits : { waitMs: maxClaimWaitMs, maxText: this.#maxText };
  }

  /** True if the node may only have rejected the limits. The next claims suit an earlier release. */
  fallsBack(error: unknown): boolean {
    if (this.#isEarlier || !failedWith(error, 'invalid_argument')) return false;
    this.#isEarlier = true;
    return true;
  }

  onAnswer(tasks: readonly ClaimedTask[], tookMs: number): void {
    const text = tasks.reduce((sum, task) => sum + handedLength(task), 0);
    this.#isSlow = tookMs >= quickMs && text >= least / 4;
    if (tookMs >= 2 * quickMs) this.#maxText = least;
    else if (text >= this.#maxText && tookMs < quickMs) this.#maxText = Math.min(most, 2 * this.#maxText);
  }
}
