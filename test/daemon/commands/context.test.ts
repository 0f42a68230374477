import { expect } from 'chai';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { clusterInUse } from '../../../daemon/cli/known-clusters.ts';
import { tlsIn } from '../../../daemon/cli/session.ts';
import { type Ended, runWith } from '../../support/processes/run.ts';

describe('daemon: named clusters', () => {
  const checkout = process.cwd();
  let home = '';
  let env: Record<string, string> = {};
  beforeEach(() => {
    home = mkdtempSync(join(tmpdir(), 'quorate-context-'));
    env = { HOME: home };
    // The checkout may have a cluster of `dev up`, which would be the default.
    process.chdir(home);
  });
  afterEach(() => {
    process.chdir(checkout);
    rmSync(home, { recursive: true });
  });
  const context = (...args: string[]): Promise<Ended> => runWith({ env }, 'context', ...args);
  const asked = (flags = {}, variables = {}): readonly string[] => clusterInUse(flags, { ...env, ...variables }).endpoints;

  it('are asked by default once they are in use, and until they are removed', async () => {
    await context('add', 'prod', '--endpoints', '10.0.0.1:7401,http://10.0.0.2:7401');
    const before = asked();
    await context('use', 'prod');
    const inUse = asked();
    await context('remove', 'prod');

    expect(inUse).to.deep.equal(['http://10.0.0.1:7401', 'http://10.0.0.2:7401']);
    expect([before, asked()]).to.deep.equal([['http://127.0.0.1:7401'], ['http://127.0.0.1:7401']]);
  });

  it('give way to flags, and then to variables', async () => {
    for (const name of ['a', 'b', 'c']) await context('add', name, '--endpoints', `http://${name}`);
    await context('use', 'a');

    expect(asked({}, { QUORATE_CONTEXT: 'b' })).to.deep.equal(['http://b']);
    expect(asked({}, { QUORATE_CONTEXT: 'b', QUORATE_ENDPOINTS: 'http://x' })).to.deep.equal(['http://x']);
    expect(asked({ context: 'c' }, { QUORATE_ENDPOINTS: 'http://x' })).to.deep.equal(['http://c']);
    expect(asked({ endpoints: 'http://y' }, { QUORATE_CONTEXT: 'b' })).to.deep.equal(['http://y']);
    expect(() => asked({ endpoints: 'http://y', context: 'c' })).to.throw('--context and --endpoints');
  });

  it('keep their token from nodes that are named otherwise', async () => {
    writeFileSync(join(home, 'token'), 'secret');
    await context('add', 'prod', '--endpoints', 'http://prod', '--token-file', join(home, 'token'));
    await context('use', 'prod');

    expect(clusterInUse({}, env).tokenFile).to.equal(join(home, 'token'));
    expect(clusterInUse({ endpoints: 'http://x' }, env).tokenFile).to.equal(undefined);
  });

  it('keep the files of their certificates, which give way to --ca and never serve other nodes', async () => {
    for (const name of ['ca', 'cert', 'key', 'other']) writeFileSync(name, `the ${name}`);
    await context('add', 'prod', '--endpoints', 'https://prod', '--ca', 'ca', '--client-cert', 'cert', '--client-key', 'key');
    await context('use', 'prod');
    process.chdir(tmpdir());
    const tlsWith = (flags = {}): unknown => tlsIn(flags, env, clusterInUse(flags, env));

    expect(tlsWith()).to.deep.equal({ ca: 'the ca', cert: 'the cert', key: 'the key' });
    expect(tlsWith({ ca: join(home, 'other') })).to.include({ ca: 'the other' });
    expect(tlsWith({ endpoints: 'https://x' })).to.equal(undefined);
  });

  it('take their nodes from the genesis', async () => {
    await runWith({ env }, 'cluster', 'init', '--nodes', '2', '--dir', join(home, 'c'), '--http-port', '26010');
    await context('add', 'two', '--genesis', join(home, 'c', 'genesis.json'));

    expect(asked({ context: 'two' })).to.deep.equal(['http://127.0.0.1:26010', 'http://127.0.0.1:26011']);
    expect((await context('add', 'none', '--genesis', join(home, 'c', 'node-1', 'key'))).code).to.equal(2);
  });

  it('are listed with a mark at the default', async () => {
    await context('add', 'prod', '--endpoints', 'http://prod');
    await context('use', 'prod');

    const { out } = await context('list');

    expect(out)
      .to.match(/^\* +prod +http:\/\/prod/m)
      .and.match(/^ +dev /m);
  });

  it('refuse names that are not known or not free', async () => {
    await context('add', 'prod', '--endpoints', 'http://prod');

    expect(await context('use', 'prd')).to.include({
      code: 3,
      err: 'quorate: context use: there is no context prd — did you mean prod?\n',
    });
    expect((await context('add', 'dev', '--endpoints', 'http://prod')).code).to.equal(2);
    expect((await context('remove', 'dev')).code).to.equal(2);
    expect((await runWith({ env }, 'status', '--context', 'toString')).err).to.contain('there is no context toString');
  });

  it('say which file is damaged', async () => {
    await context('add', 'prod', '--endpoints', 'http://prod');
    const file = join(home, '.config', 'quorate', 'contexts.json');
    writeFileSync(file, '{');

    expect((await context('list')).err).to.contain(`${file} is not valid`);
    expect(readdirSync(join(home, '.config', 'quorate'))).to.deep.equal(['contexts.json']);
  });
});
