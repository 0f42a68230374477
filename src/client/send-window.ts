import { TransientMap } from '../core/transient-map.ts';
import type { QuorateClient } from './client.ts';
import type { Surroundings } from './surroundings.ts';

/** If a fast link falls to 0.5 Mbit/s, the most still leaves within half of the default lease. */
const [least, most] = [64 * 1024, 256 * 1024];
/** Shorter texts take the link no longer than the renewals that they would need while they wait. */
export const minWindowedBytes = 1024;
const quickMs = 500;

const windows = new WeakMap<QuorateClient, SendWindow>();

/** The workers of a client share its link, and so one window. */
export function sendWindowOf(client: QuorateClient): SendWindow {
  const window = windows.get(client) ?? new SendWindow(client.surroundings);
  windows.set(client, window);
  return window;
}

/** A result, or the output of a running task. */
interface Upload {
  /** Its bytes. Output may grow while it waits. */
  readonly untaken: number;
}

/**
 * How many bytes of a client's results and output are on their way at once. Renewals wait behind them. So the limit
 * begins low, and grows while more waits and answers come quickly.
 */
export class SendWindow {
  readonly #clock: Pick<Surroundings, 'now'>;
  readonly #sent = new TransientMap<Upload, { readonly bytes: number; readonly atMs: number }>();
  readonly #waiting = new Map<Upload, () => void>();
  #bytes = 0;
  #maxBytes = least;

  constructor(clock: Pick<Surroundings, 'now'>) {
    this.#clock = clock;
  }

  /** Undefined if it may be sent at once. */
  enter(upload: Upload): Promise<void> | undefined {
    if (upload.untaken < minWindowedBytes) return undefined;
    if (this.#waiting.size > 0 || !this.#fits(upload)) return new Promise((resolve) => this.#waiting.set(upload, resolve));
    this.#admit(upload);
    return undefined;
  }

  isWaiting(upload: Upload): boolean {
    return this.#waiting.has(upload);
  }

  /** It was answered, or shall hold up no others. */
  leave(upload: Upload): void {
    this.#endWait(upload);
    const sent = this.#sent.get(upload);
    if (sent === undefined) return;
    const tookMs = this.#clock.now() - sent.atMs;
    this.#sent.delete(upload);
    this.#bytes -= sent.bytes;
    if (tookMs >= 2 * quickMs) this.#maxBytes = least;
    else if (tookMs < quickMs && this.#waiting.size > 0) this.#maxBytes = Math.min(most, this.#maxBytes + sent.bytes);
    for (const next of this.#waiting.keys()) {
      if (!this.#fits(next)) break;
      this.#admit(next);
    }
  }

  /** One that is larger than the limit leaves alone. */
  #fits({ untaken }: Upload): boolean {
    return this.#bytes === 0 || this.#bytes + untaken <= this.#maxBytes;
  }

  #admit(upload: Upload): void {
    this.#sent.set(upload, { bytes: upload.untaken, atMs: this.#clock.now() });
    this.#bytes += upload.untaken;
    this.#endWait(upload);
  }

  #endWait(upload: Upload): void {
    this.#waiting.get(upload)?.();
    this.#waiting.delete(upload);
  }
}
