import type { TaskSubmission } from '../../src/client/index.ts';
import { served } from '../support/polling.ts';
import type { Build } from '../support/build.ts';

const hourMs = 3_600_000;

/** The answer to a request. Rejects if it is an error. */
export async function call(url: string, method: string, path: string, body?: object): Promise<Record<string, unknown>> {
  const answer = await served(`${url}/v1/${path}`, { method, ...(body && { body: JSON.stringify(body) }) });
  if (typeof answer['status'] === 'number') throw new Error(`${method} ${path}: ${JSON.stringify(answer)}`);
  return answer;
}

/** A request that stores something, and the path that reads it, if that is another one. */
export type Storing = readonly [method: string, path: string, body: object, read?: string];

export const storingTask = (id: string, fields: object): Storing => [
  'POST',
  'tasks',
  { id, type: id, requires: ['kept'], leaseMs: hourMs, ...fields },
  `tasks/${id}`,
];

export const libraryTask = { id: 'library', type: 't', requires: ['nobody'], payload: { b: 1, a: 2 } } satisfies TaskSubmission;

/** The tasks that an agent takes, each with its report. */
const reports = [
  ['succeeded', 'complete', { result: { ok: ['ü', 1.5, null] } }],
  ['dead', 'fail', { error: 'broken', retryable: false }],
  ['running', 'heartbeat', {}],
] as const;

const ofEveryRelease: readonly Storing[] = [
  ...Object.entries({ plain: 'v', empty: '', 'ü/日本 %?#': '\0\n"🔑', large: '0123456789'.repeat(20_000) }).map(
    ([key, value]): Storing => ['PUT', `kv/kept/${encodeURIComponent(key)}`, { value }],
  ),
  ['PUT', 'agents/holder', { capabilities: ['kept'], concurrency: 3, ttlMs: 300_000, swarms: ['s'], labels: { rack: '7' } }],
  storingTask('pending', { priority: 7, maxAttempts: 9, deadlineMs: 24 * hourMs, swarm: 's' }),
  storingTask('delayed', { delayMs: hourMs }),
  ...reports.map(([id]) => storingTask(id, { payload: { id } })),
];

/** Stores keys, an agent and tasks in each state. Returns the paths that read them. */
export async function store(build: Build, url: string, more: readonly Storing[]): Promise<readonly string[]> {
  const all = [...ofEveryRelease, ...more];
  for (const [method, path, body] of all) await call(url, method, path, body);
  const { generation } = await call(url, 'GET', 'agents/holder');
  for (const [id, verb, report] of reports) {
    const { items } = await call(url, 'POST', 'agents/holder/claims', { generation, types: [id], waitMs: 30_000 });
    for (const { fence } of items as { fence: number }[]) await call(url, 'POST', `tasks/${id}/${verb}`, { fence, ...report });
  }
  await using client = (await build.library()).createClient({ endpoints: [url] });
  await client.tasks.submit(libraryTask);
  return [...all.map(([, path, , read = path]) => read), `tasks/${libraryTask.id}`];
}

export const readAll = async (url: string, paths: readonly string[]): Promise<Record<string, Record<string, unknown>>> =>
  Object.fromEntries(await Promise.all(paths.map(async (path) => [path, await call(url, 'GET', path)] as const)));
