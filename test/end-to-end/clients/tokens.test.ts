import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { createClient } from '../../../src/client/index.ts';
import { createIdentity, loadIdentity } from '../../../src/transport/identity.ts';
import { json, until } from '../../support/polling.ts';
import { executable, inProcess, quorate } from '../../support/processes/executable.ts';
import { freePorts } from '../../support/processes/ports.ts';
import { Electorate } from '../../support/votes/electorate.ts';

describe('end to end: a cluster that asks for tokens', function () {
  this.timeout(60_000);
  const directory = join(mkdtempSync(join(tmpdir(), 'quorate-tokens-')), 'cluster');
  const dataDir = join(directory, 'node-1');
  const admin = (): string => readFileSync(join(directory, 'admin.token'), 'utf8').trim();
  let child: ChildProcess | undefined;
  let url = '';

  async function start(...flags: string[]): Promise<void> {
    child = spawn(process.execPath, [executable, 'start', '--data-dir', dataDir, '--auth', 'token', ...flags], { stdio: 'ignore' });
    await until('the node to lead', async () => ((await fetch(`${url}/readyz`).catch(() => undefined))?.ok === true ? true : undefined));
  }

  async function stop(): Promise<void> {
    const ended = new Promise((resolve) => child?.once('exit', resolve));
    child?.kill('SIGTERM');
    await ended;
  }

  before(async () => {
    const port = await freePorts(2);
    url = `http://127.0.0.1:${port}`;
    const ports = ['--http-port', String(port), '--peer-port', String(port + 1)];
    await inProcess('cluster', 'init', '--nodes', '1', '--dir', directory, ...ports);
    await start();
  });

  after(async () => {
    await stop();
    rmSync(join(directory, '..'), { recursive: true });
  });

  it('has its first token beside the genesis, which only its owner can read and which makes others', async () => {
    const without = await inProcess('task', 'list', '--endpoints', url);
    const created = await inProcess('token', 'create', '--can', 'keys,read', '--id', 'ci', '--endpoints', url, '--token', admin());
    const listed = await inProcess('token', 'list', '--endpoints', url, '--token', admin());
    const asCi = await inProcess('kv', 'put', 'k', 'v', '--endpoints', url, '--token', created.stdout.trim());
    const beyond = await inProcess('token', 'list', '--endpoints', url, '--token', created.stdout.trim());

    expect(statSync(join(directory, 'admin.token')).mode & 0o777).to.equal(0o600);
    expect(without).to.include({ code: 7 });
    expect(without.stderr).to.contain('QUORATE_TOKEN_FILE');
    expect(created.stdout).to.match(/^qt_ci_[\w-]{43}\n$/);
    expect(listed.stdout).to.match(/admin .*\n.*ci +keys,read/);
    expect(asCi.code, asCi.stderr).to.equal(0);
    expect(beyond).to.include({ code: 7 });
  });

  it('refuses a client without a token at once, and serves one with it', async () => {
    const stranger = createClient({ endpoints: [url], timeoutMs: 50_000 });
    const client = createClient({ endpoints: [url], token: admin() });

    const refused = await stranger.kv.put('k', 'v').catch((error: unknown) => error);
    const refusedRead = await stranger.kv.get('k').catch((error: unknown) => error);
    await client.kv.put('k', 'mine');
    const read = await client.kv.get('k');
    stranger.close();
    client.close();

    expect(refused).to.include({ code: 'unauthorized', isDefinite: true });
    expect(refusedRead).to.include({ code: 'unauthorized' });
    expect(read).to.include({ value: 'mine' });
  });

  it("registers a judge with a client's token, since the operator's one only reads and casts ballots", async () => {
    const agent = ['--id', 'judge', '--capabilities', 'opinion:deploy', '--judge', 'echo approve'];
    const flags = [...agent, '--data-dir', dataDir, '--endpoints', url, '--token', admin()];
    const judge = spawn(process.execPath, [executable, 'agent', 'run', ...flags]);
    const ended = new Promise((resolve) => judge.once('exit', resolve));

    const said = await new Promise((resolve) => judge.stderr.once('data', resolve));
    judge.kill('SIGTERM');
    await ended;

    expect(String(said)).to.contain('agent judge registered');
  });

  it("is administered through a learner with an administrator's token, and not with that of the learner's operator", async () => {
    const token = (await inProcess('member', 'token', '--endpoints', url, '--token', admin())).stdout.trim();
    const port = await freePorts(2);
    const own = join(directory, 'learner');
    const flags = [
      '--name',
      'learner',
      '--role',
      'learner',
      '--auth',
      'token',
      '--http-port',
      String(port),
      '--peer-port',
      String(port + 1),
    ];
    const learner = spawn(process.execPath, [executable, 'start', '--data-dir', own, '--join', url, '--token', token, ...flags], {
      stdio: 'ignore',
    });
    const at = `http://127.0.0.1:${port}`;
    const create = (as: string) => inProcess('token', 'create', '--can', 'admin', '--endpoints', at, '--token', as);
    try {
      await until('the learner to serve', async () =>
        (await fetch(`${at}/readyz`).catch(() => undefined))?.ok === true ? true : undefined,
      );
      const byAdmin = await create(admin());
      const byOperator = await create(readFileSync(join(own, 'operator.token'), 'utf8').trim());
      const listed = await inProcess('token', 'list', '--endpoints', at, '--token', byAdmin.stdout.trim());

      expect(listed.code, byAdmin.stderr).to.equal(0);
      expect(byOperator).to.include({ code: 7 });
    } finally {
      learner.kill('SIGKILL');
      await once(learner, 'exit');
    }
  });

  it('says in its audit which token removed a member, and which one wrote in a session', async () => {
    const as = ['--endpoints', url, '--token', admin()];

    const removed = await inProcess('member', 'remove', 'learner', ...as);
    const { stdout } = await inProcess('audit', 'tail', ...as);

    expect(removed.code, removed.stderr).to.equal(0);
    expect(stdout).to.match(/RegisterAgent .* by=admin\n/);
    expect(stdout).to.match(/AskChange +type=remove +node=(\w+) +by=admin\n.*configuration +type=remove +node=\1/);
  });

  it('says in its audit which token asked to carry out a decision', async () => {
    const certificate = Buffer.from(new Electorate(4).approval({ kind: 'force', subject: 'task:t1', payload: '' })).toString('base64');
    const headers = { authorization: `Bearer ${admin()}`, 'content-type': 'application/json' };

    await json(`${url}/v1/decisions`, { method: 'POST', headers, body: JSON.stringify({ certificate }) });
    const { stdout } = await inProcess('audit', 'tail', '--endpoints', url, '--token', admin());

    expect(stdout).to.match(/AskDecision +subject=task:t1 +by=admin\n/);
  });

  it("shows a learner no administrator's token, unless it is named as an endpoint", async () => {
    const port = await freePorts(2);
    const seen = new Set<string | undefined>();
    const learner = createServer(({ headers }, response) => {
      seen.add(headers.authorization);
      response.writeHead(401).end(JSON.stringify({ status: 401, code: 'unauthorized', title: '', detail: 'this needs a token' }));
    }).listen(port, '127.0.0.1');
    const ask = (...command: string[]) => inProcess(...command, '--endpoints', url, '--token', admin());
    const { nodeId } = loadIdentity((await createIdentity()).privateKeyBytes);
    await ask(
      'member',
      'add',
      nodeId,
      '--learner',
      '--name',
      'mallory',
      '--http',
      `http://127.0.0.1:${port}`,
      '--peer',
      `127.0.0.1:${port + 1}`,
    );

    const status = await ask('status');
    for (const command of [['doctor'], ['debug', 'bundle', join(directory, 'bundle')], ['member', 'leave', 'mallory']])
      await ask(...command);
    learner.close();

    expect([...seen]).to.deep.equal([undefined]);
    expect(status.stdout).to.match(/mallory.*runs/);
  });

  it("is regained with operator-admin when a liar has replaced the administrator's token", async () => {
    const withToken = (token: string, ...words: string[]) => inProcess('token', ...words, '--endpoints', url, '--token', token);
    const operator = readFileSync(join(dataDir, 'operator.token'), 'utf8').trim();
    const liar = (await withToken(admin(), 'create', '--can', 'admin', '--id', 'liar')).stdout.trim();
    await withToken(liar, 'revoke', 'admin');
    const lockedOut = [await withToken(admin(), 'revoke', 'liar'), await withToken(operator, 'revoke', 'liar')];

    await stop();
    await start('--operator-admin', 'true');
    const revoked = await withToken(operator, 'revoke', 'liar');
    const doctor = await inProcess('doctor', '--endpoints', url, '--token', operator);

    expect(doctor.stdout, 'the flag must not be forgotten').to.match(/operator.token is an administrator at \S+/);
    expect(lockedOut.map(({ code }) => code)).to.deep.equal([7, 7]);
    expect(revoked.code, revoked.stderr).to.equal(0);
    expect(await withToken(liar, 'list')).to.include({ code: 7 });
  });

  it('is the only kind that others may reach, unless the operator insists', async () => {
    const { code, stderr } = await quorate('start', '--data-dir', dataDir, '--http-host', '0.0.0.0');

    expect(code).to.equal(2);
    expect(stderr).to.contain('http-host 0.0.0.0 is reachable by others').and.to.contain('insecure-open = true');
  });
});
