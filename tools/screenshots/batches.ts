import { once } from 'node:events';
import { createWorker, FatalTaskError, type QuorateClient } from '../../src/client/index.ts';
import { until } from '../../test/support/polling.ts';

const customers = 480;
const pages = 120;
const translatedPages = 53;
const slots = 24;

const numbersUpTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i + 1);

/**
 * Fills the overview with an ended batch that has two kinds of errors, a running batch, and a task that waits for an
 * approval. The costs are made up. Returns a function that stops the worker.
 */
export async function startBatches(client: QuorateClient): Promise<() => Promise<void>> {
  const worker = createWorker({ client, agent: { id: 'server', concurrency: slots } });
  worker.onTask('look', (task) => {
    const customer = Number(task.payload);
    task.usage({ usd: 0.045 });
    if (customer % 32 === 0) throw new FatalTaskError(`HTTP 404 from https://example.org/customers/${customer}`);
    if (customer % 119 === 0) throw new FatalTaskError(`customer ${customer} has no address`);
    return Promise.resolve('active');
  });
  worker.onTask('translate', async (task, { signal }) => {
    if (Number(task.payload) > translatedPages) await once(signal, 'abort');
    task.usage({ usd: 0.16 });
    return 'translated';
  });
  await worker.start();

  await client.batches.submit('spring', { type: 'look' }, numbersUpTo(customers));
  await client.batches.wait('spring');
  await client.batches.submit('manual-de', { type: 'translate' }, numbersUpTo(pages));
  await client.tasks.submit({ type: 'deploy', title: 'Deploy the shop', payload: { version: '2.4.1' }, approval: 'person' });
  await until('the first pages to be translated', async () => {
    const { counts } = await client.batches.get('manual-de');
    return counts.succeeded === translatedPages || undefined;
  });
  return () => worker.drain({ deadlineMs: 0 });
}
