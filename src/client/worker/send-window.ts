import type { QuorateClient } from '../client.ts';
import type { Surroundings } from '../surroundings.ts';
import { ByteSemaphore, type BytePermit } from './byte-semaphore.ts';

/** The slowest link carries this many bytes well within a third of the default lease. */
const least = 32 * 1024;
/** If a fast link falls to 0.5 Mbit/s, this many bytes still leave within half of the default lease. */
const most = 256 * 1024;
/** Bytes of a report beside its text. */
export const commandBytes = 96;
const windowMs = 1000;

const windows = new WeakMap<QuorateClient, SendWindow>();

/** The workers of a client share its link, and so one window. */
export function sendWindowOf(client: QuorateClient): SendWindow {
  return windows.getOrInsertComputed(client, () => new SendWindow(client.surroundings));
}

/** A report, or the output of a running task, with its places in the window's two semaphores. */
export interface Upload {
  readonly inBacklog: BytePermit;
  readonly onLink: BytePermit;
}

export const newUpload = (): Upload => ({ inBacklog: { bytes: undefined }, onLink: { bytes: undefined } });

/**
 * Measures how many bytes of a client's reports and output the cluster confirms in a second. That limits what is on its
 * way, because renewals wait behind it. It also limits the tasks that begin, because a drain has to send their results.
 */
export class SendWindow {
  /**
   * All unconfirmed reports, and those that are expected of the handlers that have just begun. It holds one window
   * that leaves, and one that handlers fill meanwhile. The next report is extra, so that this holds for large ones too.
   */
  readonly backlog = new ByteSemaphore((nextBytes) => nextBytes + 2 * Math.max(least, this.#bytesPerWindow));
  /** A few quick answers prove little, so this limit grows only by what was confirmed. */
  readonly #sent = new ByteSemaphore(() => Math.max(least, Math.min(most, this.#bytesPerWindow, this.#confirmedBytes)));
  readonly #clock: Pick<Surroundings, 'now'>;
  /** Sums that fade within `windowMs`. Only time with something on its way counts: an idle link is not a slow one. */
  #confirmedBytes = 0;
  #busyMs = 0;
  #countedMs = 0;
  #bytesPerWindow = 0;
  /** The longest recent wait for an answer. */
  #longestGapMs = 0;

  constructor(clock: Pick<Surroundings, 'now'>) {
    this.#clock = clock;
  }

  /** A running handler counts in the backlog at first. Only briefly on a fast link, where long tasks must not queue. */
  onRunning(upload: Upload, ranMs: number): void {
    const isIdle = this.#sent.isEmpty && this.#clock.now() > this.#countedMs + windowMs;
    // Tasks queue behind a new handler that sends nothing. The gap may be from an outage, and no answer corrects it.
    if (isIdle && this.backlog.hasWaiting && ranMs > windowMs && ranMs < 2 * windowMs) this.#longestGapMs = 0;
    if (ranMs > Math.min(windowMs, 2 * this.#longestGapMs)) this.backlog.leave(upload.inBacklog);
  }

  /** Undefined if it may be sent at once. It may grow while it waits. */
  enter(upload: Upload, bytesOf: () => number): Promise<void> | undefined {
    if (this.#sent.isEmpty) this.#countedMs = this.#clock.now();
    return this.#sent.enter(upload.onLink, bytesOf);
  }

  /** The cluster has taken them. To call before `leave`. */
  confirm(uploads: readonly Upload[]): void {
    let bytes = 0;
    for (const { onLink } of uploads) bytes += onLink.bytes ?? 0;
    if (bytes === 0) return;
    const gapMs = this.#clock.now() - this.#countedMs;
    const kept = Math.exp(-gapMs / windowMs);
    this.#confirmedBytes = kept * this.#confirmedBytes + bytes;
    this.#busyMs = kept * this.#busyMs + gapMs;
    this.#bytesPerWindow = (this.#confirmedBytes * windowMs) / Math.max(1, this.#busyMs);
    this.#longestGapMs = Math.max(gapMs, kept * this.#longestGapMs);
    this.#countedMs += gapMs;
  }

  /** It has ended, or shall hold up no others. */
  leave(upload: Upload): void {
    this.#sent.leave(upload.onLink);
    this.backlog.leave(upload.inBacklog);
  }
}
