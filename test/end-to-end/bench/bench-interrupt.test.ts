import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { until } from '../../support/polling.ts';
import { executable } from '../../support/processes/executable.ts';

describe('end to end: an interrupted benchmark', () => {
  it('gossip shows its progress, and answers SIGTERM with one line', async () => {
    const bench = spawn(process.execPath, [executable, 'bench', 'gossip', '--nodes', '4', '--updates', '2', '--seconds', '600']);
    const written = { stdout: '', stderr: '' };
    for (const name of ['stdout', 'stderr'] as const) bench[name].on('data', (chunk: Buffer) => (written[name] += chunk.toString()));
    await until('the load', () => /^\[\d+ s\] 2000 updates a second$/m.test(written.stderr) || undefined);

    bench.kill('SIGTERM');

    // The hosts' processes have the same pipes, so these close only when all have ended.
    expect(await once(bench, 'close')).to.deep.equal([130, null]);
    expect(written.stdout).to.equal('');
    expect(written.stderr.replaceAll(/^\[\d+ s\] .*\n/gm, '')).to.equal('quorate: bench gossip: interrupted\n');
  });

  it('leaves no daemon if Ctrl-C comes while it stops a cluster', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'quorate-interrupt-'));
    // Like a terminal, it signals the benchmark's whole process group.
    const ctrlC = join(directory, 'ctrl-c.cjs');
    writeFileSync(ctrlC, "if (process.argv[3] === 'down') process.kill(-process.ppid, 'SIGINT');");
    const env = { ...process.env, TMPDIR: directory, NODE_OPTIONS: `--require "${ctrlC}"` };
    const args = [executable, 'bench', 'kv', '--nodes', '1', '--seconds', '1', '--warm-up', '0', '--outstanding', '1'];

    const [code] = await once(spawn(process.execPath, args, { env, stdio: 'ignore', detached: true }), 'exit');

    const { stdout } = spawnSync('ps', ['-Aww', '-o', 'pid=,args='], { encoding: 'utf8' });
    const left = stdout.split('\n').filter((line) => line.includes(directory));
    for (const line of left) process.kill(Number.parseInt(line, 10), 'SIGKILL');
    rmSync(directory, { recursive: true, force: true });
    expect(code).to.be.oneOf([0, 130]);
    expect(left).to.deep.equal([]);
  });
});
