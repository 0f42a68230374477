import { createHash } from 'node:crypto';
import type { RouteAnswer } from './route.ts';

/** Limit on the characters of all stored answers: a single claim may return 256 payloads. */
const maxText = 64 * 1024 * 1024;
/** Approximate memory that an answer takes in addition to its text. */
const overhead = 500;

type Shown = RouteAnswer & { readonly body: string };

/**
 * This node's answers to requests with an `Idempotency-Key`, for clients that lost them; the oldest are evicted first.
 * The log deduplicates commands as well, so every node gives the same answer to a repeated command.
 */
export class FirstAnswers {
  readonly #kept = new Map<string, Shown>();
  readonly #running = new Map<string, Promise<unknown>>();
  #text = 0;

  /** `request`: the client's key and the whole request. Errors aren't stored: a repeat executes the request again. */
  async give(request: readonly unknown[], answer: () => Promise<RouteAnswer> | RouteAnswer): Promise<RouteAnswer> {
    const name = nameOf(request);
    while (this.#running.has(name)) await this.#running.get(name);
    const kept = this.#kept.get(name);
    const again = kept?.again === undefined ? kept : await kept.again();
    // Meanwhile the answer may have been undone, or another repeat may have begun.
    if (kept?.again !== undefined && this.#kept.get(name) !== kept) return await this.give(request, answer);
    if (again !== undefined) return again;
    this.forget(request);
    const first = Promise.resolve().then(answer);
    this.#running.set(
      name,
      first.catch(() => undefined),
    );
    try {
      const found = await first;
      const shown = { ...found, body: typeof found.body === 'string' ? found.body : JSON.stringify(found.body) };
      // A voter that was asked in turn answers with its errors.
      const isError = (found.status ?? 200) >= 400;
      return isError || found.isPartial === true ? shown : this.#keep(name, shown);
    } finally {
      this.#running.delete(name);
    }
  }

  /** Executes the request again when it is repeated, because the effect of the first answer was undone. */
  forget(request: readonly unknown[]): void {
    const name = nameOf(request);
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

const nameOf = (request: readonly unknown[]): string => createHash('sha256').update(JSON.stringify(request)).digest('base64');
