import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';

const programOf = (job: string): string => `
  import { open, readFile } from 'node:fs/promises';
  import { Level } from '${import.meta.resolve('level')}';
  import { runProgram } from '${new URL('../../daemon/cli/run-program.js', import.meta.url).href}';
  await runProgram(({ interrupt, out }) => ({
    parseAsync() {
      // An earlier signal would count as the first one.
      interrupt.addEventListener('abort', () => setTimeout(() => out('stopping'), 400));
      const job = ${job};
      // By then the call has reached the disk.
      setTimeout(() => out('reading'), 100);
      return job;
    },
  }));`;

describe('a second signal @slow', function () {
  this.timeout(30_000);

  for (const [title, job, signal] of [
    ['ends a process whose disk hangs', "open('CURRENT')", 'SIGKILL'],
    ['ends a process that hangs while it reads a whole file', "readFile('CURRENT')", 'SIGINT'],
    ['ends a process that hangs inside LevelDB', "new Level('.').open()", 'SIGINT'],
  ] as const)
    it(title, async function () {
      if (process.platform !== 'linux') this.skip();
      const cwd = await mkdtemp(join(tmpdir(), 'quorate-'));
      execFileSync('mkfifo', [join(cwd, 'CURRENT')]);
      const child = spawn(process.execPath, ['--input-type=module', '-e', programOf(job)], { cwd });
      child.stdout.on('data', () => child.kill('SIGTERM'));
      try {
        await once(child, 'exit', { signal: AbortSignal.timeout(10_000) });

        expect(child.signalCode).to.be.oneOf([signal, 'SIGKILL']);
      } finally {
        child.kill('SIGKILL');
        await rm(cwd, { recursive: true });
      }
    });

  it('counts as the first one if it follows at once, as when npx passes Ctrl-C on', async () => {
    const job = `new Promise((resolve) => {
      setInterval(() => {}, 1000);
      interrupt.addEventListener('abort', () => {
        process.once('SIGINT', resolve);
        process.kill(process.pid, 'SIGINT');
      });
    })`;
    const child = spawn(process.execPath, ['--input-type=module', '-e', programOf(job)]);
    child.stdout.once('data', () => child.kill('SIGINT'));

    expect(await once(child, 'exit')).to.deep.equal([0, null]);
  });
});
