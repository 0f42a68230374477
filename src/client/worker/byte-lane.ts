import { TransientMap } from '../../core/transient-map.ts';

/** Admits so many bytes at once. The others wait for their turn, in order. One that exceeds the limit passes alone. */
export class ByteLane {
  readonly #maxBytes: (nextBytes: number) => number;
  readonly #admitted = new TransientMap<object, number>();
  readonly #waiting = new Map<object, { readonly bytesOf: () => number; readonly resolve: () => void }>();
  #bytes = 0;

  constructor(maxBytes: (nextBytes: number) => number) {
    this.#maxBytes = maxBytes;
  }

  get isEmpty(): boolean {
    return this.#bytes === 0;
  }

  get hasWaiting(): boolean {
    return this.#waiting.size > 0;
  }

  get freeBytes(): number {
    return Math.max(0, this.#maxBytes(0) - this.#bytes);
  }

  /** Undefined if it is admitted. Its size may change while it waits. A further call takes over the wait. */
  enter(key: object, bytesOf: () => number): Promise<void> | undefined {
    if (this.#admitted.has(key)) return undefined;
    if (this.#waiting.size > 0 || !this.#fits(bytesOf())) return new Promise((resolve) => this.#waiting.set(key, { bytesOf, resolve }));
    this.#count(key, bytesOf());
    return undefined;
  }

  isWaiting(key: object): boolean {
    return this.#waiting.has(key);
  }

  /** Undefined unless it is admitted. */
  bytesOf(key: object): number | undefined {
    return this.#admitted.get(key);
  }

  /** Counts it with this size from now on, whether or not that fits. */
  set(key: object, bytes: number): void {
    this.#count(key, bytes);
    this.#passOn();
  }

  /** Also ends its wait. */
  leave(key: object): void {
    this.#endWait(key);
    this.#count(key, 0);
    this.#admitted.delete(key);
    this.#passOn();
  }

  #passOn(): void {
    for (const [key, { bytesOf }] of this.#waiting) {
      if (!this.#fits(bytesOf())) break;
      this.#count(key, bytesOf());
      this.#endWait(key);
    }
  }

  #fits(bytes: number): boolean {
    return this.isEmpty || this.#bytes + bytes <= this.#maxBytes(bytes);
  }

  #count(key: object, bytes: number): void {
    this.#bytes += bytes - (this.#admitted.get(key) ?? 0);
    this.#admitted.set(key, bytes);
  }

  #endWait(key: object): void {
    this.#waiting.get(key)?.resolve();
    this.#waiting.delete(key);
  }
}
