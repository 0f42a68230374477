import type { ReplicaPorts } from '../replica-options.ts';

/** One timer, which rings at the earliest of the times that were set since it last rang. */
export class Alarm {
  readonly #ports: Pick<ReplicaPorts, 'clock' | 'after'>;
  readonly #ring: () => void;
  #dueMs = Infinity;
  #cancel = (): void => {};

  constructor(ports: Pick<ReplicaPorts, 'clock' | 'after'>, ring: () => void) {
    this.#ports = ports;
    this.#ring = ring;
  }

  set(inMs: number): void {
    const dueMs = this.#ports.clock.monotonicMs() + inMs;
    if (dueMs >= this.#dueMs) return;
    this.#cancel();
    this.#dueMs = dueMs;
    this.#cancel = this.#ports.after(inMs, () => {
      this.#dueMs = Infinity;
      this.#ring();
    });
  }
}
