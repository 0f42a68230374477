import { ApiError, type Http, pause } from '../../cli/http.ts';
import { type PauseFigures, Pauses } from '../../cli/pauses.ts';

/** Time between two writes of all nodes together. */
const everyMs = 25;
/** A pause is a usual one up to this, plus the time of a write before the fault. */
const usualMs = 150;

/** Writes a key through every node in turn, to measure for how long no node acknowledges a write. */
export class WriteWatch {
  readonly #pauses: Pauses;
  readonly #stopping = new AbortController();

  private constructor(pauses: Pauses) {
    this.#pauses = pauses;
  }

  /** @throws ApiError if the cluster takes no writes even now. */
  static async start(cluster: Http, nodes: readonly Http[], key: string, value: string): Promise<WriteWatch> {
    const put = (http: Http): Promise<unknown> => http.request('PUT', `/v1/kv/${encodeURIComponent(key)}`, { body: { value } });
    // The first write also opens a connection.
    await put(cluster);
    const beganMs = performance.now();
    await put(cluster);
    const nowMs = performance.now();
    const watch = new WriteWatch(new Pauses(usualMs + nowMs - beganMs, nowMs));
    for (const [i, node] of nodes.entries()) void watch.#keepWriting(() => put(node), nowMs + i * everyMs, nodes.length * everyMs);
    return watch;
  }

  get figures(): PauseFigures {
    return this.#pauses.at(performance.now());
  }

  stop(): void {
    this.#stopping.abort();
  }

  async #keepWriting(put: () => Promise<unknown>, firstMs: number, periodMs: number): Promise<void> {
    const { signal } = this.#stopping;
    for (;;) {
      await pause(periodMs - ((performance.now() + periodMs - firstMs) % periodMs), signal);
      if (signal.aborted) return;
      try {
        await put();
        this.#pauses.onWritten(performance.now());
      } catch (error) {
        // Any other error is the interruption of the command.
        if (!(error instanceof ApiError)) return;
      }
    }
  }
}
