import { createRequire } from 'node:module';
import { join } from 'node:path';
import { createClient, createWorker } from '../../src/client/index.ts';

export type QueueAddress =
  | { readonly kind: 'quorate'; readonly endpoints: readonly string[] }
  | { readonly kind: 'bullmq'; readonly port: number; readonly directory: string };

/** One worker, with so many handlers. */
export interface JobWorker {
  readonly id: string;
  readonly slots: number;
  /** Called by each handler. */
  readonly onBegun?: (payload: unknown) => void;
}

/** A job queue as its users see it. Each has its own connections. */
export interface JobQueue {
  /** Resolves when all jobs are acknowledged. With `ids`, jobs also have a label and a requirement, if they can. */
  add(payloads: readonly object[], ids?: readonly string[]): Promise<unknown>;
  /** Starts a worker whose handler does nothing. `onDone` is called when a job's completion is acknowledged. */
  work(worker: JobWorker, onDone: (payload: unknown) => void): Promise<void>;
  close(): Promise<void>;
}

/** Jobs of other names stay out of the way. */
export function openQueue(address: QueueAddress, name: string): JobQueue {
  if (address.kind === 'quorate') return quorate(address.endpoints, name);
  return bullMq(address.port, address.directory, name);
}

const capability = 'bench';

function quorate(endpoints: readonly string[], type: string): JobQueue {
  const client = createClient({ endpoints });
  let stop = async (): Promise<void> => {};
  return {
    add: async (payloads, ids) => {
      const [first] = payloads;
      const described = (id: string, at: number) => ({
        id,
        type,
        payload: payloads[at],
        labels: { tenant: `t${at % 8}` },
        requires: [capability],
      });
      if (ids !== undefined) await client.tasks.submitAll(ids.map(described));
      else if (payloads.length === 1) await client.tasks.submit({ type, payload: first });
      else await client.tasks.submitAll(payloads.map((payload) => ({ type, payload })));
    },
    work: async ({ id: agent, slots, onBegun }, onDone) => {
      const payloads = new Map<number, unknown>();
      const { complete } = client.tasks;
      client.tasks.complete = async (id, fence, ...rest) => {
        const answer = await complete(id, fence, ...rest);
        onDone(payloads.get(fence));
        payloads.delete(fence);
        return answer;
      };
      const worker = createWorker({ client, agent: { id: agent, capabilities: [capability], concurrency: slots } });
      worker.onTask(type, async ({ payload }, { fence }) => {
        onBegun?.(payload);
        payloads.set(fence, payload);
      });
      stop = () => worker.drain();
      await worker.start();
    },
    close: async () => {
      await stop();
      client.close();
    },
  };
}

/** The part of the package `bullmq` that is used here. It isn't a dependency, so its types are unknown. */
interface BullMq {
  readonly Queue: new (
    name: string,
    options: object,
  ) => { addBulk(jobs: readonly object[]): Promise<unknown>; add(name: string, data: object): Promise<unknown>; close(): Promise<void> };
  readonly Worker: new (
    name: string,
    handle: (job: { readonly data: unknown }) => Promise<void>,
    options: object,
  ) => {
    on(event: 'completed', listener: (job: { readonly data: unknown }) => void): void;
    waitUntilReady(): Promise<unknown>;
    close(): Promise<void>;
  };
}

function bullMq(port: number, directory: string, name: string): JobQueue {
  const { Queue, Worker }: BullMq = createRequire(join(directory, 'package.json'))('bullmq');
  const connection = { host: '127.0.0.1', port, maxRetriesPerRequest: null };
  const queue = new Queue(name, { connection });
  let stop = async (): Promise<void> => {};
  return {
    add: async (payloads, ids) => {
      const [first] = payloads;
      if (ids !== undefined) await queue.addBulk(ids.map((jobId, at) => ({ name: 'job', data: payloads[at], opts: { jobId } })));
      else if (payloads.length === 1 && first !== undefined) await queue.add('job', first);
      else await queue.addBulk(payloads.map((data) => ({ name: 'job', data })));
    },
    work: async ({ slots, onBegun }, onDone) => {
      const worker = new Worker(name, async ({ data }) => onBegun?.(data), { connection, concurrency: slots });
      worker.on('completed', ({ data }) => onDone(data));
      stop = () => worker.close();
      await worker.waitUntilReady();
    },
    close: async () => {
      await stop();
      await queue.close();
    },
  };
}
