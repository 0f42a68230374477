import { defined } from '../../../src/core/assert.ts';
import { QuorateError } from '../../../src/core/errors.ts';
import { ttlMs } from '../../../src/state/bounds.ts';
import { hold, refusalOf } from '../../violation.ts';
import { type Call, ImpatientClient, maxTimeoutMs } from './impatient-client.ts';
import type { RivalPorts } from './ports.ts';

/** A withdrawn claim awaits its answer: while a lagging node catches up, and then until the client finds it silent. */
const withdrawalMs = 16_000;

/**
 * Writes a key, a task or an agent through one node, and at once reads it at every node, over the stream or HTTP. Only
 * the answers of the client library are judged.
 */
export class ReadsAfterWrites {
  readonly #ports: RivalPorts;
  /** One for each node, and one that knows all. */
  readonly #clients: readonly ImpatientClient[];
  /** By value of the key: the version that an answer has shown, or null if its write was refused for certain. */
  readonly #versions = new Map<string, number | null>();
  /** The newest of those versions. */
  #newest = 0;
  #count = 0;

  constructor(ports: RivalPorts, nodes: number) {
    this.#ports = ports;
    this.#clients = [...Array(nodes).keys(), undefined].map((node) => new ImpatientClient(ports, node));
  }

  round(): Promise<void> {
    const draw = this.#ports.below(4);
    return draw === 0 ? this.#task() : draw === 1 ? this.#agent() : this.#key();
  }

  async #key(): Promise<void> {
    const { below } = this.#ports;
    const key = 'raced';
    const value = `raced ${this.#count++}`;
    const ifVersion = below(3) === 0 ? this.#newest : undefined;
    const written = await this.#any.call(`the write of ${value}`, (client, options) =>
      below(3) === 0 ? client.kv.txn([{ key, value, ifVersion }], options) : client.kv.put(key, value, { ...options, ifVersion }),
    );
    if (!(written instanceof QuorateError)) {
      const missed = this.#versions.values().find((each) => each !== null && each > (ifVersion ?? Infinity) && each < written.version);
      hold(missed === undefined, 'linearizable', () => `${value} was written over version ${missed}, although it asked for ${ifVersion}`);
      this.#note(value, written.version);
    } else if (written.isDefinite) this.#note(value, null);
    await this.#readEverywhere(key, this.#newest, async (client, options) => {
      const found = await (below(3) === 0 ? firstOf(client.kv.list(key, options)) : client.kv.get(key, options));
      if (found !== undefined) this.#note(found.value, found.version);
      return found?.version ?? 0;
    });
  }

  #note(value: string, version: number | null): void {
    const known = this.#versions.get(value);
    const invariant = known === null || version === null ? 'given-up-is-not-done' : 'one-write-per-request';
    hold(known === undefined || known === version, invariant, () => `${value} is ${known ?? 'refused'}, and ${version ?? 'refused'}`);
    this.#versions.set(value, version);
    this.#newest = Math.max(this.#newest, version ?? 0);
  }

  /** No agent can take the task, so it stays until it is cancelled. */
  async #task(): Promise<void> {
    const id = `raced-${this.#count++}`;
    const submitted = await this.#any.call(`the submission of ${id}`, (client, options) =>
      client.tasks.submit({ id, type: id, requires: ['unknown'] }, options),
    );
    if (submitted instanceof QuorateError) return;
    hold(submitted.created, 'one-write-per-request', () => `the only submission of ${id} is told that the task exists`);
    for (const client of this.#clients) this.#ports.spawn(this.#resume(client, submitted.index));
    await this.#readEverywhere(id, submitted.index, async (client, options) => {
      const read = this.#ports.below(2) === 0 ? firstOf(client.tasks.list({ type: id }, options)) : client.tasks.get(id, options);
      return (await read) === undefined ? 0 : submitted.index;
    });
    await this.#any.call(`the cancellation of ${id}`, (client, options) => client.tasks.cancel(id, options));
  }

  /** Watches from just before or after a task's event. At a node that lags, several such watchers wait together. */
  async #resume({ client }: ImpatientClient, index: number): Promise<void> {
    const from = index - this.#ports.below(2);
    const late = new AbortController();
    void this.#ports.pause(3000).then(() => late.abort());
    const first = await firstOf(client.events({ from, kinds: ['task'], signal: late.signal })).catch(refusalOf);
    if (first instanceof QuorateError || first?.kind !== 'task' || first.progress !== undefined) return;
    const isNext = from < index ? first.index === index : first.index > index;
    hold(isNext, 'watchers-miss-nothing', () => `a watcher after ${from} begins at ${first.index}; a task was submitted at ${index}`);
  }

  async #agent(): Promise<void> {
    const { below } = this.#ports;
    const agent = { id: 'raced', capabilities: ['raced'], ttlMs: ttlMs.max };
    // It makes two requests.
    const registered = await this.#any.call('a registration', (client, options) => client.agents.register(agent, options), maxTimeoutMs);
    if (registered instanceof QuorateError) return;
    const { generation } = registered;
    await this.#readEverywhere('an agent', generation, async (client, options) => {
      const found = await (below(2) === 0 ? firstOf(client.agents.list({ all: ['raced'] }, options)) : client.agents.get('raced', options));
      return found?.generation ?? 0;
    });
    const wanted = { waitMs: below(300), types: ['none'] };
    await this.#any.call('a claim', (client, options) => client.agents.claim(agent.id, generation, wanted, options), withdrawalMs);
  }

  /** `read` returns the version that it has found. */
  async #readEverywhere(what: string, least: number, read: Call<number>): Promise<void> {
    await Promise.all(
      this.#clients.map(async (client) => {
        const answer = await client.call(`a read of ${what}`, read);
        const found = answer instanceof QuorateError && ['unknown_task', 'unknown_agent'].includes(answer.code) ? 0 : answer;
        if (typeof found === 'number') hold(found >= least, 'no-stale-read', () => `a read of ${what} finds ${found} after ${least}`);
      }),
    );
  }

  /** Half of the time the one that knows all nodes. */
  get #any(): ImpatientClient {
    const { below } = this.#ports;
    return defined(this.#clients.at(below(2) === 0 ? -1 : below(this.#clients.length - 1)), 'the draw is within the list');
  }
}

async function firstOf<T>(items: AsyncIterable<T>): Promise<T | undefined> {
  for await (const item of items) return item;
  return undefined;
}
