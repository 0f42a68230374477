import { until } from '../../../support/polling.ts';
import type { Task } from './answers.ts';
import type { Draws } from './draws.ts';
import { nodeNames, type SecureCluster } from './secure-cluster.ts';

const hourMs = 3_600_000;

/**
 * Draws tasks, agents, batches, keys and votes. Each stays as it is left, so that a page and its command see the same.
 * A name begins with its kind, by which the judge finds it on a page.
 */
export class Work {
  readonly #cluster: SecureCluster;
  readonly #node: string;
  readonly #random: Draws;
  #count = 0;

  constructor(cluster: SecureCluster, node: string, random: Draws) {
    this.#cluster = cluster;
    this.#node = node;
    this.#random = random;
  }

  /** One function for each kind of work. */
  readonly kinds: readonly (() => Promise<unknown>)[] = [
    () => this.#submit({}),
    () => this.#submit({ approval: 'person' }),
    () => this.#submit({ type: 'question', requires: ['person'] }),
    async () => this.#send('DELETE', `tasks/${await this.#submit({})}`),
    async () => this.#claim(await this.#submit({})),
    () => this.#run('heartbeat', { progress: 0.5 }),
    () => this.#run('complete', { result: 1, usage: { usd: (1 + this.#random.below(99)) / 1e6 } }),
    () => this.#run('fail', { error: 'no such file', retryable: false }),
    () => this.#run('fail', { error: 'try later' }, { backoff: { baseMs: hourMs, factor: 1, maxMs: hourMs } }),
    () => this.#send('PUT', `kv/${this.#name('key')}`, { value: `value-${this.#random.below(1000)}` }),
    () => this.#send('PUT', `queues/${this.#name('queue')}`, { paused: this.#random.below(2) === 0 }),
    () => this.#send('PUT', `schedules/${this.#name('schedule')}`, { cron: '0 0 29 2 *', task: { type: 'report' } }),
    () => this.#spendBudget(),
    () => this.#meetOutage(),
    () => this.openVote(),
    () => this.#decide(),
  ];

  async openVote(): Promise<string> {
    return (await this.#send<{ id: string }>('POST', 'votes', { subject: this.#name('vote'), timeoutMs: hourMs })).id;
  }

  async #decide(): Promise<void> {
    const vote = await this.openVote();
    const choice = this.#random.pick(['approve', 'reject']);
    for (const node of this.#random.shuffled(nodeNames).slice(1)) await this.#cluster.cast(node, vote, choice);
    await this.#cluster.outcomeOf(this.#node, vote);
  }

  async #spendBudget(): Promise<void> {
    const row = await this.#submitBatch({ budget: { usd: 1 } });
    await this.#send('POST', `tasks/${row}/complete`, { fence: await this.#claim(row), result: 1, usage: { usd: 2 } });
  }

  /** An agent gives a row back, as a worker does whose model answers 500. Another agent is free, and claims nothing. */
  async #meetOutage(): Promise<void> {
    const row = await this.#submitBatch({});
    await this.#register();
    const rest = { reason: 'the model answered 500', forMs: hourMs, scope: 'agent' };
    await this.#send('POST', `tasks/${row}/release`, { fence: await this.#claim(row), rest });
  }

  /** Returns the id of its first row. */
  async #submitBatch(terms: object): Promise<string> {
    const batch = this.#name('batch');
    const payloads = Array.from({ length: 2 + this.#random.below(2) }, (_, row) => ({ row }));
    await this.#send('POST', `batches/${batch}/rows`, { task: { type: 'ask' }, total: payloads.length, payloads, ...terms });
    return `${batch}-1`;
  }

  async #run(verb: string, body: object, options: object = {}): Promise<void> {
    const task = await this.#submit(options);
    await this.#send('POST', `tasks/${task}/${verb}`, { fence: await this.#claim(task), ...body });
  }

  async #submit(options: object): Promise<string> {
    const id = this.#name('task');
    await this.#send('POST', 'tasks', { id, type: 'work', leaseMs: 600_000, ...options });
    return id;
  }

  /** A new agent takes the task. Returns the fence. */
  async #claim(task: string): Promise<number | undefined> {
    const { agent, generation } = await this.#register();
    // A claim whose answer came too late is refused if it is repeated, so the task says whether it has worked.
    return await until(`${agent} to hold ${task}`, async () => {
      const { state, fence } = await this.#send<Task>('GET', `tasks/${task}`);
      if (state === 'assigned' || state === 'running') return fence;
      await this.#cluster.ask(this.#node, 'POST', `agents/${agent}/claims`, { generation, task });
      return undefined;
    });
  }

  async #register(): Promise<{ readonly agent: string; readonly generation: number }> {
    const agent = this.#name('agent');
    return { agent, ...(await this.#send<{ generation: number }>('PUT', `agents/${agent}`, { capabilities: [], ttlMs: 300_000 })) };
  }

  #name(kind: string): string {
    return `${kind}-${++this.#count}`;
  }

  #send<T>(method: string, path: string, body?: unknown): Promise<T> {
    return this.#cluster.send(this.#node, method, path, body);
  }
}
