import { execFile } from 'node:child_process';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { createClient } from '../../../src/client/index.ts';
import { peerIdOf } from '../../../src/byzantine/encoding/peer-id.ts';
import { nodeId } from '../../../src/core/ids.ts';
import { nodeHashes, signingKey } from '../../../src/crypto/node.ts';
import { nextChain } from '../../../src/replica/audit/log-chain.ts';
import { nodeKeys, signHead } from '../../../src/replica/audit/log-head.ts';
import { localNode } from '../../support/api/local-node.ts';
import { run } from '../../support/processes/run.ts';
import { executable } from '../../support/processes/executable.ts';

describe('daemon: audit tail @slow', () => {
  it('names the token that was created or revoked', async () => {
    const local = await localNode();
    await run('token', 'create', '--can', 'read', '--id', 'ci', '--endpoints', local.base);
    await run('token', 'revoke', 'ci', '--endpoints', local.base);

    const { out } = await run('audit', 'tail', '--endpoints', local.base);
    await local.stop();

    expect(out).to.contain('CreateToken  token=ci').and.to.contain('RevokeToken  token=ci');
  });

  it('names the queue, schedule, group or gate that was changed', async () => {
    const local = await localNode();
    const on = (...words: string[]) => run(...words, '--endpoints', local.base);
    await on('queue', 'set', 'q');
    await on('queue', 'pause', 'q');
    await on('queue', 'delete', 'q');
    await on('schedule', 'set', 's', '0 2 * * *', '--type', 't');
    await on('schedule', 'delete', 's');
    for (const id of ['a', 'b']) await on('agent', 'register', id, '--capabilities', 'c', '--group', 'g');
    await on('group', 'move', 'g', '--to', 'b');
    await on('task', 'submit', 't', '--id', 'x', '--approval', 'person');
    await on('approve', 'x');

    const { out } = await on('audit', 'tail');
    await local.stop();

    for (const line of [
      'PutQueue  queue=q  paused=true',
      'DeleteQueue  queue=q',
      'DeleteSchedule  schedule=s',
      'MoveSeat  group=g  to=b',
      'OpenGate  task=x  gate=approval  open=true',
    ])
      expect(out).to.contain(line);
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

describe('daemon: audit export @slow', () => {
  it('fails and leaves no file if the log does not fit on the disk', async () => {
    const local = await localNode();
    const file = join(tmpdir(), `quorate-audit-${process.pid}.ndjson`);
    await run('kv', 'put', 'long', 'x'.repeat(10_000), '--endpoints', local.base);

    const script = `ulimit -f 4; exec ${process.execPath} ${executable} audit export ${file} --endpoints ${local.base}`;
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

describe('daemon: audit verify', () => {
  const clusterId = 'c'.repeat(32);
  const seed = new Uint8Array(32).fill(1);
  const member = nodeId(peerIdOf(signingKey(seed).publicKey));

  const laggardSeed = new Uint8Array(32).fill(3);
  const laggard = nodeId(peerIdOf(signingKey(laggardSeed).publicKey));

  /** Verifies a file with the entries 11 to 13, which a member has signed up to `signed`, and a laggard up to 10. */
  async function verify(signed: number, ...flags: string[]) {
    const lines: object[] = [];
    let chain: Uint8Array = new Uint8Array(32);
    for (let index = 10; index <= 13; index++) {
      const entry = { index, term: 1, kind: 'noop', count: 1, data: new Uint8Array() } as const;
      chain = nextChain(nodeHashes, chain, entry);
      const head = { index, chain: Buffer.from(chain).toString('hex') };
      lines.push(index === 10 ? { clusterId, after: head } : { ...entry, ...head, data: '' });
      const { signature } = signHead(nodeKeys(seed), clusterId, member, { index, chain });
      const early = signHead(nodeKeys(laggardSeed), clusterId, laggard, { index, chain }).signature;
      if (index === 10) lines.push({ ...head, node: laggard, signature: Buffer.from(early).toString('base64') });
      if (index === signed) lines.push({ ...head, node: member, signature: Buffer.from(signature).toString('base64') });
    }
    const file = join(tmpdir(), `quorate-signed-${process.pid}.ndjson`);
    writeFileSync(file, lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
    return await run('audit', 'verify', file, ...flags).finally(() => rmSync(file));
  }

  it('names the entries after the signatures, which anybody may have written', async () => {
    expect((await verify(11)).out).to.contain('entries 12 to 13 are NOT proven');
    expect((await verify(13)).out)
      .to.contain('valid up to entry 13')
      .and.not.to.contain('NOT proven');
  });

  it('names only those who signed as far as it says', async () => {
    expect((await verify(13)).out).to.contain(`valid up to entry 13, signed by ${member};`);
  });

  it('rejects a file of which no entry is signed', async () => {
    expect(await verify(10)).to.include({ code: 8 });
  });

  it('counts no signature of a spare', async () => {
    const genesis = join(tmpdir(), `quorate-genesis-${process.pid}.json`);
    const other = peerIdOf(signingKey(new Uint8Array(32).fill(2)).publicKey);
    const codeWith = async (voter: boolean): Promise<number> => {
      const at = (port: number) => ({ name: `n${port}`, http: `http://127.0.0.1:${port}`, peer: `127.0.0.1:${port + 10}` });
      const members = [
        { nodeId: other, ...at(1) },
        { nodeId: member, ...at(2), voter },
      ];
      writeFileSync(genesis, JSON.stringify({ version: 1, clusterId, members }));
      return (await verify(13, '--genesis', genesis).finally(() => rmSync(genesis))).code;
    };

    expect([await codeWith(true), await codeWith(false)]).to.deep.equal([0, 8]);
  });

  it('says that signatures prove nothing without a genesis', async () => {
    expect((await verify(13)).out).to.contain('Without --genesis');
  });
});
