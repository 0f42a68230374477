import { stallNote } from '../../core/stalls.ts';
import type { Timers } from '../../core/time.ts';
import { newestChangeMs } from '../../process/newest-change.ts';
import { timeLimits } from '../../process/time-limits.ts';
import type { Execution } from '../execution/execution.ts';

/** The time after which the cluster is told of a stall. */
const toldAfterMs = 20 * 60_000;
/** Looks within the shorter limit. Each look may read a whole folder, and a stall is found up to one look late. */
const looksPerLimit = 20;

type Watched = Pick<Execution, 'note' | 'filesFolder'> & {
  readonly host: Pick<Execution['host'], 'stallMs'>;
  readonly context: Pick<Execution['context'], 'progress'>;
};

const stallText = (ms: number): string =>
  `its command has printed nothing and changed no file for ${ms < 120_000 ? `${ms / 1000} s` : `${Math.round(ms / 60_000)} min`}`;

/** Measures for how long one command has printed nothing and changed no file. A pause of the machine doesn't count. */
export class StallWatch {
  readonly #execution: Watched;
  readonly #folders: readonly string[];
  readonly #timers: Pick<Timers, 'after'>;
  readonly #lookMs: number;
  readonly #stalled = new AbortController();
  readonly #closed = new AbortController();
  #cancel: () => void;
  #quietMs = 0;
  #hasPrinted = false;
  /** A file whose time is later has changed since the last look. */
  #seenMs = Date.now();

  constructor(execution: Watched, folder: string, timers = timeLimits) {
    this.#execution = execution;
    this.#folders = [folder, execution.filesFolder];
    this.#timers = timers;
    this.#lookMs = Math.ceil(Math.min(toldAfterMs, execution.host.stallMs ?? Infinity) / looksPerLimit);
    this.#cancel = this.#nextLook();
  }

  /** Aborts after the time of `--stall`. Its reason is the error of the attempt. */
  get stalled(): AbortSignal {
    return this.#stalled.signal;
  }

  onActivity(): void {
    this.#hasPrinted = true;
    this.#restart();
  }

  close(): void {
    this.#closed.abort();
    this.#cancel();
    this.#restart();
  }

  #restart(): void {
    if (this.#quietMs >= toldAfterMs) this.#execution.context.progress(0);
    this.#quietMs = 0;
  }

  #nextLook(): () => void {
    return this.#timers.after(this.#lookMs, () => void this.#look());
  }

  async #look(): Promise<void> {
    const { host, context, note } = this.#execution;
    const newestMs = this.#hasPrinted ? Date.now() : await newestChangeMs(this.#folders, this.#closed.signal);
    if (this.#closed.signal.aborted) return;
    const wasTold = this.#quietMs >= toldAfterMs;
    if (this.#hasPrinted || newestMs > this.#seenMs) this.#restart();
    else this.#quietMs += this.#lookMs;
    this.#hasPrinted = false;
    this.#seenMs = newestMs;
    if (host.stallMs !== undefined && this.#quietMs >= host.stallMs)
      return this.#stalled.abort(new Error(`stalled: ${stallText(host.stallMs)}, which is the limit of --stall`));
    if (this.#quietMs >= toldAfterMs) {
      const advice = host.stallMs === undefined ? '; `agent run --stall 20m` ends and repeats such an attempt' : '';
      context.progress(0, stallNote(`${stallText(this.#quietMs)}${advice}`));
      if (!wasTold) note(`warning: ${stallText(this.#quietMs)}${advice}`);
    }
    this.#cancel = this.#nextLook();
  }
}
