import type { ChildProcess } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { createClient } from '../../../src/client/index.ts';
import type { NodeService } from '../../../src/node/service.ts';
import { indexOfFence } from '../../../src/tasks/task.ts';
import { localNode } from '../../support/api/local-node.ts';
import { ProcessCluster, steady } from '../../support/processes/process-cluster.ts';
import { startPython } from '../../support/processes/python.ts';

/** Notes each start of a handler in a file, which outlasts a kill. A task's payload names a process to kill. */
const killedWorker = `
import asyncio, os, signal
from quorate import AsyncWorker, Worker

is_async = os.environ["KIND"] == "AsyncWorker"
worker = (AsyncWorker if is_async else Worker)(name=os.environ["NAME"], concurrency=16)
starts = os.open(os.environ["STARTS"], os.O_WRONLY | os.O_APPEND)

def handle(task, ctx):
    os.write(starts, f"{task.id} {ctx.fence}\\n".encode())
    if task.payload is not None:
        try:
            os.mkdir(f"{os.environ['STARTS']}-{task.id}")
            os.kill(task.payload or os.getpid(), signal.SIGKILL)
        except FileExistsError:
            pass
    return ctx.fence

async def handle_later(task, ctx):
    return handle(task, ctx)

worker.on("*")(handle_later if is_async else handle)
asyncio.run(worker.run()) if is_async else worker.run()`;

/** The result says whether the task's receipt was noted when its handler began. */
const receiptWorker = `
from quorate import Client, Worker

client, worker = Client(), Worker(concurrency=4)
worker.on("*")(lambda task, ctx: client.get(f"received/{ctx.fence}") is not None)
worker.run()`;

describe('end to end: workers in Python with many quick tasks', () => {
  it('lose no task and complete none twice when they and the leader are killed @soak', async () => {
    const cluster = await ProcessCluster.up(3, ...steady);
    const workers = new Map<string, ChildProcess>();
    try {
      await using client = createClient({ endpoints: cluster.endpoints });
      const leader = await cluster.leader();
      const startsFile = join(cluster.directory, 'starts');
      writeFileSync(startsFile, '');
      const victims = new Map([300, 700, 1500, 1800].map((at) => [at, 0])).set(1100, cluster.pid(leader));
      const tasks = Array.from({ length: 2400 }, (_, at) => ({
        id: `t${at}`,
        type: 'quick',
        payload: victims.get(at) ?? null,
        maxAttempts: 9,
      }));
      await client.tasks.submitAll(tasks);
      // Both begin at the leader. A new process with the same name frees the tasks of the killed one.
      const endpoints = [cluster.endpoints[leader - 1], ...cluster.endpoints].join();
      let restarts = 0;
      const start = (kind: string): void => {
        const worker = startPython(killedWorker, { QUORATE_ENDPOINTS: endpoints, KIND: kind, NAME: kind, STARTS: startsFile });
        workers.set(kind, worker);
        worker.stderr.resume();
        worker.once('exit', () => {
          if (!workers.has(kind)) return;
          restarts++;
          start(kind);
        });
      };

      for (const kind of ['Worker', 'AsyncWorker']) start(kind);
      const ends = await Promise.all(tasks.map(({ id }) => client.tasks.result(id)));

      const starts = readFileSync(startsFile, 'utf8').trim().split('\n');
      const begun = new Set(starts);
      expect(restarts).to.equal(4);
      expect(await cluster.leader()).not.to.equal(leader);
      expect(begun.size, 'one start for each fence').to.equal(starts.length);
      for (const { id, state, fence, result, history } of ends) {
        expect([state, result, begun.has(`${id} ${fence}`)], id).to.deep.equal(['succeeded', fence, true]);
        expect(history.filter((step) => step.state === 'succeeded')).to.have.length(1);
      }
      // Only a task without a receipt goes back as undelivered.
      const histories = new Map(ends.map(({ id, history }) => [id, history]));
      for (const [id = '', fence] of starts.map((line) => line.split(' '))) {
        const next = histories.get(id)?.find(({ index }) => index > indexOfFence(Number(fence)));
        expect(next?.reason, id).not.to.equal('undelivered');
      }
    } finally {
      const last = [...workers.values()];
      workers.clear();
      for (const worker of last) worker.kill('SIGKILL');
      await cluster.down();
    }
  });

  it('begin no handler before its receipt is committed', async () => {
    /** Delays each receipt by a write for each of its tasks. A handler that didn't wait for it would find no key. */
    const withNotedReceipts = (service: NodeService): NodeService => {
      const submit: NodeService['submit'] = async (command, options) => {
        if (command.op === 'ReceiveTasks') for (const { fence } of command.tasks) await client.kv.put(`received/${fence}`, '');
        return await service.submit(command, options);
      };
      return new Proxy(service, {
        get(_, name: keyof NodeService) {
          const value: unknown = name === 'submit' ? submit : service[name];
          return typeof value === 'function' ? value.bind(service) : value;
        },
      });
    };
    const node = await localNode({}, withNotedReceipts);
    const client = createClient({ endpoints: [node.base] });
    const worker = startPython(receiptWorker, { QUORATE_ENDPOINTS: node.base });
    try {
      const tasks = await client.tasks.submitAll(Array.from({ length: 100 }, () => ({ type: 'quick' })));

      const ends = await Promise.all(tasks.map(({ id }) => client.tasks.result(id)));

      expect(ends.map(({ result }) => result)).to.deep.equal(tasks.map(() => true));
    } finally {
      worker.kill('SIGKILL');
      client.close();
      await node.stop();
    }
  });
});
