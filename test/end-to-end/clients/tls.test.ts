import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { exitCodes } from '../../../daemon/cli/errors.ts';
import { createClient } from '../../../src/client/index.ts';
import { until, untilSlowly } from '../../support/polling.ts';
import { executable, inProcess } from '../../support/processes/executable.ts';
import { freePorts } from '../../support/processes/ports.ts';
import { runWith } from '../../support/processes/run.ts';

describe('end to end: TLS at the client port', function () {
  this.timeout(60_000);
  const directory = mkdtempSync(join(tmpdir(), 'quorate-tls-'));
  const dataDir = join(directory, 'cluster', 'node-1');
  const fileOf = (name: string): string => join(directory, `${name}.pem`);
  const cert = fileOf('cert');
  const key = fileOf('key');
  let child: ChildProcess | undefined;
  let port = 0;

  /** Writes a certificate for 127.0.0.1, and its key. Nobody else signs it, unless `by` names an authority's files. */
  function certify(name: string, files = { cert, key }, by?: { readonly cert: string; readonly key: string }): void {
    const subject = ['-subj', `/CN=${name}`, '-addext', 'subjectAltName=IP:127.0.0.1'];
    const made = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', files.key, '-out', files.cert];
    const signed = by === undefined ? [] : ['-CA', by.cert, '-CAkey', by.key];
    execFileSync('openssl', ['req', '-x509', '-days', '2', ...made, ...subject, ...signed], { stdio: 'ignore' });
  }

  function start(...flags: string[]): void {
    const tls = ['--http-tls-cert', cert, '--http-tls-key', key, ...flags];
    child = spawn(process.execPath, [executable, 'start', '--data-dir', dataDir, ...tls], { stdio: 'ignore' });
  }

  async function stop(): Promise<void> {
    const ended = new Promise((resolve) => child?.once('exit', resolve));
    child?.kill('SIGTERM');
    await ended;
  }

  const shownName = (): Promise<unknown> =>
    new Promise((resolve) => {
      const socket = connect({ host: '127.0.0.1', port, rejectUnauthorized: false }, () => {
        resolve(socket.getPeerCertificate().subject.CN);
        socket.destroy();
      });
      socket.once('error', () => resolve(undefined));
    });

  before(async () => {
    certify('first');
    port = await freePorts(2);
    const ports = ['--http-port', String(port), '--peer-port', String(port + 1)];
    await inProcess('cluster', 'init', '--nodes', '1', '--dir', join(directory, 'cluster'), ...ports);
    start();
    const args = ['kv', 'put', 'k', 'v', '--endpoints', `https://127.0.0.1:${port}`, '--ca', cert];
    await untilSlowly('a write over https', async () => ((await inProcess(...args)).code === 0 ? true : undefined));
  });

  after(async () => {
    await stop();
    rmSync(directory, { recursive: true });
  });

  it('serves HTTP and streams to clients that trust its certificate, and to no others', async () => {
    const endpoints = [`https://127.0.0.1:${port}`];
    const client = createClient({ endpoints, tls: { ca: readFileSync(cert, 'utf8') } });
    const read = await client.kv.get('k');
    const listed = await client.tasks.list({}).next();
    client.close();
    const stranger = await inProcess('kv', 'get', 'k', '--endpoints', endpoints.join(','));
    const plain = await inProcess('kv', 'get', 'k', '--endpoints', `http://127.0.0.1:${port}`);

    expect(read).to.include({ value: 'v' });
    expect(listed).to.include({ done: true });
    expect(stranger.code).to.equal(4);
    expect(stranger.stderr).to.include('--ca');
    expect(plain.stderr).to.include('https://');
  });

  it('announces https in place of the http of its genesis', async () => {
    const url = `https://127.0.0.1:${port}`;

    await untilSlowly(
      'the new URL',
      async () => (await inProcess('member', 'list', '--endpoints', url, '--ca', cert)).stdout.includes(url) || undefined,
    );
  });

  it("passes the check of its systemd unit, which has only the node's settings", async () => {
    const env = {
      QUORATE_DATA_DIR: dataDir,
      QUORATE_HTTP_TLS_CERT: cert,
      QUORATE_HTTP_TLS_KEY: key,
      QUORATE_ENDPOINTS: `http://127.0.0.1:${port}`,
    };

    expect(await runWith({ env }, 'status', '--check', 'live')).to.include({ code: 0, out: `https://127.0.0.1:${port} is live\n` });
  });

  it('shows a renewed certificate after SIGHUP, without a restart', async () => {
    expect(await shownName()).to.equal('first');

    certify('second');
    child?.kill('SIGHUP');

    await until('the new certificate', async () => ((await shownName()) === 'second' ? true : undefined));
    expect(child?.exitCode).to.equal(null);
  });

  it('shows a renewed certificate without a signal too, as Kubernetes sends none', async () => {
    certify('third');

    await until('the new certificate', async () => ((await shownName()) === 'third' ? true : undefined));
  });

  it('is reached by its operator at an address that its certificate lacks', async () => {
    await stop();
    start('--http-host', '127.0.0.2');
    const cast = (...flags: string[]) => inProcess('vote', 'cast', 'f'.repeat(64), 'approve', '--data-dir', dataDir, ...flags);

    await until('an answer of the node', async () => ((await cast('--ca', cert)).code === exitCodes.notFound ? true : undefined));

    expect((await cast()).code).to.equal(exitCodes.unavailable);
    expect((await cast('--ca', cert, '--endpoints', `https://127.0.0.2:${port}`)).code).to.equal(exitCodes.unavailable);
  });

  it('is not taken by doctor for another process at an address that its certificate lacks', async () => {
    const toml = join(dataDir, 'node.toml');
    const before = readFileSync(toml, 'utf8');
    writeFileSync(toml, before.replace('http-host = "127.0.0.1"', 'http-host = "127.0.0.2"'));

    const { stdout } = await inProcess('doctor', '--data-dir', dataDir, '--ca', cert, '--endpoints', `https://127.0.0.2:${port}`);
    writeFileSync(toml, before);

    expect(stdout).to.match(/ok +ports +a node runs/);
  });

  it('serves only clients whose certificate the authority in http-tls-client-ca has signed', async () => {
    const filesOf = (name: string) => ({ cert: fileOf(name), key: fileOf(`${name}-key`) });
    for (const authority of ['ours', 'theirs']) {
      certify(authority, filesOf(authority));
      certify('worker', filesOf(`worker-of-${authority}`), filesOf(authority));
    }
    await stop();
    start('--http-tls-client-ca', fileOf('ours'));
    const read = async (worker?: string): Promise<unknown> => {
      const own =
        worker === undefined ? {} : { cert: readFileSync(fileOf(worker), 'utf8'), key: readFileSync(fileOf(`${worker}-key`), 'utf8') };
      const client = createClient({ endpoints: [`https://127.0.0.1:${port}`], tls: { ca: readFileSync(cert, 'utf8'), ...own } });
      try {
        return (await client.kv.get('k', { timeoutMs: 2000 }))?.value;
      } catch {
        return undefined;
      } finally {
        client.close();
      }
    };

    expect(await until('an answer to the worker', () => read('worker-of-ours'))).to.equal('v');
    expect(await Promise.all([read('worker-of-theirs'), read()])).to.deep.equal([undefined, undefined]);
    const { stderr } = await inProcess('status', '--endpoints', `https://127.0.0.1:${port}`, '--ca', cert);
    expect(stderr).to.include('certificate of this client');
  });

  it('is not taken by doctor for a stopped node if one side refuses a certificate', async () => {
    const doctor = async (...flags: string[]) => (await inProcess('doctor', '--endpoints', `https://127.0.0.1:${port}`, ...flags)).stderr;

    expect(await doctor()).to.match(/is refused: self.signed.*--ca/);
    expect(await doctor('--ca', cert)).to.include('QUORATE_CLIENT_CERT');
  });

  it('lets a node join that trusts its certificate and has one of its own', async () => {
    const url = `https://127.0.0.1:${port}`;
    const env = { ...process.env, QUORATE_CLIENT_CERT: fileOf('worker-of-ours'), QUORATE_CLIENT_KEY: fileOf('worker-of-ours-key') };
    const run = promisify(execFile);
    const { stdout } = await run(process.execPath, [executable, 'member', 'token', '--endpoints', url, '--ca', cert], { env });
    const other = await freePorts(2);
    const ports = ['--http-port', String(other), '--peer-port', String(other + 1)];
    const joining = ['--data-dir', join(directory, 'n2'), '--join', url, '--token', stdout.trim(), '--ca', cert, '--role', 'learner'];
    const newcomer = spawn(process.execPath, [executable, 'start', ...joining, ...ports], { env, stdio: 'ignore' });
    const ended = new Promise((resolve) => newcomer.once('exit', resolve));

    const ready = await until('the node to join', async () => {
      if (newcomer.exitCode !== null) return 'ended';
      return (await fetch(`http://127.0.0.1:${other}/readyz`).catch(() => undefined))?.ok === true ? 'ready' : undefined;
    });
    newcomer.kill('SIGTERM');
    await ended;

    expect(ready).to.equal('ready');
  });

  it('lets a learner show its latest certificate to the voter that it asks', async () => {
    const url = `https://127.0.0.1:${port}`;
    const own = { cert: fileOf('learner'), key: fileOf('learner-key') };
    const certifyBy = (name: string): void => certify('learner', own, { cert: fileOf(name), key: fileOf(`${name}-key`) });
    certifyBy('theirs');
    writeFileSync(fileOf('all'), ['cert', 'ours', 'theirs'].map((name) => readFileSync(fileOf(name), 'utf8')).join(''));
    const client = { QUORATE_CLIENT_CERT: fileOf('worker-of-ours'), QUORATE_CLIENT_KEY: fileOf('worker-of-ours-key') };
    const env = { ...process.env, ...client, NODE_EXTRA_CA_CERTS: fileOf('all') };
    const { stdout } = await promisify(execFile)(process.execPath, [executable, 'member', 'token', '--endpoints', url], { env });
    const other = await freePorts(2);
    const ports = ['--http-port', `${other}`, '--peer-port', `${other + 1}`, '--http-tls-cert', own.cert, '--http-tls-key', own.key];
    const joining = ['--data-dir', join(directory, 'n3'), '--name', 'n3', '--join', url, '--token', stdout.trim(), '--role', 'learner'];
    const learner = spawn(process.execPath, [executable, 'start', ...joining, ...ports], { env, stdio: 'ignore' });
    const ended = new Promise((resolve) => learner.once('exit', resolve));
    const succeeds = async (...words: string[]): Promise<true | undefined> =>
      (await inProcess(...words, '--endpoints', `https://127.0.0.1:${other}`, '--ca', fileOf('all'))).code === 0 || undefined;

    try {
      await until('the learner to answer', () => succeeds('kv', 'get', 'k'));
      expect(await succeeds('member', 'token')).to.equal(undefined);
      for (const words of ['member token', 'vote list']) {
        const { stderr } = await inProcess(...words.split(' '), '--endpoints', `https://127.0.0.1:${other}`, '--ca', fileOf('all'));
        expect(stderr).to.include('http-tls-cert');
      }
      certifyBy('ours');
      learner.kill('SIGHUP');

      await until('the voter to answer the learner', () => succeeds('member', 'token'));
    } finally {
      learner.kill('SIGTERM');
      await ended;
    }
  });
});
