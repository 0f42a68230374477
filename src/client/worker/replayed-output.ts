import type { LoadedSteps } from '../calls/steps.ts';

/**
 * Keeps the output outside steps from being written again when a handler is replayed. It holds that output back, and
 * drops it once a later call shows that an earlier run has come so far. Without such a sign it is written after all,
 * because the handler may have changed, or may skip steps by its checkpoint.
 */
export class ReplayedOutput {
  readonly #write: (text: string) => void;
  /** The steps and waits of earlier runs that the handler has yet to call. */
  readonly #uncalled: Set<string>;
  /** The number of steps that the handler had got when it was last suspended. */
  readonly #pausedAfter: number;
  /** Undefined once the replay is over. */
  #held: string[] | undefined;
  #seen = 0;

  constructor({ items, waits = [], pausedAfter }: LoadedSteps, write: (text: string) => void) {
    this.#write = write;
    this.#uncalled = new Set([...items, ...waits].map(({ name }) => name));
    this.#pausedAfter = pausedAfter ?? -1;
    this.#held = this.#uncalled.size > 0 ? [] : undefined;
  }

  write(text: string): void {
    if (this.#held !== undefined && (this.#uncalled.size > 0 || this.#seen <= this.#pausedAfter)) this.#held.push(text);
    else this.#write(text);
  }

  /** The handler calls a step or a wait. A new one ends the replay. */
  onCall(name: string): void {
    if (this.#uncalled.delete(name)) this.#held &&= [];
    else this.end();
  }

  /** The handler is about to get the step at this position of the logbook. */
  onOutcome(position: number): void {
    this.#dropIfRepeated();
    this.#seen = Math.max(this.#seen, position + 1);
    if (this.#uncalled.size === 0 && this.#seen > this.#pausedAfter) this.end();
  }

  onSuspended(): void {
    this.#dropIfRepeated();
    this.end();
  }

  end(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    for (const text of held) this.#write(text);
  }

  #dropIfRepeated(): void {
    if (this.#seen <= this.#pausedAfter) this.#held &&= [];
  }
}
