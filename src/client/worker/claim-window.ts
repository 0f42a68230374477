import { answerLength } from '../../tasks/handed-texts.ts';
import type { QuorateClient } from '../client.ts';
import { Semaphore } from '../semaphore.ts';
import type { ClaimedTask, ClaimOptions } from '../types.ts';

const least = 64 * 1024;
/** If a fast link falls to 0.5 Mbit/s, this many bytes still arrive within half of the default lease. */
const most = 256 * 1024;
const quickMs = 500;

const semaphores = new WeakMap<QuorateClient, Semaphore[]>();

/**
 * Fits a worker's claims in one cell to the link. A slow one brings no other answer while tasks arrive. So the text
 * that a claim asks for begins low, and doubles while full answers come quickly. After a slow answer, the workers that
 * share the link claim one at a time, without waiting for tasks.
 */
export class ClaimWindow {
  readonly #client: QuorateClient;
  readonly #cell: number;
  #maxText = least;
  #lastAnswer = { text: 0, tookMs: 0 };

  constructor(client: QuorateClient, cell: number) {
    this.#client = client;
    this.#cell = cell;
  }

  /** True if the last answer was long and came late. The calls that begin its tasks must not wait behind another. */
  get isSlow(): boolean {
    return this.#lastAnswer.tookMs >= quickMs && this.#lastAnswer.text >= least / 4;
  }

  async claim(agent: string, generation: number, wanted: ClaimOptions, signal: AbortSignal): Promise<readonly ClaimedTask[]> {
    if (!this.isSlow) return await this.#measure(agent, generation, wanted, signal);
    const semaphore = this.#sharedSemaphore();
    if (!(await semaphore.enter(signal))) signal.throwIfAborted();
    return await this.#measure(agent, generation, { ...wanted, waitMs: 0 }, signal).finally(() => semaphore.leave());
  }

  async #measure(agent: string, generation: number, wanted: ClaimOptions, signal: AbortSignal): Promise<readonly ClaimedTask[]> {
    const { agents, surroundings } = this.#client;
    const sentMs = surroundings.now();
    const tasks = await agents.claim(agent, generation, { ...wanted, maxText: this.#maxText }, { signal, cell: this.#cell });
    const text = answerLength(tasks);
    const tookMs = surroundings.now() - sentMs;
    this.#lastAnswer = { text, tookMs };
    if (tookMs >= 2 * quickMs) this.#maxText = least;
    else if (text >= this.#maxText && tookMs < quickMs) this.#maxText = Math.min(most, 2 * this.#maxText);
    return tasks;
  }

  #sharedSemaphore(): Semaphore {
    const byCell = semaphores.getOrInsert(this.#client, []);
    return (byCell[this.#cell] ??= new Semaphore(this.#client.surroundings, 1));
  }
}
