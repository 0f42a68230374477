import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect } from 'chai';
import { listByPs } from '../../src/process/process-list.ts';
import { Subprocess } from '../../src/process/subprocess.ts';
import { localNode } from '../support/api/local-node.ts';
import { until } from '../support/polling.ts';
import { run, runWith } from '../support/processes/run.ts';

function runs(pid: number): boolean {
  try {
    return !/\) [ZX] /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    return false;
  }
}

(existsSync('/proc/self/stat') ? describe : describe.skip)('agent run: the children of a command', () => {
  let dir = '';
  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), 'quorate-children-'));
  });
  afterEach(() => rmSync(dir, { recursive: true }));

  const textOf = (name: string): string => (existsSync(join(dir, name)) ? readFileSync(join(dir, name), 'utf8') : '');
  const pidIn = (name: string): Promise<number> => until(`a process id in ${name}`, () => Number(textOf(name)) || undefined);

  /** Kills a command once its child has written its id to `pid`, and returns that id when the command is gone. */
  async function killed(command: string): Promise<number> {
    const started = new Subprocess({ command: `cd ${dir}; ${command}; echo end`, stdin: '', env: process.env });
    const pid = await pidIn('pid');
    started.kill();
    await started.gone();
    return pid;
  }

  it('end with it, though `timeout` gives them a process group of their own', async () => {
    expect(runs(await killed(`timeout 20 sh -c 'echo $$ >pid; exec sleep 20'`))).to.equal(false);
  });

  it('end with it, though they have left its session, parent and variables; those of another command stay', async () => {
    const escaping = (file: string): string => `(setsid env -i sh -c 'echo $$ >${file}; exec sleep 20' >/dev/null 2>&1 &); sleep 20`;
    const other = new Subprocess({ command: escaping('other'), stdin: '', env: process.env, cwd: dir });

    const running = [await pidIn('other'), await killed(escaping('pid'))].map(runs);
    other.killNow();
    await other.gone();

    expect(running).to.deep.equal([true, false]);
  });

  it('are found by their parent if they lack the mark', async () => {
    expect(runs(await killed(`setsid -w sh -c 'ulimit -m unlimited; echo $$ >pid; exec sleep 20'`))).to.equal(false);
  });

  it('are listed by `ps` on other systems', () => {
    expect(listByPs().find(({ pid }) => pid === process.pid)).to.include({ parent: process.ppid });
  });

  it('have time to tidy up after SIGTERM, though their output goes elsewhere', async () => {
    await killed(`sh -c 'trap "sleep 0.1; echo yes >tidied; exit" TERM; echo $$ >pid; while :; do sleep 0.05; done' >/dev/null 2>&1`);

    expect(textOf('tidied')).to.equal('yes\n');
  });

  it('end, and are named, if their worker is killed after their shell has ended, whatever NODE_OPTIONS loads', async () => {
    const command = `cd ${dir}; echo $$ >shell; timeout 90 sh -c 'trap "" TERM; echo $$ >pid; exec sleep 90' &`;
    const script = `import { Subprocess } from '${new URL('../../src/process/subprocess.js', import.meta.url).href}';
      new Subprocess({ command: process.argv[1], stdin: '', env: process.env });
      setInterval(() => {}, 1000);`;
    writeFileSync(join(dir, 'tracer.cjs'), '');
    const env = { ...process.env, NODE_OPTIONS: '--require ./tracer.cjs' };
    const worker = spawn(process.execPath, ['--input-type=module', '-e', script, command], { cwd: dir, env });
    const shell = await pidIn('shell');
    const pid = await pidIn('pid');
    await until('the end of the shell', () => !existsSync(`/proc/${shell}`) || undefined);

    worker.kill('SIGKILL');

    expect(await text(worker.stderr)).to.contain(`sleep (pid ${pid})`);
    expect(runs(pid)).to.equal(false);
  });

  it('end before a failure is reported, so that the next attempt runs alone; those of a success stay @slow', async () => {
    const node = await localNode();
    const at = ['--endpoints', node.base];
    const stop = new AbortController();
    const exec = `sleep 20 >/dev/null 2>&1 & echo $! >${dir}/$QUORATE_TASK_ID; exit $(cat)`;
    const parts = { interrupt: stop.signal, env: { PATH: process.env['PATH'] } };
    const worker = runWith(parts, 'agent', 'run', '--id', 'a', '--capabilities', 'x', '--exec', exec, ...at);

    for (const code of ['0', '1'])
      await run('task', 'submit', 't', '--id', code, '--payload', code, '--requires', 'x', '--max-attempts', '1', '--wait', ...at);
    const pids = [await pidIn('0'), await pidIn('1')];
    const running = pids.map(runs);
    for (const pid of pids.filter(runs)) process.kill(pid);
    stop.abort();
    await worker;
    await node.stop();

    expect(running).to.deep.equal([true, false]);
  });
});
