import { randomUUID } from 'node:crypto';
import { createClient, type QuorateClient } from '../../src/index.ts';
import { interrupted } from '../cli/errors.ts';
import { pause } from '../cli/http.ts';
import { type ClusterBench, type ClusterFigures, Latencies, type LatencyFigures, withOwnCluster } from './measuring.ts';
import { announce } from './progress.ts';

export interface TasksBench extends ClusterBench {
  /** Numbers of tasks in flight to measure, each with an agent of its own. */
  readonly outstanding: readonly number[];
}

/** `p50Ms` and the other percentiles cover a whole task, from its submission to the acknowledged completion. */
export interface TasksFigures extends ClusterFigures, Readonly<Record<Phase, LatencyFigures>> {
  readonly bench: 'tasks';
  readonly workers: number;
}

/**
 * Measures tasks that are submitted, claimed, started and completed, one in flight for each agent. Agents do no work,
 * so the figures are those of the cluster.
 */
export async function benchTasks(options: TasksBench, report: (figures: TasksFigures) => void): Promise<void> {
  await withOwnCluster(options.executable, options.nodes, async (endpoints) => {
    for (const workers of options.outstanding) {
      const agents = Array.from({ length: workers }, () => 1);
      const { figures, latencies } = await measure({ endpoints, agents, outstanding: workers, workMs: 0 }, options);
      report({
        bench: 'tasks',
        workers,
        ...figures,
        submit: latencies.submit.figures,
        claim: latencies.claim.figures,
        start: latencies.start.figures,
        complete: latencies.complete.figures,
      });
    }
  });
}

export interface BalanceBench extends ClusterBench {
  readonly agents: number;
  /** Share of the agents' concurrency that is in use. */
  readonly busyPercent: number;
  /** Number of tasks in flight. Undefined: as `busyPercent` says. */
  readonly outstanding: number | undefined;
  readonly workMs: number;
}

export interface BalanceFigures extends ClusterFigures {
  readonly bench: 'balance';
  readonly agents: number;
  /** Tasks per place of the least and the most used agent, in percent of the mean. Ideal is 100 for both. */
  readonly leastPercent: number;
  readonly mostPercent: number;
}

/** Measures how evenly tasks are spread over agents with a concurrency of 1, 2, 4 or 8 that aren't all busy. */
export async function benchBalance(options: BalanceBench): Promise<BalanceFigures> {
  const { executable, nodes, busyPercent, workMs } = options;
  const agents = Array.from({ length: options.agents }, (_, i) => 2 ** (i % 4));
  const places = agents.reduce((sum, each) => sum + each, 0);
  const { outstanding = Math.max(1, Math.round((places * busyPercent) / 100)) } = options;
  return await withOwnCluster(executable, nodes, async (endpoints) => {
    const { figures, completed } = await measure({ endpoints, agents, outstanding, workMs }, options);
    const total = completed.reduce((sum, each) => sum + each, 0);
    const shares = completed.map((count, i) => Math.round((100 * count * places) / (total * (agents[i] ?? 1))));
    return { bench: 'balance', agents: agents.length, ...figures, leastPercent: Math.min(...shares), mostPercent: Math.max(...shares) };
  });
}

/** Runs a load for a second to warm up, and then measures it. */
async function measure(
  load: Omit<TaskLoadOptions, 'valueBytes' | 'interrupt'>,
  { nodes, seconds, valueBytes, interrupt }: ClusterBench,
): Promise<TaskLoadResult & { readonly figures: ClusterFigures }> {
  const tasks = new TaskLoad({ ...load, valueBytes, interrupt });
  try {
    announce(`tasks: ${load.outstanding} in flight`);
    await tasks.register();
    await tasks.run(1000);
    const result = await tasks.run(seconds * 1000);
    if (interrupt.aborted) throw interrupted();
    const { whole } = result.latencies;
    const opsPerSecond = Math.round(whole.count / result.seconds);
    const { outstanding } = load;
    const { failed } = result;
    return { ...result, figures: { nodes, outstanding, valueBytes, opsPerSecond, ...whole.figures, failed, durability: 'sync' } };
  } finally {
    tasks.close();
  }
}

export interface TaskLoadOptions extends Pick<ClusterBench, 'valueBytes' | 'interrupt'> {
  readonly endpoints: readonly string[];
  /** Concurrency of each agent. */
  readonly agents: readonly number[];
  /** Number of tasks in flight. */
  readonly outstanding: number;
  /** Duration of a task. */
  readonly workMs: number;
}

/**
 * Steps of a task. Each lasts from its call to its acknowledgement; `claim` lasts from the acknowledged submission
 * until an agent has the task.
 */
export type Phase = 'submit' | 'claim' | 'start' | 'complete';

interface Way {
  readonly beganMs: number;
  submittedMs: number | undefined;
  readonly done: () => void;
}

interface Worker {
  readonly id: string;
  readonly client: QuorateClient;
  readonly concurrency: number;
  generation: number;
}

/**
 * Closed loop with `outstanding` tasks in flight and agents that claim up to their concurrency. Only one run at a time.
 */
export class TaskLoad {
  readonly #options: TaskLoadOptions;
  readonly #clients: readonly QuorateClient[];
  readonly #workers: readonly Worker[];
  readonly #ways = new Map<string, Way>();
  #isOver = true;
  #latencies = emptyLatencies();
  #completed: number[] = [];
  #failed = 0;

  constructor(options: TaskLoadOptions) {
    this.#options = options;
    const { endpoints, agents } = options;
    // Each client starts at a different node and can switch to the others.
    this.#clients = endpoints.map((_, i) => createClient({ endpoints: [...endpoints.slice(i), ...endpoints.slice(0, i)] }));
    this.#workers = agents.map((concurrency, i) => ({
      id: `bench-${i}`,
      client: this.#clientOf(i),
      concurrency,
      generation: 0,
    }));
  }

  async register(): Promise<void> {
    for (const worker of this.#workers) {
      const { id, client, concurrency } = worker;
      ({ generation: worker.generation } = await client.agents.register({ id, capabilities: ['bench'], concurrency, ttlMs: 300_000 }));
    }
  }

  /** Runs for the given time, and resolves when every task is completed. */
  async run(durationMs: number): Promise<TaskLoadResult> {
    this.#isOver = false;
    this.#latencies = emptyLatencies();
    this.#completed = this.#workers.map(() => 0);
    this.#failed = 0;
    const startedMs = performance.now();
    const working = this.#workers.map((worker, i) => this.#work(worker, i));
    const isOver = (): boolean => this.#options.interrupt.aborted || performance.now() - startedMs >= durationMs;
    const submitting = Array.from({ length: this.#options.outstanding }, async (_, lane) => {
      while (!isOver()) await this.#submit(lane);
    });
    await Promise.all(submitting);
    const seconds = (performance.now() - startedMs) / 1000;
    this.#isOver = true;
    await Promise.all(working);
    return { seconds, latencies: this.#latencies, completed: this.#completed, failed: this.#failed };
  }

  close(): void {
    for (const client of this.#clients) client.close();
  }

  #clientOf(i: number): QuorateClient {
    const client = this.#clients[i % this.#clients.length];
    if (client === undefined) throw new RangeError('a cluster has at least one node');
    return client;
  }

  /** Runs one task from its submission to its completion. */
  async #submit(lane: number): Promise<void> {
    const id = randomUUID();
    const payload = 'p'.repeat(this.#options.valueBytes);
    let done = (): void => {};
    const ended = new Promise<void>((resolve) => {
      done = resolve;
    });
    const way: Way = { beganMs: performance.now(), submittedMs: undefined, done };
    this.#ways.set(id, way);
    try {
      await this.#clientOf(lane).tasks.submit({ id, type: 'bench', payload, requires: ['bench'] });
      way.submittedMs = performance.now();
      this.#latencies.submit.record(way.submittedMs - way.beganMs);
      await ended;
      this.#latencies.whole.record(performance.now() - way.beganMs);
    } catch {
      this.#failed++;
    }
    this.#ways.delete(id);
  }

  async #work({ id, client, concurrency, generation }: Worker, i: number): Promise<void> {
    const running = new Set<Promise<void>>();
    while (!this.#isOver) {
      if (running.size === concurrency) {
        await Promise.race(running);
        continue;
      }
      const tasks = await client.agents
        .claim(id, generation, { max: Math.min(concurrency - running.size, 256), waitMs: 500 })
        .catch(async () => {
          await pause(100);
          return [];
        });
      const nowMs = performance.now();
      for (const { taskId, fence } of tasks) {
        const way = this.#ways.get(taskId);
        // An agent may get the task before its submitter gets the acknowledgement.
        this.#latencies.claim.record(nowMs - (way?.submittedMs ?? nowMs));
        const handled = this.#handle(client, i, taskId, fence).finally(() => {
          running.delete(handled);
          way?.done();
        });
        running.add(handled);
      }
    }
    await Promise.all(running);
  }

  async #handle(client: QuorateClient, i: number, taskId: string, fence: number): Promise<void> {
    try {
      const beganMs = performance.now();
      await client.tasks.heartbeat(taskId, fence, undefined);
      this.#latencies.start.record(performance.now() - beganMs);
      if (this.#options.workMs > 0) await pause(this.#options.workMs);
      const workedMs = performance.now();
      await client.tasks.complete(taskId, fence, null);
      this.#latencies.complete.record(performance.now() - workedMs);
      this.#completed[i] = (this.#completed[i] ?? 0) + 1;
    } catch {
      this.#failed++;
    }
  }
}

export interface TaskLoadResult {
  readonly seconds: number;
  readonly latencies: Readonly<Record<Phase | 'whole', Latencies>>;
  /** Number of completed tasks of each agent. */
  readonly completed: readonly number[];
  readonly failed: number;
}

const emptyLatencies = (): TaskLoadResult['latencies'] => ({
  submit: new Latencies(),
  claim: new Latencies(),
  start: new Latencies(),
  complete: new Latencies(),
  whole: new Latencies(),
});
