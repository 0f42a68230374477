import { proofEveryMs } from '../../core/proofs.ts';
import { type Feed, Proof } from './staleness.ts';

/** The `index` and the `wait` of a long poll. A read that must answer at once has neither. */
export interface Poll {
  readonly index?: number;
  readonly waitMs?: number;
}

export interface Polled<State> {
  /** A linearizable read, which is a proof. */
  readonly read: (poll: Poll) => Promise<State>;
  /** Changes whenever the state does. */
  readonly indexOf: (state: State) => number;
  /** Repeats a read until the cluster answers. */
  readonly persist: (read: () => Promise<State>) => Promise<State>;
}

/** One thing's state now and after each change, by long polls. `shown`: the index of a state that the consumer has. */
export const pollFeed = <State>(polled: Polled<State>, shown?: number): Feed<State> => ({
  cells: [0],
  items: states(polled, shown),
});

async function* states<State>({ read, indexOf, persist }: Polled<State>, shown: number | undefined): AsyncGenerator<State | Proof> {
  for (let index = shown; ; ) {
    // After a failure it doesn't wait, because the proof is overdue.
    const polls: Poll[] = index === undefined ? [] : [{ index, waitMs: proofEveryMs }];
    const state = await persist(() => read(polls.pop() ?? {}));
    if (indexOf(state) !== index) yield state;
    index = indexOf(state);
    yield new Proof();
  }
}
