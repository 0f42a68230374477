import { failure, type Failure } from '../../core/errors.ts';
import type { Timers } from '../../core/time.ts';
import { pause } from '../timers.ts';

/** The pause between two looks at a node. Shorter requests need no watch. */
export const watchMs = 3000;
/** Looks in a row at a node that isn't ready before requests leave it: longer than an election. */
const maxUnreadyLooks = 3;

export type Look = (endpoint: string, signal: AbortSignal) => Promise<'ready' | 'unready' | 'silent'>;

interface Watched {
  readonly requests: Set<(why: Failure) => void>;
  readonly over: AbortController;
}

/**
 * Watches the nodes at which long requests over HTTP wait, once for all requests. If a node is frozen, or cut off from
 * the others, it ends them, so that they go on at another node.
 */
export class NodeWatch {
  readonly #timers: Pick<Timers, 'after'>;
  readonly #look: Look;
  readonly #watched = new Map<string, Watched>();

  constructor(timers: Pick<Timers, 'after'>, look: Look) {
    this.#timers = timers;
    this.#look = look;
  }

  /** Calls `end` if the node fails, until the returned function is called. */
  add(endpoint: string, end: (why: Failure) => void): () => void {
    const watched = this.#watched.get(endpoint) ?? { requests: new Set(), over: new AbortController() };
    if (watched.requests.add(end).size === 1) void this.#watch(endpoint, watched);
    this.#watched.set(endpoint, watched);
    return () => {
      if (!watched.requests.delete(end) || watched.requests.size > 0) return;
      watched.over.abort();
      this.#watched.delete(endpoint);
    };
  }

  async #watch(endpoint: string, { requests, over: { signal } }: Watched): Promise<void> {
    for (let unready = 0; ;) {
      await pause(this.#timers, watchMs, signal);
      if (signal.aborted) return;
      const found = await this.#look(endpoint, signal);
      unready = found === 'unready' ? unready + 1 : 0;
      if (found === 'silent' || unready >= maxUnreadyLooks) for (const end of requests) end(failure('timeout', `the node is ${found}`));
    }
  }
}
