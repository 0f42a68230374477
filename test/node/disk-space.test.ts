import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { agentId, taskId } from '../../src/core/ids.ts';
import { silentLogger } from '../../src/core/logger.ts';
import { DiskSpace, heapWatch } from '../../src/node/disk-space.ts';
import type { Command } from '../../src/state/commands.ts';
import { ClusterState } from '../../src/state/state.ts';

const task = taskId('t');
const commands: readonly Command[] = [
  { op: 'PutKey', key: 'k', value: 'v', ifVersion: undefined },
  { op: 'CompleteTask', task, fence: 1, result: '1' },
  { op: 'ReleaseTask', task, fence: 1 },
  { op: 'DeleteKey', key: 'k', ifVersion: undefined },
  { op: 'DeregisterAgent', agent: agentId('a'), generation: undefined },
];

describe('node: a disk or a heap that fills up', () => {
  let dataDir: string;
  beforeEach(async () => {
    dataDir = await mkdtemp(join(tmpdir(), 'quorate-'));
  });
  afterEach(() => rm(dataDir, { recursive: true }));

  it('takes no new data, then no results either, and always what frees space', async () => {
    let snapshotBytes = 0;
    let others = 0;
    let heapBytes = 100;
    const disk = new DiskSpace({
      dataDir,
      name: 'n1',
      snapshotBytes: () => snapshotBytes,
      heap: () => ({ freeBytes: heapBytes, neededBytes: 100 }),
      clusterShortage: () => others,
      damage: () => undefined,
      logger: silentLogger,
    });
    await disk.start();
    disk.stop();
    const { freeBytes } = disk.status;
    const refused = (code: string): readonly string[] => commands.filter((each) => disk.refusalOf(each)?.code === code).map(({ op }) => op);
    const wanted = [[], ['PutKey'], ['PutKey', 'CompleteTask']];

    for (const [shortage, share] of [0.4, 0.6, 1.1].entries()) {
      snapshotBytes = share * freeBytes;
      others = 0;
      expect(refused('unavailable'), `only its own disk: ${shortage}`).to.deep.equal(wanted[shortage]);
      others = shortage;
      expect(refused('overloaded'), `all disks: ${shortage}`).to.deep.equal(wanted[shortage]);
    }
    snapshotBytes = 0;
    others = 0;
    for (const [shortage, free] of [100, 99, 49].entries()) {
      heapBytes = free;
      expect(refused('unavailable'), `its heap: ${shortage}`).to.deep.equal(wanted[shortage]);
    }
    heapBytes = 100;
    for (others = 0; others <= 2; others++) expect(refused('overloaded'), `those of others: ${others}`).to.deep.equal(wanted[others]);
  });

  it("keeps memory free for a leader's snapshot beside the state", () => {
    const megabyte = 2 ** 20;
    const state = new ClusterState();
    const value = 'v'.repeat(megabyte);
    const hasRoomWith = (megabytes: number): boolean => {
      while (state.keys.size < megabytes) state.keys.put(`k${state.keys.size}`, value, 1);
      const measured = { used_heap_size: (megabytes + 30) * megabyte, heap_size_limit: 1000 * megabyte };
      const { freeBytes, neededBytes } = heapWatch(
        () => state,
        () => measured,
      )();
      return freeBytes >= neededBytes;
    };

    expect([390, 410].map(hasRoomWith)).to.deep.equal([true, false]);
  });
});
