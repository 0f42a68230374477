import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { DevCluster, executable, freePorts, json, quorate, until } from './dev-cluster.ts';

const fast = ['--heartbeat-ms', '50', '--election-timeout-ms', '500'];
const benches = fileURLToPath(new URL('../../tools/main.js', import.meta.url));

describe('end to end: members that come and go', function () {
  this.timeout(120_000);
  let cluster: DevCluster;
  let second: string;
  let third: string;

  before(async () => {
    cluster = await DevCluster.up(1, ...fast);
    await cluster.leader();
  });

  after(() => cluster.down());

  async function joinNode(name: string, base: string): Promise<string> {
    const url = await cluster.join(name, base, ...fast);
    await cluster.votes(name, url);
    return url;
  }

  it('a founder of one that has peers now and loses its store is repaired by them', async () => {
    const [founder = ''] = cluster.endpoints;
    second = await joinNode('second', founder);
    third = await joinNode('third', second);
    await quorate('--endpoints', founder, 'kv', 'put', 'before', '1');
    await cluster.dev('kill', 1);
    rmSync(join(cluster.directory, 'node-1', 'store'), { recursive: true });

    await cluster.dev('restart', 1);

    const found = await until('the founder to serve', async () => {
      const read = await quorate('--endpoints', founder, '-o', 'json', 'kv', 'get', 'before');
      return read.code === 0 ? read.stdout : undefined;
    });
    expect(JSON.parse(found)).to.include({ key: 'before', value: '1' });
  });

  it('a leader that was removed says so, and answers nothing that it cannot know', async () => {
    await until('the second to lead', async () => {
      const moved = await quorate('--endpoints', third, 'member', 'transfer-leader', 'second');
      return moved.code === 0 ? true : undefined;
    });

    // Rejected as long as the founder, which lost its store, has no vote.
    await until('the second to be removed', async () => {
      const outcome = await quorate('--endpoints', third, 'member', 'remove', 'second');
      return outcome.code === 0 ? true : undefined;
    });
    await until('the second to know', async () => ((await json(`${second}/v1/status`))?.['removed'] === true ? true : undefined));
    expect(await json(`${second}/v1/kv/before`)).to.include({ status: 503, code: 'unavailable' });
    expect(await json(`${second}/v1/kv/before?consistency=local`)).to.include({ value: '1' });
    expect(await json(`${second}/readyz`)).to.include({ status: 503 });
    expect((await json(`${third}/v1/status`))?.['removed']).to.equal(false);
  });

  it('a node that was removed while it was down finds that out', async () => {
    const fourth = await joinNode('fourth', third);
    await cluster.dev('kill', 1);
    await until('the founder to be removed', async () => {
      const outcome = await quorate('--endpoints', fourth, 'member', 'remove', 'node-1');
      return outcome.code === 0 ? true : undefined;
    });

    await cluster.dev('restart', 1);

    const status = await until('the founder to know', async () => {
      const told = await json(`${cluster.endpoints[0] ?? ''}/v1/status`);
      return told?.['removed'] === true ? told : undefined;
    });
    expect((status['members'] as { name: string }[]).map(({ name }) => name)).to.have.members(['third', 'fourth']);
  });
});

describe('end to end: a node that leaves', function () {
  this.timeout(120_000);
  let cluster: DevCluster;
  /** Numbers of the members. */
  let rest = [1, 2, 3];
  const urlOf = (node: number): string => cluster.endpoints[node - 1] ?? '';
  const leave = (node: number, ...flags: string[]) => quorate('--endpoints', urlOf(node), 'member', 'leave', ...flags);
  const reaches = (node: number, other: number, expected: boolean) =>
    until(`node ${node} to notice`, async () => {
      const { reachable } = ((await json(`${urlOf(node)}/v1/status`))?.['partition'] ?? {}) as { reachable?: string[] };
      return reachable?.includes(`node-${other}`) === expected ? true : undefined;
    });
  const ended = (pid: number) =>
    until('the process to end', () => {
      try {
        process.kill(pid, 0);
        return undefined;
      } catch {
        return true;
      }
    });

  before(async () => {
    cluster = await DevCluster.up(3, ...fast);
  });

  after(() => cluster.down());

  it('stays if the others could not go on without it', async () => {
    const leader = await cluster.leader();
    const [dead = 0, living = 0] = rest.filter((node) => node !== leader);
    await cluster.dev('kill', dead);

    await reaches(leader, dead, false);

    const refused = await leave(living);

    expect(refused).to.include({ code: 5 });
    expect(refused.stderr).to.match(/of the 2 voters there would be, 1 can't be reached or can't write: node-/);
    expect(await json(`${urlOf(living)}/v1/status`)).to.include({ removed: false });
    await cluster.dev('restart', dead);
    await reaches(leader, dead, true);
  });

  it('hands over if it leads, is removed, and stops', async () => {
    const leader = await cluster.leader();
    const pid = cluster.pid(leader);
    rest = rest.filter((node) => node !== leader);
    const [next = 0] = rest;

    const left = await leave(next, `node-${leader}`);

    expect(left.stdout, left.stderr).to.equal(`node-${leader} has left the cluster and stops\n`);
    await ended(pid);
    expect(cluster.logEnd(leader)).to.include('left the cluster').and.include('stopped');
    const put = await quorate('--endpoints', urlOf(next), 'kv', 'put', 'still', 'writable');
    expect(put.code, put.stderr).to.equal(0);
  });

  it('stops without being removed if it is forced to', async () => {
    const leader = await cluster.leader();
    const [other = 0] = rest.filter((node) => node !== leader);
    const pid = cluster.pid(other);
    await cluster.dev('kill', leader);

    const refused = await leave(other);
    const forced = await leave(other, '--force');

    expect(refused.code).to.not.equal(0);
    expect(forced.stdout).to.include(`node-${other} stops, but is still a member`);
    await ended(pid);
  });

  it('does not keep `dev up` from starting the others again', async () => {
    await quorate('dev', 'down', '--dir', cluster.directory);

    const up = await quorate('dev', 'up', '--dir', cluster.directory, '--detach', ...fast);

    expect(up.code, up.stderr).to.equal(0);
    expect(up.stdout.match(/^node-\d/gm)).to.deep.equal(rest.map((node) => `node-${node}`));
  });
});

describe('end to end: a cluster that grows and shrinks under load', function () {
  this.timeout(120_000);

  it('grows from one node to three and five and shrinks to one, and nothing acknowledged is lost', async () => {
    const load = ['--clients', '4', '--seconds', '1', '--heartbeat', '50', '--election-timeout', '500'];
    const { stdout } = await promisify(execFile)(process.execPath, [benches, 'members', ...load, '-o', 'json']);

    const phases = stdout
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line) as { phase: string; acknowledged: number; longestWaitMs?: number; lost?: number });
    expect(phases.map(({ phase }) => phase)).to.deep.equal(['1', '1 to 3', '3', '3 to 5', '5', '5 to 3', '3', '3 to 1', '1', 'all']);
    expect(phases.at(-1)).to.include({ lost: 0 });
    expect(phases.reduce((sum, { acknowledged }) => sum + acknowledged, 0)).to.be.above(100);
  });
});

describe('end to end: all nodes at new addresses', function () {
  this.timeout(120_000);
  const directory = mkdtempSync(join(tmpdir(), 'quorate-e2e-'));
  const running: ChildProcess[] = [];

  after(() => {
    for (const node of running) node.kill('SIGKILL');
    rmSync(directory, { recursive: true });
  });

  it('find each other through one that --join names, and can be told to the cluster', async function () {
    // Other systems have only one loopback address.
    if (process.platform !== 'linux') this.skip();
    const first = await freePorts(6);
    await quorate('cluster', 'init', '--nodes', '3', '--dir', directory, '--http-port', `${first}`, '--peer-port', `${first + 3}`);
    const urls = [0, 1, 2].map((i) => `http://127.0.1.${i + 1}:${first + i}`);
    const [named = ''] = urls;
    const start = (node: number, ...flags: string[]): void => {
      const args = [executable, 'start', '--data-dir', join(directory, `node-${node}`), ...flags];
      running.push(spawn(process.execPath, args, { stdio: 'ignore' }));
    };
    const hosts = (node: number): string[] => ['--http-host', `127.0.1.${node}`, '--peer-host', `127.0.1.${node}`];
    const membersAt = (url: string) =>
      until('a leader', async () => {
        const status = await json(`${url}/v1/status`);
        return (status?.['leader'] ?? null) === null ? undefined : (status?.['members'] as { nodeId: string; name: string }[]);
      });
    for (const node of [1, 2, 3]) start(node);
    for (const port of [first, first + 1, first + 2]) await membersAt(`http://127.0.0.1:${port}`);
    const ended = running.splice(0).map((node) => new Promise((resolve) => node.once('exit', resolve).kill('SIGKILL')));
    await Promise.all(ended);

    start(1, ...hosts(1));
    await until('the first node', async () => ((await json(`${named}/v1/status`))?.['role'] === undefined ? undefined : true));
    for (const node of [2, 3]) start(node, ...hosts(node), '--join', named);

    const members = await membersAt(named);
    for (const [i, { nodeId, name }] of members.entries()) {
      const where = ['--http', urls[i] ?? '', '--peer', `127.0.1.${i + 1}:${first + 3 + i}`];
      const told = await quorate('--endpoints', named, 'member', 'add', nodeId, '--name', name, ...where);
      expect(told.code, told.stderr).to.equal(0);
    }
    const status = await quorate('--endpoints', named, 'status', '--check', '--wait', '30s');
    expect(status.code, status.stderr).to.equal(0);
  });
});
