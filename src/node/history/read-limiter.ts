import { failure, QuorateError } from '../../core/errors.ts';

/** Each read keeps one of Node's threads for files busy, which the log needs too. */
const maxRunning = 4;
const maxWaiting = 256;

/** Lets the reads of the history run a few at a time, in their order. */
export class ReadLimiter {
  #running = 0;
  readonly #waiting: { readonly by: string | undefined; readonly begin: () => void }[] = [];

  /** @throws QuorateError if too many wait, or half as many of the token `by`. */
  async run<T>(by: string | undefined, read: () => Promise<T>): Promise<T> {
    if (this.#running < maxRunning) this.#running++;
    else await this.#wait(by);
    try {
      return await read();
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#running--;
      else next.begin();
    }
  }

  #wait(by: string | undefined): Promise<void> {
    const own = by === undefined ? 0 : this.#waiting.filter((each) => each.by === by).length;
    if (this.#waiting.length >= maxWaiting || own >= maxWaiting / 2)
      throw new QuorateError(
        failure('overloaded', `too many reads of the history wait at this node; the limit is ${maxWaiting}, and half for one token; retry`),
      );
    return new Promise((begin) => void this.#waiting.push({ by, begin }));
  }
}
