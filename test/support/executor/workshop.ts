import { expect } from 'chai';
import * as z from 'zod';
import { createClient, type QuorateClient, type TaskSubmission } from '../../../src/client/index.ts';
import { WorkerProcess } from '../coding-tools/worker-process.ts';
import { type LocalNode, localNode } from '../api/local-node.ts';
import { run, runWith } from '../processes/run.ts';
import { until } from '../polling.ts';
import { Shop } from './shop.ts';

const resultSchema = z.looseObject({ branch: z.string(), base: z.string(), commit: z.string(), summary: z.string() });

export let node: LocalNode;
export let client: QuorateClient;
export let shop: Shop;
const workers: WorkerProcess[] = [];

/** Gives each test of a suite a node and a repository of its own, and ends its workers. */
export function useWorkshop(): void {
  beforeEach(async () => {
    // First, because its calls of git block the node's event loop.
    shop = new Shop();
    node = await localNode();
    client = createClient({ endpoints: [node.base] });
  });
  afterEach(async () => {
    await Promise.all(workers.splice(0).map((each) => each.stop('SIGKILL')));
    client.close();
    await node.stop();
    shop.remove();
  });
}

export function start(cwd: string, exec: string, ...flags: string[]): WorkerProcess {
  const worker = new WorkerProcess(node.base, ['--worktree', '--exec', exec, ...flags], { cwd, env: shop.env });
  workers.push(worker);
  return worker;
}

/** Starts a worker without `--worktree`, outside any repository. */
export function startPlain(exec: string, ...flags: string[]): WorkerProcess {
  const worker = new WorkerProcess(node.base, ['--id', 'plain', '--exec', exec, ...flags], { cwd: shop.root, env: shop.env });
  workers.push(worker);
  return worker;
}

export const submit = (id: string, more: Partial<TaskSubmission> = {}) =>
  client.tasks.submit({ id, type: 'fix', payload: 'Raise the price.', ...more });
export const endOf = (id: string) =>
  until(`the end of ${id}`, async () => [await client.tasks.get(id)].find(({ state }) => state === 'succeeded' || state === 'dead'));
export async function resultOf(id: string) {
  const { state, error, result } = await endOf(id);
  expect(state, error).to.equal('succeeded');
  return resultSchema.parse(result);
}
export const fileOf = async (id: string, name: string) => Buffer.from(await client.tasks.file(id, name));
export const outputOf = async (id: string) => (await run('task', 'output', id, '--endpoints', node.base)).out;
export const diffOf = async (id: string) => (await run('task', 'diff', id, '--endpoints', node.base)).out;
export const textIn = async (clone: string, id: string, path: string) => shop.git(clone, 'show', `${(await resultOf(id)).branch}:${path}`);
export const idOf = (worker: WorkerProcess) => until('a registration', () => /agent (\S+) registered/.exec(worker.log)?.[1]);

/** Runs a command line in a folder. */
export const quorate = (folder: string, line: string, stdin = '') =>
  runWith({ folder, env: shop.env, readStdin: () => Promise.resolve(stdin) }, ...line.split(' '), '--endpoints', node.base);

/** Submits the batch `night` in a folder. */
export const submitNight = (folder: string, rows: number) =>
  quorate(folder, 'task submit fix --from - --format text --id night', 'Raise the price.\n'.repeat(rows));
