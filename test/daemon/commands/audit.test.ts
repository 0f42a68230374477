import { execFile } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { localNode } from '../../api/local-node.ts';
import { run } from '../run.ts';

describe('daemon: audit tail', () => {
  it('names the token that was created or revoked', async () => {
    const local = await localNode();
    await run('token', 'create', '--can', 'read', '--id', 'ci', '--endpoints', local.base);
    await run('token', 'revoke', 'ci', '--endpoints', local.base);

    const { out } = await run('audit', 'tail', '--endpoints', local.base);
    await local.stop();

    expect(out).to.contain('CreateToken  token=ci').and.to.contain('RevokeToken  token=ci');
  });
});

describe('daemon: audit export', () => {
  it('fails and leaves no file if the log does not fit on the disk', async () => {
    const local = await localNode();
    const main = fileURLToPath(new URL('../../../daemon/main.js', import.meta.url));
    const file = join(tmpdir(), `quorate-audit-${process.pid}.ndjson`);
    await run('kv', 'put', 'long', 'x'.repeat(10_000), '--endpoints', local.base);

    const script = `ulimit -f 4; exec ${process.execPath} ${main} audit export ${file} --endpoints ${local.base}`;
    const { error, out } = await new Promise<{ error: unknown; out: string }>((resolve) => {
      execFile('bash', ['-c', script], (failure, stdout) => resolve({ error: failure, out: stdout }));
    });
    const isLeft = existsSync(file);
    rmSync(file, { force: true });
    await local.stop();

    expect(error, out).to.include({ code: 1 });
    expect(isLeft).to.equal(false);
  });
});
