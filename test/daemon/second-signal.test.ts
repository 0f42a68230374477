import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';

const program = `
  import { readFile } from 'node:fs/promises';
  import { runProgram } from '${new URL('../../daemon/cli/run-program.js', import.meta.url).href}';
  await runProgram(({ interrupt, out }) => ({
    parseAsync() {
      interrupt.addEventListener('abort', () => out('stopping'));
      out('reading');
      return readFile(process.argv[1]);
    },
  }));`;

describe('a second signal', function () {
  this.timeout(30_000);

  it('ends a process whose disk hangs', async function () {
    if (process.platform !== 'linux') this.skip();
    const directory = await mkdtemp(join(tmpdir(), 'quorate-'));
    const fifo = join(directory, 'fifo');
    execFileSync('mkfifo', [fifo]);
    const child = spawn(process.execPath, ['--input-type=module', '-e', program, fifo]);
    child.stdout.on('data', () => child.kill('SIGTERM'));
    try {
      await once(child, 'exit', { signal: AbortSignal.timeout(10_000) });

      expect(child.signalCode).to.equal('SIGKILL');
    } finally {
      child.kill('SIGKILL');
      await rm(directory, { recursive: true });
    }
  });
});
