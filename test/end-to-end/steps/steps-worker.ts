// A worker process for steps.test.ts. Arguments: its id, the file in which it notes each run and save, and endpoints.
import { appendFileSync } from 'node:fs';
import { createClient, createWorker } from '../../../src/client/index.ts';

const [agent = '', file = '', ...endpoints] = process.argv.slice(2);
const worker = createWorker({ client: createClient({ endpoints }), agent: { id: agent, capabilities: [], concurrency: 25 }, onError() {} });

worker.onTask('double', ({ payload }) => Promise.resolve(2 * Number(payload)));
worker.onTask('sum', async ({ id, payload }, ctx) => {
  let sum = 0;
  for (let k = 1; k <= 10; k++) {
    sum += await ctx.step(`add-${k}`, () => (appendFileSync(file, `run ${id}/${k} ${ctx.fence}\n`), k));
    appendFileSync(file, `saved ${id}/${k} ${ctx.fence}\n`);
    if (k === 3) await ctx.sleep('nap', 300);
    if (k === 5) sum += Number((await ctx.waitFor('go'))?.value);
    if (k === 7) await ctx.spawn('kids', [{ type: 'double', payload, maxAttempts: 50 }]);
    if (k === 9) sum += Number((await ctx.join('all', 'kids'))[0]?.result);
  }
  return sum;
});
await worker.start();
