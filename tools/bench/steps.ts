import { lanes, withOwnCluster } from '../../daemon/bench/measuring.ts';
import type { Context } from '../../daemon/cli/context.ts';
import { pause } from '../../daemon/cli/http.ts';
import { median } from '../../daemon/cli/median.ts';
import { createClient, createWorker, type QuorateClient, type TaskHandler } from '../../src/client/index.ts';
import { isTemporary } from '../../src/core/retry.ts';
import { useOf } from './footprint.ts';

export interface StepsFlags {
  readonly steps: number;
  readonly sleepers: number;
  readonly rounds: number;
}

export interface StepsFigures {
  readonly bench: 'steps';
  /** Growth of the log with each step of a lone task. */
  readonly commitsPerStep: number;
  readonly stepsPerSecond: number;
  /** Plain tasks that are submitted singly. */
  readonly tasksPerSecond: number;
  /** Share of a core that an idle node takes, on average: without the sleepers, and with them. */
  readonly idlePercent: readonly [number, number];
  readonly sleepersAfterRestart: number;
}

const handlers = 50;
const inFlight = 64;
const stepsPerTask = 10;
const value = 'v'.repeat(256);
/** The time for snapshots and the compiler to end before an idle node is measured. */
const settleMs = 15_000;
/** The time of that measurement. */
const idleMs = 15_000;

/** Measures steps beside plain tasks in alternation, and then the cost of sleeping tasks. */
export function benchSteps({ steps, sleepers, rounds }: StepsFlags, { executable, interrupt }: Context): Promise<StepsFigures> {
  return withOwnCluster(executable, 3, async (endpoints, { dev }) => {
    await using client = createClient({ endpoints, timeoutMs: 60_000 });
    await client.queues.set('default', { maxWaiting: 1_000_000 });
    const commitsPerStep = await commitsOfStep(client, interrupt);
    const rates: (readonly [number, number])[] = [];
    // The first round warms up.
    for (let round = 0; round <= rounds; round++)
      rates.push([
        await rateOf(client, steps, () => Promise.resolve(), interrupt),
        stepsPerTask * (await rateOf(client, steps / stepsPerTask, stepping(stepsPerTask), interrupt)),
      ]);
    const medianOf = (which: 0 | 1): number => Math.round(median(rates.slice(1).map((pair) => pair[which])));
    const without = await idlePercentOf(endpoints, interrupt);
    await rateOf(client, sleepers, (_, { sleep }) => sleep('nap', '1d'), interrupt);
    const idlePercent = [without, await idlePercentOf(endpoints, interrupt)] as const;
    for (const verb of ['kill', 'restart']) for (const node of ['1', '2', '3']) await dev(verb, node);
    const sleepersAfterRestart = await waitingOnceServed(client, interrupt);
    return {
      bench: 'steps',
      commitsPerStep,
      stepsPerSecond: medianOf(1),
      tasksPerSecond: medianOf(0),
      idlePercent,
      sleepersAfterRestart,
    };
  });
}

const stepping =
  (count: number): TaskHandler =>
  async (_, { step }) => {
    for (let k = 0; k < count; k++) await step(`step-${k}`, () => value);
  };

/** Tasks a second that a worker ends or puts to sleep. */
async function rateOf(client: QuorateClient, count: number, handler: TaskHandler, interrupt: AbortSignal): Promise<number> {
  const worker = createWorker({ client, agent: { id: 'bench', capabilities: [], concurrency: handlers } });
  const tally = { submitted: 0, begun: 0 };
  worker.onTask('bench', (task, context) => {
    tally.begun++;
    return handler(task, context);
  });
  await worker.start();
  const beganMs = performance.now();
  const submit = async (): Promise<boolean> =>
    tally.submitted++ < count && (await client.tasks.submit({ type: 'bench', payload: value })).created;
  const { failed } = await lanes(inFlight, submit, interrupt);
  while (tally.begun < count - failed && !interrupt.aborted) await pause(5, interrupt);
  await worker.drain();
  return (1000 * tally.begun) / (performance.now() - beganMs);
}

async function commitsOfStep(client: QuorateClient, interrupt: AbortSignal): Promise<number> {
  const growthWith = async (steps: number): Promise<number> => {
    const before = await client.kv.put('mark', '');
    await rateOf(client, 1, stepping(steps), interrupt);
    return (await client.kv.put('mark', '')).version - before.version;
  };
  const few = await growthWith(100);
  return ((await growthWith(200)) - few) / 100;
}

async function idlePercentOf(endpoints: readonly string[], interrupt: AbortSignal): Promise<number> {
  const cpuMs = async (): Promise<number> => (await Promise.all(endpoints.map(useOf))).reduce((sum, use) => sum + use.cpuMs, 0);
  await pause(settleMs, interrupt);
  const beforeMs = await cpuMs();
  await pause(idleMs, interrupt);
  return Math.round((1000 * ((await cpuMs()) - beforeMs)) / (idleMs * endpoints.length)) / 10;
}

async function waitingOnceServed(client: QuorateClient, signal: AbortSignal): Promise<number> {
  for (;;) {
    try {
      return (await client.queues.get('default', { signal })).waiting;
    } catch (error) {
      if (!isTemporary(error, 'outage')) throw error;
    }
    await pause(200, signal);
  }
}
