import { expect } from 'chai';
import { agentId, nodeId, taskId } from '../../src/core/ids.ts';
import { Replica } from '../../src/replica/replica.ts';
import { ClusterState } from '../../src/state/state.ts';
import { emptyDisk, MemoryStore } from '../../src/storage/memory-store.ts';
import { encodeFrame, type Frame } from '../../src/wire/frames.ts';
import { surroundingsOf } from './support.ts';

const self = nodeId('n1');
const liar = nodeId('n2');
const honest = nodeId('n3');
const times = <T>(count: number, make: (i: number) => T): T[] => Array.from({ length: count }, (_, i) => make(i));
const vote = { type: 'RequestVoteResponse', term: 1, preVote: false, voteGranted: true, commitIndex: 0, commitTerm: 0 } as const;
const beat = { kind: 'taskBeat', task: taskId('none'), fence: 1, progress: undefined } as const;

const floods: Readonly<Record<string, Frame>> = {
  'answers of elections': { kind: 'raft', unixMs: 0, messages: times(2000, () => vote) },
  'certificates of epochs': {
    kind: 'raft',
    unixMs: 0,
    messages: [],
    election: { term: 9, leader: liar, votes: [], epochs: [{ configuration: '', certificate: 'x'.repeat(20_000) }] },
  },
  'members of epochs': {
    kind: 'raft',
    unixMs: 0,
    messages: [],
    election: { term: 9, leader: liar, votes: [], epochs: [{ configuration: 'x'.repeat(15_000), certificate: undefined }] },
  },
  questions: { kind: 'ask', questions: times(2000, (id) => ({ id, question: beat })) },
  'unknown agents': { kind: 'alive', node: liar, agents: times(2000, (i) => ({ agent: agentId(`none-${i}`), generation: 1 })) },
};

/** Number of frames that a replica drops of this many copies a round by one node, and of as many pings by another. */
function droppedOf(frame: Frame, copies: number, rounds = 1): number {
  const jobs: (() => void)[] = [];
  const disk = new MemoryStore(emptyDisk, (job) => job());
  const { options, ports } = surroundingsOf({ id: self, store: disk, defer: (job) => jobs.push(job) });
  const replica = new Replica(options, ports, disk.state, new ClusterState());
  const bytes = encodeFrame(options.clusterTag, frame);
  for (let round = 0; round < rounds; round++) {
    for (let i = 0; i < copies; i++) replica.onFrame(liar, bytes);
    for (let i = 0; i < copies; i++) replica.onFrame(honest, encodeFrame(options.clusterTag, { kind: 'ping' }));
    for (let job = jobs.shift(); job !== undefined; job = jobs.shift()) job();
  }
  return replica.counters.framesDropped;
}

describe('replica: frames that are cheap to send and expensive to read', () => {
  for (const [name, frame] of Object.entries(floods))
    it(`${name}: reads few of them, and all frames of others`, () => {
      expect(droppedOf(frame, 100)).to.be.within(90, 95);
    });

  it('reads all answers of a follower to the heartbeats of 8,000 turns, each of which confirms reads', () => {
    const answer = { type: 'HeartbeatResponse', term: 1, context: 1, rejoining: 0, leaseMs: 0 } as const;

    expect(droppedOf({ kind: 'raft', unixMs: 0, messages: [answer] }, 4000, 2)).to.equal(0);
  });

  it('frames with a value in each byte: reads one of them', () => {
    const tasks = times(16_384, () => ({ task: taskId('x'), fence: 1, progress: 1 }));

    expect(droppedOf({ kind: 'progress', tasks }, 100)).to.be.within(80, 95);
  });

  it('heads of its own log, which it needs not check: reads some hundred a second', () => {
    const head = { node: self, index: 1, chain: new Uint8Array(32), signature: new Uint8Array(64) };

    expect(droppedOf({ kind: 'heads', heads: times(10, () => head) }, 1000)).to.be.within(810, 830);
  });
});
