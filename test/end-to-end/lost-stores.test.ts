import { closeSync, cpSync, openSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { DevCluster, freePorts, json, quorate, until } from './dev-cluster.ts';

describe('end to end: a majority that lost its stores', function () {
  this.timeout(180_000);
  let cluster: DevCluster;

  before(async () => {
    cluster = await DevCluster.up(3);
  });
  after(() => cluster.down());

  it('is named by status, doctor, explain leader and /readyz, with the way out', async () => {
    for (const node of [1, 2]) {
      await cluster.dev('kill', node);
      rmSync(join(cluster.directory, `node-${node}`, 'store'), { recursive: true });
    }
    for (const node of [1, 2]) expect((await cluster.dev('restart', node)).code).to.equal(0);
    const ask = (...command: string[]) => quorate('--endpoints', cluster.endpoints[2] ?? '', ...command);
    await until('node-3 to miss its leader', async () =>
      (await json(`${cluster.endpoints[2]}/v1/status`))?.['leader'] === null ? true : undefined,
    );

    const [status, doctor, leader] = [await ask('status', '--check'), await ask('doctor'), await ask('explain', 'leader')];
    const ready = await json(`${cluster.endpoints[0]}/readyz`);

    const found = 'node-1 and node-2 lost their stores and have no vote; a majority of whole nodes is missing';
    expect(status.code).to.equal(4);
    expect(status.stdout).to.match(/node-1.*lost its store/);
    for (const told of [status.stdout, status.stderr, doctor.stdout, leader.stdout])
      expect(told).to.contain(found).and.to.contain('quorate recover');
    expect(doctor.stdout).to.contain('tolerate 0 failures');
    expect(leader.stdout).not.to.contain('an election is in progress');
    expect(ready?.['detail']).to.contain('this node lost its store');
  });
});

describe('end to end: a disk that loses data while its node runs', function () {
  this.timeout(180_000);
  let cluster: DevCluster;

  before(async () => {
    cluster = await DevCluster.up(3);
  });
  after(() => cluster.down());

  it('is noticed by a check, and the node is repaired without a restart of its process', async () => {
    const directory = join(cluster.directory, 'node-2');
    const settings = join(directory, 'node.toml');
    writeFileSync(settings, readFileSync(settings, 'utf8').replace(/^store-check = .*$/m, 'store-check = "1s"'));
    expect((await cluster.dev('restart', 2)).code).to.equal(0);
    const pid = cluster.pid(2);
    await quorate('--endpoints', cluster.endpoints[0] ?? '', 'kv', 'put', 'a', '1');

    const database = join(directory, 'store', 'db');
    const log = openSync(join(database, readdirSync(database).find((name) => name.endsWith('.log')) ?? ''), 'r+');
    writeSync(log, 'rot', 20);
    closeSync(log);

    const status = await until('node-2 to be repaired', async () => {
      const found = await json(`${cluster.endpoints[1]}/v1/status`);
      const disk = found?.['disk'] as { damage: string | null; damagedStores: number } | undefined;
      return found?.['lost'] === null && disk?.damage === null && disk.damagedStores > 0 ? found : undefined;
    });
    const [doctor, metrics] = [
      await quorate('--endpoints', cluster.endpoints[0] ?? '', 'doctor'),
      await (await fetch(`${cluster.endpoints[1]}/metrics`)).text(),
    ];
    expect(status['disk']).to.include({ damagedStores: 1 });
    expect(cluster.pid(2)).to.equal(pid);
    expect(() => process.kill(pid, 0)).not.to.throw();
    expect(readFileSync(join(directory, 'log'), 'utf8')).to.match(/has a damaged record.*the store is damaged/);
    // The executable is a bundle, but stack traces name the sources.
    expect(readFileSync(join(directory, 'log'), 'utf8')).to.match(/\/src\/storage\/[\w-]+\.ts:\d+:\d+/);
    expect(doctor.stdout).to.contain('node-2 has replaced a damaged store');
    expect(metrics).to.contain('quorate_storage_damaged_stores 1');
  });
});

describe('end to end: a data directory that is put back from a copy', function () {
  this.timeout(180_000);
  let cluster: DevCluster;

  before(async () => {
    cluster = await DevCluster.up(3);
  });
  after(() => cluster.down());

  it('is noticed by what its node has signed since, and the others repair the node', async () => {
    const [directory, copy] = ['node-2', 'copy'].map((name) => join(cluster.directory, name)) as [string, string];
    await cluster.leader();
    await cluster.dev('kill', 2);
    cpSync(directory, copy, { recursive: true });
    expect((await cluster.dev('restart', 2)).code).to.equal(0);
    await until('the others to know this start', async () =>
      (await quorate('--endpoints', cluster.endpoints[0] ?? '', 'partition', 'status')).stdout.includes('healthy') ? true : undefined,
    );
    await cluster.dev('kill', 2);

    rmSync(directory, { recursive: true });
    renameSync(copy, directory);
    // A start that reaches no other node must not hide from the next one that the copy is old.
    const failed = await quorate('start', '--data-dir', directory, '--peer-port', new URL(cluster.endpoints[0] ?? '').port);
    await cluster.dev('restart', 2);

    await until('node-2 to be repaired', async () => {
      const found = await json(`${cluster.endpoints[1]}/v1/status`);
      const disk = found?.['disk'] as { damagedStores: number } | undefined;
      return found?.['lost'] === null && disk?.damagedStores === 1 ? true : undefined;
    });
    expect(failed.stderr).to.contain('the port is already in use');
    expect(readFileSync(join(directory, 'log'), 'utf8')).to.contain('the data directory is an older copy');
  });

  it('is refused before it links, where its node runs: that one would take itself for the older copy', async () => {
    const copies = join(cluster.directory, 'copies');
    const first = await freePorts(6);
    await until('all nodes to serve', async () => {
      const found = await Promise.all(cluster.endpoints.map((url) => json(`${url}/v1/status`)));
      return found.every((status) => status?.['lost'] === null) ? true : undefined;
    });

    const ended = await Promise.all(
      [1, 2, 3].map((node) => {
        const copy = join(copies, `node-${node}`);
        cpSync(join(cluster.directory, `node-${node}`), copy, { recursive: true });
        cpSync(join(cluster.directory, 'genesis.json'), join(copies, 'genesis.json'));
        return quorate(
          'start',
          '--data-dir',
          copy,
          '--http-port',
          String(first + 2 * node - 2),
          '--peer-port',
          String(first + 2 * node - 1),
        );
      }),
    );

    for (const { code, stderr } of ended) {
      expect(code).to.equal(1);
      expect(stderr).to.contain('this node also runs at').and.to.contain('keep one copy');
      // The peer port is open before the client port.
      expect(stderr).not.to.contain('"msg":"ready"');
    }
  });
});

describe('end to end: four voters whose disks are replaced one after the other', function () {
  this.timeout(180_000);
  let cluster: DevCluster;

  before(async () => {
    cluster = await DevCluster.up(4);
  });
  after(() => cluster.down());

  it('vote again without anyone approving it', async () => {
    await cluster.leader();
    for (const node of [1, 2]) {
      await cluster.dev('kill', node);
      rmSync(join(cluster.directory, `node-${node}`, 'store'), { recursive: true });
      expect((await cluster.dev('restart', node)).code).to.equal(0);

      await until(`node-${node} to vote again`, async () => {
        const status = await json(`${cluster.endpoints[node - 1]}/v1/status`);
        return status?.['mayVote'] === true && status['lost'] === null ? true : undefined;
      });
    }
  });
});
