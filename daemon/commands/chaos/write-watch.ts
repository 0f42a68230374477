import { type CliHttp, pause } from '../../cli/http.ts';
import { type WriteGapFigures, WriteGaps } from '../../cli/write-gaps.ts';

/** Time between two writes of all nodes together. */
const everyMs = 25;
/**
 * A pause is a usual one up to this, plus the time of a write before the fault. A leader that loses followers goes on,
 * but waits for each write of the slowest ones that are left.
 */
const usualMs = { leader: 150, followers: 1000 };

interface Watched {
  /** Goes on at any node that serves. */
  readonly cluster: CliHttp;
  readonly nodes: readonly CliHttp[];
  readonly key: string;
  readonly value: string;
  /** The nodes that get the fault. */
  readonly hits: keyof typeof usualMs;
}

/**
 * Writes a key through every node in turn, to measure for how long no node acknowledges a write. No write waits for the
 * one before it, because then slow writes would look like pauses.
 */
export class WriteWatch {
  readonly #pauses: WriteGaps;
  readonly #stopping = new AbortController();

  private constructor(pauses: WriteGaps) {
    this.#pauses = pauses;
  }

  /** @throws ApiError if the cluster takes no writes even now. */
  static async start({ cluster, nodes, key, value, hits }: Watched): Promise<WriteWatch> {
    const put = (http: CliHttp): Promise<unknown> => http.request('PUT', `/v1/kv/${encodeURIComponent(key)}`, { body: { value } });
    // The first write also opens a connection.
    await put(cluster);
    const beganMs = performance.now();
    await put(cluster);
    const nowMs = performance.now();
    const watch = new WriteWatch(new WriteGaps(usualMs[hits] + nowMs - beganMs, nowMs, hits === 'leader'));
    // This machine may not reach all nodes at the addresses that the cluster has for them.
    void watch.#keepWriting([...nodes, cluster].map((http) => () => put(http)));
    return watch;
  }

  get figures(): WriteGapFigures {
    return this.#pauses.at(performance.now());
  }

  stop(): void {
    this.#stopping.abort();
  }

  async #keepWriting(puts: readonly (() => Promise<unknown>)[]): Promise<void> {
    const { signal } = this.#stopping;
    const onWritten = (): void => this.#pauses.onWritten(performance.now());
    for (let turn = 0; !signal.aborted; turn++) {
      // A write that fails shows only as a pause.
      puts[turn % puts.length]?.().then(onWritten, () => {});
      await pause(everyMs, signal);
    }
  }
}
