import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { agentId, taskId } from '../../../src/core/ids.ts';
import { silentLogger } from '../../../src/core/logger.ts';
import { permitKey } from '../../../src/core/permit.ts';
import { DiskSpace, heapWatch } from '../../../src/node/disk/disk-space.ts';
import type { Command } from '../../../src/state/commands.ts';
import { ClusterState } from '../../../src/state/state.ts';
import { settings } from '../../support/state/work-log.ts';

const task = taskId('t');
const commands: readonly Command[] = [
  { op: 'PutKey', key: 'k', value: 'v', ifVersion: undefined },
  { op: 'PutKey', key: permitKey, value: '{}', ifVersion: undefined },
  { op: 'CompleteTask', task, fence: 1, result: '1' },
  { op: 'PutSchedule', name: 's', cron: '@daily', tz: 'UTC', overlap: 'skip', missed: 'last', tasks: [], nextTs: undefined },
  { op: 'RetryTask', task },
  { op: 'FailTask', task, fence: 1, error: 'e'.repeat(4096), retryable: true },
  settings('q', { requires: Array.from({ length: 64 }, (_, k) => `need-${k}`) }),
  settings('q', {}, true),
  { op: 'OpenGate', task, gate: 'approval', open: false, who: undefined, reason: undefined },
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
    let damage: string | undefined;
    const disk = new DiskSpace({
      dataDir,
      name: 'n1',
      snapshotBytes: () => snapshotBytes,
      heap: () => ({ freeBytes: heapBytes, neededBytes: 100 }),
      clusterShortage: () => others,
      damage: () => damage,
      logger: silentLogger,
    });
    await disk.start();
    disk.stop();
    const { freeBytes } = disk.status;
    const refused = (code: string): readonly string[] => commands.filter((each) => disk.refusalOf(each)?.code === code).map(({ op }) => op);
    const wanted = [[], ['PutKey', 'PutSchedule', 'PutQueue'], ['PutKey', 'CompleteTask', 'PutSchedule', 'RetryTask', 'PutQueue']];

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
    others = 0;
    damage = 'a table is damaged';
    expect(refused('unavailable'), 'a damaged store, which must not restart').to.deep.equal(['PutKey', ...(wanted[1] ?? [])]);
  });

  /** A heap of 1000 MB. The returned function sets the megabytes of keys and of all that is used, and looks for room. */
  function heapWithKeys(): (keys: number, used: number) => boolean {
    const megabyte = 2 ** 20;
    const state = new ClusterState();
    const value = 'v'.repeat(megabyte);
    const measured = { usedBytes: 0, limitBytes: 1000 * megabyte };
    let nowMs = 0;
    const heap = heapWatch(
      () => state,
      () => measured,
      { monotonicMs: () => (nowMs += 1000) },
    );
    return (keys, used) => {
      while (state.keys.size < keys) state.keys.put(`k${state.keys.size}`, value, 1);
      for (const entry of [...state.keys].slice(keys)) state.keys.delete(entry);
      measured.usedBytes = used * megabyte;
      const { freeBytes, neededBytes } = heap();
      return freeBytes >= neededBytes;
    };
  }

  it("keeps memory free for a leader's snapshot beside the state", () => {
    const hasRoom = heapWithKeys();

    expect([hasRoom(420, 450), hasRoom(430, 460)]).to.deep.equal([true, false]);
  });

  it('counts deleted data as free before the garbage is collected, and not twice', () => {
    const hasRoom = heapWithKeys();

    expect([hasRoom(400, 900), hasRoom(200, 900), hasRoom(200, 700), hasRoom(200, 900)]).to.deep.equal([false, true, true, false]);
  });
});
