import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { createClient, createWorker } from '../../../src/index.ts';
import { until } from '../../support/polling.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';
import { startPython } from '../../support/processes/python.ts';

const python = `
from quorate import Worker
worker = Worker()
runs = []

@worker.on("python")
def handle(task, ctx):
    runs.append(ctx.fence)
    if len(runs) == 1:
        ctx.sleep(600)
    return len(runs)

worker.run()`;

describe('end to end: the only node stops for longer than a lease', () => {
  it('costs the running tasks of both libraries no attempt @soak', async function () {
    this.timeout(120_000);
    const cluster = await ProcessCluster.up(1);
    await using client = createClient({ endpoints: cluster.endpoints });
    const worker = createWorker({ client, agent: { id: 'typescript', capabilities: [], concurrency: 4 }, onError: () => {} });
    const begun = new Set<string>();
    const never = new Promise<never>(() => {});
    worker.onTask('heeds', async ({ id }, { signal }) => (begun.has(id) ? 2 : begun.add(id) && (await once(signal, 'abort'))));
    worker.onTask('ignores', async ({ id }) => (begun.has(id) ? 2 : begun.add(id) && (await never)));
    const other = startPython(python, { QUORATE_ENDPOINTS: cluster.endpoints.join() });
    try {
      await worker.start();
      const ids = ['heeds', 'ignores', 'python'];
      await client.tasks.submitAll(ids.map((id) => ({ id, type: id, maxAttempts: 1 })));
      for (const id of ids) await until(`${id} to run`, async () => (await client.tasks.get(id)).state === 'running' || undefined);

      await cluster.dev('kill', 1);
      await sleep(18_000);
      await cluster.dev('restart', 1);

      for (const id of ids) expect(await client.tasks.result(id), id).to.include({ state: 'succeeded', result: 2, attempt: 1 });
    } finally {
      other.kill('SIGKILL');
      await cluster.down();
    }
  });
});
