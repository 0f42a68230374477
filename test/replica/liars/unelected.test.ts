import { expect } from 'chai';
import type { RequestVote } from '../../../src/raft/messages.ts';
import { decodeFrame, encodeFrame } from '../../../src/wire/frames.ts';
import { requestVote } from '../../support/raft/network.ts';
import { Cluster } from '../guarded/guarded-cluster.ts';

const voters = [0, 1, 2, 3];

function askForVote(cluster: Cluster, from: number, to: number, fields: Partial<RequestVote>): void {
  cluster.world.replica(to)?.onFrame(cluster.id(from), encodeFrame(7, { kind: 'raft', unixMs: 0, messages: [requestVote(fields)] }));
}

function hasChange(bytes: Uint8Array): boolean {
  const frame = decodeFrame(7, bytes);
  if (typeof frame === 'string' || frame.kind !== 'raft') return false;
  return frame.messages.some((message) => 'entries' in message && message.entries.some(({ kind }) => kind === 'configuration'));
}

describe('replica: a lying voter that nobody elected @slow', () => {
  it('keeps no voter from standing by asking for its vote again and again', () => {
    const cluster = new Cluster(4, 4);
    const { leader, world } = cluster;
    const { term } = cluster.replica(leader).raft;
    const liar = (leader + 1) % 4;
    const honest = voters.filter((node) => node !== liar);
    for (const node of [liar, leader]) world.machine(node).crash();
    world.machine(leader).start();

    for (let round = 0; round < 2000; round++) {
      cluster.passMs(5);
      for (const [at, node] of honest.entries())
        askForVote(cluster, liar, node, { term: term + 1 + at, lastLogIndex: 1e6, lastLogTerm: term });
    }

    expect(world.leader).to.be.oneOf(honest);
  });

  it('keeps no leader from standing again for a voter in a later term, if it acknowledges nothing', () => {
    const cluster = new Cluster(4, 4);
    const { leader, world } = cluster;
    const liar = (leader + 1) % 4;
    const astray = (leader + 2) % 4;
    const { raft } = cluster.replica(leader);
    const send = world.network.send.bind(world.network);
    let isAcknowledging = true;
    // The voter is led astray in each election, so its pauses grow.
    world.network.send = (from, to, bytes) => {
      const frame = decodeFrame(7, bytes);
      if (typeof frame === 'string' || frame.kind !== 'raft') return send(from, to, bytes);
      const messages = frame.messages.filter(({ type }) => from !== liar || isAcknowledging || type !== 'AppendEntriesResponse');
      if (from !== astray && to !== astray) return send(from, to, encodeFrame(7, { ...frame, messages }));
      return from === leader ? askForVote(cluster, astray, leader, { term: raft.term + 1 }) : undefined;
    };
    cluster.passMs(17000);
    const { term } = raft;

    isAcknowledging = false;
    cluster.put('key');

    expect(raft.term).to.be.above(term);
  });

  it('makes no former leader commit a change of the learners that no other node has', () => {
    const cluster = new Cluster(5, 4);
    const { leader, world } = cluster;
    const { raft, requests } = cluster.replica(leader);
    const send = world.network.send.bind(world.network);
    world.network.send = (from, to, bytes) => {
      if (from !== leader || !hasChange(bytes)) send(from, to, bytes);
      else for (const node of voters) world.network.cut(node, leader);
    };
    const change = { transition: 'auto', changes: [{ type: 'add-learner', node: cluster.id(4) }], context: '' } as const;
    requests.ask({ kind: 'members', change }, 5000, () => {});
    cluster.passUntil(() => raft.role !== 'leader');
    const { term, lastIndex, commitIndex } = raft.status();

    askForVote(cluster, (leader + 1) % 4, leader, { term, commitIndex: lastIndex, commitTerm: term });
    cluster.passMs(1000);

    expect(raft.commitIndex).to.equal(commitIndex).and.be.below(lastIndex);
  });
});
