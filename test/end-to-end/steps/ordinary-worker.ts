// A worker process for steps.test.ts, whose handlers are written like ordinary code.
import * as z from 'zod';
import { createClient, createWorker, defineTask } from '../../../src/quorate.ts';

const client = createClient({ endpoints: process.argv.slice(2) });
const worker = createWorker({ client, agent: { id: 'ordinary', capabilities: [], concurrency: 8 } });

const lanes: Promise<unknown>[] = [];
let calls = 0;

/** Lets two jobs run at once, for all tasks together. */
function limit<Value>(job: () => Promise<Value>): Promise<Value> {
  const lane = calls++ % 2;
  return (lanes[lane] = (lanes[lane] ?? Promise.resolve()).then(job, job));
}

worker.onTask('limited', async ({ payload }, ctx) => {
  const ask = () => (Number(payload) % 10 === 0 && ctx.attempt === 1 ? Promise.reject(new Error('busy')) : payload);
  const [first, second] = ['first', 'second'].map(async (name) => await limit(() => ctx.step(name, ask)));
  return [await first, await second];
});

worker.onTask('repeat', ({ payload }) => Promise.resolve('x'.repeat(Number(payload))));
worker.onTask(defineTask({ type: 'gather', payload: z.array(z.int()) }), async ({ payload: sizes }, ctx) => {
  await ctx.spawn(
    'all',
    sizes.map((payload) => ({ type: 'repeat', payload })),
  );
  return (await ctx.join('ends', 'all')).map(({ result }) => String(result).length);
});

worker.onTask(defineTask({ type: 'refined', payload: z.null().refine(() => Promise.reject(new Error('no database'))) }), () =>
  Promise.resolve(),
);
worker.onTask('careless', () => Promise.resolve(void Promise.reject(new Error('not of a step'))));

await worker.start();
