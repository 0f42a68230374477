/** The share of one item in a semaphore. Only that semaphore changes it. */
export interface BytePermit {
  /** Undefined unless it is admitted. */
  bytes: number | undefined;
}

/** Limits the bytes in flight. Further callers wait in order. A caller that alone exceeds the limit runs alone. */
export class ByteSemaphore {
  readonly #maxBytes: (nextBytes: number) => number;
  readonly #waiting = new Map<BytePermit, { readonly bytesOf: () => number; readonly resolve: () => void }>();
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
  enter(place: BytePermit, bytesOf: () => number): Promise<void> | undefined {
    if (place.bytes !== undefined || (this.#waiting.size === 0 && this.#admit(place, bytesOf()))) return undefined;
    return new Promise((resolve) => this.#waiting.set(place, { bytesOf, resolve }));
  }

  isWaiting(place: BytePermit): boolean {
    return this.#waiting.has(place);
  }

  /** Counts it with this size from now on, whether or not that fits. */
  set(place: BytePermit, bytes: number): void {
    this.#bytes += bytes - (place.bytes ?? 0);
    place.bytes = bytes;
    if (this.#waiting.size > 0) this.#passOn();
  }

  /** Also ends its wait. */
  leave(place: BytePermit): void {
    this.#bytes -= place.bytes ?? 0;
    place.bytes = undefined;
    if (this.#waiting.size === 0) return;
    this.#endWait(place);
    this.#passOn();
  }

  #passOn(): void {
    for (const [place, { bytesOf }] of this.#waiting) {
      if (!this.#admit(place, bytesOf())) break;
      this.#endWait(place);
    }
  }

  /** False if it doesn't fit. */
  #admit(place: BytePermit, bytes: number): boolean {
    if (this.#bytes > 0 && this.#bytes + bytes > this.#maxBytes(bytes)) return false;
    this.#bytes += bytes;
    place.bytes = bytes;
    return true;
  }

  #endWait(place: BytePermit): void {
    this.#waiting.get(place)?.resolve();
    this.#waiting.delete(place);
  }
}
