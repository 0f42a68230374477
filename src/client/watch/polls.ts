import { proofEveryMs } from '../../core/proofs.ts';
import { type Feed, Proof } from './staleness.ts';

/** The `index` and the `wait` of a long poll. A read that must answer at once has neither. */
export interface Poll {
  readonly index?: number;
  readonly waitMs?: number;
}

export interface Polling {
  /** Repeats a read until the cluster answers. */
  readonly persist: <T>(read: () => Promise<T>) => Promise<T>;
  /** Monotonic milliseconds. */
  readonly now: () => number;
}

export interface Polled<State> extends Polling {
  /** A linearizable read, which is a proof. */
  readonly read: (poll: Poll) => Promise<State>;
  /** Changes whenever the state does. */
  readonly indexOf: (state: State) => number;
}

/**
 * The long polls of one watch. An answer proves nothing about the time after its wait, however late it is read: it may
 * have waited in a buffer while the process was frozen.
 */
export class LongPolls {
  readonly #polling: Polling;
  readonly #cell: number;
  #ageMs = 0;

  constructor(polling: Polling, cell = 0) {
    this.#polling = polling;
    this.#cell = cell;
  }

  /** After a failure or a late answer, `read` gets no time to wait, because the proof is overdue. */
  async next<T>(read: (waitMs: number | undefined) => Promise<T>): Promise<{ readonly answer: T; readonly proof: Proof }> {
    const { persist, now } = this.#polling;
    const waits = this.#ageMs > proofEveryMs ? [] : [proofEveryMs];
    const answer = await persist(async () => {
      const waitMs = waits.pop();
      const dueMs = now() + (waitMs ?? 0);
      const found = await read(waitMs);
      this.#ageMs = Math.max(0, now() - dueMs);
      return found;
    });
    return { answer, proof: new Proof(this.#cell, this.#ageMs) };
  }
}

/** One thing's state now and after each change, by long polls. `shown` has a state that the consumer has already. */
export const pollFeed = <State>(polled: Polled<State>, shown?: Shown<State>): Feed<State> => ({
  cells: [0],
  items: states(polled, shown),
});

interface Shown<State> {
  readonly state: State;
}

/** All of a state but its time left. The index is not enough: a cluster that was founded again reuses indices. */
const contentOf = (state: unknown): string =>
  JSON.stringify([state], (name, value: unknown) => (name === 'expiresInMs' ? undefined : value));

async function* states<State>(polled: Polled<State>, first: Shown<State> | undefined): AsyncGenerator<State | Proof> {
  const polls = new LongPolls(polled);
  const markOf = (state: State) => ({ index: polled.indexOf(state), content: contentOf(state) });
  for (let shown = first && markOf(first.state); ;) {
    const known = shown;
    const { answer, proof } = await polls.next((waitMs) =>
      polled.read(known === undefined || waitMs === undefined ? {} : { index: known.index, waitMs }),
    );
    shown = markOf(answer);
    if (shown.content !== known?.content) yield answer;
    yield proof;
  }
}
