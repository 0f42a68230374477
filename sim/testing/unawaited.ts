/** A promise that knows if any code has asked for its result. `await` calls `then` of every subclass. */
class Watched<T> extends Promise<T> {
  static override readonly [Symbol.species] = Promise;
  isAwaited = false;

  // oxlint-disable-next-line unicorn/no-thenable -- it is a promise
  override then<A = T, B = never>(
    onValue?: ((value: T) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    this.isAwaited = true;
    return super.then(onValue, onError);
  }
}

/** Finds a forgotten `await`. Without it no time passes, so a test would pass without having tested anything. */
export class Unawaited {
  readonly #open = new Map<Watched<unknown>, string>();

  watch<T>(name: string, wait: Promise<T>): Promise<T> {
    const watched: Watched<T> = new Watched((resolve) => resolve(wait.finally(() => this.#open.delete(watched))));
    this.#open.set(watched, name);
    return watched;
  }

  /** @throws if a wait has not ended, and nothing awaits it. */
  check(): void {
    for (const [{ isAwaited }, name] of this.#open)
      if (!isAwaited) throw new Error(`the test has ended before its ${name}(); write await ${name}(…)`);
  }
}
