import { LinkedList } from '../../core/linked-list.ts';
import type { Surroundings } from '../surroundings.ts';

/** Nearly all requests are answered within this time. */
const sharedMs = 250;

interface Deadline {
  readonly dueMs: number;
  readonly job: () => void;
  cancel: (() => void) | undefined;
}

/** One timer for the requests of a connection. Only those that are unanswered when it fires get their own. */
export class SharedTimer {
  readonly #time: Pick<Surroundings, 'after' | 'now'>;
  readonly #young = new LinkedList<Deadline>();
  #cancel: (() => void) | undefined;

  constructor(time: Pick<Surroundings, 'after' | 'now'>) {
    this.#time = time;
  }

  /** Runs the job after `ms` milliseconds. The returned function cancels that. */
  after(ms: number, job: () => void): () => void {
    if (ms <= sharedMs) return this.#time.after(ms, job);
    const link = this.#young.add({ dueMs: this.#time.now() + ms, job, cancel: undefined });
    this.#cancel ??= this.#time.after(sharedMs, () => this.#handOver());
    return () => {
      if (!this.#young.delete(link)) link.item.cancel?.();
    };
  }

  /** Lets the process end. The caller cancels its jobs. */
  stop(): void {
    this.#cancel?.();
  }

  #handOver(): void {
    this.#cancel = undefined;
    const nowMs = this.#time.now();
    for (let link = this.#young.first; link !== undefined; link = this.#young.first) {
      this.#young.delete(link);
      link.item.cancel = this.#time.after(Math.max(0, link.item.dueMs - nowMs), link.item.job);
    }
  }
}
