import type { QuorateClient } from '../../../src/client/client.ts';
import type { HttpAnswer, HttpInit } from '../../../src/client/link/secure-fetch.ts';
import type { Surroundings } from '../../../src/client/surroundings.ts';
import type { KeyRecord } from '../../../src/client/types.ts';
import { watchPath } from '../../../src/client/watch/cell-reader.ts';
import { watchAnswer } from '../../../src/contract/answers/keys.ts';
import type { LogIndex } from '../../../src/core/ids.ts';
import type { WatchPageLimits } from '../../../src/node/service.ts';
import type { Replica } from '../../../src/replica/replica.ts';
import { hold, refusalOf } from '../../violation.ts';
import { cancellable } from '../surroundings.ts';
import type { Watcher } from '../watcher.ts';
import { retryUntilAnswered, type RivalPorts } from './ports.ts';

const prefix = 'watched/';
const keys = 10;
/** A listing takes several pages, and so do the changes of a few transactions. */
export const smallPages: WatchPageLimits = { text: 200, listedKeys: 3 };

const faults = ['slow', 'frozen', 'cut off'] as const;
type WatcherFault = (typeof faults)[number];

/** Makes a client whose surroundings `wrap` has changed. */
type ClientWith = (wrap: (surroundings: Surroundings) => Surroundings) => QuorateClient;

/** Programs that watch one prefix through the client library, by changes and as a whole, and one that writes it. */
export class PrefixWatchers {
  readonly watchers: readonly PrefixWatcher[];
  readonly #ports: RivalPorts;
  readonly #writer: QuorateClient;
  #writes = 0;

  constructor(ports: RivalPorts, clientWith: ClientWith) {
    this.#ports = ports;
    this.#writer = ports.client();
    this.watchers = faults.flatMap((fault) =>
      (['changes', 'whole'] as const).map((form) => new PrefixWatcher(ports, clientWith, fault, form)),
    );
  }

  /** Mostly a transaction that writes and deletes keys, some with another prefix. At times, a key that expires. */
  async write(): Promise<void> {
    const { below } = this.#ports;
    const first = below(keys);
    const value = `value ${this.#writes++}`;
    const changes = Array.from({ length: 1 + below(4) }, (_, at) => ({
      key: `${below(8) === 0 ? 'unwatched/' : prefix}${(first + at) % keys}`,
      ...(below(3) === 0 ? { delete: true } : { value }),
    }));
    const written = below(10) === 0 ? this.#writer.kv.put(`${prefix}${first}`, value, { ttlMs: 1000 }) : this.#writer.kv.txn(changes);
    await written.catch(refusalOf);
  }
}

/**
 * One watcher with one kind of fault. The library shows no marks, so it reads them from the answers that pass by.
 *
 * - `marks-match-log`: each whole item, and the view when the library asks on from a mark, equals the log at that mark.
 * - `changes-come-in-order`: versions never fall, no change comes twice, and only a key that was shown is deleted.
 */
class PrefixWatcher implements Watcher {
  readonly subject: string;
  heard: LogIndex = 0;
  readonly #ports: RivalPorts;
  readonly #client: QuorateClient;
  readonly #fault: WatcherFault;
  readonly #form: 'changes' | 'whole';
  #view = new Map<string, KeyRecord>();
  /** The last answer that has reached the library. */
  #answer: { readonly cursor: string; readonly mark?: LogIndex | undefined } | undefined;
  #faultyUntilMs = 0;

  constructor(ports: RivalPorts, clientWith: ClientWith, fault: WatcherFault, form: 'changes' | 'whole') {
    this.subject = `a prefix (${form}, ${fault})`;
    this.#ports = ports;
    this.#fault = fault;
    this.#form = form;
    this.#client = clientWith((real) => ({
      ...real,
      after: (ms, job) => cancellable(job, (later) => real.after(ms, () => void this.#outlast('frozen').then(later))),
      fetch: (url, init) => this.#fetch(real, url, init),
    }));
  }

  readonly newestAt = ({ state }: Replica): LogIndex =>
    Math.max(0, ...state.keys.list(prefix, undefined, keys).map(({ version }) => version));

  /** Begins a fault, and returns at its end. One in four is longer than a watch takes to turn stale. */
  async disturb(): Promise<void> {
    const { below, now, pause } = this.#ports;
    const ms = below(4) === 0 ? 10_000 + below(3000) : below(1500);
    this.#faultyUntilMs = now() + ms;
    await pause(ms);
  }

  async watch(): Promise<void> {
    // The greeting says that there are no cells. Simulated nodes have no route for their status.
    await retryUntilAnswered(this.#ports, () => this.#client.kv.get(prefix));
    await (this.#form === 'whole' ? this.#watchWhole() : this.#watchChanges());
  }

  async #watchWhole(): Promise<void> {
    for await (const whole of this.#client.kv.watch(prefix, { whole: true, onStale: () => {} })) {
      this.#view = new Map(whole);
      this.#onMark(this.#answer?.mark ?? this.heard);
      await this.#outlast('slow');
    }
  }

  async #watchChanges(): Promise<void> {
    let newest = 0;
    for await (const change of this.#client.kv.watch(prefix, { prefix: true, onStale: () => {} })) {
      const shown = this.#view.get(change.key)?.version;
      const isInOrder = change.deleted ? shown !== undefined : change.version >= newest && change.version !== shown;
      hold(isInOrder, 'changes-come-in-order', () => `a watcher gets ${JSON.stringify(change)} after version ${newest}`);
      if (change.deleted) this.#view.delete(change.key);
      else {
        this.#view.set(change.key, change);
        newest = change.version;
      }
      await this.#outlast('slow');
    }
  }

  async #fetch(real: Surroundings, url: string, init: HttpInit): Promise<HttpAnswer> {
    const { pathname, searchParams } = new URL(url);
    const mark = this.#answer?.cursor === searchParams.get('cursor') ? this.#answer.mark : undefined;
    if (mark !== undefined) this.#onMark(mark);
    if (this.#has('cut off')) throw new Error('the network is down');
    const answer = await real.fetch(url, init).catch(() => undefined);
    await this.#outlast('frozen');
    if (answer === undefined || this.#has('cut off') || init.signal.aborted) throw new Error('the answer is lost');
    if (pathname === watchPath && answer.ok) this.#answer = watchAnswer.parse(JSON.parse(await answer.text()));
    return answer;
  }

  #onMark(index: LogIndex): void {
    const view = new Map(this.#view);
    this.heard = index;
    // Outside the library's call, which would take a violation for a broken connection.
    this.#ports.spawn(Promise.resolve().then(() => this.#ports.observer.marked({ prefix, index, view })));
  }

  #has(fault: WatcherFault): boolean {
    return this.#fault === fault && this.#ports.now() < this.#faultyUntilMs;
  }

  async #outlast(fault: WatcherFault): Promise<void> {
    if (this.#has(fault)) await this.#ports.pause(Math.ceil(this.#faultyUntilMs - this.#ports.now()));
  }
}
