import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { createClient, createWorker, type QuorateClient } from '../../src/client/index.ts';
import { run } from '../daemon/run.ts';
import { DevCluster, executable, json, post, until } from './dev-cluster.ts';

describe('end to end: numbers, output and the drain of a node', function () {
  this.timeout(90_000);
  let cluster: DevCluster;
  let client: QuorateClient;
  let agent: ChildProcess | undefined;

  before(async () => {
    cluster = await DevCluster.up(3, '--heartbeat-ms', '50', '--election-timeout-ms', '500');
    client = createClient({ endpoints: cluster.endpoints });
  });

  after(async () => {
    agent?.kill('SIGKILL');
    client.close();
    await cluster.down();
  });

  const at = (node: number): string => cluster.endpoints[(node - 1) % 3] ?? '';
  const cli = (node: number, ...args: string[]) => run('--endpoints', at(node), ...args);

  it('follows the output of a command at another node than that of its agent, to its last words', async () => {
    const go = join(cluster.directory, 'go');
    const exec = `echo first >&2; until [ -e ${go} ]; do sleep 0.05; done; echo läst`;
    const args = ['agent', 'run', '--id', 'sh', '--capabilities', 'sh', '--exec', exec, '--endpoints', at(1)];
    agent = spawn(process.execPath, [executable, ...args], { stdio: 'ignore' });
    await client.queues.set('shell');
    await client.tasks.submit({ id: 'talk', type: 'any', requires: ['sh'], queue: 'shell' });

    const followed = cli(2, 'task', 'output', 'talk', '--follow');
    const first = await until('the first line', async () => {
      const output = await client.tasks.output('talk');
      return output.text === '' ? undefined : output;
    });
    const forged = await post(`${at(3)}/v1/tasks/talk/heartbeat`, { fence: first.fence + 1, output: { text: 'forged' } });
    writeFileSync(go, '');

    expect(first).to.include({ state: 'running', text: 'first\n' });
    expect(forged).to.include({ code: 'stale_fence' });
    expect(await followed).to.deep.equal({ code: 0, out: 'first\nläst\n', err: '' });
    expect(await client.tasks.output('talk', { after: first })).to.include({ offset: 6, end: 12, text: 'läst\n' });
    expect(await json(`${at(3)}/v1/tasks/talk/output?from=6&fence=1`), 'from of another attempt').to.include({ offset: 0 });
    agent.kill('SIGKILL');
  });

  it('has the numbers of that task at every node, and tells the client of a full queue when to come back', async () => {
    await client.queues.set('narrow', { maxWaiting: 1 });
    await client.tasks.submit({ type: 'any', queue: 'narrow', requires: ['nobody'] });

    const refused = await fetch(`${at(2)}/v1/tasks`, { method: 'POST', body: JSON.stringify({ type: 'any', queue: 'narrow' }) });
    const [csv, table] = [await cli(3, 'queue', 'stats', '-o', 'csv'), await cli(2, 'queue', 'stats', 'shell')];
    const stats = await Promise.all([1, 2, 3].map((node) => json(`${at(node)}/v1/queues/shell/stats`)));

    expect([refused.status, refused.headers.get('retry-after')]).to.deep.equal([429, '30']);
    expect(csv.out).to.match(
      /^queue,waiting,running,submitted,started,succeeded,.*\ndefault,.*\nnarrow,1,0,1,0,0,0,0,,,,,0,0,0,0\nshell,0,0,1,1,1,/,
    );
    expect(table.out).to.match(/^MINUTE .*\nsucceeded +- +1\n/s);
    const { ran } = await client.queues.stats('shell');
    expect(ran.count).to.equal(1);
    for (const each of stats) expect(each).to.deep.include({ ran });
    expect(await json(`${at(1)}/v1/queue-stats?limit=1`)).to.include({ cursor: 'default' });
    expect(await (await fetch(`${at(3)}/metrics`)).text()).to.contain('\nquorate_queue_tasks{queue="narrow",state="pending"} 1\n');
  });

  it('drains the leader while a task runs and others come, and none loses an attempt', async () => {
    const leader = await cluster.leader();
    const drained = new AbortController();
    const worker = createWorker({ client, agent: { id: 'w', capabilities: ['w'], concurrency: 4 } });
    worker.onTask('quick', () => Promise.resolve(1));
    worker.onTask('long', async (_task, context) => {
      context.progress(0.5, 'half "way"');
      await once(drained.signal, 'abort');
    });
    await worker.start();
    const ids = [(await client.tasks.submit({ type: 'long', requires: ['w'], id: 'long' })).id];
    await until('the note', async () =>
      (await cli(leader + 1, 'task', 'get', 'long')).out.includes('"half \\"way\\""') ? true : undefined,
    );
    const { generation } = await client.agents.register({ id: 'idle', capabilities: [] });
    const claim = post(`${at(leader)}/v1/agents/idle/claims`, { generation, waitMs: 30_000, types: ['none'] });

    const elsewhere = await post(`${at(leader + 1)}/v1/members/node-${leader}/drain`, {});
    const drain = cli(leader, 'member', 'drain');
    void drain.finally(() => drained.abort());
    const unready = until('readiness to fail', async () => (await json(`${at(leader)}/readyz`))?.['detail']);
    while (!drained.signal.aborted) ids.push((await client.tasks.submit({ type: 'quick', requires: ['w'] })).id);

    expect(elsewhere).to.include({ code: 'wrong_state' });
    expect(await claim).to.include({ code: 'unavailable' });
    expect(await unready).to.contain('draining');
    expect(await drain).to.include({ code: 0, out: `node-${leader} is drained and stops\n` });
    await until('the node to stop', () => (cluster.logEnd(leader).includes('"stopped"') ? true : undefined));
    for (const id of ids) expect(await client.tasks.result(id), id).to.include({ state: 'succeeded', attempt: 1 });
    await worker.drain();
    expect((await cli(leader + 1, 'member', 'drain')).err).to.contain('1 of 3 voters would be reachable; 2 required');
  });
});
