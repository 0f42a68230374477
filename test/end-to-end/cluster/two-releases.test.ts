import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'chai';
import { createClient, type QuorateClient } from '../../../src/client/client.ts';
import { inspectSnapshot } from '../../../src/node/disk/snapshot-file.ts';
import { newestVersion } from '../../../src/state/versions.ts';
import { json, posting, served, until, untilSlowly } from '../../support/polling.ts';
import { executable, quorate, servedCommand } from '../../support/processes/executable.ts';
import { makeLaterRelease } from '../../support/processes/later-release.ts';
import { freePorts } from '../../support/processes/ports.ts';
import { run } from '../../support/processes/run.ts';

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
      const key = `load/${writer}/${i % 500}`;
      const value = `${i}`;
      await this.#client.kv.put(key, value);
      this.acknowledged.set(key, value);
      await pause(160);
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
  let first = 0;
  /** The nodes that have the later release in the end. The fourth joins. */
  const upgraded: number[] = [];
  let later = '';
  let load: Load;

  const urlOf = (node: number): string => `http://127.0.0.1:${first + node - 1}`;
  const founders = (): readonly string[] => [1, 2, 3].map(urlOf);

  before(async () => {
    later = await makeLaterRelease(join(directory, 'later'));
    first = await freePorts(8);
    const ports = ['--http-port', String(first), '--peer-port', String(first + 4)];
    const made = await run('cluster', 'init', '--nodes', '3', '--dir', dir, ...ports);
    expect(made.code, made.err).to.equal(0);
    await Promise.all([1, 2, 3].map((node) => start(node, executable)));
    load = new Load(founders());
  });

  after(() => {
    for (const child of nodes.values()) child.kill('SIGKILL');
    rmSync(directory, { recursive: true, force: true });
  });

  async function start(node: number, release: string, env: Readonly<Record<string, string>> = {}, ...flags: string[]): Promise<void> {
    const log = openSync(join(dir, `node-${node}.log`), 'a');
    const args = [release, 'start', '--data-dir', join(dir, `node-${node}`), ...flags];
    nodes.set(node, spawn(process.execPath, args, { env: { ...process.env, ...env }, stdio: ['ignore', 'ignore', log] }));
    closeSync(log);
    await until(`node ${node} to be ready`, async () => ((await json(`${urlOf(node)}/readyz`))?.['status'] === 'ok' ? true : undefined));
  }

  async function stop(node: number, signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    const child = nodes.get(node);
    const ended = new Promise((resolve) => child?.once('exit', resolve));
    child?.kill(signal);
    await ended;
  }

  async function restart(node: number, release: string, env: Readonly<Record<string, string>> = {}): Promise<void> {
    await stop(node);
    await start(node, release, env);
  }

  const cli = (...args: string[]) => servedCommand('--endpoints', founders().join(','), ...args);

  /** The number of the node that `upgrade next` names. */
  async function next(...flags: string[]): Promise<number> {
    const { code, stdout, stderr } = await cli('upgrade', 'next', '--wait', '30s', ...flags);
    expect(code, stderr).to.equal(0);
    return Number(/^node-(\d)\n$/.exec(stdout)?.[1]);
  }

  const put = (node: number, key: string, value: string): Promise<Record<string, unknown>> =>
    served(`${urlOf(node)}/v1/kv/${key}`, { method: 'PUT', body: JSON.stringify({ value }) });
  const valueAt = async (node: number, key: string): Promise<unknown> => (await served(`${urlOf(node)}/v1/kv/${key}`))['value'];
  const roleOf = async (node: number): Promise<unknown> => (await json(`${urlOf(node)}/v1/status`))?.['role'];

  it('a canary that applies the log differently is turned back, and leaves its wrong state behind', async () => {
    const canary = await next();
    const second = await cli('upgrade', 'next', '--wait', '0s');
    await restart(canary, later, { PLANTED: 'yes' });
    await put(canary, 'planted', 'right');
    // The wrong state is now on its disk, so that a restart alone wouldn't mend it.
    await until('a snapshot', async () => {
      const answer = await fetch(`${urlOf(canary)}/v1/snapshot`);
      await answer.arrayBuffer();
      return answer.ok || undefined;
    });
    const wrong = await valueAt(canary, 'planted');
    const judged = await cli('upgrade', 'check', '--since', '5m');
    const onward = await cli('upgrade', 'next', '--wait', '30s');

    const back = await next('--back');
    await restart(back, executable);
    const mended = await valueAt(canary, 'planted');
    const after = await cli('upgrade', 'check', '--since', '5m', '-o', 'json');

    expect(second.code).to.equal(8);
    expect(second.stderr).to.contain(`node-${canary} has the permit`);
    expect([judged.code, onward.code]).to.deep.equal([8, 8]);
    for (const { stderr } of [judged, onward]) expect(stderr).to.contain(`the state of node-${canary} differs`);
    expect([wrong, back, mended]).to.deep.equal(['wrong', canary, 'right']);
    expect(await json(`${urlOf(canary)}/v1/upgrade/vitals`)).to.deep.include({ repairedIndex: 0, crashes: [] });
    expect(JSON.parse(after.stdout), after.stdout).to.have.nested.property('checks[0].verdict', 'ok');
  });

  it('goes forward node by node, the leader last and after a hand-over', async () => {
    const roles = [];
    for (let step = 0; step < 2; step++) {
      const node = await next();
      roles.push(await roleOf(node));
      await restart(node, later);
      upgraded.push(node);
    }
    const early = await cli('upgrade', 'finish');
    const last = await next();
    roles.push(await roleOf(last));

    expect([...upgraded, last]).to.have.members([1, 2, 3]);
    expect(roles).to.deep.equal(['follower', 'follower', 'follower']);
    expect(early.code, early.stderr).to.equal(5);
    expect(await put(upgraded[0] ?? 0, 'append/new', 'a')).to.include({ status: 409, code: 'upgrade_unfinished' });
  });

  it('exchanges the last voter for a spare with the later release, removes it when it finishes, and takes the new command', async () => {
    const old = [1, 2, 3].find((node) => !upgraded.includes(node));
    const token = String((await served(`${urlOf(1)}/v1/members/tokens`, posting({})))['token']);
    const ports = ['--http-port', String(first + 3), '--peer-port', String(first + 7)];
    await start(4, later, {}, '--name', 'node-4', '--join', urlOf(1), '--token', token, '--spare', ...ports);
    upgraded.push(4);
    const succeeded = (...args: string[]) =>
      untilSlowly(args.join(' '), () => cli(...args, '-o', 'json').then((outcome) => (outcome.code === 0 ? outcome : undefined)));

    await succeeded('member', 'exchange', `node-${old}`, 'node-4', '--learner');
    const finished = JSON.parse((await succeeded('upgrade', 'finish')).stdout) as { version: number; members: { name: string }[] };

    expect(finished.version).to.equal(newestVersion + 1);
    expect(finished.members.map(({ name }) => name)).to.have.members(upgraded.map((node) => `node-${node}`));
    expect((await json(`${urlOf(4)}/v1/status`))?.['audit']).to.deep.include({ differing: [] });
    expect(await put(4, 'append/new', 'b')).to.have.property('version');
  });

  it('has lost nothing, and all nodes have the same state', async () => {
    await until('enough writes', () => (load.acknowledged.size > 100 ? true : undefined));
    await load.end();
    const endpoints = upgraded.map(urlOf);

    const states = await until('equal places in the log', async () => {
      const found = await Promise.all(
        endpoints.map(async (endpoint) => {
          const { body, ok } = await fetch(`${endpoint}/v1/snapshot`);
          return body === null || !ok ? undefined : inspectSnapshot(body);
        }),
      );
      return !found.includes(undefined) && new Set(found.map((state) => state?.header.index)).size === 1 ? found : undefined;
    });

    expect(new Set(states.map((state) => state?.stateHash)).size).to.equal(1);
    expect(load.acknowledged.size).to.be.greaterThan(100);
    const client = createClient({ endpoints });
    await Promise.all([...load.acknowledged].map(async ([key, value]) => expect((await client.kv.get(key))?.value, key).to.equal(value)));
    client.close();
  });

  it('each two nodes have spoken the newest version that both know', () => {
    const links = readFileSync(join(dir, `node-${upgraded[0]}.log`), 'utf8')
      .split('\n')
      .filter((line) => line.includes('"link up"'))
      .map((line) => JSON.parse(line) as { peer: string; version: number });

    // Links come up in any order, also the one to the node that was exchanged.
    const lastByPeer = new Map(links.map(({ peer, version }) => [peer, version]));
    expect([...lastByPeer.values()]).to.have.members([2, 3, 3]);
  });

  it('a node of the earlier release stops when it comes back, and goes on with the later one in the same directory', async () => {
    const [node = 0] = upgraded;
    await stop(node, 'SIGKILL');

    const earlier = await quorate('start', '--data-dir', join(dir, `node-${node}`));
    await start(node, later);

    expect(earlier.code).to.equal(1);
    expect(earlier.stderr).to.contain('start this node with that release');
    expect(await valueAt(node, 'append/new')).to.equal('b');
    expect((await json(`${urlOf(node)}/v1/upgrade/vitals`))?.['crashes']).not.to.deep.equal([]);
  });
});
