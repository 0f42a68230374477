// Programs that follow the manual of the last release. Each returns what it has seen. `name` keeps their runs in one cluster apart.

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { defined } from '../../src/core/assert.ts';
import { codeOf } from '../../src/core/errors.ts';
import type { Build } from '../support/build.ts';

export interface Run {
  /** The package, executable and Python client that the program uses. */
  readonly build: Build;
  readonly url: string;
  readonly name: string;
  readonly directory: string;
}

/** The fields of `shapes` must keep their types, and those of `values` their values. */
export interface Seen {
  readonly values: unknown;
  readonly shapes?: unknown;
}

export type Program = (run: Run) => Promise<Seen>;

const waitMs = 30_000;

async function connect({ build, url }: Run) {
  return (await build.library()).createClient({ endpoints: [url], timeoutMs: 2 * waitMs });
}

export const worker: Program = async (run) => {
  const { name } = run;
  await using client = await connect(run);
  const counter = (await run.build.library()).createWorker({ client, agent: { id: name, capabilities: [name] } });
  counter.onTask('count', async ({ payload }, context) => {
    context.progress(0.5);
    client.reconnect();
    await client.kv.put(name, 'after a reconnect');
    return { words: String(payload).split(' ').length, attempt: context.attempt };
  });
  await counter.start();
  const submitted = await client.tasks.submit({ id: name, type: 'count', payload: 'a b c', requires: [name] });
  const task = await client.tasks.get(name, { waitMs });
  await counter.drain();
  const events = client.events({ from: submitted.index - 1, kinds: ['task'] });
  const event: unknown = (await events.next()).value;
  await events.return(undefined);
  const conflict = await client.kv.put(name, 'x', { ifVersion: 1 }).catch(codeOf);
  return { values: [task.state, task.result, conflict], shapes: { submitted, task, event, key: await client.kv.get(name) } };
};

/** An agent without a worker. */
export const agentCalls: Program = async (run) => {
  const { name } = run;
  await using client = await connect(run);
  const { agents, tasks, kv } = client;
  const { generation } = await agents.register({ id: name, capabilities: [name], ttlMs: 300_000 });
  await tasks.submit({ id: name, type: 'first', requires: [name], title: 'First' });
  const blocked = await tasks.submit({ type: 'second', requires: [name], after: [name] });
  const claimed = defined((await agents.claim(name, generation, { waitMs, types: ['first'] }))[0], 'a task is claimed');
  const { id, state, index } = await tasks.complete(name, claimed.fence, 7, { usage: { usd: 1 } });
  const [next] = await agents.claim(name, generation, { waitMs });
  await kv.txn([{ key: `${name}/a`, value: 'v', ifVersion: 0 }]);
  const listed = [];
  for await (const { value } of kv.list(`${name}/`)) listed.push(value);
  return {
    values: [blocked.state, next?.after?.[0]?.result, listed],
    shapes: { claimed, completed: { id, state, index }, left: (await agents.deregister(name)).index },
  };
};

/** Steps, a sleep and children. */
export const steps: Program = async (run) => {
  const { name } = run;
  await using client = await connect(run);
  const parent = (await run.build.library()).createWorker({ client, agent: { id: name, capabilities: [] } });
  let calls = 0;
  parent.onTask('double', async ({ payload }) => 2 * Number(payload));
  parent.onTask(name, async (_, context) => {
    const payload = await context.step('count', () => ++calls);
    await context.sleep('nap', '10ms');
    await context.spawn('children', [{ type: 'double', payload }]);
    return (await context.join('joined', 'children')).map(({ state, result }) => [state, result]);
  });
  await parent.start();
  await client.tasks.submit({ id: name, type: name });
  const task = await client.tasks.get(name, { waitMs });
  await parent.drain();
  return { values: [task.state, task.result, calls], shapes: { task, steps: await client.tasks.steps(name) } };
};

export const commands: Program = async ({ build, url, name }) => {
  const values: unknown[] = [];
  const shapes: Record<string, unknown> = {};
  for (const line of [
    'kv put X v',
    'kv get X',
    'kv list --prefix X',
    'kv delete X',
    'kv get X',
    'agent register X --capabilities c',
    'agent get X',
    'agent deregister X',
    'task submit t --id X --requires nobody --lease 5s --payload [1]',
    'task get X',
    'task cancel X',
    'task wait X',
    'task retry X',
    'task get unknown',
    'member list',
    'status',
  ]) {
    const args = [...line.replace('X', name).split(' '), '-o', 'json', '--endpoints', url];
    const outcome = await build.run(...args).catch((error: unknown) => Number(Reflect.get(Object(error), 'code')));
    if (outcome === 2) throw new Error(`wrong usage: ${line}`);
    if (typeof outcome === 'string') shapes[line] = JSON.parse(outcome);
    else values.push(`${line}: exit ${outcome}`);
  }
  return { values, shapes };
};

export const python: Program = async ({ build, url, name }) => {
  const script = `
import os, sys, threading
from quorate import Client, Worker
url, name = sys.argv[1:]
worker = Worker(url, name=name, capabilities=[name])
worker.on("double")(lambda task, ctx: 2 * task.payload)
def ask():
    try:
        client = Client(url)
        print(client.wait(client.submit("double", 21, requires=[name]).id).result, flush=True)
    finally:
        os._exit(0)
threading.Thread(target=ask).start()
worker.run()`;
  const { stdout } = await promisify(execFile)(process.env['PYTHON'] ?? 'python3', ['-B', '-c', script, url, name], {
    cwd: join(build.root, 'sdk'),
  });
  return { values: JSON.parse(stdout) };
};
