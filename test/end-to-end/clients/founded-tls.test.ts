import { execFileSync, spawn } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { copyFileSync, mkdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { bareContext } from '../../../daemon/cli/context.ts';
import { mergedKeys } from '../../../daemon/node/config.ts';
import { joinCluster } from '../../../daemon/node/join.ts';
import { readNode } from '../../../daemon/node/new-cluster.ts';
import { readTls } from '../../../daemon/node/tls.ts';
import { untilSlowly } from '../../support/polling.ts';
import { Daemons } from '../../support/processes/daemons.ts';
import { inProcess, type Outcome } from '../../support/processes/executable.ts';
import { freePorts } from '../../support/processes/ports.ts';
import { runWith } from '../../support/processes/run.ts';
import { textOf } from '../operations/monitoring-files.ts';

describe('end to end: a cluster of `cluster init --hosts`', () => {
  const host = '127.0.0.1';
  const local = ['--http-host', host, '--peer-host', host];
  let daemons: Daemons;
  let port = 0;
  let url = '';
  const pathOf = (...names: string[]): string => join(daemons.directory, 'cluster', ...names);
  const ask = (at: string, ...args: string[]) =>
    runWith({ env: { QUORATE_ENDPOINTS: at, QUORATE_CA: pathOf('ca.pem'), QUORATE_TOKEN_FILE: pathOf('admin.token') } }, ...args);
  const served = <T extends Pick<Outcome, 'code'>>(call: () => Promise<T>): Promise<T> =>
    untilSlowly('a command to succeed', () => call().then((outcome) => (outcome.code === 0 ? outcome : undefined)));

  before(async () => {
    daemons = new Daemons();
    port = await freePorts(8);
    url = `https://${host}:${port}`;
    await inProcess(
      'cluster',
      'init',
      '--nodes=1',
      `--hosts=${host}`,
      `--dir=${pathOf()}`,
      `--http-port=${port}`,
      `--peer-port=${port + 1}`,
    );
    daemons.start('first', ['--data-dir', pathOf('node-1'), ...local]);
    await served(() => ask(url, 'kv', 'put', 'kept', 'yes'));
  });
  after(() => daemons.down());

  it('takes no token in plain text, and keeps the key of its authority private', async () => {
    expect((await ask(url.replace('https', 'http'), 'kv', 'get', 'kept', '--timeout', '1s')).code).not.to.equal(0);
    expect(statSync(pathOf('node-1', 'authority.pem')).mode & 0o777).to.equal(0o600);
  });

  it("is trusted by its operator's commands, which name only the data directory", async () => {
    const { stderr } = await inProcess('token', 'create', '--can=read', '--ttl=1h', '--data-dir', pathOf('node-1'));

    // The node has answered, and the operator of a cluster with an administrator may only read.
    expect(stderr).to.contain('needs the scope admin');
  });

  it('takes a node that has the authority', async () => {
    const token = (await ask(url, 'member', 'token')).out.trim();
    const joining = [
      '--join',
      url,
      '--token',
      token,
      '--auth=token',
      `--http-port=${port + 2}`,
      `--peer-port=${port + 3}`,
      '--role=learner',
    ];
    mkdirSync(join(daemons.directory, 'second'));
    copyFileSync(pathOf('authority.pem'), join(daemons.directory, 'second/authority.pem'));

    daemons.start('second', [...joining, '--http-tls-authority=authority.pem']);

    await served(() => ask(`https://127.0.0.1:${port + 2}`, 'kv', 'get', 'kept', '--no-learn-voters'));
  });

  it('refuses a node that would serve the network without TLS', async () => {
    const token = (await ask(url, 'member', 'token')).out.trim();
    const keys = mergedKeys({ env: {}, flags: { name: 'plain', auth: 'token', 'http-host': 'db4' } });

    const refusal = await joinCluster(join(daemons.directory, 'plain'), { url, token }, keys, bareContext({ out() {}, err() {} })).catch(
      String,
    );

    expect(refusal).to.contain('the cluster uses TLS');
  });

  it("has certificates for the hosts of its genesis, which may be no names of the nodes' machines", async () => {
    const directory = join(daemons.directory, 'named');
    await inProcess('cluster', 'init', '--nodes=2', '--hosts=db1.example,db2.example', `--dir=${directory}`);
    const dataDir = join(directory, 'node-2');

    const tls = await readTls(dataDir, (await readNode(dataDir)).settings);

    expect(new X509Certificate(tls?.cert ?? '').subjectAltName)
      .to.contain('DNS:db2.example')
      .and.not.to.contain('db1');
  });

  it("serves through deploy/haproxy, with the certificate of the manual's lines", async () => {
    const inFolder = (text: string): string => text.replaceAll('/etc/haproxy', daemons.directory);
    const lines = /^cp cluster\/ca\.pem[^`]*/m.exec(textOf('docs/deploy.md'))?.[0] ?? '';
    execFileSync('sh', ['-ec', inFolder(lines).replaceAll('quorate.example.org', 'localhost')], {
      cwd: daemons.directory,
      stdio: 'ignore',
    });
    const file = join(daemons.directory, 'haproxy.cfg');
    const configuration = inFolder(textOf('deploy/haproxy/haproxy.cfg'))
      .replaceAll(/^ +server (?!a-1).*\n/gm, '')
      .replace('10.1.0.1:7401', `${host}:${port}`)
      .replace('bind :7400', `bind 127.0.0.1:${port + 4}`)
      .replace('127.0.0.1:8404', `127.0.0.1:${port + 5}`);
    writeFileSync(file, configuration);
    // `-dW` makes each warning an error.
    const haproxy = spawn('haproxy', ['-db', '-dW', '-f', file], { stdio: 'ignore' });

    try {
      const { out } = await served(() => ask(`https://localhost:${port + 4}`, 'kv', 'get', 'kept', '--no-learn-voters'));

      expect(out).to.contain('yes');
    } finally {
      if (haproxy.kill()) await once(haproxy, 'exit');
    }
  });

  it('asks for tokens again after a restore', async () => {
    const file = join(daemons.directory, 'copy');
    const dataDir = join(daemons.directory, 'restored');
    const at = ['--endpoints', `http://127.0.0.1:${port + 6}`];
    await ask(url, 'snapshot', 'save', file);
    await inProcess('snapshot', 'restore', file, '--data-dir', dataDir, `--http-port=${port + 6}`, `--peer-port=${port + 7}`);

    daemons.start('restored', []);

    const { stdout: token } = await served(() => inProcess('token', 'create', '--can', 'admin', '--ttl', '1h', '--data-dir', dataDir));
    expect((await inProcess('kv', 'get', 'kept', ...at)).stderr).to.contain('needs a token');
    expect((await inProcess('kv', 'get', 'kept', ...at, '--token', token.trim())).stdout).to.contain('yes');
  });
});
