import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { createAuthority, issueCertificate } from '../../../daemon/node/certificates.ts';
import { secureFetch } from '../../../src/client/link/secure-fetch.ts';
import { createClient, createWorker } from '../../../src/index.ts';
import { json, until } from '../../support/polling.ts';
import { freePorts } from '../../support/processes/ports.ts';
import { ProcessCluster, steady } from '../../support/processes/process-cluster.ts';
import { runWith } from '../../support/processes/run.ts';
import { root, textOf } from './monitoring-files.ts';

/** The shipped file with these nodes in its own region, none in the others, its ports on loopback, and no TLS. */
const configurationFor = (nodes: readonly string[], port: number): string =>
  textOf('deploy/haproxy/haproxy.cfg')
    .replaceAll(/(?<=^ +(?:bind|default-server) .*) ssl .*/gm, '')
    .replaceAll(/^ +server .* backup\n/gm, '')
    .replaceAll(/10\.1\.0\.(\d):7401/g, (_, number: string) => new URL(nodes[Number(number) - 1] ?? '').host)
    .replace(/^( +bind) :7400/m, `$1 127.0.0.1:${port}`)
    .replace('127.0.0.1:8404', `127.0.0.1:${port + 1}`);

describe('end to end: deploy/haproxy in front of three nodes', () => {
  const stop = new AbortController();
  let cluster: ProcessCluster;
  let haproxy: ChildProcess;
  let balancer = '';

  /** The number of the node to which the balancer sends this machine. */
  const chosenNode = (): Promise<number> =>
    until(
      'a node behind the balancer',
      async () => Number(/\d$/.exec(String((await json(`${balancer}/v1/status`))?.['name']))) || undefined,
    );

  before(async () => {
    cluster = await ProcessCluster.up(3, ...steady);
    const port = await freePorts(2);
    const file = join(cluster.directory, 'haproxy.cfg');
    writeFileSync(file, configurationFor(cluster.endpoints, port));
    haproxy = spawn('haproxy', ['-db', '-f', file], { stdio: 'ignore' });
    await once(haproxy, 'spawn');
    balancer = `http://127.0.0.1:${port}`;
  });

  after(async () => {
    stop.abort();
    haproxy.kill();
    await cluster.down();
  });

  it('with its line for TLS, serves the dashboard its own requests, and the A2A card names https', async () => {
    const port = await freePorts(2);
    const pem = join(cluster.directory, 'quorate.pem');
    const file = join(cluster.directory, 'haproxy-tls.cfg');
    const { cert, key } = await issueCertificate(await createAuthority(Date.now()), ['127.0.0.1'], Date.now());
    writeFileSync(pem, `${cert.toString()}\n${key.toString()}`);
    writeFileSync(file, configurationFor(cluster.endpoints, port).replace(`bind 127.0.0.1:${port}`, `$& ssl crt ${pem}`));
    const secure = spawn('haproxy', ['-db', '-f', file], { stdio: 'ignore' });
    const origin = `https://127.0.0.1:${port}`;
    const get = (path: string) =>
      until(path, () =>
        secureFetch({ rejectUnauthorized: false })(origin + path, { method: 'GET', headers: { origin }, signal: stop.signal }).catch(
          () => undefined,
        ),
      );

    try {
      expect((await get('/v1/status')).status).to.equal(200);
      expect(await (await get('/.well-known/agent-card.json')).text())
        .to.contain(origin)
        .and.not.to.contain('http://127');
    } finally {
      secure.kill();
    }
  });

  it('all kinds of clients and workers go on without an error when their node, the leader, is killed', async () => {
    // None of them may go around the balancer.
    const env = { PATH: process.env['PATH'], QUORATE_ENDPOINTS: balancer, QUORATE_LEARN_VOTERS: 'false' };
    const client = createClient({ endpoints: [balancer], learnVoters: false });
    const cli = (...args: string[]) => runWith({ env, interrupt: stop.signal }, ...args);
    const began = join(cluster.directory, 'began');
    const go = join(cluster.directory, 'go');
    const victim = await chosenNode();
    await until('the transfer', async () => {
      await cli('member', 'transfer-leader', `node-${victim}`);
      return (await cluster.leader()) === victim || undefined;
    });

    // Each worker holds a task during the kill, and takes another one afterwards.
    const worker = createWorker({ client, agent: { id: 'library', capabilities: ['library'] } }).onTask('job', async () => {
      await client.kv.put('began/library', '1');
      await until('the signal', () => existsSync(go) || undefined);
      return 'library';
    });
    await worker.start();
    const command = `touch '${began}'; while [ ! -e '${go}' ]; do sleep 0.1; done; echo shell`;
    const agent = cli('agent', 'run', '--id', 'shell', '--capabilities', 'shell', '--exec', command);
    const python = promisify(execFile)(process.env['PYTHON'] ?? 'python3', ['-B', join(root, 'sdk/tests/behind_haproxy.py')], {
      env: { ...env, PYTHONPATH: join(root, 'sdk') },
      signal: stop.signal,
    });
    const byLibrary = async () => client.tasks.result((await client.tasks.submit({ type: 'job', requires: ['library'] })).id);
    const byCli = () => cli('task', 'submit', 'job', '--requires', 'shell', '--wait', '-o', 'json');
    const held = [byLibrary(), byCli()] as const;
    const watched = client.kv.watch('go')[Symbol.asyncIterator]();
    const calls = {
      'a write on the stream': () => client.kv.put('key', '1'),
      'a read over HTTP': () => client.kv.get('key'),
      'a write over HTTP': () => client.queues.set('queue', { weight: 2 }),
      'a read of the CLI': async () => expect(await cli('task', 'list')).to.include({ code: 0 }),
      'a write of the CLI': async () => expect(await cli('kv', 'put', 'key', '2')).to.include({ code: 0 }),
    };
    const failures: string[] = [];
    const load = Object.entries(calls).map(async ([name, call]) => {
      while (!existsSync(go) && !stop.signal.aborted) {
        await call().catch((error: unknown) => failures.push(`${name}: ${String(error)}`));
        await pause(20);
      }
    });
    const running = until('three running tasks', async () => {
      const keys = await Promise.all(['library', 'python'].map((name) => client.kv.get(`began/${name}`)));
      return (keys.every(Boolean) && existsSync(began)) || undefined;
    });
    const early = Promise.race([python, agent, ...held]).then((end) => `ended early: ${JSON.stringify(end)}`);
    const start = await Promise.race([running, early]);
    expect(start, String(start)).to.equal(true);

    // Frozen first, so that every caller has a request at the node when it dies.
    process.kill(cluster.pid(victim), 'SIGSTOP');
    await pause(200);
    process.kill(cluster.pid(victim), 'SIGKILL');
    await client.kv.put('go', 'now');
    writeFileSync(go, '');
    await Promise.all(load);
    const rounds = [await Promise.all(held), await Promise.all([byLibrary(), byCli()])];

    expect(failures).to.deep.equal([]);
    expect(await chosenNode()).to.not.equal(victim);
    for (const [library, shell] of rounds) {
      expect(library).to.include({ result: 'library', attempt: 1 });
      expect(shell.code, shell.err).to.equal(0);
      expect(JSON.parse(shell.out)).to.include({ state: 'succeeded', attempt: 1 });
    }
    expect((await python).stdout).to.equal('python 1\npython 1\n');
    await until('the watch', async () => (await watched.next()).value?.value === 'now' || undefined);
    await Promise.all([watched.return?.(undefined), worker.drain()]);
    client.close();
    stop.abort();
    expect(await agent).to.include({ code: 0 });
  });
});
