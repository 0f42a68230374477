import { messageOf } from '../../src/core/errors.ts';
import { createClient, createWorker, type QuorateClient, type Worker } from '../../src/index.ts';
import { keySchema } from '../cli/answers/keys.ts';
import { ApiError, CliHttp, pause } from '../cli/http.ts';
import { type WriteGapFigures, WriteGaps } from '../cli/write-gaps.ts';
import { Loops } from './loops.ts';
import { misbehave } from './misbehaviour.ts';
import { type Write, Writers } from './writers.ts';

export interface LoadOptions {
  readonly endpoints: readonly string[];
  /** Maximum rate of all writers together. Each has one write in flight. */
  readonly writesPerSecond: number;
  readonly tasksPerSecond: number;
  /** Adds clients that misbehave. Their floods are faults of their own. */
  readonly hasMisbehaviour: boolean;
  /** Round trip between regions. */
  readonly rttMs?: number | undefined;
}

/** The writes and submissions of one kind of client that have ended. */
export interface RequestFigures {
  requests: number;
  failures: number;
  slowestMs: number;
  /** The message of the first failure. */
  firstError?: string | undefined;
}

const noRequests = (): Record<'library' | 'http', RequestFigures> => ({
  library: { requests: 0, failures: 0, slowestMs: 0 },
  http: { requests: 0, failures: 0, slowestMs: 0 },
});

/** Half of the writers use the client library. The others send plain HTTP to one node after the other. */
const writers = 8;
const submitters = 2;
const workers = 5;
const callMs = 5000;
/** Time limit of a request to one node, which may be paused. */
const httpMs = 2000;
/** One in this many acknowledged writes is read back at once from any node. */
const readEvery = 8;
/** Most of those reads in flight. Further ones are left out. */
const maxReads = 64;
/** One in this many attempts fails. */
const failEvery = 40;
const maxViolations = 20;
/** Delay between two misbehaviours. */
const misdeedMs = 250;
/** A pause between two writes is a usual one up to this, beyond what their rate and the distances explain. */
const usualMs = 100;

export const taskIdOf = (lane: number, i: number): string => `chaos-${lane}-${i}`;

/**
 * Clients of a cluster under faults. Writers write keys and read some of them back. Submitters retry each task until it
 * is accepted. Workers complete the tasks. Every write and task is named after its writer and number.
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
  /** By endpoint, so that connections are used again. */
  readonly #https = new Map<string, CliHttp>();
  readonly #inFlight = new Set<Promise<unknown>>();
  readonly #reads = new Set<Promise<void>>();
  #requests = noRequests();
  #pauses: WriteGaps;
  #nextWriteMs = 0;
  #retried = 0;

  constructor(options: LoadOptions) {
    this.#options = options;
    this.#pauses = this.#newPauses();
  }

  async start(): Promise<void> {
    const { writesPerSecond, tasksPerSecond } = this.#options;
    await Promise.all(Array.from({ length: workers }, (_, i) => this.#startWorker(i)));
    const clients = this.writers.written.map((_, lane) => (lane % 2 === 0 ? this.#client(lane) : undefined));
    const put = (write: Write): Promise<void> => this.#put(write, clients[write.lane]);
    this.writers.start(this.#loops, (1000 * writers) / writesPerSecond, put, (write) => this.#beginReadBack(write));
    if (this.#options.hasMisbehaviour) misbehave(this.#loops, this.#options.endpoints, misdeedMs, (text) => this.#violate(text));
    for (const lane of this.submitted.keys()) this.#loops.add(this.#submit(lane, (1000 * submitters) / tasksPerSecond));
  }

  /** Failed attempts, each of which was retried. */
  get repeated(): number {
    return this.#loops.repeated + this.#retried;
  }

  /** Returns the figures since the last call. */
  takeFigures(): WriteGapFigures & ReturnType<typeof noRequests> {
    const figures = { ...this.#requests, ...this.#pauses.at(performance.now()) };
    this.#requests = noRequests();
    this.#pauses = this.#newPauses();
    return figures;
  }

  /** Waits for the requests that are in flight now. */
  async untilAnswered(): Promise<void> {
    await Promise.allSettled(this.#inFlight);
  }

  /** Stops writers and submitters. The workers continue. */
  async stop(): Promise<void> {
    await this.#loops.stop();
    await Promise.all(this.#reads);
  }

  async close(): Promise<void> {
    await this.stop();
    await Promise.all(this.#workers.map((worker) => worker.drain({ deadlineMs: 2000 })));
    for (const client of this.#clients) client.close();
  }

  async #put(write: Write, client: QuorateClient | undefined): Promise<void> {
    // If the writers wrote at the same moments, the time between those would hide short pauses.
    const dueMs = Math.max(performance.now(), this.#nextWriteMs);
    this.#nextWriteMs = dueMs + 1000 / this.#options.writesPerSecond;
    if (dueMs > performance.now() + 1) await pause(dueMs - performance.now(), this.#loops.signal);
    await (client === undefined
      ? this.#count('http', this.#putPlainly(write))
      : this.#count('library', client.kv.put(write.key, write.value)));
    this.#pauses.onWritten(performance.now());
  }

  /** Knows nothing of the nodes' health. Retries once, halfway round the list: neighbours may share a region. */
  #putPlainly({ lane, i, key, value }: Write): Promise<unknown> {
    const { endpoints } = this.#options;
    const at = lane + i + this.#loops.repeated;
    const put = (node: number): Promise<unknown> =>
      this.#http(endpoints[node % endpoints.length] ?? '').request('PUT', `/v1/kv/${key}`, { body: { value } });
    return put(at).catch((first: unknown) => {
      this.#retried++;
      return put(at + Math.floor(endpoints.length / 2)).catch((cause: unknown) => {
        throw new Error(`${messageOf(first)}; at the retry: ${messageOf(cause)}`, { cause });
      });
    });
  }

  async #count(door: 'library' | 'http', request: Promise<unknown>): Promise<void> {
    const startedMs = performance.now();
    this.#inFlight.add(request);
    try {
      await request;
    } catch (error) {
      this.#requests[door].failures++;
      this.#requests[door].firstError ??= messageOf(error);
      throw error;
    } finally {
      const figures = this.#requests[door];
      figures.requests++;
      figures.slowestMs = Math.max(figures.slowestMs, Math.round(performance.now() - startedMs));
      this.#inFlight.delete(request);
    }
  }

  #newPauses(): WriteGaps {
    const { writesPerSecond, rttMs = 0 } = this.#options;
    return new WriteGaps(usualMs + 1000 / writesPerSecond + rttMs, performance.now());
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

  /** The writer doesn't wait for it: soon all writers would wait for one silent node, which would count as a pause. */
  #beginReadBack(write: Write): void {
    if (write.i % readEvery !== 0 || this.#reads.size >= maxReads) return;
    const read = this.#readBack(write).finally(() => this.#reads.delete(read));
    this.#reads.add(read);
  }

  /** A node that answers must know everything that was acknowledged before the request. */
  async #readBack({ lane, i, key, value }: Write): Promise<void> {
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
      await this.#count(
        'library',
        client.tasks.submit({ id, type: 'chaos', requires: ['chaos'], leaseMs: 3000, maxAttempts: 10, backoff }),
      );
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
  #http(endpoint: string): CliHttp {
    return this.#https.getOrInsertComputed(
      endpoint,
      () => new CliHttp({ endpoints: [endpoint], timeoutMs: httpMs, signal: new AbortController().signal }),
    );
  }
}
