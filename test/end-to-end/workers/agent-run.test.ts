import { spawn } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { createClient, createWorker } from '../../../src/client/index.ts';
import { factsOf } from '../../../src/process/process-list.ts';
import { type LocalNode, localNode } from '../../support/api/local-node.ts';
import { WorkerProcess } from '../../support/coding-tools/worker-process.ts';
import { json, post, until } from '../../support/polling.ts';
import { executable, inProcess } from '../../support/processes/executable.ts';

describe('agent run, as a process', () => {
  let node: LocalNode;
  let cwd: string;
  let worker: WorkerProcess;
  beforeEach(async () => {
    node = await localNode();
    cwd = realpathSync(mkdtempSync(join(tmpdir(), 'quorate run é-')));
    mkdirSync(join(cwd, 'tmp'));
  });
  afterEach(async () => {
    await worker.stop();
    await node.stop();
    rmSync(cwd, { recursive: true, force: true });
  });

  async function start(exec: string, ...flags: string[]): Promise<void> {
    const env = { PATH: process.env['PATH'], TMPDIR: join(cwd, 'tmp') };
    worker = new WorkerProcess(node.base, ['--id', 'a', '--exec', exec, ...flags], { cwd, env });
    await worker.says('registered');
  }
  const submit = (id: string, more = {}) => post(`${node.base}/v1/tasks`, { id, type: 't', maxAttempts: 1, ...more });
  const taskOf = (id: string) => json(`${node.base}/v1/tasks/${id}`);
  const resultOf = (id: string) => until(`the result of ${id}`, async () => (await taskOf(id))?.['result']);
  const made = (name: string) => until(name, () => existsSync(join(cwd, name)) || undefined);
  const rest = () => until('the rest', async () => (await json(`${node.base}/v1/agents/a`))?.['rest']);
  const untouched = { state: 'pending', attempt: 0 };

  it('hands text in and out as it is', async () => {
    writeFileSync(join(cwd, 'file 1.txt'), ' M a.txt\n \n');
    await start('cat "$(cat)"', '--stdin', 'text', '--stdout', 'text');

    await submit('t', { payload: 'file 1.txt' });

    expect(await resultOf('t')).to.equal(' M a.txt\n \n');
  });

  it('outlives its terminal under nohup', async () => {
    await start('cat', '--types', 'other');
    const args = [
      process.execPath,
      executable,
      'agent',
      'run',
      '--endpoints',
      node.base,
      '--id',
      'b',
      '--exec',
      'kill -HUP $PPID; sleep 1; echo 1',
    ];
    const child = spawn('nohup', args, { cwd, stdio: 'ignore' });
    try {
      for (const id of ['a', 'b']) expect(await submit(id).then(() => resultOf(id))).to.equal(1);
    } finally {
      child.kill('SIGKILL');
    }
  });

  it('keeps a version or a hash that looks like a number', async () => {
    await start('cat; echo', '--stdin', 'text');

    for (const payload of ['1.10', '4021e17']) expect(await submit(payload, { payload }).then(() => resultOf(payload))).to.equal(payload);
  });

  it('keeps such a text also if a schema allows it', async () => {
    await start('echo 1.10');

    await submit('text', { answerSchema: { type: 'string' } });
    await submit('number', { answerSchema: { type: 'number' } });

    expect([await resultOf('text'), await resultOf('number')]).to.deep.equal(['1.10', 1.1]);
  });

  it('lets a task die whose usage no budget could count', async () => {
    await start(`echo '{"usd": .12}' > "$QUORATE_USAGE_FILE"`);

    await submit('t', { maxAttempts: 3 });

    expect(await until('the error', async () => (await taskOf('t'))?.['error'])).to.contain("QUORATE_USAGE_FILE can't be counted");
    expect(await taskOf('t')).to.include({ state: 'dead' });
  });

  describe('while it is frozen', () => {
    const stubborn = `[ -e pids ] || { trap '' TERM; setsid sleep 600 & echo $$ $! > new; mv new pids; wait; }`;
    const living = () =>
      readFileSync(join(cwd, 'pids'), 'utf8')
        .trim()
        .split(' ')
        .filter((pid) => factsOf(Number(pid)) !== undefined);
    afterEach(() => worker.child.kill('SIGCONT'));

    for (const flags of [
      ['--patience', '1s'],
      ['--patience', '0s', '--ttl', '5s'],
    ])
      it(`has its command killed before the task moves, with ${flags.join(' ')}`, async () => {
        await start(stubborn, ...flags);
        await submit('t', { maxAttempts: 2 }).then(() => made('pids'));
        const client = createClient({ endpoints: [node.base] });
        const other = createWorker({ client, agent: { id: 'b', capabilities: [] } }).onTask('t', () => Promise.resolve(living()));

        worker.child.kill('SIGSTOP');
        await other.start();
        const { result } = await client.tasks.result('t');
        await other.drain();
        client.close();

        expect(result).to.deep.equal([]);
      });

    it('loses no attempt of a task that the cluster has kept for it', async () => {
      await start(`${stubborn}; echo again`, '--patience', '1s');
      await submit('t').then(() => made('pids'));

      worker.child.kill('SIGSTOP');
      await until('the end of the command', () => living().length === 0 || undefined);
      worker.child.kill('SIGCONT');

      expect(await resultOf('t')).to.equal('again');
    });
  });

  it('takes only tasks of its --types and --queues', async () => {
    await inProcess('queue', 'set', 'night', '--endpoints', node.base);
    await submit('other-type', { type: 'write', queue: 'night' });
    await submit('other-queue');
    await submit('own', { queue: 'night' });

    await start('echo done', '--types', 't,u', '--queues', 'night');
    await resultOf('own');

    for (const id of ['other-type', 'other-queue']) expect(await taskOf(id)).to.include(untouched);
  });

  it('gives a command the long results of its predecessors', async () => {
    await start('if [ "$QUORATE_AFTER_FILE" ]; then tr -cd x <"$QUORATE_AFTER_FILE" | wc -c; else cat; fi');

    await submit('a', { payload: 'x'.repeat(100_000) });
    await submit('b', { after: ['a'] });

    expect(await resultOf('b')).to.equal(100_000);
  });

  describe('rests and uses no attempt', () => {
    it('after an --unavailable-exit', async () => {
      await start('echo no licence >&2; exit 75', '--unavailable-exit', '69,75');

      await submit('t');

      expect(await rest()).to.include({ reason: 'exit 75: no licence' });
      await worker.stop();
      expect(await taskOf('t')).to.include(untouched);
    });

    for (const [folder, reason] of [
      ['.', 'is gone'],
      ['tmp', 'no file can be written'],
    ] as const)
      it(`while its folder ${folder} is gone`, async () => {
        await start('touch file && echo done');
        await submit('a').then(() => resultOf('a'));
        rmSync(join(cwd, folder), { recursive: true });

        await submit('b', { after: folder === 'tmp' ? ['a'] : [] });
        expect(await rest())
          .to.have.property('reason')
          .that.contains(reason);
        mkdirSync(join(cwd, folder));

        expect(await resultOf('b')).to.equal('done');
      });
  });

  describe('after SIGTERM', () => {
    async function stopDuring(exec: string, grace: string): Promise<void> {
      await start(`echo $$ >pid; touch started; ${exec}`, '--grace', grace);
      await submit('t').then(() => made('started'));
      worker.child.kill('SIGTERM');
      await worker.says('stopping');
    }

    it('lets a task of 15 s finish within its --grace @soak', async () => {
      await stopDuring('sleep 15; echo done', '1h');

      expect(await worker.exited).to.deep.equal([0, null]);
      expect(await taskOf('t')).to.include({ result: 'done' });
    });

    it('gives the task back at a second signal', async () => {
      await stopDuring('trap "" TERM; sleep 1000', '1h');

      // A signal that follows at once counts as the first one.
      await until('the exit', () => !worker.child.kill('SIGTERM') || undefined);

      expect(await taskOf('t')).to.include(untouched);
    });

    it('gives the task back if its command gets the signal too', async () => {
      await stopDuring('exec sleep 1000', '1h');

      process.kill(Number(readFileSync(join(cwd, 'pid'), 'utf8')));
      await worker.exited;

      expect(await taskOf('t')).to.include(untouched);
    });
  });

  (process.platform === 'linux' ? describe : describe.skip)('leaves no descendant, however it was started,', () => {
    const escapes = ['setsid', 'nohup', 'setsid env -i'].map(
      (way, at) => `(${way} sh -c ': >${at}; exec sleep 100' <&- >/dev/null 2>&1 &)`,
    );
    const ends: Readonly<Record<string, () => unknown>> = {
      'a cancellation': () => json(`${node.base}/v1/tasks/t`, { method: 'DELETE' }),
      'a lost lease': async () => post(`${node.base}/v1/tasks/t/fail`, { fence: (await taskOf('t'))?.['fence'], error: 'lost' }),
      'an attempt timeout': () => {},
      SIGTERM: () => worker.stop('SIGTERM'),
      SIGHUP: () => worker.stop('SIGHUP'),
      SIGKILL: () => worker.stop('SIGKILL'),
    };

    for (const [name, end] of Object.entries(ends))
      it(`after ${name}`, async () => {
        await start(`${escapes.join('; ')}; sleep 100`, '--grace', '0s');
        await submit('t', name === 'an attempt timeout' ? { attemptTimeoutMs: 4000 } : {});
        for (const at of escapes.keys()) await made(String(at));
        expect(worker.othersIn(cwd)).to.have.length.above(escapes.length);

        await end();

        await until('the end of all processes', () => worker.othersIn(cwd).length === 0 || undefined);
      });
  });
});
