import { pause } from '../../../daemon/cli/http.ts';
import { parseEvents } from '../../../src/client/link/http-body.ts';
import { type HttpAnswer, secureFetch } from '../../../src/client/link/secure-fetch.ts';
import { assert, defined } from '../../../src/core/assert.ts';
import { cronOf, type Door, type DoorSetting, inTurn, type Job, outputsIn, prefixOf, tasksOf } from './features.ts';

/** The fields that the benchmark reads in answers of any kind. */
export interface Answer extends Readonly<Record<string, unknown>> {
  readonly id: string;
  readonly cursor?: string;
  readonly items: readonly Answer[];
  readonly changes: readonly Answer[];
  readonly work: Answer;
  readonly steps?: readonly Answer[];
}

/** Plain requests over connections that stay open. @throws Error unless the status is 2xx. */
export function requesterAt(url: string): (method: string, path: string, body?: unknown) => Promise<HttpAnswer> {
  const fetch = secureFetch();
  const { signal } = new AbortController();
  return async (method, path, body) => {
    const answer = await fetch(url + path, { method, headers: {}, signal, ...(body !== undefined && { body: JSON.stringify(body) }) });
    if (!answer.ok) throw new Error(`${method} ${path}: ${await answer.text()}`);
    return answer;
  };
}

/** The values of one field in all pages of a list. */
export async function listed(field: string, pageAfter: (cursor: string | undefined) => Promise<Answer>): Promise<unknown[]> {
  const values: unknown[] = [];
  let cursor: string | undefined;
  do {
    const page = await pageAfter(cursor);
    values.push(...page.items.map((item) => item[field]));
    ({ cursor } = page);
  } while (cursor !== undefined);
  return values;
}

type Ask = (method: string, path: string, body?: unknown) => Promise<Answer>;

/** The features of an agent that claims tasks. */
async function workRuns(door: string, ask: Ask): Promise<Door['runs']> {
  const { generation } = await ask('PUT', `agents/${door}`, { capabilities: ['quorate.steps'], ttlMs: 300_000 });
  const claim = async ({ type }: Job): Promise<Answer> =>
    defined((await ask('POST', `agents/${door}/claims`, { generation, types: [type], waitMs: 30_000 })).items[0], 'a task arrives');
  const report = ({ taskId, fence }: Answer, verb: string, body: object) =>
    ask('POST', `tasks/${String(taskId)}/${verb}`, { fence, ...body });
  /** Claims the task again after each wait, and at last completes it with the outcomes of all waits. */
  const waiting =
    (wait: (task: Answer, name: string, text: string) => Promise<unknown>, lineOf: (value: Answer) => unknown) => async (job: Job) => {
      await inTurn(job, async (name, text) => await wait(await claim(job), name, text));
      const task = await claim(job);
      const { items } = await ask('GET', `tasks/${job.name}/steps`);
      await report(task, 'complete', { result: items.map(({ value }) => lineOf(Object(value))).join('\n') });
    };
  return {
    tasks: (job) => inTurn(job, () => claim(job).then((task) => report(task, 'complete', { result: task['payload'] }))),
    async steps(job) {
      const task = await claim(job);
      await inTurn(job, (name, value) => report(task, 'steps', { name, value }));
      const { items } = await ask('GET', `tasks/${job.name}/steps`);
      await report(task, 'complete', { result: items.map(({ value }) => value).join('\n') });
    },
    calls: waiting(
      async (task, name, payload) => {
        await report(task, 'waits', { waits: [{ name, call: { type: 'echo', payload } }] });
        await report(task, 'suspend', { steps: Number(name.split('-').at(-1)) });
      },
      ({ result }) => result,
    ),
    signals: waiting((task, name) => report(task, 'wait', { name, signals: ['next'] }), JSON.stringify),
  };
}

export async function httpDoor({ door, url }: DoorSetting): Promise<Door> {
  const request = requesterAt(`${url}/v1/`);
  const ask: Ask = async (method, path, body) => JSON.parse(await (await request(method, path, body)).text());
  const list = (field: string, path: string, query = '') =>
    listed(field, (cursor) =>
      ask('GET', `${path}?limit=1000${query}${cursor === undefined ? '' : `&cursor=${encodeURIComponent(cursor)}`}`),
    );
  return {
    runs: {
      ...(await workRuns(door, ask)),
      keys: (job) =>
        inTurn(job, (id, value) => ask('PUT', `kv/${id}`, { value }).then(async () => (await ask('GET', `kv/${id}`))['value'])),
      'key-lists': (job) => list('value', 'kv', `&prefix=${prefixOf(job)}`),
      transactions: (job) =>
        inTurn(job, (key, value) =>
          ask('POST', 'txn', {
            changes: [
              { key, value, ifVersion: 0 },
              { key: `${key}-copy`, value },
            ],
          }),
        ),
      async watches(job) {
        const values: unknown[] = [];
        for (let after = ''; values.length < job.texts.length;) {
          const { changes, cursor = '' } = await ask('GET', `watch?prefix=${prefixOf(job)}&wait=30s${after}`);
          values.push(...changes.map(({ value }) => value));
          after = `&cursor=${encodeURIComponent(cursor)}`;
        }
        return values;
      },
      locks: (job) =>
        inTurn(job, async (_, value) => {
          const ticket = `locks/${job.name}/tickets/${crypto.randomUUID()}`;
          const { fence } = await ask('PUT', ticket, { value });
          await ask('DELETE', ticket);
          return Number(fence) > 0;
        }),
      submissions: (job) => ask('POST', 'tasks', tasksOf(job)),
      'task-lists': (job) => list('id', 'tasks', `&correlation=${job.name}`),
      async batches({ name, texts }) {
        const { created } = await ask('POST', `batches/${name}/rows`, { task: { type: 'echo' }, total: texts.length, payloads: texts });
        assert(created === texts.length, 'one request takes all rows');
        while ((await ask('GET', `batches/${name}`))['state'] !== 'ended') await pause(5);
        return await list('result', `batches/${name}/rows`);
      },
      async followers({ name }) {
        const { body } = await request('GET', `tasks/${name}/follow`);
        return outputsIn(await Array.fromAsync(parseEvents(defined(body ?? undefined, 'a body')), ({ data }) => Object(data)));
      },
      votes: (job) => inTurn(job, async (subject, payload) => (await ask('POST', 'votes', { subject, payload, wait: 30_000 }))['outcome']),
      agents: async (job) => (await inTurn(job, (id) => list('id', 'agents', `&all=${id}`))).flat(),
      messages: (job) => inTurn(job, (_, text) => ask('POST', `agents/${job.name}/messages`, { text })),
      history: (job) => list('id', 'history', `&prefix=${prefixOf(job)}`),
      schedules: (job) =>
        inTurn(job, (id, payload) => ask('PUT', `schedules/${id}`, { cron: cronOf(id), task: { type: 'echo', payload } })),
    },
    [Symbol.asyncDispose]: async () => void (await ask('DELETE', `agents/${door}`)),
  };
}
