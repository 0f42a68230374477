// Run it with: npx vitest run examples/testing/vitest.test.js
import { simulate } from 'quorate/testing';
import { expect, test } from 'vitest';

test('an order is charged once, whatever the cluster does', { timeout: 120_000 }, () =>
  simulate({ nodes: 3, seeds: 50, faults: 'random' }, async ({ client, worker, run }) => {
    // Like a payment provider, it ignores a repeat with the same key.
    const charges = new Map();
    const charge = (key, cents) => charges.has(key) || charges.set(key, cents);
    worker({ concurrency: 2 }).onTask('charge', async ({ id, payload }) => void charge(id, payload.cents));

    await client.tasks.submit({ id: 'order-1', type: 'charge', payload: { cents: 1200 } });
    await run('30 s');

    expect([...charges]).toEqual([['order-1', 1200]]);
  }),
);
