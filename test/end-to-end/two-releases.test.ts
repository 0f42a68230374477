import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { createClient, type QuorateClient } from '../../src/client/client.ts';
import { inspectSnapshot } from '../../src/node/snapshot-file.ts';
import { newestVersion } from '../../src/state/versions.ts';
import { executable, freePorts, json, quorate, until } from './dev-cluster.ts';
import { ReleaseCopy } from './release-copy.ts';

const fast = ['--heartbeat-ms', '50', '--election-timeout-ms', '500'];

const appendKey = `import { accepted } from '../machine.js';
import { command } from '../command.js';
import { text } from '../field.js';
export const appendKey = command({
    op: 'AppendKey',
    number: 1000,
    since: ${newestVersion + 1},
    fields: { key: text(1, 100), value: text(1, 100) },
    apply({ keys, index }, { key, value }) {
        keys.put(key, (keys.get(key)?.value ?? '') + value, index);
        return accepted({ kind: 'key', version: index });
    },
});
`;

/**
 * Makes a later release of this one: with one more command, the next state version, and one more field in the frames
 * between nodes.
 */
function makeLaterRelease(directory: string): string {
  const release = new ReleaseCopy(directory);
  release.write('dist/src/state/commands/append-key.js', appendKey);
  release.edit('dist/src/state/versions.js', [`newestVersion = ${newestVersion};`, `newestVersion = ${newestVersion + 1};`]);
  release.edit(
    'dist/src/state/commands.js',
    ['    deleteSecret,\n', '    deleteSecret,\n    appendKey,\n'],
    ['import { deleteSecret }', "import { appendKey } from './commands/append-key.js';\nimport { deleteSecret }"],
  );
  release.edit('dist/src/core/link-versions.js', ['linkVersions = [2];', 'linkVersions = [3, 2];']);
  release.edit(
    'dist/src/wire/frames.js',
    ['...frameFields(frame)]', "...frameFields(frame), ...(link > 2 ? ['later'] : [])]"],
    ['    return frame !== undefined && reader.ok', '    if (link > 2) reader.any();\n    return frame !== undefined && reader.ok'],
  );
  release.edit('dist/src/api/routes/kv.js', [
    "{ op: 'PutKey', key, value, ifVersion }",
    "key.startsWith('append/') ? { op: 'AppendKey', key, value } : { op: 'PutKey', key, value, ifVersion }",
  ]);
  return release.executable;
}

/** Writes continuously, and records which writes were acknowledged. */
class Load {
  readonly acknowledged = new Map<string, string>();
  readonly #client: QuorateClient;
  readonly #writers: Promise<void>[];
  #isOver = false;

  constructor(endpoints: readonly string[]) {
    this.#client = createClient({ endpoints, timeoutMs: 60_000 });
    this.#writers = [0, 1, 2, 3].map((writer) => this.#write(writer));
  }

  async #write(writer: number): Promise<void> {
    for (let i = 0; !this.#isOver; i++) {
      const [key, value] = [`load/${writer}/${i % 500}`, `${i}`];
      await this.#client.kv.put(key, value);
      this.acknowledged.set(key, value);
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  }

  async end(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#writers);
    this.#client.close();
  }
}

describe('end to end: two releases in one cluster', function () {
  this.timeout(180_000);
  const directory = mkdtempSync(join(tmpdir(), 'quorate-releases-'));
  const nodes = new Map<number, ChildProcess>();
  const dir = join(directory, 'cluster');
  let endpoints: readonly string[] = [];
  let later = '';
  let load: Load;

  before(async () => {
    later = makeLaterRelease(join(directory, 'later'));
    const first = await freePorts(6);
    endpoints = [0, 1, 2].map((i) => `http://127.0.0.1:${first + i}`);
    const ports = ['--http-port', String(first), '--peer-port', String(first + 3)];
    const made = await quorate('cluster', 'init', '--nodes', '3', '--dir', dir, ...ports);
    expect(made.code, made.stderr).to.equal(0);
    await Promise.all([1, 2, 3].map((node) => start(node, executable)));
    load = new Load(endpoints);
  });

  after(() => {
    for (const child of nodes.values()) child.kill('SIGKILL');
    rmSync(directory, { recursive: true, force: true });
  });

  async function start(node: number, release: string): Promise<void> {
    const log = openSync(join(dir, `node-${node}`, 'log'), 'a');
    const args = [release, 'start', '--data-dir', join(dir, `node-${node}`), ...fast];
    nodes.set(node, spawn(process.execPath, args, { stdio: ['ignore', 'ignore', log] }));
    closeSync(log);
    await until(`node ${node} to be ready`, async () =>
      (await json(`${endpoints[node - 1]}/readyz`))?.['status'] === 'ok' ? true : undefined,
    );
  }

  async function restart(node: number, release: string): Promise<void> {
    const child = nodes.get(node);
    const ended = new Promise((resolve) => child?.once('exit', resolve));
    child?.kill('SIGTERM');
    await ended;
    await start(node, release);
  }

  const upgrade = (...args: string[]) => quorate('--endpoints', endpoints.join(','), 'upgrade', ...args, '-o', 'json');

  /** Writes a command that only the later release has. */
  const append = (key: string, value: string): Promise<Record<string, unknown> | undefined> =>
    json(`${endpoints[0]}/v1/kv/append/${key}`, {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ value }),
    });

  it('goes forward, back and forward again node by node, and takes the new command once all know it', async () => {
    await restart(1, later);
    const early = await upgrade('finish');
    await restart(2, later);
    await restart(1, executable);
    await restart(1, later);
    await restart(3, later);
    const refused = await append('new', 'a');
    const finished = await until('the upgrade to be finished', async () => {
      const outcome = await upgrade('finish');
      return outcome.code === 0 ? outcome : undefined;
    });
    const taken = await append('new', 'b');

    expect(early.code, early.stderr).to.equal(5);
    expect(refused).to.include({ status: 409, code: 'upgrade_unfinished' });
    expect(JSON.parse(finished.stdout)).to.include({ version: newestVersion + 1 });
    expect((await json(`${endpoints[0]}/v1/status`))?.['audit']).to.deep.include({ differing: [] });
    expect(taken).to.include({ key: 'append/new' }).and.to.have.property('version');
  });

  it('has lost nothing, and all nodes have the same state', async () => {
    await load.end();

    const states = await until('equal places in the log', async () => {
      const found = await Promise.all(
        endpoints.map(async (endpoint) => {
          const { body } = await fetch(`${endpoint}/v1/snapshot`);
          return body === null ? undefined : inspectSnapshot(body);
        }),
      );
      return new Set(found.map((state) => state?.header.index)).size === 1 ? found : undefined;
    });

    expect(new Set(states.map((state) => state?.stateHash)).size).to.equal(1);
    expect(load.acknowledged.size).to.be.greaterThan(100);
    const client = createClient({ endpoints });
    for (const [key, value] of load.acknowledged) expect((await client.kv.get(key))?.value, key).to.equal(value);
    client.close();
  });

  it('each two nodes have spoken the newest version that both know', () => {
    const versions = readFileSync(join(dir, 'node-1', 'log'), 'utf8')
      .split('\n')
      .filter((line) => line.includes('"link up"'))
      .map((line) => (JSON.parse(line) as { version: number }).version);

    expect(new Set(versions)).to.deep.equal(new Set([2, 3]));
    expect(versions.at(-1)).to.equal(3);
  });

  it('a node of the earlier release stops when it comes back, and goes on with the later one in the same directory', async () => {
    const child = nodes.get(2);
    const ended = new Promise((resolve) => child?.once('exit', resolve));
    child?.kill('SIGTERM');
    await ended;

    const earlier = await quorate('start', '--data-dir', join(dir, 'node-2'), ...fast);
    await start(2, later);

    expect(earlier.code).to.equal(1);
    expect(earlier.stderr).to.contain('start this node with that release');
    expect((await json(`${endpoints[1]}/v1/kv/append/new?consistency=linearizable`))?.['value']).to.equal('b');
  });
});
