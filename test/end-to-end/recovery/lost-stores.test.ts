import { closeSync, cpSync, openSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { json, putKey, until, untilSlowly } from '../../support/polling.ts';
import { inProcess, quorate } from '../../support/processes/executable.ts';
import { freePorts } from '../../support/processes/ports.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';

describe('end to end: four voters that lose data', function () {
  this.timeout(180_000);
  let cluster: ProcessCluster;

  const statusOf = (node: number) => json(`${cluster.endpoints[node - 1]}/v1/status`);
  const votes = (node: number) =>
    until(`node-${node} to vote`, async () => {
      const status = await statusOf(node);
      return (status?.['mayVote'] === true && status['lost'] === null) || undefined;
    });

  /** Runs a command at the node until it prints the text. It leaves out members that are slow to answer. */
  const saying = (text: string, node: number, ...command: string[]) =>
    untilSlowly(`${command.join(' ')} to say: ${text}`, async () => {
      const outcome = await inProcess('--endpoints', cluster.endpoints[node - 1] ?? '', ...command);
      return outcome.stdout.includes(text) ? outcome : undefined;
    });

  before(async () => {
    cluster = await ProcessCluster.up(4);
  });
  // Each test begins with four whole voters.
  beforeEach(async () => {
    for (const node of [1, 2, 3, 4]) await votes(node);
    await cluster.leader();
  });
  after(() => cluster.down());

  it('a data directory that is put back from a copy is noticed by what its node has signed since, and the others repair the node', async () => {
    const [directory, copy] = ['node-3', 'copy'].map((name) => join(cluster.directory, name)) as [string, string];
    await cluster.dev('kill', 3);
    cpSync(directory, copy, { recursive: true });
    expect((await cluster.dev('restart', 3)).code).to.equal(0);
    await until('node-3 to reach the others', async () => {
      const { reachable = [] } = ((await statusOf(3))?.['partition'] ?? {}) as { reachable?: string[] };
      return [1, 2, 4].every((node) => reachable.includes(`node-${node}`)) || undefined;
    });
    await putKey(cluster.endpoints[2], 'k', '');
    // Then the others know this start.
    await saying('healthy', 1, 'partition', 'status');
    await cluster.dev('kill', 3);

    rmSync(directory, { recursive: true });
    renameSync(copy, directory);
    // A start that reaches no other node must not hide from the next one that the copy is old.
    const failed = await quorate('start', '--data-dir', directory, '--peer-port', new URL(cluster.endpoints[0] ?? '').port);
    await cluster.dev('restart', 3);

    await until('node-3 to be repaired', async () => {
      const found = await statusOf(3);
      const disk = found?.['disk'] as { damagedStores: number } | undefined;
      return found?.['lost'] === null && disk?.damagedStores === 1 ? true : undefined;
    });
    expect(failed.stderr).to.contain('the port is already in use');
    expect(readFileSync(join(directory, 'log'), 'utf8')).to.contain('the data directory is an older copy');
  });

  it('a copy is refused before it links, where its node runs: that one would take itself for the older copy', async () => {
    const copies = join(cluster.directory, 'copies');
    cpSync(join(cluster.directory, 'genesis.json'), join(copies, 'genesis.json'));
    for (const node of [1, 2, 3]) {
      // A running node may rename or delete a file while it is copied.
      process.kill(cluster.pid(node), 'SIGSTOP');
      cpSync(join(cluster.directory, `node-${node}`), join(copies, `node-${node}`), { recursive: true });
      process.kill(cluster.pid(node), 'SIGCONT');
    }
    const first = await freePorts(6);

    const ended = await Promise.all(
      [1, 2, 3].map((node) => {
        const ports = ['--http-port', String(first + 2 * node - 2), '--peer-port', String(first + 2 * node - 1)];
        return quorate('start', '--data-dir', join(copies, `node-${node}`), ...ports);
      }),
    );

    for (const { code, stderr } of ended) {
      expect(code).to.equal(1);
      expect(stderr).to.contain('this node also runs at').and.to.contain('keep one copy');
      // The peer port is open before the client port.
      expect(stderr).not.to.contain('"msg":"ready"');
    }
  });

  it('voters whose disks are replaced one after the other vote again without anyone approving it', async () => {
    // The next test needs frequent checks at node-2, and this one restarts it anyway.
    const settings = join(cluster.directory, 'node-2', 'node.toml');
    writeFileSync(settings, readFileSync(settings, 'utf8').replace(/^store-check = .*$/m, 'store-check = "1s"'));
    for (const node of [1, 2]) {
      await cluster.dev('kill', node);
      rmSync(join(cluster.directory, `node-${node}`, 'store'), { recursive: true });
      expect((await cluster.dev('restart', node)).code).to.equal(0);

      await votes(node);
    }
  });

  it('a disk that loses data while its node runs is noticed by a check, and the node is repaired without a restart of its process', async () => {
    const directory = join(cluster.directory, 'node-2');
    const pid = cluster.pid(2);
    await putKey(cluster.endpoints[1], 'a', '1');

    const database = join(directory, 'store', 'db');
    const log = openSync(join(database, readdirSync(database).find((name) => name.endsWith('.log')) ?? ''), 'r+');
    writeSync(log, 'rot', 20);
    closeSync(log);

    const status = await until('node-2 to be repaired', async () => {
      const found = await json(`${cluster.endpoints[1]}/v1/status`);
      const disk = found?.['disk'] as { damage: string | null; damagedStores: number } | undefined;
      return found?.['lost'] === null && disk?.damage === null && disk.damagedStores > 0 ? found : undefined;
    });
    await saying('node-2 has replaced a damaged store', 1, 'doctor');
    const metrics = await (await fetch(`${cluster.endpoints[1]}/metrics`)).text();
    expect(status['disk']).to.include({ damagedStores: 1 });
    expect(cluster.pid(2)).to.equal(pid);
    expect(() => process.kill(pid, 0)).not.to.throw();
    expect(readFileSync(join(directory, 'log'), 'utf8')).to.match(/has a damaged record.*the store is damaged/);
    // The executable is a bundle, but stack traces name the sources.
    expect(readFileSync(join(directory, 'log'), 'utf8')).to.match(/\/src\/storage\/[\w-]+\.ts:\d+:\d+/);
    expect(metrics).to.contain('quorate_storage_damaged_stores 1');
  });

  it('the loss of too many stores is named by status, doctor, explain leader and /readyz, with the way out', async () => {
    for (const node of [1, 2]) {
      await cluster.dev('kill', node);
      rmSync(join(cluster.directory, `node-${node}`, 'store'), { recursive: true });
    }
    for (const { code } of await Promise.all([1, 2].map((node) => cluster.dev('restart', node)))) expect(code).to.equal(0);

    // Node-3 has yet to miss its leader, and to hear both again.
    const found = 'node-1 and node-2 lost their stores and have no vote; a majority of whole nodes is missing';
    const status = await saying(found, 3, 'status', '--check');
    const doctor = await saying(found, 3, 'doctor');
    const leader = await saying(found, 3, 'explain', 'leader');
    const ready = await json(`${cluster.endpoints[0]}/readyz`);

    expect(status.code).to.equal(4);
    expect(status.stdout).to.match(/node-1.*lost its store/);
    for (const told of [status.stdout, status.stderr, doctor.stdout, leader.stdout])
      expect(told).to.contain(found).and.to.contain('quorate dr promote');
    expect(doctor.stdout).to.contain('tolerate 0 node failures');
    expect(leader.stdout).not.to.contain('an election is in progress');
    expect(ready?.['detail']).to.contain('this node lost its store');
  });
});
