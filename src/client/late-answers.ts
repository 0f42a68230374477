import type { HttpAnswer, HttpInit } from './secure-fetch.ts';
import type { Surroundings } from './surroundings.ts';

/**
 * The attempts of one read. A slow node looks like a frozen one, so the read goes on at the next. But the attempt stays
 * open, and its answer counts if it comes first: all nodes may be slow.
 */
export class LateAnswers {
  readonly #surroundings: Pick<Surroundings, 'fetch'>;
  readonly #open = new Set<AbortController>();
  /** Takes the next answer, while an attempt waits for one. */
  #take: ((answer: HttpAnswer, request: AbortController) => void) | undefined;

  constructor(surroundings: Pick<Surroundings, 'fetch'>) {
    this.#surroundings = surroundings;
  }

  /** The answer to this attempt, or a successful one to an earlier attempt. The signal ends the wait, or the body. */
  fetch(url: string, { signal, ...init }: HttpInit): Promise<HttpAnswer> {
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      signal.addEventListener('abort', () => reject(signal.reason));
      const take = (answer: HttpAnswer, request: AbortController): void => {
        if (signal.aborted) return;
        this.#take = undefined;
        this.#open.delete(request);
        signal.addEventListener('abort', () => request.abort());
        resolve(answer);
      };
      const own = new AbortController();
      this.#take = take;
      this.#open.add(own);
      this.#surroundings
        .fetch(url, { ...init, signal: own.signal })
        .then((answer) => (answer.ok || this.#take === take ? this.#take?.(answer, own) : undefined), reject);
    });
  }

  close(): void {
    for (const request of this.#open) request.abort();
  }
}
