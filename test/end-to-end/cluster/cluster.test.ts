import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'chai';
import { createClient } from '../../../src/client/client.ts';
import { createWorker } from '../../../src/client/worker/worker.ts';
import { json, putKey, until } from '../../support/polling.ts';
import { inProcess } from '../../support/processes/executable.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';

/** More kills for a long run: `KILLS=50 npx mocha -g 'kill -9'`. */
const kills = Number(process.env['KILLS'] ?? '4');

const put = (endpoint: string, key: string, value: string): Promise<Record<string, unknown> | undefined> =>
  json(`${endpoint}/v1/kv/${key}`, { method: 'PUT', headers: { 'content-type': 'application/json' }, body: JSON.stringify({ value }) });

describe('end to end: a cluster of real processes', function () {
  this.timeout(90_000 + kills * 10_000);
  let cluster: ProcessCluster;

  before(async () => {
    cluster = await ProcessCluster.up(3);
  });

  after(() => cluster.down());

  it('loses no acknowledged write and completes no task twice when nodes are killed with kill -9 under load @soak', async () => {
    const client = createClient({ endpoints: cluster.endpoints, timeoutMs: 30_000 });
    const acknowledged = new Map<string, string>();
    const stop = new AbortController();
    // The load is full at each kill, and light while the node starts again.
    let isLight = false;
    let writes = 0;
    const load = Array.from({ length: 16 }, async (_, lane) => {
      for (let i = 0; !stop.signal.aborted; i++) {
        const value = `${lane}.${i}`;
        await client.kv.put(`lane-${lane}`, value);
        acknowledged.set(`lane-${lane}`, value);
        writes++;
        if (isLight) await pause(200);
      }
    });
    const ids = Array.from({ length: 40 }, (_, i) => `once-${i}`);
    const worker = createWorker({ client, agent: { id: 'doubler', capabilities: ['work'], concurrency: 2 } }).onTask('work', (task) =>
      Promise.resolve(Number(task.payload) * 2),
    );
    await worker.start();
    const submissions = (async () => {
      for (const [payload, id] of ids.entries())
        await client.tasks.submit({ id, type: 'work', requires: ['work'], payload, maxAttempts: 100 });
    })();

    for (let kill = 0; kill < kills; kill++) {
      const victim = kill % 2 === 0 ? await cluster.leader() : 1 + (kill % 3);
      isLight = false;
      const enough = writes + 200;
      await until('the full load', () => (writes >= enough ? true : undefined));
      const before = acknowledged.size === 0 ? '' : (acknowledged.get('lane-0') ?? '');
      await cluster.dev('kill', victim);
      await until('writes to go on', () => (acknowledged.get('lane-0') !== before ? true : undefined));
      isLight = true;
      const restarted = await cluster.dev('restart', victim);
      expect(restarted.code, `${restarted.stderr}\n${cluster.logEnd(victim)}`).to.equal(0);
      await until('the node to come back', async () =>
        (await json(`${cluster.endpoints[victim - 1]}/readyz`))?.['status'] === 'ok' ? true : undefined,
      );
    }
    stop.abort();
    await Promise.all([...load, submissions]);
    const stateOf = async (endpoint: string, id: string): Promise<unknown> => (await json(`${endpoint}/v1/tasks/${id}`))?.['state'];
    for (const id of ids)
      await until(`${id} to succeed`, async () => ((await stateOf(cluster.endpoints[0] ?? '', id)) === 'succeeded' ? true : undefined));
    await worker.drain();

    for (const endpoint of cluster.endpoints) {
      // A node may refuse a read while links or leaders change. What it answers has to be right.
      for (const [key, value] of acknowledged)
        expect(await until(`${key} of ${endpoint}`, async () => (await json(`${endpoint}/v1/kv/${key}`))?.['value']), key).to.equal(value);
      for (const [payload, id] of ids.entries()) {
        const answer = await until(`${id} of ${endpoint}`, async () => {
          const body = await json(`${endpoint}/v1/tasks/${id}`);
          return body?.['status'] === 503 || body?.['status'] === 504 ? undefined : body;
        });
        const { result, history = [] } = answer as { result?: number; history?: { state: string }[] };
        expect(result, JSON.stringify(answer)).to.equal(payload * 2);
        const ends = history.filter(({ state }) => state === 'succeeded');
        expect(ends, `${id} was completed`).to.have.lengthOf(1);
      }
    }
    client.close();
  });

  it('serves no stale linearizable read after the leader was paused', async () => {
    const leader = await cluster.leader();
    const paused = cluster.endpoints[leader - 1] ?? '';
    const other = cluster.endpoints.find((endpoint) => endpoint !== paused) ?? '';
    await putKey(paused, 'pause', 'old');

    await cluster.dev('pause', leader);
    await putKey(other, 'pause', 'new');
    const reading = json(`${paused}/v1/kv/pause`);
    await cluster.dev('resume', leader);
    const read = await reading;

    // It may be rejected without a leader, or if the pause has prolonged a write to disk. It never returns the old value.
    expect(read?.['value'] ?? read?.['code']).to.be.oneOf(['new', 'no_quorum', 'no_leader', 'timeout', 'unavailable']);
    expect(await until('the read to be served', async () => (await json(`${paused}/v1/kv/pause`))?.['value'])).to.equal('new');
  });

  it('collects a bug report of all nodes that answer, in one file', async () => {
    const file = join(cluster.directory, 'report.json');
    await cluster.dev('kill', 3);

    const written = await inProcess('--endpoints', cluster.endpoints[0] ?? '', 'debug', 'bundle', file);

    expect(written.stdout).to.include(`wrote ${file}: 2 of 3 nodes; no answer from node-3`);
    const { nodes } = JSON.parse(readFileSync(file, 'utf8')) as { nodes: Record<string, Record<string, unknown>>[] };
    const [first] = nodes;
    expect(first?.['/v1/status']).to.include({ name: 'node-1' });
    expect(first?.['/v1/debug']?.['settings']).to.include({ name: 'node-1', heartbeat: 100 });
    expect(JSON.stringify(first?.['/v1/debug']?.['log'])).to.include('"msg":"ready"');
    expect(first?.['/metrics']).to.include('# TYPE quorate_build_info gauge');
    expect(nodes[2]?.['error']).to.include('ECONNREFUSED');
  });

  it('rejects requests that need a majority at once when there is none, and still answers local reads', async () => {
    // The test before has killed node 3.
    const leader = await cluster.leader();
    const endpoint = cluster.endpoints[leader - 1] ?? '';
    await putKey(endpoint, 'quorum', 'yes');
    const other = leader === 1 ? 2 : 1;

    await cluster.dev('kill', other);
    const refused = await until('the refusal', async () => {
      const answer = await json(`${endpoint}/v1/kv/quorum`);
      return answer?.['code'] === 'no_quorum' ? answer : undefined;
    });

    expect(refused['status']).to.equal(503);
    expect(await put(endpoint, 'quorum', 'no')).to.include({ code: 'no_quorum', status: 503 });
    expect(await json(`${endpoint}/v1/kv/quorum?consistency=local`)).to.include({ value: 'yes' });
    expect(await json(`${endpoint}/livez`)).to.deep.equal({ status: 'ok' });
    expect(await json(`${endpoint}/readyz`)).to.include({ status: 503 });

    expect((await cluster.dev('restart', other)).code).to.equal(0);
    await putKey(endpoint, 'quorum', 'again');
  });
});
