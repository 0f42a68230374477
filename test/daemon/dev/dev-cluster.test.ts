import { expect } from 'chai';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DevCluster } from '../../../daemon/dev/dev-cluster.ts';
import { run } from '../../support/processes/run.ts';
import { freeRange } from '../../../daemon/node/addresses.ts';
import { soundStatus } from '../../support/api/sound-status.ts';

describe('daemon: dev cluster @slow', () => {
  let folder = '';
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'quorate-dev-'));
  });
  afterEach(() => {
    delete process.env['QUORATE_HTTP_PORT'];
    rmSync(folder, { recursive: true, force: true });
  });

  it('keeps settings of the environment from its nodes, which all would share', async () => {
    const daemon = join(folder, 'daemon.mjs');
    writeFileSync(daemon, "console.log('settings:', Object.keys(process.env).filter((name) => name.startsWith('QUORATE_')));");
    process.env['QUORATE_HTTP_PORT'] = '8800';
    const cluster = new DevCluster(join(folder, 'dev'), daemon, new AbortController().signal);
    const ports = { httpPort: await freeRange(1), peerPort: await freeRange(1) };

    const error: unknown = await cluster
      .up({ nodes: 1, ...ports, guardMembership: undefined, startFlags: [], detach: true })
      .catch((why) => why);

    expect(error).to.have.property('message', 'node-1 ended: settings: []');
  });

  it('starts an existing cluster with its own number of nodes', async () => {
    const daemon = join(folder, 'daemon.mjs');
    writeFileSync(daemon, "console.log('ended');");
    const cluster = new DevCluster(join(folder, 'dev'), daemon, new AbortController().signal);
    const ports = { httpPort: await freeRange(1), peerPort: await freeRange(1) };
    const up = (nodes: number | undefined): Promise<unknown> =>
      cluster.up({ nodes, ...ports, guardMembership: undefined, startFlags: [], detach: true }).catch((why: unknown) => String(why));

    expect(await up(1)).to.contain('node-1 ended');
    expect(await up(undefined)).to.contain('node-1 ended');
    expect(await up(3)).to.contain('has 1 node, not 3');
  });

  it('is up only once a founder that missed the first election counts, so that any node may then be killed', async () => {
    const ports = { httpPort: await freeRange(1), peerPort: await freeRange(1) };
    const names = { nodeId: 'n', name: 'node-1', clusterId: 'c', version: '1', leader: { nodeId: 'n', http: '' } };
    const status = { ...soundStatus, ...names, role: 'leader', term: 1, members: [], partition: { state: 'healthy', reachable: [] } };
    const daemon = join(folder, 'daemon.mjs');
    writeFileSync(
      daemon,
      `import { createServer } from 'node:http';
      let asked = 0;
      createServer((request, response) => {
        const answer = { ...${JSON.stringify(status)}, commitIndex: 1, appliedIndex: 1, lost: ++asked < 4 ? 'store' : null };
        response.setHeader('server', 'fake').setHeader('content-type', 'application/json').end(JSON.stringify(answer));
      }).listen(${ports.httpPort}, '127.0.0.1');`,
    );
    const cluster = new DevCluster(join(folder, 'dev'), daemon, new AbortController().signal);

    await cluster.up({ nodes: 1, ...ports, guardMembership: undefined, startFlags: [], detach: true });
    const { lost } = (await (await fetch(`http://127.0.0.1:${ports.httpPort}/v1/status`)).json()) as { lost: unknown };
    await cluster.down();

    expect(lost).to.equal(null);
  });

  it('finds a node by its number and by its name', async () => {
    const nodes = [{ name: 'node-1', pid: 2 ** 22 + 1, http: 'http://127.0.0.1:1' }];
    writeFileSync(join(folder, 'dev.json'), JSON.stringify({ nodes, startFlags: [] }));

    for (const node of ['1', 'node-1']) expect((await run('dev', 'kill', node, '--dir', folder)).err).to.contain('node-1 is not running');
  });

  it('knows all its processes after several restarts at the same time', async () => {
    const daemon = join(folder, 'daemon.mjs');
    writeFileSync(daemon, '');
    const lost = 2 ** 22 + 1;
    const nodes = [1, 2, 3].map((n) => ({ name: `node-${n}`, pid: lost, http: 'http://127.0.0.1:1' }));
    writeFileSync(join(folder, 'dev.json'), JSON.stringify({ nodes, startFlags: [] }));
    const restart = (n: number) => new DevCluster(folder, daemon, new AbortController().signal).restart(n);

    await Promise.allSettled([1, 2, 3].map(restart));

    expect(readFileSync(join(folder, 'dev.json'), 'utf8')).not.to.contain(String(lost));
  });

  it('shows which of its nodes run, also those that do not answer', async () => {
    const directory = join(folder, 'dev');
    const script = 'process.stdout.write("runs"); setInterval(() => {}, 1000)';
    const sleeper = spawn(process.execPath, ['-e', script, join(directory, 'node-1')], { stdio: ['ignore', 'pipe', 'ignore'] });
    // The system shows the arguments of a process only a moment after its start.
    await once(sleeper.stdout, 'data');
    const nodes = [sleeper.pid, 2 ** 22 + 1].map((pid, i) => ({ name: `node-${i + 1}`, pid, http: 'http://127.0.0.1:1' }));
    mkdirSync(directory);
    writeFileSync(join(directory, 'dev.json'), JSON.stringify({ nodes, startFlags: [] }));

    const rows = await new DevCluster(directory, '', new AbortController().signal).nodes();
    sleeper.kill();

    expect(rows.map(({ name, process: state, role }) => [name, state, role])).to.deep.equal([
      ['node-1', 'running', undefined],
      ['node-2', 'stopped', undefined],
    ]);
  });
});
