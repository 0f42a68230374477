import { setTimeout as sleep } from 'node:timers/promises';
import type { createClient, createWorker, QuorateClient, TaskContext, WorkerTask } from '../../src/client/index.ts';

/** The client library of the build that is measured. */
export interface FleetLibrary {
  readonly createClient: typeof createClient;
  readonly createWorker: typeof createWorker;
}

export interface FleetShape {
  readonly agents: number;
  readonly taskSeconds: number;
  readonly patienceSeconds: number;
}

const startedTogether = 50;
const line = `${'.'.repeat(100)}\n`;

/** Workers with one slot and one connection each. A task prints a line each second, and reports its usage. */
export class FleetWorkers {
  readonly tally = { running: 0, ended: 0, aborted: 0, errors: 0 };
  readonly #shape: FleetShape;
  readonly #clients: QuorateClient[] = [];

  constructor(shape: FleetShape) {
    this.#shape = shape;
  }

  async start(library: FleetLibrary, endpoints: readonly string[], signal: AbortSignal): Promise<void> {
    const { agents, patienceSeconds } = this.#shape;
    const startOne = (): Promise<void> => {
      const client = library.createClient({ endpoints });
      const agent = { id: `fleet-${this.#clients.push(client)}`, capabilities: [] };
      const worker = library.createWorker({ client, agent, patienceMs: 1000 * patienceSeconds, onError: () => this.tally.errors++ });
      return worker.onTask('fleet', (task, context) => this.#handle(task, context)).start();
    };
    while (this.#clients.length < agents && !signal.aborted)
      await Promise.all(Array.from({ length: Math.min(startedTogether, agents - this.#clients.length) }, startOne));
  }

  stop(): void {
    for (const client of this.#clients) client.close();
  }

  /** Takes from half to one and a half times the mean, so that the tasks don't end together. */
  async #handle(task: WorkerTask, context: TaskContext): Promise<void> {
    const { signal } = context;
    this.tally.running++;
    signal.addEventListener('abort', () => this.tally.aborted++);
    for (let left = this.#shape.taskSeconds * (0.5 + Math.random()); left > 0 && !signal.aborted; left--) {
      await sleep(900 + 200 * Math.random());
      context.output(line);
    }
    task.usage({ tokens: 1000 });
    this.tally.running--;
    if (!signal.aborted) this.tally.ended++;
  }
}
