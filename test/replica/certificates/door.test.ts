import { expect } from 'chai';
import { openGuard } from '../../../sim/world/open-guard.ts';
import { simulatedKeys } from '../../../sim/world/simulated-keys.ts';
import { type NodeId, nodeId, type Term } from '../../../src/core/ids.ts';
import { configurationOf } from '../../../src/raft/configuration.ts';
import type { InstallSnapshot } from '../../../src/raft/messages.ts';
import { Door } from '../../../src/replica/certificates/door.ts';
import { Elections } from '../../../src/replica/certificates/elections.ts';
import type { SnapshotRecord } from '../../../src/state/snapshot/snapshot-fields.ts';
import { newestVersion } from '../../../src/state/versions.ts';
import { encodeSnapshot } from '../../../src/wire/snapshot.ts';
import { contextOf } from '../support.ts';

const [self, leader, third, learner] = ['n1', 'n2', 'n3', 'n4'].map(nodeId) as [NodeId, NodeId, NodeId, NodeId];
const configuration = configurationOf([self, leader, third]);

/** A follower in term 2, to which the leader has proved its election. */
function follower() {
  const guard = openGuard(configuration.voters);
  const context = contextOf({ id: self, founding: configuration, guard, keys: simulatedKeys(self) });
  guard.restore([], configuration);
  context.raft.step(leader, { type: 'Heartbeat', term: 2, leaderCommit: 0, context: 0 });
  const elections = new Elections({ ...context, ask: () => {} });
  const mayPass = elections.mayPass.bind(elections);
  elections.mayPass = (from, message) => from === leader || mayPass(from, message);
  return { door: new Door({ ...context, elections }), raft: context.raft };
}

/** One of the two chunks of a snapshot up to index 1000. */
function chunkOf(term: Term, chunk: number, record: SnapshotRecord): InstallSnapshot {
  const [data = new Uint8Array()] = encodeSnapshot([record], Infinity);
  const snapshot = { index: 1000, term: 1, configuration, chain: new Uint8Array(32) };
  return { type: 'InstallSnapshot', term, snapshot, chunk, chunks: 2, data };
}

const stateAt = (index: number, version = newestVersion): SnapshotRecord => ['state', 2, index, 1, version];

describe("replica: snapshots at Raft's door", () => {
  it('one of an earlier term, which anyone may send, ends no node by its state version', () => {
    const { door } = follower();

    expect(() => door.step(learner, chunkOf(1, 0, stateAt(1, 99)))).not.to.throw();
  });

  it("one of an earlier term doesn't spoil that of the leader", () => {
    const { door, raft } = follower();

    door.step(leader, chunkOf(2, 0, stateAt(1000)));
    raft.takeReady();
    door.step(learner, chunkOf(1, 0, ['end', 0]));
    door.step(leader, chunkOf(2, 1, ['end', 1]));

    expect([door.badGuards, raft.commitIndex]).to.deep.equal([[], 1000]);
  });

  it('one whose state is ahead of its log is refused: no node could apply the next entry', () => {
    const { door, raft } = follower();

    door.step(leader, chunkOf(2, 0, stateAt(1001)));

    expect(door.badGuards[0]?.detail).to.contain('its state is at index 1001');
    expect(raft.takeReady()?.snapshotChunk).to.equal(undefined);
  });
});
