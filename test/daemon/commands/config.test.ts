import { expect } from 'chai';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { run, runWith } from '../../support/processes/run.ts';

describe('daemon: settings as they hold', () => {
  let folder = '';
  let node = '';
  beforeEach(async () => {
    folder = mkdtempSync(join(tmpdir(), 'quorate-config-'));
    node = join(folder, 'node-1');
    await run('cluster', 'init', '--nodes', '1', '--dir', folder);
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  it('name where each value of a node comes from', async () => {
    writeFileSync(join(node, 'node.toml'), 'name = "node-1"\n');

    const { out } = await runWith({ env: { QUORATE_HTTP_PORT: '7402' } }, 'config', 'show', '--data-dir', node, '-o', 'ndjson');
    const settings = out
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));

    expect(settings).to.deep.include.members([
      { key: 'name', value: 'node-1', from: join(node, 'node.toml') },
      { key: 'http-port', value: 7402, from: 'QUORATE_HTTP_PORT' },
      { key: 'peer-port', value: 7501, from: 'default' },
    ]);
  });

  it('name where those of client commands come from, and keep the token secret', async () => {
    const { out } = await runWith({ env: { QUORATE_TOKEN: 'qo_abc' } }, 'config', 'show', '--endpoints', 'http://x');

    expect(out)
      .to.match(/^endpoints +http:\/\/x +--endpoints$/m)
      .and.match(/^token +\(set\) +QUORATE_TOKEN$/m)
      .and.not.contain('abc');
  });

  it('are checked without a start', async () => {
    expect((await run('config', 'check', '--data-dir', node)).code).to.equal(0);
    writeFileSync(join(node, 'node.toml'), 'name = "node-1"\nhtpp-port = 1\n');
    expect(await run('config', 'check', '--data-dir', node)).to.include({ code: 2 });
    expect((await run('config', 'check')).err).to.contain('--data-dir');
  });

  it('are not valid if the node would not start with them, or others could not use them', async () => {
    const wrong = {
      'http-host = "0.0.0.0"': 'reachable by others',
      'http-allowed-hosts = "http://node.example:7401"': 'without a port',
      'advertise-peer = "http://10.0.0.4:7501"': 'must be host:port',
      'log-level = "debug': 'correct line 2',
    };
    for (const [line, reason] of Object.entries(wrong)) {
      writeFileSync(join(node, 'node.toml'), `name = "node-1"\n${line}\n`);
      expect((await run('config', 'check', '--data-dir', node)).err, line).to.contain(reason);
    }
  });

  it('are not valid without the genesis that they name', async () => {
    rmSync(join(folder, 'genesis.json'));

    expect((await run('config', 'check', '--data-dir', node)).err).to.contain('genesis.json');
  });
});
