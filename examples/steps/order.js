// An order that is charged once, however often its worker dies. Start `quorate dev up`, and then:
//
//   node order.js
//   quorate task submit order --id order-1 --payload '{"cents": 500}'
//   quorate task signal order-1 packed '{"code": "X1"}'
//   quorate task steps order-1
import { mkdir, writeFile } from 'node:fs/promises';
import { createClient, createWorker, defineTask } from 'quorate';
import * as z from 'zod';

/** Stands for a bank, which makes one charge for each idempotency key. Each is a file in the folder `charges`. */
async function charge(cents, key) {
  const id = encodeURIComponent(key);
  await mkdir('charges', { recursive: true });
  await writeFile(`charges/${id}`, String(cents));
  process.stdout.write(`charged ${cents} cents\n`);
  return { id };
}

const order = defineTask({ type: 'order', payload: z.object({ cents: z.int().positive() }), result: z.string() });

const client = createClient();
const worker = createWorker({ client, agent: { id: 'shop', capabilities: [] } });

worker.onTask(order, async ({ payload }, ctx) => {
  const paid = await ctx.step('charge', ({ key }) => charge(payload.cents, key));
  await ctx.sleep('cool-off', '1s');
  const signal = await ctx.waitFor('parcel', ['packed', 'lost'], { timeout: '3d' });
  if (signal?.name !== 'packed') await ctx.ask('help', `Where is the parcel of ${paid.id}?`);
  await ctx.spawn('mails', [
    { type: 'mail', payload: 'receipt' },
    { type: 'mail', payload: 'survey' },
  ]);
  await ctx.join('sent', 'mails');
  return paid.id;
});
worker.onTask('mail', async ({ payload }) => `sent the ${String(payload)}`);

await worker.start();
