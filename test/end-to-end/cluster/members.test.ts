import { execFile } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { json, putKey, until, untilSlowly } from '../../support/polling.ts';
import { Daemons } from '../../support/processes/daemons.ts';
import { inProcess, servedCommand } from '../../support/processes/executable.ts';
import { freePorts } from '../../support/processes/ports.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';

const executable = fileURLToPath(new URL('../../../../bin/quorate.js', import.meta.url));

describe('end to end: members that come, move and go', function () {
  this.timeout(120_000);
  const names = ['node-1', 'second', 'third'];
  /** The address of each node. */
  let hosts = names.map(() => '127.0.0.1');
  let daemons: Daemons;
  let port: number;

  const urlOf = (name: string): string => `http://${hosts[names.indexOf(name)]}:${port + names.indexOf(name)}`;
  const peerOf = (name: string): string => `${hosts[names.indexOf(name)]}:${port + 3 + names.indexOf(name)}`;
  const at = (name: string, ...args: string[]) => servedCommand('--endpoints', urlOf(name), ...args);
  const statusOf = (name: string) => json(`${urlOf(name)}/v1/status`);
  const succeeds = (what: string, name: string, ...args: string[]) =>
    untilSlowly(what, async () => {
      const { code, stdout } = await at(name, ...args);
      return code === 0 ? stdout : undefined;
    });
  /** A removal whose answer was lost may have been made. Then the next one finds no such member. */
  const remove = (name: string) =>
    untilSlowly(`${name} to be removed`, async () => [0, 3].includes((await at('third', 'member', 'remove', name)).code) || undefined);
  const membersAt = (name: string) =>
    until(`a leader of ${name}`, async () => {
      const status = await statusOf(name);
      return (status?.['leader'] ?? null) === null
        ? undefined
        : (status?.['members'] as { nodeId: string; name: string; peer: string; voter: boolean }[]);
    });

  function start(name: string, ...flags: string[]): void {
    const node = names.indexOf(name);
    const host = hosts[node] ?? '';
    const ports = ['--http-port', `${port + node}`, '--peer-port', `${port + 3 + node}`];
    daemons.start(name, ['--http-host', host, '--peer-host', host, ...ports, ...flags]);
  }

  async function joinNode(name: string, through: string): Promise<void> {
    const token = await succeeds('a token', through, 'member', 'token');
    start(name, '--join', urlOf(through), '--token', token.trim());
    await until(`${name} to become a voter`, async () => (await membersAt(name)).find((member) => member.name === name && member.voter));
  }

  before(async () => {
    daemons = new Daemons();
    port = await freePorts(6);
    await inProcess('cluster', 'init', '--nodes', '1', '--dir', daemons.directory, '--http-port', `${port}`, '--peer-port', `${port + 3}`);
    start('node-1');
    await membersAt('node-1');
  });

  after(() => daemons.down());

  it('a founder of one that has peers now and loses its store is repaired by them', async () => {
    await joinNode('second', 'node-1');
    await joinNode('third', 'second');
    await putKey(urlOf('node-1'), 'before', '1');
    await daemons.kill('node-1');
    rmSync(join(daemons.directory, 'node-1', 'store'), { recursive: true });

    start('node-1');

    const found = await succeeds('the founder to serve', 'node-1', '-o', 'json', 'kv', 'get', 'before');
    expect(JSON.parse(found)).to.include({ key: 'before', value: '1' });
    await until('the founder to be whole', async () => (await statusOf('node-1'))?.['lost'] === null || undefined);
  });

  it('all nodes at new addresses find each other through one that --join names, and announce them @soak', async function () {
    // Other systems have only one loopback address.
    if (process.platform !== 'linux') this.skip();
    await daemons.kill(...names);
    hosts = names.map((_, node) => `127.0.1.${node + 1}`);

    start('node-1');
    await until('the first node', async () => (await statusOf('node-1'))?.['role']);
    for (const name of ['second', 'third']) start(name, '--join', urlOf('node-1'));

    await untilSlowly(
      'the new addresses',
      async () => (await membersAt('node-1')).every(({ name, peer }) => peer === peerOf(name)) || undefined,
    );
    await succeeds('a healthy cluster', 'node-1', 'status', '--check');
  });

  it('every node reports the same changes of members at the same indices, also after its restart', async () => {
    const changesAt = async (name: string): Promise<string[]> => {
      const { body } = await fetch(`${urlOf(name)}/v1/events?from=0&kinds=member`, { signal: AbortSignal.timeout(30_000) });
      let text = '';
      for await (const chunk of body?.pipeThrough(new TextDecoderStream()) ?? []) if (/promoted.*third.*\n/.test((text += chunk))) break;
      return [...text.matchAll(/"index":(\d+).*"change":"(joined|promoted)".*"name":"(\w+)"/g)].map((found) => found.slice(1).join(' '));
    };

    const second = await changesAt('second');
    const third = await changesAt('third');

    expect(second.map((line) => line.replace(/^\d+ /, ''))).to.deep.equal([
      'joined second',
      'promoted second',
      'joined third',
      'promoted third',
    ]);
    expect(third).to.deep.equal(second);
  });

  it('explain leader asks the member that it is given', async () => {
    const told = await succeeds('an explanation', 'node-1', 'explain', 'leader', 'third', '-o', 'json');

    expect(JSON.parse(told)).to.have.nested.property('status.name', 'third');
  });

  it('a node that is asked to leave stays if the others could not go on without it', async () => {
    await succeeds('the second to lead', 'third', 'member', 'transfer-leader', 'second');
    await daemons.kill('node-1');
    await until('the leader to notice', async () => {
      const { reachable } = ((await statusOf('second'))?.['partition'] ?? {}) as { reachable?: string[] };
      return reachable?.includes('node-1') === false || undefined;
    });

    const refused = await at('third', 'member', 'leave', '--data-dir', join(daemons.directory, 'third'));

    expect(refused).to.include({ code: 5 });
    expect(refused.stderr).to.match(/of the 2 voters there would be, 1 can't be reached or can't write: node-/);
    expect(await statusOf('third')).to.include({ removed: false });
  });

  it('a node that was removed while it was down finds that out', async () => {
    await remove('node-1');

    start('node-1');

    const status = await until('the founder to know', async () => {
      const told = await statusOf('node-1');
      return told?.['removed'] === true ? told : undefined;
    });
    await daemons.kill('node-1');
    expect((status['members'] as { name: string }[]).map(({ name }) => name)).to.have.members(['second', 'third']);
  });

  it('a leader that was removed says so, and answers nothing that it cannot know', async () => {
    const second = urlOf('second');
    await succeeds('the second to lead', 'third', 'member', 'transfer-leader', 'second');

    const removed = await at('second', 'member', 'remove', 'second');

    expect(removed.code, removed.stderr).to.equal(0);
    await until('the second to know', async () => (await statusOf('second'))?.['removed'] === true || undefined);
    expect(await json(`${second}/v1/kv/before`)).to.include({ status: 503, code: 'unavailable' });
    expect(await json(`${second}/v1/kv/before?consistency=local`)).to.include({ value: '1' });
    expect(await json(`${second}/readyz`)).to.include({ status: 503 });
    expect(await inProcess('--endpoints', second, 'swarm', 'broadcast', 's', '1')).to.include({ code: 4 });
    expect((await statusOf('third'))?.['removed']).to.equal(false);
  });
});

describe('end to end: a node that leaves', function () {
  this.timeout(120_000);
  let cluster: ProcessCluster;
  /** Numbers of the members. */
  let rest = [1, 2, 3];
  const urlOf = (node: number): string => cluster.endpoints[node - 1] ?? '';
  const leave = (node: number, ...flags: string[]) => inProcess('--endpoints', urlOf(node), 'member', 'leave', ...flags);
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
    cluster = await ProcessCluster.up(3);
  });

  after(() => cluster.down());

  it('hands over if it leads, is removed, and stops', async () => {
    const leader = await cluster.leader();
    const pid = cluster.pid(leader);
    rest = rest.filter((node) => node !== leader);
    const [next = 0] = rest;

    const left = await servedCommand('--endpoints', urlOf(next), 'member', 'leave', `node-${leader}`);

    expect(left.stdout, left.stderr).to.equal(`node-${leader} has left the cluster and stops\n`);
    await ended(pid);
    expect(readFileSync(join(cluster.directory, `node-${leader}`, 'log'), 'utf8')).to.match(/left the cluster.*"stopped"/s);
    await putKey(urlOf(next), 'still', 'writable');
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
    await inProcess('dev', 'down', '--dir', cluster.directory);

    const up = await inProcess('dev', 'up', '--dir', cluster.directory, '--detach');

    expect(up.code, up.stderr).to.equal(0);
    expect(up.stdout.match(/^node-\d/gm)).to.deep.equal(rest.map((node) => `node-${node}`));
  });
});

describe('end to end: a cluster that grows and shrinks under load @soak', function () {
  this.timeout(120_000);

  it('grows from one node to three and five and shrinks to one, and nothing acknowledged is lost', async () => {
    const load = ['--clients', '4', '--every', '100', '--seconds', '1'];
    const { stdout } = await promisify(execFile)(process.execPath, [executable, 'bench', 'members', ...load, '-o', 'json']);

    const phases = stdout
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line) as { phase: string; acknowledged: number; longestWaitMs?: number; lost?: number });
    expect(phases.map(({ phase }) => phase)).to.deep.equal(['1', '1 to 3', '3', '3 to 5', '5', '5 to 3', '3', '3 to 1', '1', 'all']);
    expect(phases.at(-1)).to.include({ lost: 0 });
    expect(phases.reduce((sum, { acknowledged }) => sum + acknowledged, 0)).to.be.above(100);
  });
});
