// Programs in the forms of each release. Each returns what it has seen. `name` keeps their runs in one cluster apart.

import { execFile } from 'node:child_process';
import { createReadStream, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { defined } from '../../src/core/assert.ts';
import { codeOf } from '../../src/core/errors.ts';
import { taskId as asTaskId } from '../../src/core/ids.ts';
import { silentLogger as logger } from '../../src/core/logger.ts';
import { freeRange } from '../../daemon/node/addresses.ts';
import { served } from '../support/polling.ts';
import type { Build } from './build.ts';

export interface Run {
  /** The package, executable and Python client that the program uses. */
  readonly build: Build;
  readonly url: string;
  readonly name: string;
  /** Has the file `snapshot`, which the release has saved. */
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

/** An agent without a worker, in the forms of 0.1.0. */
export const positionalCalls: Program = async (run) => {
  const { name } = run;
  await using client = await connect(run);
  const { agents, tasks, kv } = client;
  const { generation } = await agents.register({ id: name, capabilities: [name], concurrency: 3, ttlMs: 300_000 });
  await tasks.submitAll(['other', 'mine', 'mine'].map((type, i) => ({ id: `${name}-${i}`, type, requires: [name] })));
  const claimed = await agents.claim(name, generation, 2, waitMs, ['mine']);
  const { taskId, fence } = defined(claimed[0], 'a task is claimed');
  const shapes = [
    claimed,
    await agents.heartbeat(name, generation, { status: 'idle', successRate: NaN } as object),
    await tasks.heartbeat(taskId, fence, 1),
    await tasks.complete(taskId, fence, 1),
    await tasks.cancel(`${name}-0`),
    await tasks.retry(`${name}-0`),
    await agents.drain(name),
    await agents.deregister(name),
    await kv.put('..', 'up'),
  ];
  const hasFailed = await new Promise((resolve) => kv.putWith(`${name}/a`, 'v', resolve));
  return {
    values: [claimed.map(({ type }) => type), hasFailed, (await kv.list(`${name}/`)).items.map(({ value }) => value)],
    shapes: Object.fromEntries(shapes.entries()),
  };
};

/** The same in the forms of 1.0.0. */
export const namedCalls: Program = async (run) => {
  const { name } = run;
  await using client = await connect(run);
  const { agents, tasks, kv } = client;
  const { generation } = await agents.register({ id: name, capabilities: [name], ttlMs: 300_000 });
  await tasks.submit({ id: name, type: 'first', requires: [name], title: 'First' });
  const blocked = await tasks.submit({ type: 'second', requires: [name], after: [name] });
  const claimed = defined((await agents.claim(name, generation, { waitMs, types: ['first'] }))[0], 'a task is claimed');
  const completed = await tasks.complete(name, claimed.fence, 7, { usage: { usd: 1 } });
  const [next] = await agents.claim(name, generation, { waitMs });
  await kv.txn([{ key: `${name}/a`, value: 'v', ifVersion: 0 }]);
  const listed = [];
  for await (const { value } of await Promise.resolve(kv.list(`${name}/`))) listed.push(value);
  return {
    values: [blocked.state, next?.after?.[0]?.result, listed],
    shapes: { claimed, completed, left: await agents.deregister(name) },
  };
};

/** Steps, a sleep and children, in the forms of 1.1.0. */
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
  const [values, shapes]: [unknown[], Record<string, unknown>] = [[], {}];
  for (const line of [
    'kv put X v',
    'kv get X',
    'kv list --prefix X',
    'kv delete X',
    'kv get X',
    'agent register X --capabilities c',
    'agent get X',
    'agent deregister X',
    'task submit t --id X --requires nobody --lease-ms 5000 --payload [1]',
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

/** Restores the snapshot into a node within this process, with the exports of 0.1.0. */
export const embeddedNode: Program = async ({ build, directory, name }) => {
  const quorate = await build.library();
  const { nodeId, privateKeyBytes: privateKey } = await quorate.createIdentity();
  const [port, host, place] = [await freeRange(2), '127.0.0.1', { dataDir: join(directory, name), clusterId: name, nodeId }];
  const member = { nodeId, name, http: `http://${host}:${port}`, peer: `${host}:${port + 1}` };
  mkdirSync(place.dataDir);
  await quorate.foundStore(place, await quorate.loadSnapshot(createReadStream(join(directory, 'snapshot'))));
  const node = await quorate.startNode({
    dataDir: place.dataDir,
    genesis: { version: 1, clusterId: name, members: [member] },
    name,
    privateKey,
    peerHost: host,
    peerPort: port + 1,
    heartbeatMs: 100,
    electionTimeoutMs: 1000,
    snapshotBytes: 2 ** 26,
    logger,
    onFatal: (error) => {
      throw error;
    },
  });
  const api = await quorate.startApi(node.service, { host, port, logger });
  const key = await served(`${member.http}/v1/kv/kept/plain`);
  await api.stop();
  await node.stop();
  const { state, ...end } = await quorate.readStoredState(place);
  const refusal = await quorate.inspectSnapshot(createReadStream(join(build.root, 'package.json'))).catch((error: unknown) => error);
  const kinds = [
    node instanceof quorate.Node,
    refusal instanceof quorate.SnapshotFileError,
    quorate.loadIdentity(privateKey).nodeId === nodeId,
  ];
  const { type, maxAttempts } = structuredClone(defined(state.tasks.get(asTaskId('dead')), 'the task is restored'));
  return { values: [key, state.keys.get('kept/plain')?.value, kinds, type, maxAttempts], shapes: end };
};
