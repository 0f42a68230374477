import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { createClient, createWorker, type QuorateClient, type TaskRecord } from '../../../src/client/index.ts';
import { until } from '../../support/polling.ts';
import { logTo, makeDirectory, removeDirectory } from '../../support/processes/daemon-logs.ts';
import { executable, inProcess } from '../../support/processes/executable.ts';
import { isAlive } from '../../support/processes/is-alive.ts';
import { ProcessCluster, steady } from '../../support/processes/process-cluster.ts';

const minuteMs = 60_000;
const hourMs = 3_600_000;

const pythonWorker = `
import os, quorate
worker = quorate.Worker()
@worker.on("python")
def handle(task, ctx):
    open("python", "w").close()
    while not os.path.exists("go") and ctx.sleep(0.1):
        pass
worker.run()`;

describe('end to end: a night @soak', function () {
  this.timeout(300_000);
  let folder: string;
  let cluster: ProcessCluster;
  let client: QuorateClient;
  let workers: ChildProcess[];
  let aheadMs: number;

  function moveClock(ms: number) {
    writeFileSync(join(folder, 'next'), String((aheadMs += ms)));
    renameSync(join(folder, 'next'), join(folder, 'ahead'));
  }

  async function start(nodes: number, jumps: 'sleep' | 'work' = 'sleep') {
    folder = makeDirectory();
    workers = [];
    aheadMs = 0;
    moveClock(0);
    const { NODE_OPTIONS: before = '' } = process.env;
    process.env['NODE_OPTIONS'] =
      `--import=${import.meta.resolve('../../support/processes/moved-clock.js')}?ahead=${encodeURIComponent(join(folder, 'ahead'))}&jumps=${jumps}`;
    cluster = await ProcessCluster.up(nodes, ...steady).finally(() => (process.env['NODE_OPTIONS'] = before));
    client = createClient({ endpoints: cluster.endpoints });
  }

  async function startWorker(id: string, command: string, ...flags: string[]) {
    const args = [executable, 'agent', 'run', '--endpoints', cluster.endpoints.join(), '--id', id, '--exec', command, ...flags];
    workers.push(spawn(process.execPath, args, { cwd: folder, stdio: logTo(folder, id) }));
    await until(`${id} to register`, () => client.agents.get(id).catch(() => undefined));
  }

  async function say(...args: string[]) {
    const { code, stdout, stderr } = await inProcess('--endpoints', cluster.endpoints.join(), ...args);
    expect(code, stderr).to.equal(0);
    return stdout;
  }

  async function tasksIn(state: TaskRecord['state']) {
    const tasks: TaskRecord[] = [];
    for await (const task of client.tasks.list({ state })) tasks.push(task);
    return tasks;
  }

  afterEach(async () => {
    client.close();
    await Promise.all(workers.filter((worker) => worker.kill('SIGKILL')).map((worker) => once(worker, 'exit')));
    await cluster.down();
    removeDirectory(folder);
  });

  it('with a broken worker, a limit of five hours and an attempt that hangs ends with all 200 results', async () => {
    await start(3, 'work');
    const steps = ['fetch', 'build', 'check', 'publish'];
    const flows = Array.from({ length: 50 }, (_, flow) =>
      steps.map((type, at) => ({
        id: `${type}-${flow}`,
        type,
        payload: `${type}-${flow}`,
        after: at === 0 ? [] : [`${steps[at - 1]}-${flow}`],
      })),
    );
    writeFileSync(join(folder, 'flows.json'), JSON.stringify(flows.flat()));
    const healthy = `
      if [ $QUORATE_TASK_ID = fetch-30 ] && mkdir reached; then touch limit; fi
      if [ -e limit ]; then echo 'usage limit' >&2; exit 75; fi
      if [ $QUORATE_TASK_ID = publish-7 ] && [ ! -e hung ]; then echo $$ > hung; exec sleep 1000; fi
      cat`;
    await say('queue', 'set', 'default', '--attempt-timeout', '1h');
    await startWorker('worker-1', 'no-such-program');
    for (const id of ['worker-2', 'worker-3']) await startWorker(id, healthy, '--unavailable-exit', '75');
    const allRest = () =>
      until('the healthy workers to rest', async () => {
        const agents = await Promise.all([1, 2, 3].map((number) => client.agents.get(`worker-${number}`)));
        const isResting = agents.slice(1).every(({ rest }) => Date.parse(rest?.until ?? '') > Date.now() + aheadMs);
        return (isResting && agents.every(({ load }) => load === 0)) || undefined;
      });

    await say('flow', 'submit', join(folder, 'flows.json'));
    for (await allRest(); aheadMs < 5 * hourMs; await allRest()) moveClock(10 * minuteMs);
    const [waiting] = await tasksIn('pending');
    const told = [
      await say('agent', 'list'),
      await say('waiting'),
      await say('explain', 'agent', 'worker-2'),
      await say('explain', 'task', waiting?.id ?? ''),
    ];
    rmSync(join(folder, 'limit'));
    moveClock(10 * minuteMs);
    await until('all but one', async () => ((await tasksIn('succeeded')).length === 199 && existsSync(join(folder, 'hung'))) || undefined);
    moveClock(hourMs);
    await client.tasks.result('publish-7');
    moveClock(8 * hourMs);
    await client.tasks.result((await client.tasks.submit({ type: 'breakfast', payload: 'tea' })).id);

    for (const text of told) expect(text).to.match(/until \d{4}-.*usage limit/);
    expect((await tasksIn('succeeded')).map(({ result }) => result)).to.have.members([...flows.flat().map(({ id }) => id), 'tea']);
    const hung = Number(readFileSync(join(folder, 'hung'), 'utf8'));
    await until('the end of the command that hung', () => !isAlive(hung) || undefined);
  });

  it('with the lid closed leaves one node, its client and its worker as they were', async () => {
    await start(1);
    await startWorker('worker-1', 'cat');
    await client.tasks.result((await client.tasks.submit({ id: 'evening', type: 't', payload: 1 })).id);
    await client.tasks.submit({ id: 'dawn', type: 't', payload: 2, delayMs: 6 * hourMs });

    moveClock(9 * hourMs);
    const wokeAt = Date.now() + aheadMs;
    const dawn = await client.tasks.result('dawn');
    await say('task', 'submit', 't', '--id', 'typed', '--wait');
    const morning = await client.tasks.result((await client.tasks.submit({ type: 't' })).id);

    expect(await client.tasks.get('evening')).to.include({ result: 1 });
    expect(dawn).to.include({ result: 2, attempt: 1 });
    expect(Date.parse(morning.createdAt)).to.be.within(wokeAt, Date.now() + aheadMs);
  });

  for (const nodes of [1, 3])
    it(`in which ${nodes} nodes, the workers and a command are paused for 15 s costs no attempt`, async () => {
      await start(nodes);
      await startWorker('shell', 'echo $$ > pid; mv pid shell; until [ -e go ]; do sleep 0.1; done; echo 1', '--types', 'shell');
      const env = {
        ...process.env,
        PYTHONPATH: fileURLToPath(new URL('../../../../sdk', import.meta.url)),
        QUORATE_ENDPOINTS: cluster.endpoints.join(),
      };
      workers.push(spawn('python3', ['-B', '-c', pythonWorker], { cwd: folder, env, stdio: logTo(folder, 'python-worker') }));
      const ids = ['shell', 'python'];
      for (const id of ids) await client.tasks.submit({ id, type: id, maxAttempts: 1 });
      await until('both to begin', () => ids.every((id) => existsSync(join(folder, id))) || undefined);
      const daemons = cluster.endpoints.map((_, at) => cluster.pid(at + 1));
      const pids = [...daemons, ...workers.map(({ pid }) => Number(pid)), Number(readFileSync(join(folder, 'shell'), 'utf8'))];

      for (const pid of pids) process.kill(pid, 'SIGSTOP');
      await sleep(15_000);
      for (const pid of pids) process.kill(pid, 'SIGCONT');
      // Beyond the time in which the workers ask.
      await sleep(4000);
      writeFileSync(join(folder, 'go'), '');

      for (const id of ids) {
        const { history } = await client.tasks.result(id);
        expect(
          history.map(({ state }) => state),
          id,
        ).to.deep.equal(['pending', 'assigned', 'running', 'succeeded']);
      }
    });

  it('hands a handler the large results of its predecessors, and keeps the cause of its error', async () => {
    await start(1);
    await createWorker({ client, agent: { id: 'w', capabilities: [] } })
      .onTask('part', async () => 'x'.repeat(50_000))
      .onTask('sum', async ({ after }) => after.map(({ result }) => String(result).length))
      .onTask('call', () => Promise.reject(new TypeError('fetch failed', { cause: new Error('connect ECONNREFUSED') })))
      .start();

    for (const id of ['a', 'b', 'c']) await client.tasks.submit({ id, type: 'part' });
    await client.tasks.submit({ id: 'sum', type: 'sum', after: ['a', 'b', 'c'] });
    await client.tasks.result((await client.tasks.submit({ id: 'call', type: 'call', maxAttempts: 1 })).id);

    expect((await client.tasks.result('sum')).result).to.deep.equal([50_000, 50_000, 50_000]);
    expect(await say('task', 'get', 'call')).to.match(/night\.test[^]*Caused by: Error: connect ECONNREFUSED/);
  });
});
