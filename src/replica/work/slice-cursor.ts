/** Visits a long list in slices, one for each heartbeat. */
export class SliceCursor {
  readonly #step: number;
  #from = 0;

  constructor(step: number) {
    this.#step = step;
  }

  /**
   * The first items, which a claim that doesn't wait must always meet, and as many of the rest. `isDone` says that the
   * last part was examined to its end.
   */
  partOf<T>(all: readonly T[], isDone: boolean): readonly T[] {
    const step = this.#step;
    if (all.length <= 2 * step) return all;
    if (isDone) this.#from += step;
    if (this.#from < step || this.#from >= all.length) this.#from = step;
    return [...all.slice(0, step), ...all.slice(this.#from, this.#from + step)];
  }
}
