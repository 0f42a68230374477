import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';

const programOf = (job: string): string => `
  import { readFile } from 'node:fs/promises';
  import { Level } from '${import.meta.resolve('level')}';
  import { runProgram } from '${new URL('../../daemon/cli/run-program.js', import.meta.url).href}';
  await runProgram(({ interrupt, out }) => ({
    parseAsync() {
      interrupt.addEventListener('abort', () => out('stopping'));
      const job = ${job};
      // By then the call has reached the disk.
      setTimeout(() => out('reading'), 100);
      return job;
    },
  }));`;

describe('a second signal', function () {
  this.timeout(30_000);

  for (const [title, job, signal] of [
    ['ends a process whose disk hangs', "readFile('CURRENT')", 'SIGKILL'],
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
});
