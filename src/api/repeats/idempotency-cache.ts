import { hash } from 'node:crypto';
import { failure, QuorateError } from '../../core/errors.ts';
import type { Interruption } from '../../node/service.ts';
import { settle } from '../../node/waits.ts';
import type { RouteAnswer } from '../route.ts';

/** Limit on the characters of all stored answers: a single claim may return 256 payloads. */
const maxText = 64 * 1024 * 1024;
/** Approximate memory that an answer takes in addition to its text. */
const overhead = 1000;
/** Limit on the repeats that wait for one request. All of them wake whenever one ends without an answer to keep. */
const maxRepeats = 64;

type Shown = RouteAnswer & { readonly body: string };

/**
 * This node's answers to requests with an `Idempotency-Key`, for clients that lost them; the oldest are evicted first.
 * The log deduplicates commands as well, so every node gives the same answer to a repeated command.
 */
export class IdempotencyCache {
  readonly #kept = new Map<string, Shown>();
  /** The requests that are being executed, each with the repeats that wait for it. */
  readonly #running = new Map<string, Set<() => void>>();
  #text = 0;

  /**
   * `request`: the client's key and the whole request. Errors aren't stored: a repeat executes the request again.
   * Repeats that have waited go on in their `turn`, because thousands may wake together.
   */
  async give(
    request: readonly unknown[],
    answer: () => Promise<RouteAnswer> | RouteAnswer,
    signal?: Interruption,
    turn = (): Promise<void> => Promise.resolve(),
  ): Promise<RouteAnswer> {
    const name = requestDigest(request);
    for (let others = this.#running.get(name); others !== undefined; others = this.#running.get(name)) {
      await waitAmong(others, signal);
      await turn();
    }
    const kept = this.#kept.get(name);
    const again = kept?.again === undefined ? kept : await kept.again(turn);
    // Meanwhile the answer may have been undone, or another repeat may have begun.
    if (kept?.again !== undefined && this.#kept.get(name) !== kept) return await this.give(request, answer, signal, turn);
    if (again !== undefined) return again;
    this.forget(request);
    const first = Promise.resolve().then(answer);
    const repeats = new Set<() => void>();
    this.#running.set(name, repeats);
    try {
      const found = await first;
      const shown = { ...found, body: typeof found.body === 'string' ? found.body : JSON.stringify(found.body) };
      // A voter that was asked in turn answers with its errors.
      const isError = (found.status ?? 200) >= 400;
      return isError || found.isPartial === true ? shown : this.#keep(name, shown);
    } finally {
      this.#running.delete(name);
      for (const wake of repeats) wake();
    }
  }

  /** Executes the request again when it is repeated, because the effect of the first answer was undone. */
  forget(request: readonly unknown[]): void {
    const name = requestDigest(request);
    const kept = this.#kept.get(name);
    if (kept === undefined) return;
    this.#kept.delete(name);
    this.#text -= kept.body.length + overhead;
  }

  #keep(name: string, answer: Shown): Shown {
    this.#kept.set(name, answer);
    this.#text += answer.body.length + overhead;
    for (const [oldest, { body }] of this.#kept) {
      if (this.#text <= maxText) break;
      this.#kept.delete(oldest);
      this.#text -= body.length + overhead;
    }
    return answer;
  }
}

/** Waits for the end of a request. A repeat whose client has left must not stay: no limit counts it any more. */
function waitAmong(repeats: Set<() => void>, signal: Interruption | undefined): Promise<void> {
  if (repeats.size >= maxRepeats)
    throw new QuorateError(
      failure('overloaded', `${maxRepeats} repeats already wait for the request with this Idempotency-Key; retry later`),
    );
  return settle(
    (done) => {
      const wake = (): void => done({ ok: true, value: undefined });
      repeats.add(wake);
      return () => void repeats.delete(wake);
    },
    signal,
    true,
  );
}

/** A short name for a request and its key. */
export const requestDigest = (request: readonly unknown[]): string => hash('sha256', JSON.stringify(request), 'base64');
