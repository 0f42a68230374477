import { TransientMap } from '../core/transient-map.ts';
import type { QuorateClient } from './client.ts';
import type { Held } from './held-task.ts';
import type { Surroundings } from './surroundings.ts';

/** If a fast link falls to 0.5 Mbit/s, the most still leaves within half of the default lease. */
const [least, most] = [64 * 1024, 256 * 1024];
/** Shorter results take the link no longer than the renewals that they would need while they wait. */
const minText = 1024;
const quickMs = 500;

const windows = new WeakMap<QuorateClient, ResultWindow>();

/** The workers of a client share its link, and so one window. */
export function resultWindowOf(client: QuorateClient): ResultWindow {
  const window = windows.get(client) ?? new ResultWindow(client.surroundings);
  windows.set(client, window);
  return window;
}

/**
 * How much text of a client's results is on its way at once. Renewals wait behind it, also those for these results. So
 * the limit begins low, and grows while results wait and answers come quickly.
 */
export class ResultWindow {
  readonly #clock: Pick<Surroundings, 'now'>;
  readonly #sent = new TransientMap<Held, number>();
  readonly #waiting = new Map<Held, () => void>();
  #text = 0;
  #maxText = least;

  constructor(clock: Pick<Surroundings, 'now'>) {
    this.#clock = clock;
  }

  /** Undefined if the result may be sent at once. */
  enter(held: Held): Promise<void> | undefined {
    if (held.untaken < minText) return undefined;
    if (this.#text >= this.#maxText) return new Promise((resolve) => this.#waiting.set(held, resolve));
    this.#admit(held);
    return undefined;
  }

  /** The result was answered, or shall hold up no others. */
  leave(held: Held): void {
    if (this.#waiting.has(held)) this.#admit(held);
    const sentMs = this.#sent.get(held);
    if (sentMs === undefined) return;
    const tookMs = this.#clock.now() - sentMs;
    this.#sent.delete(held);
    this.#text -= held.untaken;
    if (tookMs >= 2 * quickMs) this.#maxText = least;
    else if (tookMs < quickMs && this.#waiting.size > 0) this.#maxText = Math.min(most, this.#maxText + held.untaken);
    for (const next of this.#waiting.keys()) {
      if (this.#text >= this.#maxText) break;
      this.#admit(next);
    }
  }

  #admit(held: Held): void {
    this.#sent.set(held, this.#clock.now());
    this.#text += held.untaken;
    this.#waiting.get(held)?.();
    this.#waiting.delete(held);
  }
}
