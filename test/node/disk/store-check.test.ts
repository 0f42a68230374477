import { expect } from 'chai';
import { calmPlan } from '../../../sim/plan/plan.ts';
import { World } from '../../../sim/world/world.ts';
import { silentLogger } from '../../../src/core/logger.ts';
import { nodeId } from '../../../src/core/ids.ts';
import { StoreCheck } from '../../../src/node/disk/store-check.ts';
import { configurationOf } from '../../../src/raft/configuration.ts';
import { damaged } from '../../../src/storage/storage-error.ts';

const ids = ['n1', 'n2', 'n3'].map(nodeId);

interface Faults {
  readonly away?: string;
  readonly empty?: string;
  readonly snapshot?: number;
  readonly unwritten?: Error;
}

/** How often n1 asked for a new start, after its store was found damaged and it looked around ten times. */
function startsWith(voters: number, { away, empty, snapshot, unwritten }: Faults = {}): number {
  const jobs: (() => void)[] = [];
  let starts = 0;
  new StoreCheck({
    store: { touch: (done) => done(unwritten), check: (_pace, done) => done(damaged('here', 'something is changed'), snapshot) },
    replica: {
      // The state of index 7 is in memory.
      snapshots: { replaceDamaged: (index) => index === 7 },
      id: nodeId('n1'),
      raft: { configuration: configurationOf(ids.slice(0, voters), ids.slice(voters)), commitIndex: 8 },
      divergence: { hasTold: (node, index) => node !== 'n1' && index <= (node === empty ? 7 : 8) },
      heardPeers: { isReachable: (node) => node !== away },
    },
    everyMs: 1000,
    clock: { monotonicMs: () => 0, unixMs: () => 0 },
    timers: { after: (_ms, job) => (jobs.push(job), () => {}), defer: (job) => job() },
    random: { below: () => 0 },
    logger: silentLogger,
    onFatal: () => void starts++,
  }).start();
  for (let look = 0; look < 10; look++) jobs.shift()?.();
  return starts;
}

describe('node: a damaged store', () => {
  it('stops at once if the write before a check fails, like after any other', () => {
    expect(startsWith(1, { unwritten: new Error('the disk failed') })).to.equal(1);
  });

  it('brings a new start only if the others are a majority, which can elect a leader and repair the node', () => {
    expect([1, 2, 3].map((voters) => startsWith(voters))).to.deep.equal([0, 0, 1]);
  });

  it('brings no new start while a voter is away', () => {
    expect(startsWith(3, { away: 'n3' })).to.equal(0);
  });

  it('brings no new start while a voter lacks a part of the log, for example on a new disk', () => {
    expect(startsWith(3, { empty: 'n3' })).to.equal(0);
  });

  it('of two nodes brings no new start of both at once, when the third is back that both waited for @slow', () => {
    const cluster = new World({ seed: 3, plan: { ...calmPlan, nodes: 3, founders: 3, storage: 'level' } });
    const pass = (seconds: number): void => cluster.runUntil(cluster.queue.nowUs + seconds * 1_000_000);
    cluster.noteFault(Infinity);
    cluster.start();
    pass(3);
    const [away, ...others] = cluster.machines;
    away?.crash();
    pass(3);
    const leader = cluster.replica(cluster.leader ?? 0);
    for (const key of ['a', 'b', 'c'])
      leader?.requests.submit({ op: 'PutKey', key, value: key, ifVersion: undefined }, undefined, undefined, () => {});
    pass(1);
    for (const machine of others) machine.damage('rot');
    pass(3);

    away?.start();
    pass(60);

    for (const machine of others) machine.checkDisk();
    expect(cluster.machines.map(({ isWhole, replica }) => [isWhole, replica?.state.keys.get('c')?.value])).to.deep.equal([
      [true, 'c'],
      [true, 'c'],
      [true, 'c'],
    ]);
  });

  it('brings none if only the snapshot is damaged, which is replaced from memory', () => {
    expect([7, 9].map((snapshot) => startsWith(3, { snapshot }))).to.deep.equal([0, 1]);
  });
});
