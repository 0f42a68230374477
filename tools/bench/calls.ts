import { withOwnCluster } from '../../daemon/bench/measuring.ts';
import type { Context } from '../../daemon/cli/context.ts';
import { median } from '../../daemon/cli/median.ts';
import { createClient, createWorker, defineTask, type QuorateClient, type TaskContext } from '../../src/client/index.ts';

export interface CallsFlags {
  readonly rounds: number;
  readonly concurrency: number;
}

/** Medians of the time from a parent's submission to its result, and of its runs. */
type Figure = { readonly ms: number; readonly runs: number };

export interface CallsFigures {
  readonly bench: 'calls';
  readonly join200: Figure;
  readonly calls200: Figure;
  readonly calls1000: Figure;
}

const numbersTo = (count: number): number[] => Array.from({ length: count }, (_, number) => number);

const calling = (count: number) => (context: TaskContext) =>
  Promise.all(numbersTo(count).map((number) => context.call(`child ${number}`, 'echo', number)));

const parents = {
  async join200(context: TaskContext): Promise<unknown[]> {
    const children = numbersTo(200).map((payload) => ({ type: 'echo', payload }));
    await context.spawn('children', children);
    return (await context.join('ends', 'children')).map(({ result }) => result);
  },
  calls200: calling(200),
  calls1000: calling(1000),
};

type Shape = keyof typeof parents;
const shapes: readonly Shape[] = ['join200', 'calls200', 'calls1000'];
const warmUpRounds = 3;

/** Measures calls in one `Promise.all` beside one spawn and join, in alternation. */
export function benchCalls({ rounds, concurrency }: CallsFlags, { executable }: Context): Promise<CallsFigures> {
  return withOwnCluster(executable, 3, async (endpoints) => {
    await using client = createClient({ endpoints, timeoutMs: 60_000 });
    // With a worker of its own, the parent is woken as often as it can be.
    const worker = createWorker({ client, agent: { id: 'parents', capabilities: [] } });
    const helper = createWorker({ client, agent: { id: 'children', capabilities: [], concurrency } });
    let runs = 0;
    helper.onTask('echo', ({ payload }) => payload);
    for (const shape of shapes)
      worker.onTask(shape, (_, context) => {
        runs++;
        return parents[shape](context);
      });
    await Promise.all([worker.start(), helper.start()]);
    const measured: (Figure & { readonly shape: Shape })[] = [];
    for (let round = -warmUpRounds; round < rounds; round++)
      for (const shape of shapes) {
        runs = 0;
        const ms = await timeOf(client, shape);
        if (round >= 0) measured.push({ shape, ms, runs });
      }
    await Promise.all([worker.drain(), helper.drain()]);
    const figureOf = (shape: Shape): Figure => {
      const own = measured.filter((each) => each.shape === shape);
      return { ms: Math.round(median(own.map((each) => each.ms))), runs: median(own.map((each) => each.runs)) };
    };
    return { bench: 'calls', join200: figureOf('join200'), calls200: figureOf('calls200'), calls1000: figureOf('calls1000') };
  });
}

async function timeOf(client: QuorateClient, shape: Shape): Promise<number> {
  const beganMs = performance.now();
  const results = await client.task(defineTask({ type: shape })).run(null);
  const ms = performance.now() - beganMs;
  if (!Array.isArray(results) || results.some((result, at) => result !== at)) throw new Error(`the parent ${shape} has a wrong result`);
  return ms;
}
