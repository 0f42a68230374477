import { retryPauseMs } from '../core/backoff.ts';

/** Delay of the first retry, doubled after each failure. Short, because a restarted peer is usually back at once. */
const firstRetryMs = 100;
/**
 * The longest delay. A peer that comes back is found within about this time, at the cost of one refused connection a
 * second.
 */
const maxRetryMs = 1000;
/**
 * Delays vary by this share in both directions, so that members that lost each other at the same time don't keep
 * dialling together.
 */
const jitter = 0.3;
/**
 * If a link lasted at least this long, its loss is followed by an immediate retry. A shorter one counts as a failed
 * attempt.
 */
const steadyMs = 1000;

/** The delay after this number of failures in a row; `fraction` is a random number in [0, 1). */
export function retryDelayMs(failures: number, fraction: number): number {
  if (failures === 0) return 0;
  const base = retryPauseMs({ firstMs: firstRetryMs, maxMs: maxRetryMs }, failures);
  return Math.min(maxRetryMs, base * (1 - jitter + 2 * jitter * fraction));
}

/**
 * Retries to open one link without limit, with at most one attempt in progress and one timer set. libp2p's own
 * reconnection stops after five failures, so it isn't used.
 */
export class Redial {
  readonly #attempt: (signal: AbortSignal) => Promise<boolean>;
  #wanted = false;
  #failures = 0;
  #timer: NodeJS.Timeout | undefined;
  #isLost = false;
  #underWay: { readonly controller: AbortController; readonly done: Promise<void> } | undefined;

  /** `attempt` returns whether the link is open. It must not reject, and must end soon after its signal is aborted. */
  constructor(attempt: (signal: AbortSignal) => Promise<boolean>) {
    this.#attempt = attempt;
  }

  /** A link is needed and there is none: retries as soon as past failures allow. */
  start(): void {
    this.#wanted = true;
    if (this.#underWay !== undefined || this.#timer !== undefined) return;
    const delayMs = retryDelayMs(this.#failures, Math.random());
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      this.#try();
    }, delayMs);
  }

  /** The link was lost after `livedMs`: opens a new one. */
  lost(livedMs: number): void {
    this.#isLost = true;
    this.#failures = livedMs >= steadyMs ? 0 : this.#failures + 1;
    if (this.#wanted) this.start();
  }

  /** An attempt would probably succeed now, so it doesn't wait for the timer. */
  hurry(): void {
    if (this.#timer === undefined) return;
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#try();
  }

  /** The link is no longer needed. Resolves when no attempt is in progress any more. */
  async stop(): Promise<void> {
    this.#wanted = false;
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#failures = 0;
    this.#underWay?.controller.abort();
    await this.#underWay?.done;
  }

  #try(): void {
    const controller = new AbortController();
    this.#isLost = false;
    this.#underWay = { controller, done: this.#run(controller.signal) };
  }

  async #run(signal: AbortSignal): Promise<void> {
    const open = await this.#attempt(signal);
    this.#underWay = undefined;
    // The link may be lost again before this continues.
    if (open && !this.#isLost) return;
    // An aborted attempt says nothing about the peer.
    if (!open && !signal.aborted) this.#failures++;
    if (this.#wanted) this.start();
  }
}
