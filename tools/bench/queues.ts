import { withOwnCluster } from '../../daemon/bench/measuring.ts';
import type { Context } from '../../daemon/cli/context.ts';
import { median } from '../../daemon/cli/median.ts';
import { createClient, createWorker, defineTask, type QuorateClient } from '../../src/client/index.ts';
import { useOf } from './footprint.ts';
import type { Ratio } from './metrics.ts';

export interface QueuesFlags {
  readonly count: number;
  readonly tasks: number;
  readonly rounds: number;
}

/** Each adds one queue or batch whose task can't start. */
const backlogs: Readonly<Record<string, (client: QuorateClient, name: string) => Promise<unknown>>> = {
  async 'paused queues'(client, queue) {
    await client.queues.set(queue, { paused: true });
    await client.tasks.submit({ type: 'lone', queue });
  },
  'waiting batches': (client, id) => client.batches.submit(id, { type: 'unserved' }, [1, 2]),
  async 'active queues'(client, queue) {
    await client.queues.set(queue);
    await client.tasks.submit({ type: 'unserved', queue });
  },
};

interface Cost {
  readonly processorMs: number;
  readonly latencyMs: number;
}

const warmUpRounds = 4;
const filledAtOnce = 100;

/** Measures tasks, one at a time, at a node with each kind of backlog, and in alternation at a node without one. */
export async function benchQueues({ count, tasks, rounds }: QueuesFlags, { executable }: Context): Promise<readonly Ratio[]> {
  const ratios: Ratio[] = [];
  // Both nodes are new for each kind, because a node gets faster for a long time.
  for (const [kind, add] of Object.entries(backlogs))
    await withServedNode(executable, (empty) =>
      withServedNode(executable, async (full) => {
        for (let from = 0; from < count; from += filledAtOnce)
          await Promise.all(Array.from({ length: Math.min(filledAtOnce, count - from) }, (_, at) => add(full.client, `q${from + at}`)));
        const pairs: { readonly own: Cost; readonly beside: Cost }[] = [];
        for (let round = 0; round < warmUpRounds + rounds; round++)
          pairs.push({ own: await costAt(full, tasks), beside: await costAt(empty, tasks) });
        const measured = pairs.slice(warmUpRounds);
        const ratioOf = (name: string, field: keyof Cost): Ratio => ({
          what: `${name} beside ${count} ${kind}`,
          ms: median(measured.map(({ own }) => own[field])),
          besideMs: median(measured.map(({ beside }) => beside[field])),
          target: 1.3,
        });
        ratios.push(ratioOf("a lone task's latency", 'latencyMs'), ratioOf("the node's processor time for it", 'processorMs'));
      }),
    );
  return ratios;
}

interface ServedNode {
  readonly client: QuorateClient;
  readonly url: string;
}

const withServedNode = (executable: string, use: (node: ServedNode) => Promise<void>): Promise<void> =>
  withOwnCluster(executable, 1, async ([url = '']) => {
    await using client = createClient({ endpoints: [url], timeoutMs: 60_000 });
    const worker = createWorker({ client, agent: { id: 'worker', capabilities: [] } });
    worker.onTask('lone', ({ payload }) => payload);
    await worker.start();
    await use({ client, url });
    await worker.drain();
  });

async function costAt({ client, url }: ServedNode, tasks: number): Promise<Cost> {
  const lone = client.task(defineTask({ type: 'lone' }));
  const before = await useOf(url);
  const beganMs = performance.now();
  for (let done = 0; done < tasks; done++) if ((await lone.run(done)) !== done) throw new Error('a task has a wrong result');
  const latencyMs = (performance.now() - beganMs) / tasks;
  return { latencyMs, processorMs: ((await useOf(url)).cpuMs - before.cpuMs) / tasks };
}
