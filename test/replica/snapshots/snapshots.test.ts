import { expect } from 'chai';
import { defined } from '../../../src/core/assert.ts';
import { isLong } from '../../../src/replica/snapshots/snapshots.ts';
import { loadState } from '../../../src/node/disk/snapshot-reading.ts';
import type { SnapshotMeta } from '../../../src/raft/messages.ts';
import { emptyDisk, MemoryStore } from '../../../src/storage/memory-store.ts';
import { StorageError } from '../../../src/storage/storage-error.ts';
import { a1, registration } from '../../support/state/log.ts';
import { withholdEntries } from '../support.ts';
import { SimCluster } from '../../support/sim-cluster.ts';

const snapshotBytes = 20_000;

/** Three nodes of a virtual cluster without clients, whose snapshots have chunks of 1000 bytes. */
class WritingCluster extends SimCluster {
  /** Values are unique, because the world would take two equal writes for one that was applied twice. */
  #written = 0;

  constructor() {
    super(11, { snapshotBytes, clients: { writers: 0, readers: 0, agents: 0, deciders: 0, people: 0 } });
  }

  /** Writes this many keys, and waits for them. */
  write(keys: number, bytes = 100, ms = 3000): void {
    const { leader } = this;
    for (let i = 0; i < keys; i++) {
      const command = { op: 'PutKey', key: `key-${i}`, value: String(this.#written++).padEnd(bytes), ifVersion: undefined } as const;
      this.replica(leader).requests.submit(command, undefined, 5000, () => {});
    }
    this.passMs(ms);
  }
}

describe('node: snapshots @slow', () => {
  it('the log is cut when it has grown by its bound, and a node restarts from the snapshot and the rest', () => {
    const cluster = new WritingCluster();
    const { leader } = cluster;
    cluster.write(100);
    expect(cluster.replica(leader).counters.snapshotsTaken).to.equal(0);

    for (let round = 0; round < 5; round++) cluster.write(200);

    const { counters, raft } = cluster.replica(leader);
    expect(counters.snapshotsTaken).to.be.greaterThan(1);
    expect(raft.status().firstIndex).to.be.greaterThan(500);
    cluster.world.machine(leader).crash();
    cluster.world.machine(leader).start();
    cluster.passMs(3000);
    expect(cluster.replica(leader).state.hash()).to.equal(cluster.replica((leader + 1) % 3).state.hash());
  });

  it('a snapshot is replaced once most of its state is deleted, so that a follower with a small disk can take it', () => {
    const cluster = new WritingCluster();
    const leader = cluster.replica(cluster.leader);
    cluster.write(60, 5000);
    leader.freshSnapshot(leader.appliedIndex, () => {});
    cluster.passMs(2000);
    const before = leader.snapshots.stateBytes;
    for (let i = 60; i < 100; i++)
      leader.requests.submit(
        { op: 'PutKey', key: `key-${i}`, value: `${i}`.padEnd(5000), ifVersion: undefined },
        undefined,
        5000,
        () => {},
      );
    cluster.passMs(3000);

    for (let i = 0; i < 65; i++)
      leader.requests.submit({ op: 'DeleteKey', key: `key-${i}`, ifVersion: undefined }, undefined, 5000, () => {});
    cluster.passMs(4000);

    expect(leader.snapshots.stateBytes).to.be.below(before * 0.7);
  });

  it('so is one of a third of the bound of the log', () => {
    const cluster = new WritingCluster();
    const leader = cluster.replica(cluster.leader);
    cluster.write(1, snapshotBytes / 3);
    leader.freshSnapshot(leader.appliedIndex, () => {});
    cluster.passMs(2000);

    leader.requests.submit({ op: 'DeleteKey', key: 'key-0', ifVersion: undefined }, undefined, 5000, () => {});
    cluster.passMs(4000);

    expect(leader.snapshots.stateBytes).to.be.below(snapshotBytes / 10);
  });

  it('the log may grow as long as the state, also after a restart', () => {
    const cluster = new WritingCluster();
    const node = (cluster.leader + 1) % 3;
    cluster.write(600);
    cluster.replica(node).freshSnapshot(cluster.replica(node).appliedIndex, () => {});
    cluster.passMs(1000);
    cluster.world.machine(node).crash();
    cluster.world.machine(node).start();

    cluster.write(300);

    expect(cluster.replica(node).counters.snapshotsTaken).to.equal(0);
  });

  it('the leader keeps a log of up to four times its bound for a member that lacks much of it', () => {
    const cluster = new WritingCluster();
    const { leader, world } = cluster;
    const follower = (leader + 1) % 3;
    world.noteFault(Infinity);
    const deliver = withholdEntries(world.network, follower);

    for (let round = 0; round < 2; round++) cluster.write(200);
    expect(cluster.replica(leader).counters.snapshotsTaken).to.equal(0);
    deliver();
    cluster.passMs(3000);

    expect(cluster.replica(follower).appliedIndex).to.equal(cluster.replica(leader).appliedIndex);
    expect(cluster.replica(follower).counters.snapshotsInstalled).to.equal(0);
    expect(cluster.replica(leader).counters.snapshotsTaken).to.equal(1);

    withholdEntries(world.network, follower);
    for (let round = 0; round < 8; round++) cluster.write(200);
    expect(cluster.replica(leader).counters.snapshotsTaken).to.equal(2);
  });

  it('a node forgets what it has heard of agents that have left in the log that a snapshot replaces', () => {
    const cluster = new WritingCluster();
    const { leader, world } = cluster;
    const follower = (leader + 1) % 3;
    world.noteFault(Infinity);
    cluster.replica(leader).requests.submit(registration({ ttlMs: 300_000 }), undefined, 5000, () => {});
    cluster.passMs(1000);
    const agent = defined(cluster.replica(follower).state.registry.get(a1), 'the agent is registered');
    expect(cluster.replica(follower).liveness.sign(agent)).not.to.equal(undefined);
    const deliver = withholdEntries(world.network, follower);

    cluster.replica(leader).requests.submit({ op: 'DeregisterAgent', agent: a1 }, undefined, 5000, () => {});
    for (let round = 0; round < 8; round++) cluster.write(200, 100, 1000);
    deliver();
    cluster.passMs(3000);

    expect(cluster.replica(follower).counters.snapshotsInstalled).to.be.greaterThan(0);
    expect(cluster.replica(follower).liveness.sign(agent)).to.equal(undefined);
  });

  it('a log that is long because no majority commits it brings no snapshot after another', () => {
    const cluster = new WritingCluster();
    const { leader } = cluster;
    cluster.write(1, 100, 100);
    for (const other of [1, 2]) cluster.world.machine((leader + other) % 3).pause();

    cluster.write(1, 2 * snapshotBytes);

    expect(cluster.replica(leader).raft.status().lastIndex).to.be.greaterThan(cluster.replica(leader).appliedIndex);
    expect(cluster.replica(leader).counters.snapshotsTaken).to.be.at.most(1);
  });

  it('a log is long by its bytes or by its commands, and never longer than memory and a quick start allow', () => {
    const MB = 2 ** 20;
    const cases = [
      [{ bytes: 63 * MB, commands: 1 }, 0, false],
      [{ bytes: 64 * MB, commands: 1 }, 0, true],
      [{ bytes: 99 * MB, commands: 1 }, 400 * MB, false],
      [{ bytes: 100 * MB, commands: 1 }, 400 * MB, true],
      [{ bytes: 256 * MB, commands: 1 }, 1000 * MB, true],
      [{ bytes: MB, commands: 499_999 }, 100 * MB, false],
      [{ bytes: MB, commands: 500_000 }, 100 * MB, true],
      [{ bytes: MB, commands: 500_000 }, 1000 * MB, false],
    ] as const;

    expect(cases.map(([log, stateBytes]) => isLong(log, { snapshotBytes: 64 * MB, stateBytes }))).to.deep.equal(
      cases.map(([, , isDue]) => isDue),
    );
  });

  it('a follower that installs a large snapshot goes on answering its leader, and takes entries meanwhile', () => {
    const cluster = new WritingCluster();
    const { leader } = cluster;
    const follower = (leader + 1) % 3;
    cluster.world.machine(follower).crash();
    for (let round = 0; round < 6; round++) cluster.write(400);
    const { term } = cluster.replica(leader).raft;

    cluster.world.machine(follower).start();
    const installing = (): boolean => cluster.replica(follower).isInstalling;
    for (let i = 0; i < 10_000 && !installing(); i++) cluster.passMs(1);
    expect(installing()).to.equal(true);
    const before = cluster.replica(follower).raft.commitIndex;
    cluster
      .replica(leader)
      .requests.submit({ op: 'PutKey', key: 'meanwhile', value: '1', ifVersion: undefined }, undefined, 5000, () => {});
    for (let i = 0; i < 10_000 && installing() && cluster.replica(follower).raft.commitIndex === before; i++) cluster.passMs(1);

    expect(cluster.replica(follower).raft.commitIndex, 'committed while it installs').to.be.greaterThan(before);
    expect(installing()).to.equal(true);
    expect(cluster.replica(follower).state.keys.get('meanwhile')).to.equal(undefined);
    cluster.passMs(10_000);
    expect(cluster.replica(follower).counters.snapshotsInstalled).to.equal(1);
    expect(cluster.replica(follower).state.hash()).to.equal(cluster.replica(leader).state.hash());
    expect(cluster.replica(leader).raft.term).to.equal(term);
  });

  it('a request for a fresh snapshot gets one of that index or a later one', () => {
    const cluster = new WritingCluster();
    const { leader } = cluster;
    cluster.write(10);
    const { appliedIndex } = cluster.replica(leader);
    const given: (SnapshotMeta | undefined)[] = [];

    cluster.replica(leader).freshSnapshot(appliedIndex, (meta) => given.push(meta));
    cluster.replica(leader).freshSnapshot(appliedIndex, (meta) => given.push(meta));
    cluster.passMs(1000);
    cluster.replica(leader).freshSnapshot(appliedIndex, (meta) => given.push(meta));

    expect(given.map((meta) => meta?.index)).to.deep.equal([appliedIndex, appliedIndex, appliedIndex]);
    expect(cluster.replica(leader).counters.snapshotsTaken).to.equal(1);
  });

  it('a request for a fresh snapshot lets others read the newest one, for a minute at most', () => {
    const cluster = new WritingCluster();
    const replica = cluster.replica(cluster.leader);
    const given: (SnapshotMeta | undefined)[] = [];
    const ask = (): void => {
      cluster.write(10);
      replica.snapshots.readChunk(given.at(-1)?.index ?? 0, 0, () => {});
      replica.freshSnapshot(replica.appliedIndex, (meta) => given.push(meta));
    };
    const read = (seconds: number): void => {
      for (let i = 0; i < seconds * 10; i++) {
        replica.snapshots.readChunk(given.at(-1)?.index ?? 0, 0, () => {});
        cluster.passMs(100);
      }
    };
    ask();
    cluster.passMs(2000);

    ask();
    read(10);
    expect(given).to.have.length(1);
    cluster.passMs(2000);
    expect(given).to.have.length(2);

    ask();
    read(61);
    expect(given).to.have.length(3);
  });

  it('a node that stops ends all waits for a snapshot', () => {
    const cluster = new WritingCluster();
    const replica = cluster.replica(cluster.leader);
    const given: (SnapshotMeta | undefined)[] = [];

    replica.freshSnapshot(replica.appliedIndex + 100, (meta) => given.push(meta));
    replica.stop();

    expect(given).to.deep.equal([undefined]);
  });

  it('one that this version cannot read is refused in words that say what to do, and is not taken for damage', async () => {
    const cluster = new WritingCluster();
    const { configuration } = cluster.replica(0).raft;
    const meta = { index: 7, term: 1, configuration, chain: new Uint8Array(32) };
    const store = new MemoryStore(
      { ...emptyDisk, snapshot: { meta, chunks: [Uint8Array.of(1, 2, 3, 4, 5)] } },
      (job) => void setImmediate(job),
    );

    const error: unknown = await loadState(store, store.state, {}).catch((reason: unknown) => reason);

    expect(error).to.be.instanceOf(StorageError).and.include({ code: 'foreign' });
    expect(String(error)).to.include('snapshot at index 7').and.to.include('the version that wrote it');
  });
});
