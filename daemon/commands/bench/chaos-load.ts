import { createClient, createWorker, type QuorateClient, type Worker } from '../../../src/index.ts';
import { keySchema } from '../../cli/answers.ts';
import { ApiError, Http, pause } from '../../cli/http.ts';
import { Loops } from './loops.ts';
import { misbehave } from './misbehaviour.ts';
import { type Write, Writers } from './writers.ts';

export interface LoadOptions {
  readonly endpoints: readonly string[];
  /** Maximum rate of all writers together. Each has one write in flight. */
  readonly writesPerSecond: number;
  readonly tasksPerSecond: number;
}

/** Half of the writers use the client library. The others send plain HTTP to a different node each time. */
const writers = 8;
const submitters = 2;
const workers = 5;
const callMs = 5000;
/** Time limit of a request to one node, which may be paused. */
const httpMs = 2000;
/** One in this many acknowledged writes is read back at once from any node. */
const readEvery = 8;
/** One in this many attempts fails. */
const failEvery = 40;
const maxViolations = 20;
/** Delay between two misbehaviours. */
const misdeedMs = 250;

export const taskIdOf = (lane: number, i: number): string => `chaos-${lane}-${i}`;

/**
 * Clients of a cluster under faults. Writers write keys and read some of them back. Submitters retry each task until it
 * is accepted. Workers complete the tasks. Other clients misbehave. Every write and task is named after its writer and
 * number.
 */
export class ChaosLoad {
  readonly writers = new Writers(writers);
  /** Number of accepted tasks of each submitter. */
  readonly submitted: number[] = Array.from({ length: submitters }, () => 0);
  /** Acknowledged completions, each counted once. */
  completed = 0;
  readBack = 0;
  /** Violations that clients observed. */
  readonly violations: string[] = [];
  readonly #options: LoadOptions;
  readonly #loops = new Loops();
  readonly #clients: QuorateClient[] = [];
  readonly #workers: Worker[] = [];

  constructor(options: LoadOptions) {
    this.#options = options;
  }

  async start(): Promise<void> {
    const { writesPerSecond, tasksPerSecond } = this.#options;
    await Promise.all(Array.from({ length: workers }, (_, i) => this.#startWorker(i)));
    const clients = this.writers.written.map((_, lane) => (lane % 2 === 0 ? this.#client(lane) : undefined));
    const put = ({ lane, i, key, value }: Write): Promise<unknown> =>
      clients[lane]?.kv.put(key, value) ?? this.#http(this.#any(i)).request('PUT', `/v1/kv/${key}`, { body: { value } });
    this.writers.start(this.#loops, (1000 * writers) / writesPerSecond, put, (write) => this.#readBack(write));
    misbehave(this.#loops, this.#options.endpoints, misdeedMs, (text) => this.#violate(text));
    for (const lane of this.submitted.keys()) this.#loops.add(this.#submit(lane, (1000 * submitters) / tasksPerSecond));
  }

  /** Failed attempts, each of which was retried. */
  get repeated(): number {
    return this.#loops.repeated;
  }

  /** Stops writers and submitters. The workers continue. */
  stop(): Promise<void> {
    return this.#loops.stop();
  }

  async close(): Promise<void> {
    await this.stop();
    await Promise.all(this.#workers.map((worker) => worker.drain({ deadlineMs: 2000 })));
    for (const client of this.#clients) client.close();
  }

  async #startWorker(i: number): Promise<void> {
    const client = this.#client(i);
    const { complete } = client.tasks;
    client.tasks.complete = async (...args) => {
      const result = await complete(...args);
      this.completed++;
      return result;
    };
    let attempts = 0;
    const agent = { id: `worker-${i}`, capabilities: ['chaos'], concurrency: 4, ttlMs: 3000 };
    // Its errors come from the faults. The checks at the end say whether they did harm.
    const worker = createWorker({ client, agent, onError: () => {} });
    worker.onTask('chaos', async (_task, { signal, fence }) => {
      await pause(10 + ((37 * ++attempts) % 200), signal);
      if (attempts % failEvery === 0) throw new Error('fails now and then');
      return fence;
    });
    await worker.start();
    this.#workers.push(worker);
  }

  /** A node that answers must know everything that was acknowledged before the request. */
  async #readBack({ lane, i, key, value }: Write): Promise<void> {
    if (i % readEvery !== 0) return;
    const endpoint = this.#any(i + lane);
    try {
      const found = keySchema.parse(await this.#http(endpoint).request('GET', `/v1/kv/${key}`));
      this.readBack++;
      if (found.value !== value) this.#violate(`${endpoint} answers ${found.value} for ${key}, not the acknowledged ${value}`);
    } catch (error) {
      if (error instanceof ApiError && error.code === 'not_found')
        this.#violate(`${endpoint} does not know ${key}, whose write was acknowledged`);
    }
  }

  async #submit(lane: number, everyMs: number): Promise<void> {
    const client = this.#client(lane);
    const backoff = { baseMs: 100, factor: 2, maxMs: 2000 };
    await this.#loops.repeat(everyMs, async () => {
      const i = this.submitted[lane] ?? 0;
      const id = taskIdOf(lane, i);
      await client.tasks.submit({ id, type: 'chaos', requires: ['chaos'], leaseMs: 3000, maxAttempts: 10, backoff });
      this.submitted[lane] = i + 1;
    });
  }

  #violate(text: string): void {
    if (this.violations.length < maxViolations) this.violations.push(text);
  }

  #client(first: number): QuorateClient {
    const { endpoints } = this.#options;
    const at = first % endpoints.length;
    const client = createClient({ endpoints: [...endpoints.slice(at), ...endpoints.slice(0, at)], timeoutMs: callMs });
    this.#clients.push(client);
    return client;
  }

  #any(i: number): string {
    const { endpoints } = this.#options;
    return endpoints[(7 * i + this.repeated) % endpoints.length] ?? '';
  }

  /** `stop` doesn't abort requests in flight. They end with an answer or a timeout. */
  #http(endpoint: string): Http {
    return new Http({ endpoints: [endpoint], timeoutMs: httpMs, signal: new AbortController().signal });
  }
}
