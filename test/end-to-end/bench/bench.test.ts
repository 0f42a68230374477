import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { withTarget } from '../../../daemon/bench/kv.ts';
import { loadNames, loads } from '../../../daemon/bench/loads.ts';
import { executable, quorate } from '../../support/processes/executable.ts';

const hasEtcd = spawnSync('etcd', ['--version']).status === 0;
/** Without etcd the report says what was left out. */
const ifEtcd = (title: string, test: () => Promise<void>): unknown =>
  hasEtcd ? it(title, test) : it.skip(`${title} (etcd is not installed)`, test);

describe('end to end: bench kv', () => {
  for (const system of ['quorate', 'etcd'] as const) {
    (system === 'etcd' ? ifEtcd : it)(`${system} answers the calls of every load`, async () => {
      const options = { executable, nodes: 1, env: process.env, interrupt: new AbortController().signal };

      await withTarget(system, options, async (target) => {
        for (const load of loadNames) {
          const call = await loads[load].start(target, 'value', 8);
          for (let i = 0; i < 3; i++) expect(await new Promise((resolve) => call(i, resolve)), load).to.equal(true);
        }
      });
    });
  }

  it('removes its cluster when its reader has left', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'quorate-test-'));
    const args = [executable, 'bench', 'kv', '--nodes', '1', '--seconds', '1', '--warm-up', '0', '--outstanding', '1,2', '-o', 'json'];
    const bench = spawn(process.execPath, args, { env: { ...process.env, TMPDIR: folder }, stdio: ['ignore', 'pipe', 'ignore'] });
    bench.stdout.destroy();

    await once(bench, 'exit');

    expect(readdirSync(folder)).to.deep.equal([]);
    rmSync(folder, { recursive: true });
  });

  ifEtcd('measures a load of both in turn', async () => {
    const short = ['--nodes', '1', '--seconds', '1', '--rounds', '1', '--outstanding', '1,8'];

    const { stdout, stderr } = await quorate('bench', 'kv', '--beside', 'etcd', '--warm-up', '0', ...short, '-o', 'json');

    const lines = stdout.split(/\n(?=.)/).map((line): Record<string, unknown> => JSON.parse(line));
    expect(
      lines.map(({ system, outstanding }) => [system, outstanding]),
      stderr,
    ).to.deep.equal([
      ['quorate', 1],
      ['quorate', 8],
      ['etcd', 1],
      ['etcd', 8],
    ]);
    for (const { opsPerSecond, failed } of lines) {
      expect(opsPerSecond).to.be.above(0);
      expect(failed).to.equal(0);
    }
  });
});

describe('end to end: bench session @soak', () => {
  it('loses no session and ends none early while a leader is killed, and sees abandoned ones expire', async () => {
    const short = ['--seconds', '1', '--outstanding', '2', '--rate', '100', '--sessions', '20', '--ttl', '600ms', '--kills', '1'];

    const { code, stdout, stderr } = await quorate('bench', 'session', '--warm-up', '0', ...short, '-o', 'json');

    const rows = stdout.split(/\n(?=.)/).map((line): Record<string, unknown> => JSON.parse(line));
    expect(code, stderr).to.equal(0);
    expect(rows.map(({ phase }) => phase)).to.deep.equal(['closed', 'steady', 'kills']);
    expect(rows[2]).to.include({ kills: 1, lost: 0, endedEarly: 0, neverEnded: 0 });
    expect(rows[2]?.['expired']).to.be.above(5);
  });
});
