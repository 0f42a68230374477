import { type ChildProcess, spawn } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { createClient } from '../../../src/client/client.ts';
import { json, served, until } from '../../support/polling.ts';
import { executable, inProcess, type Outcome, servedCommand } from '../../support/processes/executable.ts';
import { freePorts } from '../../support/processes/ports.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';

const sentence = 'I accept that acknowledged work may be lost';

/** Runs the executable and types a line into it. */
function typing(line: string, ...args: string[]): Promise<Outcome> {
  return new Promise((resolve) => {
    const child = spawn(process.execPath, [executable, ...args], { env: { ...process.env, NO_COLOR: '1' } });
    let stdout = '';
    let stderr = '';
    child.stdout.on('data', (data: Buffer) => (stdout += data.toString()));
    child.stderr.on('data', (data: Buffer) => (stderr += data.toString()));
    child.once('close', (code) => resolve({ code: code ?? -1, stdout, stderr }));
    child.stdin.end(`${line}\n`);
  });
}

/** Names of the members according to a node's status. */
const namesIn = (status: Record<string, unknown> | undefined): string[] =>
  ((status?.['members'] ?? []) as { name: string }[]).map(({ name }) => name);

describe('end to end: snapshot files, and the way back after the loss of a majority', function () {
  this.timeout(120_000);
  const started: ChildProcess[] = [];
  let cluster: ProcessCluster;
  let directory: string;

  before(async () => {
    directory = mkdtempSync(join(tmpdir(), 'quorate-snapshot-'));
    cluster = await ProcessCluster.up(3);
    await cluster.leader();
    const client = createClient({ endpoints: cluster.endpoints, timeoutMs: 30_000 });
    await Promise.all(Array.from({ length: 200 }, (_, i) => client.kv.put(`key-${i}`, `value-${i}`)));
    client.close();
    const task = await servedCommand(
      '--endpoints',
      cluster.endpoints.join(','),
      'task',
      'submit',
      'sum',
      '--id',
      'kept',
      '--payload',
      '[1,2]',
    );
    expect(task.code, task.stderr).to.equal(0);
  });

  after(async () => {
    for (const child of started) child.kill('SIGKILL');
    await cluster.down();
    rmSync(directory, { recursive: true, force: true });
  });

  async function start(dataDir: string, ...flags: string[]): Promise<ChildProcess> {
    const child = spawn(process.execPath, [executable, 'start', '--data-dir', dataDir, ...flags], { stdio: 'ignore' });
    started.push(child);
    return child;
  }

  const value = (url: string, key: string): Promise<unknown> =>
    until(`${key} at ${url}`, async () => (await json(`${url}/v1/kv/${key}`))?.['value']);

  async function expectState(url: string): Promise<void> {
    expect(await value(url, 'key-0')).to.equal('value-0');
    expect(await value(url, 'key-199')).to.equal('value-199');
    expect(await served(`${url}/v1/tasks/kept`)).to.include({ id: 'kept', type: 'sum', state: 'pending' });
  }

  it('save and restore bring keys and tasks into a new cluster, whose fences and versions are all newer', async () => {
    const file = join(directory, 'all.snapshot');
    const dataDir = join(directory, 'restored');
    const port = await freePorts(2);

    const saved = await servedCommand('--endpoints', cluster.endpoints.join(','), 'snapshot', 'save', file, '-o', 'json');
    const inspected = await inProcess('snapshot', 'inspect', file, '-o', 'json');
    const ports = ['--http-port', String(port), '--peer-port', String(port + 1)];
    const restored = await inProcess('snapshot', 'restore', file, '--data-dir', dataDir, ...ports, '-o', 'json');

    expect(saved.code, saved.stderr).to.equal(0);
    expect(JSON.parse(inspected.stdout)).to.deep.equal(JSON.parse(saved.stdout));
    const description = JSON.parse(inspected.stdout) as {
      clusterId: string;
      index: number;
      voters: string[];
      counts: Record<string, number>;
    };
    expect(description.counts).to.include({ key: 200, task: 1 });
    expect(description.voters).to.have.length(3);
    expect(restored.code, restored.stderr).to.equal(0);
    expect((JSON.parse(restored.stdout) as { clusterId: string }).clusterId).to.not.equal(description.clusterId);
    const node = await start(dataDir);
    const url = `http://127.0.0.1:${port}`;
    await expectState(url);
    const put = await json(`${url}/v1/kv/new`, { method: 'PUT', body: '{"value":"v"}' });
    expect(put?.['version']).to.be.greaterThan(description.index);
    const status = await json(`${url}/v1/status`);
    node.kill('SIGKILL');
    expect(namesIn(status)).to.deep.equal(['node-1']);
  });

  it('a damaged file is refused, wherever the damage is', async () => {
    const file = join(directory, 'whole.snapshot');
    await servedCommand('--endpoints', cluster.endpoints.join(','), 'snapshot', 'save', file);
    const bytes = readFileSync(file);
    const damaged = {
      'a flipped bit in the middle': Buffer.from(bytes).fill(
        (bytes[bytes.length >> 1] ?? 0) ^ 1,
        bytes.length >> 1,
        (bytes.length >> 1) + 1,
      ),
      'a missing end': bytes.subarray(0, bytes.length - 40),
      'something after the end': Buffer.concat([bytes, Buffer.of(0)]),
      'another file': Buffer.from('{"hello":"world, this is not a snapshot"}'),
      'an empty file': Buffer.alloc(0),
    };

    for (const [what, content] of Object.entries(damaged)) {
      const path = join(directory, 'damaged.snapshot');
      writeFileSync(path, content);
      const inspected = await inProcess('snapshot', 'inspect', path);
      const restored = await inProcess('snapshot', 'restore', path, '--data-dir', join(directory, 'never'));
      expect([inspected.code, restored.code], `${what}: ${inspected.stderr}`).to.deep.equal([1, 1]);
      expect(restored.stderr, what).to.contain("can't be used");
      expect(existsSync(join(directory, 'never', 'node.toml')), what).to.equal(false);
    }
  });

  it('save does not write over another file', async () => {
    const file = join(directory, 'precious');
    writeFileSync(file, 'precious');

    const saved = await servedCommand('--endpoints', cluster.endpoints.join(','), 'snapshot', 'save', file);

    expect(saved.code).to.equal(1);
    expect(readFileSync(file, 'utf8')).to.equal('precious');
  });

  it('after two of three nodes are lost, recover makes the third one a cluster again, which new nodes join', async () => {
    const dataDir = join(cluster.directory, 'node-3');
    const [, , url = ''] = cluster.endpoints;
    // Writes were acknowledged without waiting for this node.
    await expectState(url);
    await Promise.all([1, 2, 3].map((node) => cluster.dev('kill', node)));
    const oldId = (JSON.parse(readFileSync(join(cluster.directory, 'genesis.json'), 'utf8')) as { clusterId: string }).clusterId;
    cpSync(join(dataDir, 'node.toml'), join(directory, 'node.toml'));

    const refused = await typing('yes', 'dr', 'promote', '--data-dir', dataDir);
    expect(refused.code).to.equal(7);
    expect(refused.stderr).to.contain(sentence).and.contain('nothing was changed');
    expect(readFileSync(join(dataDir, 'node.toml'), 'utf8')).to.equal(readFileSync(join(directory, 'node.toml'), 'utf8'));
    const recovered = await typing(sentence, 'dr', 'promote', '--data-dir', dataDir);

    expect(recovered.code, recovered.stderr).to.equal(0);
    await start(dataDir);
    await expectState(url);
    const status = await json(`${url}/v1/status`);
    expect(status?.['clusterId']).to.not.equal(oldId);
    expect(namesIn(status)).to.deep.equal(['node-3']);
    // An unchanged node of the old cluster can't join the new one.
    await start(join(cluster.directory, 'node-1'));
    const [old = ''] = cluster.endpoints;
    await served(`${old}/v1/status`);
    const token = await inProcess('--endpoints', url, 'member', 'token');
    const port = await freePorts(2);
    const ports = ['--http-port', String(port), '--peer-port', String(port + 1)];
    await start(join(directory, 'joined'), '--join', url, '--token', token.stdout.trim(), ...ports);
    await expectState(`http://127.0.0.1:${port}`);
    const after = await json(`${url}/v1/status`);
    expect(namesIn(after)).to.have.members(['node-3', 'joined']);
    expect((await json(`${old}/v1/status`))?.['leader']).to.equal(null);
  });

  it('dr promote does not touch a node that runs', async () => {
    const running = await inProcess(
      'dr',
      'promote',
      '--data-dir',
      join(cluster.directory, 'node-3'),
      '--i-accept-that-acknowledged-work-may-be-lost',
    );

    expect(running.code).to.equal(1);
    expect(running.stderr).to.contain('in use');
  });
});
