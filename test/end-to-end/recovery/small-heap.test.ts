import { type ChildProcess, spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { run } from '../../support/processes/run.ts';
import { logTo, makeDirectory, removeDirectory } from '../../support/processes/daemon-logs.ts';
import { json, putKey, until } from '../../support/polling.ts';
import { executable } from '../../support/processes/executable.ts';
import { freePorts } from '../../support/processes/ports.ts';
import { steady } from '../../support/processes/process-cluster.ts';

describe("end to end: a follower whose heap has no room for the leader's state beside its own", function () {
  this.timeout(120_000);
  const children: ChildProcess[] = [];
  let directory = '';

  after(() => {
    for (const child of children) child.kill('SIGKILL');
    removeDirectory(directory);
  });

  it('starts again within its process, and then has the state @soak', async () => {
    directory = makeDirectory();
    const port = await freePorts(6);
    await run('cluster', 'init', '--dir', directory, '--nodes', '3', '--http-port', String(port), '--peer-port', String(port + 3));
    const start = (name: string, megabytes: number): ChildProcess => {
      const args = [executable, 'start', '--data-dir', join(directory, name), '--snapshot-bytes', '4000000', ...steady];
      const child = spawn(process.execPath, [`--max-old-space-size=${megabytes}`, ...args], { stdio: logTo(directory, name) });
      children.push(child);
      return child;
    };
    const write = async (letter: string, keys: number): Promise<void> => {
      for (let key = keys - 1; key >= 0; key--) await putKey(`http://127.0.0.1:${port}`, `k${key}`, letter.repeat(1_000_000));
    };
    const holds = (letter: string): Promise<true> =>
      until(`node-3 to have the last ${letter}`, async () => {
        const found = await json(`http://127.0.0.1:${port + 2}/v1/kv/k0?consistency=local`);
        return String(found?.['value']).startsWith(letter.repeat(10)) || undefined;
      });
    start('node-1', 1024);
    start('node-2', 1024);
    await write('a', 70);
    const small = start('node-3', 170);
    await holds('a');

    const restarts = (): number => readFileSync(join(directory, 'node-3.log'), 'utf8').split('the heap has no room').length;
    const before = restarts();
    small.kill('SIGSTOP');
    await write('b', 20);
    // The others cut their logs when they take a snapshot.
    for (const node of [0, 1]) await (await fetch(`http://127.0.0.1:${port + node}/v1/snapshot`)).body?.cancel();
    small.kill('SIGCONT');

    await holds('b');
    expect(small.exitCode).to.equal(null);
    expect(restarts()).to.be.above(before);
  });
});
