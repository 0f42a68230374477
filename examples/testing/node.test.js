// Run it with: node --test examples/testing/node.test.js
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { createWorker } from 'quorate';
import { simulate } from 'quorate/testing';

// The code under test, as it runs in production. `sent` stands for a database.
async function startMailer(client, sent) {
  const worker = createWorker({ client, agent: { id: 'mailer', capabilities: [] } });
  worker.onTask('welcome', async ({ payload }, { signal }) => {
    await setTimeout(500, undefined, { signal });
    sent.add(payload.to);
  });
  await worker.start();
}

await test('no mail is lost if the leader and the mailer fail', () =>
  simulate({ seeds: 5, faults: ['at 0.2s for 3s crash leader', 'during welcome call 2 for 1s kill worker'] }, async (simulation) => {
    const { client, program, until } = simulation;
    const sent = new Set();
    program('mailer', (own) => startMailer(own, sent));

    await client.tasks.submitAll(['ada', 'bob', 'eve'].map((to) => ({ type: 'welcome', payload: { to } })));
    await until(() => sent.size === 3, '30 s');

    assert.deepEqual(sent, new Set(['ada', 'bob', 'eve']));
  }));
