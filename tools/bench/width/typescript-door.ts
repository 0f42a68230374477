import { createClient, createWorker } from '../../../src/client/index.ts';
import { byWorker, cronOf, type Door, type DoorSetting, firstOf, inTurn, linesOf, outputsIn, prefixOf, tasksOf } from './features.ts';

export async function typescriptDoor({ door, url, genesis }: DoorSetting): Promise<Door> {
  const client = createClient({ endpoints: [url] });
  const { kv, tasks, batches } = client;
  const worker = createWorker({ client, agent: { id: door, capabilities: [] } });
  const eachLine = async (payload: unknown, run: (name: string, line: string) => Promise<unknown>): Promise<string> =>
    (await inTurn({ name: 'step', type: '', texts: linesOf(payload) }, run)).join('\n');
  worker.onTask(`${door}-tasks`, ({ payload }) => Promise.resolve(payload));
  worker.onTask(`${door}-steps`, ({ payload }, { step }) => eachLine(payload, (name, line) => step(name, () => line)));
  worker.onTask(`${door}-calls`, ({ payload }, { call }) => eachLine(payload, (name, line) => call(name, 'echo', line)));
  worker.onTask(`${door}-signals`, ({ payload }, { waitFor }) =>
    eachLine(payload, async (name) => JSON.stringify(await waitFor(name, 'next'))),
  );
  await worker.start();
  return {
    runs: {
      ...byWorker,
      keys: (job) => inTurn(job, (id, text) => kv.put(id, text).then(async () => (await kv.get(id))?.value)),
      'key-lists': (job) => Array.fromAsync(kv.list(prefixOf(job)), ({ value }) => value),
      transactions: (job) =>
        inTurn(job, (key, value) =>
          kv.txn([
            { key, value, ifVersion: 0 },
            { key: `${key}-copy`, value },
          ]),
        ),
      watches: async (job) =>
        (await firstOf(job.texts.length, kv.watch(prefixOf(job), { prefix: true }))).map((update) => update.deleted ?? update.value),
      locks: (job) => inTurn(job, (_, value) => client.lock(job.name, { value }, ({ fence }) => fence > 0)),
      submissions: (job) => tasks.submitAll(tasksOf(job)),
      'task-lists': (job) => Array.fromAsync(tasks.list({ correlation: job.name }), ({ id }) => id),
      async batches({ name, texts }) {
        await batches.submit(name, { type: 'echo' }, texts);
        await batches.wait(name);
        return await Array.fromAsync(batches.results(name), ({ result }) => result);
      },
      followers: async ({ name }) => outputsIn(await Array.fromAsync(tasks.follow(name))),
      votes: (job) => inTurn(job, async (subject, payload) => (await client.votes.decide({ subject, payload }, { genesis })).outcome),
      agents: async (job) => (await inTurn(job, (id) => Array.fromAsync(client.agents.list({ all: [id] }), (agent) => agent.id))).flat(),
      messages: (job) => inTurn(job, (_, text) => client.messages.send({ to: { agent: job.name }, text })),
      history: (job) => Array.fromAsync(client.history.list({ prefix: prefixOf(job) }), ({ id }) => id),
      schedules: (job) => inTurn(job, (id, payload) => client.schedules.set(id, { cron: cronOf(id), task: { type: 'echo', payload } })),
    },
    async [Symbol.asyncDispose]() {
      await worker.drain();
      client.close();
    },
  };
}
