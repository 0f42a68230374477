import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { build } from 'esbuild';
import { createClient, type QuorateClient, type TaskSubmission } from '../../../src/client/index.ts';
import { posting, until, untilSlowly } from '../../support/polling.ts';
import { servedCommand } from '../../support/processes/executable.ts';
import { ProcessCluster, steady } from '../../support/processes/process-cluster.ts';

describe('end to end: steps on three daemons', () => {
  let cluster: ProcessCluster;
  let client: QuorateClient;
  const processes: ChildProcess[] = [];

  before(async () => {
    cluster = await ProcessCluster.up(3, ...steady);
    client = createClient({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
  });
  afterEach(() => processes.splice(0).map((child) => child.kill('SIGKILL')));
  after(async () => {
    client.close();
    await cluster.down();
  });

  const cli = async (line: string) => (await servedCommand(...line.split(' '), '--endpoints', cluster.endpoints.join())).stdout;
  const shown = (line: string, pattern: RegExp) =>
    untilSlowly(`${line} to show ${pattern}`, async () => pattern.exec(await cli(line))?.[0]);

  function start(path: string, ...args: string[]) {
    const options = { cwd: cluster.directory, env: { QUORATE_ENDPOINTS: cluster.endpoints.join() } };
    const child = spawn(process.execPath, [fileURLToPath(new URL(path, import.meta.url)), ...args], options);
    processes.push(child);
    return child;
  }

  it('charges the order of the example once, although its worker is killed', async () => {
    const first = start('../../../../examples/steps/order.js');
    await Promise.all([
      once(first.stdout, 'data').then(() => first.kill('SIGKILL')),
      cli('task submit order --id order-1 --payload {"cents":500}'),
    ]);
    start('../../../../examples/steps/order.js');

    await cli(await shown('explain task order-1', /task signal order-1 packed/));

    const { result } = await client.tasks.result('order-1');
    expect(readdirSync(join(cluster.directory, 'charges'))).to.deep.equal([result]);
    expect((await cli('task steps order-1')).match(/^\S+/gm)).to.deep.equal(['NAME', 'charge', 'cool-off', 'parcel', 'mails', 'sent']);
  });

  it('lets the agent of the example ask a person, and stops it at its budget', async () => {
    start('../../../../examples/steps/agent-loop.js');
    await cli('task submit assist --id trip --budget usd=0.5');

    await cli(`${await shown('waiting', /answer \w{32}/)} Lisbon`);
    await cli(await shown('waiting', /task budget trip usd=2/));

    expect(await client.tasks.result('trip')).to.deep.include({ result: 'Go to Lisbon for 120 euros.', attempt: 1, charged: { usd: 0.8 } });
  });

  it('serves a worker that has only HTTP', async () => {
    const ask = async (path: string, body?: object) => {
      const answer = await fetch(`${cluster.endpoints[1]}/v1/${path}`, body && posting(body));
      return { ...JSON.parse(await answer.text()), status: answer.status };
    };
    const { generation } = await client.agents.register({ id: 'plain', capabilities: ['quorate.steps'], ttlMs: 300_000 });
    const claim = async () => (await ask('agents/plain/claims', { generation, task: 'h' })).items[0];
    await client.tasks.submit({ id: 'h', type: 'by-hand', leaseMs: 300_000 });
    let { fence } = await claim();
    const write = async (path: string, body: object) => (await ask(`tasks/h/${path}`, { fence, ...body })).status;

    const statuses = [
      await write('steps', { name: 'a', value: [1] }),
      await write('steps', { name: 'a', value: [2] }),
      await write('checkpoint', { value: 'half' }),
      await write('children', { name: 'kids', tasks: [{ type: 'by-hand' }] }),
      await write('wait', { name: 'w' }),
      await write('wait', { name: 'w', join: 'kids', ms: 0 }),
      await write('steps', { name: 'late' }),
    ];
    ({ fence } = await claim());

    expect(statuses).to.deep.equal([200, 409, 200, 200, 400, 200, 409]);
    expect(await ask(`tasks/h/steps?fence=${fence}`)).to.nested.include({ saved: 'half', 'items[0].value[0]': 1, 'items[2].kind': 'join' });
    expect(await ask(`tasks/h/inputs/trip?fence=${fence}`)).to.include({ status: 404, code: 'not_found' });
    expect(await write('steps', { name: 'huge', value: 'x'.repeat(300_000) })).to.equal(413);
    expect((await client.tasks.result('h')).error).to.contain('step huge');
    await cli('task retry h --from kids');
    expect(await claim()).to.include({ steps: 1, rewinds: 1, hasCheckpoint: true });
  });

  describe('with a worker that esbuild has bundled as ESM', () => {
    let worker: ChildProcess;
    const endOf = async (task: TaskSubmission) => await client.tasks.result((await client.tasks.submit(task)).id);

    before(async () => {
      const entry = fileURLToPath(new URL('./ordinary-worker.js', import.meta.url));
      const outfile = join(cluster.directory, 'worker.mjs');
      await build({ entryPoints: [entry], outfile, bundle: true, platform: 'node', format: 'esm' });
      worker = spawn(process.execPath, [outfile, ...cluster.endpoints]);
    });
    after(() => worker.kill('SIGKILL'));

    it('ends 40 tasks that share a limiter, although steps fail and their rejections are not awaited', async () => {
      const numbers = Array.from({ length: 40 }, (_, k) => k);

      const ends = await Promise.all(numbers.map((payload) => endOf({ type: 'limited', payload })));

      expect(ends.map(({ result }) => result)).to.deep.equal(numbers.map((k) => [k, k]));
    });

    it('joins all results, and shows them over HTTP', async () => {
      const small = Array(100).fill(4096);
      const large = Array(20).fill(250_000);

      const [first, second] = await Promise.all([endOf({ type: 'gather', payload: small }), endOf({ type: 'gather', payload: large })]);

      expect([first.result, second.result]).to.deep.equal([small, large]);
      expect(JSON.stringify(await client.tasks.steps(first.id)).match(/x{4096}/g)).to.have.length(100);
    });

    it('fails only the task if an async check of its payload throws', async () => {
      expect(await endOf({ type: 'refined', maxAttempts: 1 })).to.include({ error: 'no database' });
      expect(await endOf({ type: 'repeat', payload: 1 })).to.include({ result: 'x' });
    });

    it('still ends at an unhandled rejection that is not of a step', async () => {
      const [[code]] = await Promise.all([once(worker, 'exit'), client.tasks.submit({ type: 'careless' })]);

      expect(code).to.equal(1);
    });
  });

  it('ends 1,000 tasks of 10 steps rightly while workers and leaders are killed, and runs no saved step again @soak', async () => {
    const file = join(cluster.directory, 'runs');
    appendFileSync(file, '');
    const work = (agent: string) => start('./steps-worker.js', agent, file, ...cluster.endpoints);
    const workers = [work('w0'), work('w1')];
    const ids = Array.from({ length: 1000 }, (_, k) => `sum-${k}`);
    await client.tasks.submitAll(ids.map((id, payload) => ({ id, type: 'sum', payload, maxAttempts: 50, leaseMs: 3000 })));

    // The signals come in parts, so that each fault strikes amid the work.
    for (let part = 0; part < 4; part++) {
      const { size } = statSync(file);
      await Promise.all(ids.slice(250 * part, 250 * (part + 1)).map((id) => client.tasks.signal(id, 'go', 1000)));
      await until('more steps', () => statSync(file).size > size + 20_000 || undefined);
      workers[part % 2]?.kill('SIGKILL');
      workers[part % 2] = work(`w${part % 2}`);
      const leader = await cluster.leader();
      await cluster.dev('kill', leader);
      await cluster.dev('restart', leader);
    }

    const results = [];
    for (const id of ids) results.push((await client.tasks.result(id)).result);
    expect(results).to.deep.equal(ids.map((_, k) => 1055 + 2 * k));
    const notes = readFileSync(file, 'utf8')
      .split('\n')
      .map((line) => line.split(' '));
    const savedBy = new Map(notes.toReversed().flatMap(([what, step, fence]) => (what === 'saved' ? [[step, Number(fence)]] : [])));
    expect(savedBy.size).to.equal(10_000);
    expect(notes.filter(([what, step, fence]) => what === 'run' && Number(fence) > (savedBy.get(step) ?? 0))).to.deep.equal([]);
  }).timeout(180_000);
});
