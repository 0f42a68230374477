import type { ChildProcess } from 'node:child_process';
import { setMaxListeners } from 'node:events';
import { pause } from '../cli/http.ts';

/** Endless loops of the clients of a cluster under faults. A failed call doesn't end them. */
export class Loops {
  /** Failed calls, each of which was retried. */
  repeated = 0;
  readonly #stopping = new AbortController();
  readonly #running: Promise<void>[] = [];

  constructor() {
    // Every waiting loop listens to the signal.
    setMaxListeners(0, this.signal);
  }

  /** Aborts when all loops must end. */
  get signal(): AbortSignal {
    return this.#stopping.signal;
  }

  get isStopping(): boolean {
    return this.signal.aborted;
  }

  add(loop: Promise<void>): void {
    this.#running.push(loop);
  }

  /** Resolves when all loops have ended. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    await Promise.all(this.#running);
  }

  /** Retries a call until it succeeds or the loops stop. The delay doubles from `retryMs` to `maxRetryMs`. */
  async insist(call: () => Promise<void>, retryMs = 20, maxRetryMs = retryMs): Promise<void> {
    for (let waitMs = retryMs; !this.isStopping; waitMs = Math.min(2 * waitMs, maxRetryMs)) {
      const isDone = await call().then(
        () => true,
        () => false,
      );
      if (isDone) return;
      this.repeated++;
      await pause(waitMs, this.signal);
    }
  }

  /**
   * Makes a call every `everyMs`, or without a pause for 0, and retries it until it succeeds. Doesn't catch up on
   * missed calls, so the rate is a maximum.
   */
  async repeat(everyMs: number, call: () => Promise<void>): Promise<void> {
    let dueMs = performance.now();
    while (!this.isStopping) {
      await this.insist(call);
      if (everyMs === 0) continue;
      dueMs = Math.max(dueMs + everyMs, performance.now() - everyMs);
      await pause(Math.max(0, dueMs - performance.now()), this.signal);
    }
  }
}

/** Requests in flight while filling a cluster. */
const outstanding = 512;

export async function inParallel(count: number, job: (i: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const lane = async (): Promise<void> => {
    while (next < count) await job(next++);
  };
  await Promise.all(Array.from({ length: outstanding }, lane));
}

/** Resolves when the process has ended. */
export const exitOf = async (node: ChildProcess): Promise<void> => {
  if (node.exitCode === null && node.signalCode === null) await new Promise((resolve) => node.once('exit', resolve));
};
