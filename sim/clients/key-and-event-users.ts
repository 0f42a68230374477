import type { QuorateClient } from '../../src/client/client.ts';
import type { ClusterEvent } from '../../src/client/types.ts';
import { type FailureCode, QuorateError } from '../../src/core/errors.ts';
import { isTerminal } from '../../src/tasks/task.ts';
import { evaluated, Violation } from '../violation.ts';
import { type Watcher, watcherOfEvents, watcherOfKey } from './watcher.ts';

export interface UserPorts {
  readonly client: () => QuorateClient;
  /** Makes a call that must be answered in time. Returns undefined if it failed. */
  readonly call: <T>(what: string, call: () => Promise<T>) => Promise<T | undefined>;
  readonly pause: (ms: number) => Promise<void>;
  /** Shows an event of tasks to the invariants. */
  readonly watched: (event: ClusterEvent) => void;
  /** Ends the run. */
  readonly fail: (violation: Violation) => void;
  /** The number of elections so far and the end of the log that the nodes agree on. */
  readonly progress: () => { readonly elections: number; readonly index: number };
}

/**
 * A client's read may fail this many times in a row, a second apart, although a steady leader commits writes. Then it
 * should have asked another node.
 */
const maxRefusals = 3;

/** Users of the client library that submit no tasks: they read and write keys, abort writes and watch events. */
export class KeyAndEventUsers {
  readonly #ports: UserPorts;
  /** Tasks whose end was reported to a watcher. */
  readonly ended = new Set<string>();
  readonly #rarely = watcherOfKey('rarely');
  readonly watchers: Watcher[] = [this.#rarely];

  constructor(ports: UserPorts) {
    this.#ports = ports;
  }

  /** @param isCalm true in a world without faults. */
  start(isCalm: boolean): void {
    void this.#readOn('no_quorum', (client) => client.kv.get('read on'));
    // Over HTTP. Each node that runs can answer this.
    void this.#readOn('timeout', (client) => client.kv.list('read on', { consistency: 'local' }).next());
    void this.#writeRarely(isCalm);
    this.#keep(this.#watchKey());
    void this.#repeat();
    const client = this.#ports.client();
    this.#keep(this.#watch(client, 'task'));
    if (!isCalm) return;
    void this.#changeMind();
    void this.#askMuch();
    this.#keep(this.#watch(client, 'agent'));
  }

  /** A watch must outlast every fault. */
  #keep(watch: Promise<void>): void {
    watch.catch((error: unknown) => this.#ports.fail(new Violation('errors-are-told', `a watch has ended: ${String(error)}`)));
  }

  /** Checks that a client leaves a node that can't serve for one that can, also if it only reads. */
  async #readOn(refusal: FailureCode, read: (client: QuorateClient) => Promise<unknown>): Promise<void> {
    const { client, pause, fail, progress } = this.#ports;
    const reader = client();
    let refusals = 0;
    for (let before = progress(); ; before = progress()) {
      await pause(1000);
      const why = await read(reader).catch((error: unknown) => error);
      const isRefused = why instanceof QuorateError && why.code === refusal;
      // Commits before a refusal prove nothing: the leader may have been cut off since.
      const since = isRefused ? progress() : before;
      if (isRefused) await pause(300);
      const { elections, index } = progress();
      const isServedElsewhere = elections === before.elections && index > since.index;
      refusals = isRefused && isServedElsewhere ? refusals + 1 : 0;
      if (isServedElsewhere) evaluated('served-where-others-are');
      if (refusals >= maxRefusals)
        fail(
          new Violation('served-where-others-are', `${refusals} reads in a row ended with ${refusal}, although a leader commits writes`),
        );
    }
  }

  /** Lets its session expire whenever the log's time advances by nearly an hour. */
  async #writeRarely(isCalm: boolean): Promise<void> {
    const { client, call, pause, fail } = this.#ports;
    const writer = client();
    for (let count = 0; ; count++) {
      const written = await call('write after a pause', () => writer.kv.put('rarely', `rare ${count}`));
      await pause(1000);
      if (isCalm) evaluated('waits-end-in-time');
      if (isCalm && this.#rarely.heard !== written?.version)
        fail(new Violation('waits-end-in-time', `the watcher of a key was not told of version ${written?.version}`));
      await pause(4000);
    }
  }

  /** Checks that a repeat with an idempotency key gets the first answer, and that no other write can use the key. */
  async #repeat(): Promise<void> {
    const { client, call, pause, fail } = this.#ports;
    const writer = client();
    const other = client();
    for (let count = 0; ; count++) {
      const options = { idempotencyKey: `repeated ${count}` };
      const first = await call('write with a key', () => writer.kv.put('repeated', `first ${count}`, options));
      await pause(3000);
      if (first === undefined) continue;
      const again = await call('repeat a write', () => other.kv.put('repeated', `first ${count}`, options));
      const second = await other.kv.put('repeated', `second ${count}`, options).catch(() => undefined);
      evaluated('one-write-per-request');
      if ((again ?? first).version !== first.version || second !== undefined)
        fail(new Violation('one-write-per-request', `one key got the versions ${first.version}, ${again?.version} and ${second?.version}`));
    }
  }

  /** Checks that the watcher of a key never goes back, whichever node answers. */
  async #watchKey(): Promise<void> {
    for await (const found of this.#ports.client().kv.watch('rarely', { onStale: () => {} })) {
      const version = found?.version ?? 0;
      if (version < this.#rarely.heard)
        this.#ports.fail(new Violation('no-stale-read', `the watcher of a key is told of version ${version} after ${this.#rarely.heard}`));
      this.#rarely.heard = version;
    }
  }

  /** Checks that a write that was aborted before it was sent has no effect. */
  async #changeMind(): Promise<void> {
    const { client, call, pause, fail } = this.#ports;
    const writer = client();
    for (;;) {
      await pause(3000);
      const given = await writer.kv.put('unwanted', '', { signal: AbortSignal.abort() }).catch((error: unknown) => error);
      const isGivenUp = given instanceof QuorateError && given.code === 'aborted';
      const found = await call('read the key of the aborted write', () => writer.kv.get('unwanted'));
      evaluated('given-up-is-not-done');
      if (!isGivenUp || found !== undefined)
        fail(new Violation('given-up-is-not-done', 'a write that was aborted before it was sent took effect'));
    }
  }

  /** Makes more requests at once than fit into one message to a node. */
  async #askMuch(): Promise<void> {
    const { client, call, pause } = this.#ports;
    await pause(4000);
    const reader = client();
    const key = 'much '.padEnd(1000, '€');
    const reads = Array.from({ length: 1500 }, () => reader.kv.get(key, { consistency: 'local' }));
    await call('read 1,500 long keys at once', () => Promise.all(reads));
    reader.close();
  }

  /** Checks that each watcher gets only the kinds of events that it asked for, although two share a client. */
  async #watch(client: QuorateClient, kind: 'task' | 'agent'): Promise<void> {
    const watcher = watcherOfEvents(kind);
    this.watchers.push(watcher);
    for await (const event of client.events({ kinds: [kind] })) {
      watcher.heard = event.index;
      if (event.kind === 'task' && isTerminal(event.state)) this.ended.add(event.task);
      if (kind === 'task') this.#ports.watched(event);
      evaluated('watchers-hear-their-own');
      if (event.kind !== kind && event.kind !== 'gap')
        this.#ports.fail(new Violation('watchers-hear-their-own', `a watcher of ${kind} events got a ${event.kind} event`));
    }
  }
}
