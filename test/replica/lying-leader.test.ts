import { expect } from 'chai';
import type { Entry, RaftMessage } from '../../src/raft/messages.ts';
import { decodeFrame, encodeFrame } from '../../src/wire/frames.ts';
import { SimCluster } from '../support/sim-cluster.ts';

const clusterTag = 7;
const told = new TextEncoder().encode('all of it');
const lie = new TextEncoder().encode('nothing..');

/** Four nodes without clients. The leader sends one follower another value than the rest. */
class DeceivedCluster extends SimCluster {
  readonly deceived: number;

  constructor() {
    super(5, { nodes: 4, founders: 4, clients: { writers: 0, readers: 0, agents: 0, deciders: 0, people: 0 } });
    const { world, leader } = this;
    this.deceived = (leader + 1) % 4;
    world.observer.rewritten(world.machine(this.deceived).id);
    world.noteFault(Infinity);
    const { network } = world;
    const send = network.send.bind(network);
    network.send = (from, to, frame) => send(from, to, from === leader && to === this.deceived ? falsified(frame) : frame);
  }
}

function falsified(bytes: Uint8Array): Uint8Array {
  const frame = decodeFrame(clusterTag, bytes);
  if (typeof frame === 'string' || frame.kind !== 'raft') return bytes;
  return encodeFrame(clusterTag, { ...frame, messages: frame.messages.map(falsifiedMessage) });
}

const falsifiedMessage = (message: RaftMessage): RaftMessage =>
  message.type === 'AppendEntries' ? { ...message, entries: message.entries.map(falsifiedEntry) } : message;

function falsifiedEntry(entry: Entry): Entry {
  const at = Buffer.from(entry.data).indexOf(told);
  if (at < 0) return entry;
  const data = entry.data.slice();
  data.set(lie, at);
  return { ...entry, data };
}

describe('node: a leader that tells one follower another entry @slow', () => {
  it('is found out: the follower sees that it stands alone, also after a restart, and the others that it does', () => {
    const cluster = new DeceivedCluster();
    const { world, leader, deceived } = cluster;

    cluster
      .replica(leader)
      .requests.submit({ op: 'PutKey', key: 'mine', value: 'all of it', ifVersion: undefined }, undefined, 5000, () => {});
    cluster.passMs(3000);

    expect(cluster.replica(deceived).state.keys.get('mine')?.value, 'the lie was believed').to.equal('nothing..');
    for (const isRestarted of [false, true]) {
      if (isRestarted) {
        world.machine(deceived).crash();
        world.machine(deceived).start();
        cluster.passMs(3000);
      }
      expect(cluster.replica(deceived).divergence.isDiverged).to.equal(true);
      expect(cluster.replica(deceived).divergence.detail).to.contain('a majority disagrees with this node');
      for (const node of world.indices.filter((each) => each !== deceived)) {
        const { differing, isDiverged } = cluster.replica(node).divergence;
        expect(differing).to.deep.equal([world.machine(deceived).id]);
        expect(isDiverged).to.equal(false);
      }
    }
  });
});
