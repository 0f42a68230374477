import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { defined } from '../../../src/core/assert.ts';
import { agentId } from '../../../src/core/ids.ts';
import { foundStore, readStoredLog } from '../../../src/node/disk/new-cluster.ts';
import { ClusterState } from '../../../src/state/state.ts';
import { fenceOf } from '../../../src/tasks/task.ts';
import { WorkLog } from '../../support/state/work-log.ts';
import { soleNode } from '../../support/api/sole-node.ts';

describe('node: a new cluster from a saved state', () => {
  it('gives a seat a fence above those that the old cluster went on to give', async () => {
    const log = new WorkLog();
    for (const id of ['a', 'b']) log.join(id, { group: 'g' });
    const saved = { state: ClusterState.restore(log.state.snapshot()), index: log.state.index };
    log.must({ op: 'MoveSeat', group: 'g', to: agentId('b'), fence: undefined });
    const { dataDir, genesis } = await soleNode(1, () => {});
    const place = { dataDir, genesis, nodeId: defined(genesis.members[0], 'it has a member').nodeId };

    await foundStore(place, saved);
    const { state, index } = await readStoredLog(place).finally(() => rmSync(dataDir, { recursive: true }));

    expect(state.seats.get('g')?.holder).to.equal('a');
    expect(state.seats.get('g')?.fence)
      .to.be.above(log.state.seats.get('g')?.fence ?? Infinity)
      .and.below(fenceOf(index + 1, 0));
  });

  it('begins above a cluster that an earlier recovery made of a later state', async () => {
    const log = new WorkLog();
    const firstIndex = async (earlierRecoveries: number): Promise<number> => {
      const { dataDir, genesis } = await soleNode(1, () => {});
      const place = { dataDir, genesis, nodeId: defined(genesis.members[0], 'it has a member').nodeId };
      await foundStore(place, { state: ClusterState.restore(log.state.snapshot()), index: log.state.index }, earlierRecoveries);
      return (await readStoredLog(place).finally(() => rmSync(dataDir, { recursive: true }))).index;
    };

    const plain = await firstIndex(0);

    expect((await firstIndex(1)) - plain).to.be.within(1e12, 1.1e12);
  });

  it("keeps its index if only the file of its first snapshot is left, so that the next recovery doesn't repeat versions", async () => {
    const log = new WorkLog();
    log.join('a');
    const { dataDir, genesis } = await soleNode(1, () => {});
    const place = { dataDir, genesis, nodeId: defined(genesis.members[0], 'it has a member').nodeId };
    await foundStore(place, { state: ClusterState.restore(log.state.snapshot()), index: log.state.index });
    const { index } = await readStoredLog(place);
    rmSync(join(dataDir, 'store', 'db'), { recursive: true });

    const left = await readStoredLog(place).finally(() => rmSync(dataDir, { recursive: true }));

    expect(left).to.include({ isSnapshotOnly: true, index });
  });
});
