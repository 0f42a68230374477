import { execFile } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { createClient } from '../../../src/client/index.ts';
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

  it('lets no key pass for another line or another token', async () => {
    const local = await localNode();
    await run('kv', 'put', 'a  by=ci\n-  9  DeleteKey  key=b', 'v', '--endpoints', local.base);

    const { out } = await run('audit', 'tail', '--endpoints', local.base);
    await local.stop();

    expect(out).to.contain('PutKey  key="a  by=ci\\n-  9  DeleteKey  key=b"  by=session');
  });

  it('names the keys of a transaction, and the token of a session that was opened earlier', async () => {
    const local = await localNode({ asksTokens: true, operatorToken: 'qo_right' });
    const token = (
      await run('token', 'create', '--can', 'admin', '--id', 'ci', '--endpoints', local.base, '--token', 'qo_right')
    ).out.trim();
    const client = createClient({ endpoints: [local.base], token });
    const { version } = await client.kv.put('first', 'v');
    await client.kv.txn([
      { key: 'a', value: 'v' },
      { key: 'b', delete: true },
      { key: 'checked', ifVersion: 0 },
    ]);
    client.close();

    const { out } = await run('audit', 'tail', '--from', String(version), '--endpoints', local.base, '--token', token);
    await local.stop();

    expect(out).to.contain('TransactKeys  keys=["a","b"]  by=ci');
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
