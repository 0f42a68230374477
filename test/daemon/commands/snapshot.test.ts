import { expect } from 'chai';
import { chmodSync, existsSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { readNode, restoreCluster } from '../../../daemon/node/new-cluster.ts';
import { loadFile } from '../../../daemon/node/snapshot-file.ts';
import { nodeId } from '../../../src/core/ids.ts';
import { configurationOf } from '../../../src/raft/configuration.ts';
import { foundingToken } from '../../../src/state/tokens.ts';
import { run } from '../../support/processes/run.ts';
import { fakeNode } from './fake-node.ts';

describe('daemon: snapshot save', () => {
  it('ends in time when the node stalls in the middle, and leaves nothing', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'quorate-save-'));
    const server = createServer((_request, response) => void response.write('half of it'));
    await new Promise<void>((done) => {
      server.listen(0, '127.0.0.1', done);
    });
    const address = server.address();
    const base = `http://127.0.0.1:${typeof address === 'object' ? address?.port : ''}`;

    const { code, err } = await run('snapshot', 'save', join(folder, 'state'), '--endpoints', base, '--timeout', '200ms');
    server.closeAllConnections();
    server.close();

    expect(code).to.equal(6);
    expect(err).to.contain('200 ms').and.to.contain('--timeout');
    expect(existsSync(folder) && readdirSync(folder)).to.deep.equal([]);
    rmSync(folder, { recursive: true });
  });

  it('does not time out at once if --timeout is longer than a timer can be', async () => {
    const node = await fakeNode({ 'GET /v1/snapshot': [503, { code: 'no_quorum' }] });

    const { code } = await run('snapshot', 'save', join(tmpdir(), 'quorate-never-saved'), ...node.at, '--timeout', '30d');
    node.stop();

    expect(code).to.equal(4);
  });

  for (const refusal of ['no_quorum', 'no_leader']) {
    it(`says after ${refusal} how to keep the state, and advises no local read`, async () => {
      const node = await fakeNode({ 'GET /v1/snapshot': [503, { code: refusal, detail: 'try again, or read with consistency=local' }] });

      const { code, err } = await run('snapshot', 'save', join(tmpdir(), 'quorate-never-saved'), ...node.at);
      node.stop();

      expect(code).to.equal(4);
      expect(err).to.contain('copy its data directory').and.not.to.contain('consistency');
    });
  }
});

describe('daemon: snapshot restore', () => {
  const file = 'test/fixtures/releases/0.1.0/snapshot';
  let dataDir = '';
  beforeEach(() => {
    dataDir = mkdtempSync(join(tmpdir(), 'quorate-restore-'));
  });
  afterEach(() => rmSync(dataDir, { recursive: true }));

  it('guards the members if the saved cluster had 4 voters', async () => {
    const saved = await loadFile(file);
    const header = { ...saved.header, configuration: configurationOf(['n1', 'n2', 'n3', 'n4'].map(nodeId)) };
    const node = { name: 'node-1', httpHost: '127.0.0.1', httpPort: 1, peerHost: '127.0.0.1', peerPort: 2 };

    const { genesis } = await restoreCluster({ file, dataDir, ...node }, async () => ({ ...saved, header }));

    expect(genesis.votes).to.deep.equal({ guardMembership: true });
  });

  it('closes an existing directory to other users', async () => {
    chmodSync(dataDir, 0o755);

    await run('snapshot', 'restore', file, '--data-dir', dataDir);

    expect(statSync(dataDir).mode & 0o777).to.equal(0o700);
  });

  it('says that the new cluster has no recovery keys @slow', async () => {
    const { err } = await run('snapshot', 'restore', file, '--data-dir', dataDir);

    expect(err).to.contain('--recovery-keys');
  });

  for (const [cluster, askedTokens, ids, asksTokens, creator] of [
    ['asked for tokens', true, [], true],
    ['has made a token', false, ['admin', 'worker'], true],
    ['has used a token, in a file of an earlier release', undefined, ['admin', 'worker'], true, 'admin'],
    ['has used no token, in a file of an earlier release', undefined, ['admin', 'worker'], false],
    ["never asked for the founders' token", false, ['admin'], false],
  ] as const)
    it(`asks for ${asksTokens ? 'tokens' : 'no token'} if the saved cluster ${cluster}`, async () => {
      const saved = await loadFile(file);
      for (const id of ids) saved.state.tokens.put({ ...foundingToken('0'.repeat(64)), id, creator });
      const node = { name: 'node-1', httpHost: '127.0.0.1', httpPort: 1, peerHost: '127.0.0.1', peerPort: 2 };

      await restoreCluster({ file, dataDir, ...node }, async () => ({ ...saved, header: { ...saved.header, askedTokens } }));

      expect(await readNode(dataDir)).to.include({ asksTokens });
    });

  it('gives a node that others can reach tokens and TLS @slow', async () => {
    await run('snapshot', 'restore', file, '--data-dir', dataDir, '--http-host', 'db1', '--peer-host', 'db1');

    const { genesis, settings } = await readNode(dataDir);
    expect(settings).to.deep.include({ asksTokens: true, httpTls: { authority: 'authority.pem' } });
    expect(genesis.members[0]?.http).to.equal('https://db1:7401');
  });

  it('refuses a host that no one can connect to, without advising a flag that it lacks', async () => {
    const { code, err } = await run('snapshot', 'restore', file, '--data-dir', dataDir, '--http-host', '0.0.0.0');

    expect(code).to.equal(2);
    expect(err).to.contain("can't connect to 0.0.0.0").and.not.to.contain('--advertise-http');
  });

  for (const [flag, need] of Object.entries({ '--guard-membership': 'a certificate', '--no-guard-membership': 'no certificate' }))
    it(`says with ${flag} that changes of the voters need ${need}`, async () => {
      const { err } = await run('snapshot', 'restore', file, '--data-dir', dataDir, flag);

      expect(err).to.contain(`changes of the voters need ${need}`);
    });
});
