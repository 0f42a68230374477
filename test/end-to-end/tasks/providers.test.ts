import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { createClient, type QuorateClient } from '../../../src/client/index.ts';
import { WorkerProcess } from '../../support/coding-tools/worker-process.ts';
import { makeDirectory, removeDirectory } from '../../support/processes/daemon-logs.ts';
import { until } from '../../support/polling.ts';
import { inProcess, servedCommand } from '../../support/processes/executable.ts';
import { ProcessCluster, steady } from '../../support/processes/process-cluster.ts';

describe('end to end: agents of several providers', function () {
  this.timeout(180_000);
  let cwd: string;
  let cluster: ProcessCluster;
  let client: QuorateClient;
  const workers: WorkerProcess[] = [];
  const cli = (...args: string[]) => servedCommand(...args, '--endpoints', cluster.endpoints.join());
  const say = async (...args: string[]) => (await cli(...args)).stdout;

  async function start(id: string, exec: string, ...flags: string[]): Promise<void> {
    const worker = new WorkerProcess(cluster.endpoints.join(), ['--id', id, '--capabilities', id, '--exec', exec, ...flags], { cwd });
    workers.push(worker);
    await worker.says('registered');
  }

  before(async () => {
    cwd = makeDirectory();
    cluster = await ProcessCluster.up(3, ...steady);
    client = createClient({ endpoints: cluster.endpoints });
  });
  afterEach(() => Promise.all(workers.splice(0).map((worker) => worker.stop())));
  after(async () => {
    client?.close();
    await cluster?.down();
    removeDirectory(cwd);
  });

  it('race for the rows of a list, which have the work of the winner and the cost of both, also in the history', async () => {
    await client.queues.set('brief', { keepMs: 0 });
    const costs = `echo '{"usd": 1}' > "$QUORATE_USAGE_FILE"; row=$(cat)`;
    await start('slow', `${costs}; touch "$row"; exec sleep 1000`);
    await start('quick', `${costs}; until [ -e "$row" ]; do sleep 0.1; done; echo done | tee "$QUORATE_FILES_DIR/notes.txt"`);
    writeFileSync(join(cwd, 'list.txt'), 'one\ntwo\n');

    const summary = await say(
      'task',
      'submit',
      'fix',
      '--from',
      join(cwd, 'list.txt'),
      '--id=night',
      '--queue=brief',
      '--race=slow,quick',
      '--wait',
    );
    for (const id of ['night-1', 'night-1.slow', 'night-2.slow']) await until(id, async () => (await client.tasks.get(id)).archived);

    expect(summary).to.contain('batch night: 2 succeeded');
    expect(await client.tasks.get('night-1')).to.deep.include({ result: 'done', winner: 'night-1.quick', spent: { usd: 2 } });
    expect([await say('task', 'output', 'night-1'), await say('task', 'file', 'night-1', 'notes.txt')]).to.deep.equal(['done\n', 'done\n']);
    expect(await say('task', 'file', 'night-1')).to.contain('notes.txt');
    expect(await say('explain', 'task', 'night-1')).to.contain('night-1.quick has won');
    expect((await client.batches.get('night')).usage).to.deep.equal({ usd: 4 });
    expect((await client.history.stats({ queue: 'brief' })).total.usage).to.deep.equal({ usd: 4 });
  });

  it('may all fail, and then a retry of all dead tasks runs only their race again', async () => {
    await start('both', '[ -e mended ] || { echo broken >&2; exit 1; }', '--capabilities', 'a,b');
    await cli('task', 'submit', 'hard', '--id=hard', '--race=a,b', '--max-attempts=1');
    const error = await until('the end of the race', async () => (await client.tasks.get('hard')).error);
    const { stderr } = await cli('task', 'diff', 'hard');
    writeFileSync(join(cwd, 'mended'), '');

    const retry = await cli('dlq', 'retry', '--type=hard');

    expect(error).to.contain('hard.a: exit 1: broken').and.contain('hard.b: exit 1: broken');
    expect(stderr).to.contain('name one of its runners: hard.a, hard.b');
    expect(retry).to.include({ code: 0, stdout: 'requeued 1 dead task\n' });
    expect(await client.tasks.result('hard')).to.include({ state: 'succeeded' });
  });

  it('are told that --race belongs to the task', async () => {
    expect((await inProcess('agent', 'run', '--race', 'a,b')).stderr).to.contain('quorate task submit TYPE --race');
  });

  it('share the limit of an account across a change of leader, until a person ends it', async () => {
    const { generation } = await client.agents.register({ id: 'first', capabilities: [], account: 'team' });
    await client.tasks.submit({ id: 'limited', type: 'fix' });
    const [task] = await client.agents.claim('first', generation, { max: 1, waitMs: 60_000 });
    await client.tasks.release('limited', task?.fence ?? 0, { rest: { reason: 'usage limit', forMs: 3_600_000 } });
    await cluster.dev('kill', await cluster.leader());

    await start('late', 'touch worked; echo late', '--account', 'team');
    await client.tasks.submit({ id: 'own', type: 'fix', requires: ['late'] });
    await start('other', 'echo other', '--account', 'another');

    expect(await client.tasks.result('limited')).to.include({ result: 'other' });
    for (const args of [['agent', 'list'], ['waiting'], ['explain', 'agent', 'late'], ['explain', 'task', 'own']])
      expect(await say(...args)).to.match(/account team.*usage limit/);
    expect(existsSync(join(cwd, 'worked'))).to.equal(false);
    await cli('agent', 'wake', 'first');
    expect(await client.tasks.result('own')).to.include({ result: 'late' });
  });
});
