import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { parseGenesis, withChecksum } from '../../../daemon/node/genesis.ts';
import { createClient } from '../../../src/client/client.ts';
import { floorVersion } from '../../../src/state/versions.ts';
import { json, served, until } from '../../support/polling.ts';
import { executable } from '../../support/processes/executable.ts';
import { freePorts } from '../../support/processes/ports.ts';
import { run } from '../../support/processes/run.ts';

describe('end to end: a cluster below the floor, whose third voter is down', function () {
  this.timeout(120_000);
  const nodes: ChildProcess[] = [];
  let directory: string;
  let url: string;

  const start = (node: number): void =>
    void nodes.push(spawn(process.execPath, [executable, 'start', '--data-dir', join(directory, `node-${node}`)], { stdio: 'ignore' }));

  before(async () => {
    directory = mkdtempSync(join(tmpdir(), 'quorate-floor-'));
    const port = await freePorts(6);
    url = `http://127.0.0.1:${port}`;
    const made = await run('cluster', 'init', '--nodes=3', `--dir=${directory}`, `--http-port=${port}`, `--peer-port=${port + 3}`);
    expect(made.code, made.err).to.equal(0);
    const path = join(directory, 'genesis.json');
    writeFileSync(path, JSON.stringify(withChecksum({ ...parseGenesis(readFileSync(path, 'utf8'), path), stateVersion: 5 })));
    start(1);
    start(2);
    await until('a leader', async () => (await json(`${url}/v1/status`))?.['leader'] ?? undefined);
  });

  after(async () => {
    await Promise.all(nodes.filter((node) => node.kill('SIGKILL')).map((node) => once(node, 'exit')));
    rmSync(directory, { recursive: true });
  });

  it('is not ready, refuses clients for now, and says what to do about a dead voter', async () => {
    for (const path of ['/readyz', '/v1/kv/a?consistency=local', '/v1/tasks']) {
      const answer = await fetch(url + path);

      expect(answer.status).to.equal(503);
      expect(await answer.text()).to.contain('quorate upgrade finish --without');
    }
  });

  it('shows its upgrade and saves a snapshot', async () => {
    const shown = await run('upgrade', 'status', '-o', 'json', '--endpoints', url);
    const saved = await run('snapshot', 'save', join(directory, 'snapshot'), '--endpoints', url);

    expect(JSON.parse(shown.out)).to.include({ version: 5 });
    expect(saved.code, saved.err).to.equal(0);
  });

  it('tells the library and the command the same', async () => {
    await using client = createClient({ endpoints: [url] });

    const [error, command] = await Promise.all([client.kv.put('a', '').catch(String), run('kv', 'put', 'a', '', '--endpoints', url)]);

    expect(error).to.contain('upgrade finish --without');
    expect(command.err).to.contain('upgrade finish --without');
  });

  it('rises to the floor by itself when the voter is back', async () => {
    start(3);

    await served(`${url}/v1/kv/a`, { method: 'PUT', body: '{"value":""}' });

    expect(await json(`${url}/v1/status`)).to.include({ stateVersion: floorVersion });
  });
});
