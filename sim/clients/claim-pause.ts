import { failedWith } from '../../src/client/answers.ts';
import type { QuorateClient } from '../../src/client/client.ts';
import type { EventQueue } from '../event-queue.ts';

/** The longest pause that `src/client/worker/claimer.ts` draws. */
const longestPauseUs = 3_000_000;

/** Tells when a worker asks for no work, because it pauses after a claim that no node has served. */
export class ClaimPause {
  readonly #onChange: () => void;
  /** The error that the present pause began with. */
  #refusal: unknown;

  constructor({ agents }: QuorateClient, queue: EventQueue, onChange: () => void) {
    this.#onChange = onChange;
    const { claim } = agents;
    agents.claim = (...wanted) => {
      if (this.isOn) this.#set(undefined);
      const answer = claim(...wanted);
      answer.catch((error: unknown) => {
        if (!failedWith(error, 'unavailable')) return;
        this.#set(error);
        queue.after(longestPauseUs, () => (this.#refusal === error ? this.#set(undefined) : undefined));
      });
      return answer;
    };
  }

  get isOn(): boolean {
    return this.#refusal !== undefined;
  }

  #set(refusal: unknown): void {
    this.#refusal = refusal;
    this.#onChange();
  }
}
