import { expect } from 'chai';
import { defined } from '../../src/core/assert.ts';
import type { NodeId } from '../../src/core/ids.ts';
import type { RaftMessage } from '../../src/raft/messages.ts';
import { uncertainLoss, wholeNode } from '../../src/raft/rejoin-state.ts';
import { decodeRejoin, encodeRejoin } from '../../src/raft/rejoin.ts';
import { emptyDisk } from '../../src/storage/memory-store.ts';
import { drain, electionTicks, entry, makeRaft, n1, n2, n3, n4, n5, Network, ofType, requestVote } from '../support/raft/network.ts';
import { restart } from './restart.ts';

const three = [n1, n2, n3];
const nonce = 4711;
const product = { preVote: true, checkQuorum: true };

/** Power loss with loss of the disk: the node restarts and must rejoin. */
function loseDisk(network: Network, id: NodeId, options = {}, lost = nonce) {
  network.disks.set(id, { hardState: { ...emptyDisk.hardState, rejoining: lost }, entries: [] });
  return restart(network, id, options, true);
}

const lostDisk = (number: number) => ({ kind: 'lost-disk', nonce: number });

describe('raft: a member that lost its disk', () => {
  it('is named by an entry, whose data a dishonest leader may have cut off', () => {
    const data = encodeRejoin(n3, nonce);

    expect(decodeRejoin(data)).to.deep.equal({ node: n3, code: nonce });
    expect(decodeRejoin(data.subarray(0, 3))).to.deep.equal({ node: '', code: 0 });
  });

  it('gives neither vote nor pre-vote, and never campaigns', () => {
    const raft = makeRaft(n3, three, { hardState: { ...emptyDisk.hardState, rejoining: nonce } });

    for (const preVote of [true, false]) raft.step(n1, requestVote({ term: 5, preVote, lastLogIndex: 9, lastLogTerm: 4 }));
    raft.step(n1, { type: 'TimeoutNow', term: 5, leaderCommit: 0 });
    for (let i = 0; i < 4 * electionTicks; i++) raft.tick();
    const sent = drain(raft);

    expect(ofType(sent, 'RequestVoteResponse').map(({ voteGranted }) => voteGranted)).to.deep.equal([false, false]);
    expect(ofType(sent, 'RequestVote')).to.deep.equal([]);
    expect(raft.status()).to.deep.include({ role: 'follower', votedFor: undefined, rejoining: lostDisk(nonce) });
  });

  it('catches up, rejoins by an entry that the others commit, and votes again', () => {
    const network = new Network(three, product);
    const leader = network.elect(n1);
    for (let i = 0; i < 5; i++) leader.propose(new Uint8Array([i]));
    network.settle();
    const lost = loseDisk(network, n3, product);
    expect(lost.status().rejoining).to.deep.equal(lostDisk(nonce));

    network.tick(3);

    const rejoinedAt = network.applied.get(n3)?.find(({ kind }) => kind === 'rejoin')?.index ?? 0;
    expect(lost.status()).to.deep.include({ rejoining: wholeNode, rejoinedAt, commitIndex: leader.commitIndex });
    expect(network.disks.get(n3)?.hardState.rejoining).to.equal(0);
    network.isolate(n1);
    network.tick(4 * electionTicks);
    const won = [n2, n3].filter((id) => network.at(id).role === 'leader');
    expect(won).to.have.length(1);
  });

  it('stays without a vote through restarts until it has rejoined', () => {
    const network = new Network(three, product);
    network.elect(n1);
    network.isolate(n3);
    loseDisk(network, n3, product);

    const again = restart(network, n3, product);

    expect(again.status().rejoining).to.deep.equal(lostDisk(nonce));
  });

  it('is not made whole by an entry for an earlier loss or for another node', () => {
    const network = new Network([n1, n2, n3, n4, n5], product);
    network.elect(n1);
    loseDisk(network, n3, product);
    network.tick(3);
    loseDisk(network, n4, product);
    network.tick(3);
    const entries = defined(network.disks.get(n1), 'the leader has a disk').entries.slice();

    const again = makeRaft(n3, three, { hardState: { ...emptyDisk.hardState, rejoining: nonce + 1 } });
    const { index = 0, term = 0 } = entries.at(-1) ?? {};
    again.step(n1, { type: 'AppendEntries', term, prevLogIndex: 0, prevLogTerm: 0, leaderCommit: index, entries });
    drain(again);

    expect(entries.filter(({ kind }) => kind === 'rejoin')).to.have.length(2);
    expect(again.status()).to.deep.include({ commitIndex: index, rejoining: lostDisk(nonce + 1) });
  });

  it('counts for no commit, read or quorum: without a majority of whole voters nothing is committed', () => {
    const network = new Network(three, product);
    const leader = network.elect(n1);
    network.isolate(n2);
    const lost = loseDisk(network, n3, product);
    const committed = leader.commitIndex;

    leader.propose(new Uint8Array([1]));
    leader.readIndex(7);
    network.settle();
    network.tick(2);

    expect(leader.status().progress.get(n3)?.match, 'it takes the entries').to.be.greaterThan(committed);
    expect(leader.commitIndex).to.equal(committed);
    expect(lost.status().rejoining).to.deep.equal(lostDisk(nonce));
    expect(network.reads).to.deep.equal([]);
    network.tick(electionTicks - 2);
    expect(leader.role).to.equal('follower');
  });

  it('does not believe a heartbeat about entries that it held before', () => {
    const raft = makeRaft(n3, three, { hardState: { ...emptyDisk.hardState, rejoining: nonce } });
    raft.step(n1, { type: 'AppendEntries', term: 1, prevLogIndex: 0, prevLogTerm: 0, leaderCommit: 0, entries: [entry(1, 1)] });

    raft.step(n2, { type: 'Heartbeat', term: 2, leaderCommit: 1, context: 0 });

    expect(raft.commitIndex).to.equal(0);
  });

  it('is asked for at most once in an election timeout while the others do not answer', () => {
    const network = new Network(three);
    const leader = network.elect(n1);
    network.isolate(n2);
    loseDisk(network, n3);

    network.tick(electionTicks - 1);
    const asked = () => defined(network.disks.get(n1), 'the leader has a disk').entries.filter(({ kind }) => kind === 'rejoin').length;
    const first = asked();
    network.tick(electionTicks);

    expect([first, asked()]).to.deep.equal([1, 2]);
    expect(leader.transferLeadership(n3)).to.equal(false);
  });

  it("can't count as whole by a message from before the loss, nor as lost by one from before it was whole", () => {
    const network = new Network(three, product);
    const leader = network.elect(n1);
    network.isolate(n2);
    loseDisk(network, n3, product);
    leader.propose(new Uint8Array([1]));
    network.tick(1);
    const committed = leader.commitIndex;
    const said = (rejoining: number, index: number): RaftMessage => ({
      type: 'AppendEntriesResponse',
      term: leader.term,
      success: true,
      index,
      conflictIndex: 0,
      conflictTerm: 0,
      rejoining,
    });

    leader.step(n3, said(0, committed));
    network.settle();
    expect(leader.commitIndex).to.equal(committed);
    expect(leader.status().progress.get(n3)?.isRejoining).to.equal(true);

    network.heal();
    network.tick(3);
    expect(leader.status().progress.get(n3)).to.include({ isRejoining: false, match: leader.status().lastIndex });
    leader.step(n3, said(nonce, 1));
    expect(leader.status().progress.get(n3)).to.include({ isRejoining: false, match: leader.status().lastIndex });
  });

  it("corrects the leader's view of its log after an old acknowledgement", () => {
    const network = new Network(three, product);
    const leader = network.elect(n1);
    for (let i = 0; i < 5; i++) leader.propose(new Uint8Array([i]));
    network.settle();
    const { lastIndex: index, term } = leader.status();
    const lost = loseDisk(network, n3, product);
    leader.step(n3, { type: 'HeartbeatResponse', term, context: 0, rejoining: nonce, leaseMs: 0 });

    leader.step(n3, { type: 'AppendEntriesResponse', term, success: true, index, conflictIndex: 0, conflictTerm: 0, rejoining: 0 });
    network.tick(5);

    const rejoinedAt = network.applied.get(n3)?.find(({ kind }) => kind === 'rejoin')?.index ?? 0;
    expect(lost.status()).to.deep.include({ rejoining: wholeNode, rejoinedAt, commitIndex: leader.commitIndex });
  });
});

/** Damages entries of the node's log; its votes stay intact. */
function loseEntries(network: Network, id: NodeId, number: number) {
  const { hardState, entries } = defined(network.disks.get(id), 'the node has a disk');
  const { index, term } = defined(entries.at(-1), 'the log is not empty');
  const kept = { ...hardState, commitIndex: 0, rejoining: -number, held: { index, term } };
  network.disks.set(id, { hardState: kept, entries: [] });
}

describe('raft: a member that lost entries alone', () => {
  it('votes only for a log as new as its own was, and does not campaign', () => {
    const hardState = { currentTerm: 3, votedFor: undefined, commitIndex: 0, rejoining: -nonce, held: { index: 9, term: 3 } };
    const raft = makeRaft(n3, three, { hardState });

    for (let i = 0; i < 4 * electionTicks; i++) raft.tick();
    raft.step(n1, requestVote({ term: 4, lastLogIndex: 8, lastLogTerm: 3 }));
    raft.step(n2, requestVote({ term: 4, lastLogIndex: 9, lastLogTerm: 3 }));
    const sent = drain(raft);

    expect(ofType(sent, 'RequestVote')).to.deep.equal([]);
    expect(ofType(sent, 'RequestVoteResponse').map(({ voteGranted }) => voteGranted)).to.deep.equal([false, true]);
  });

  it('keeps its vote of before', () => {
    const hardState = { currentTerm: 3, votedFor: n1, commitIndex: 0, rejoining: -nonce, held: { index: 1, term: 1 } };
    const raft = makeRaft(n3, three, { hardState });

    raft.step(n2, requestVote({ term: 3, lastLogIndex: 9, lastLogTerm: 2 }));

    expect(ofType(drain(raft), 'RequestVoteResponse').map(({ voteGranted }) => voteGranted)).to.deep.equal([false]);
  });

  it('two of three go on with the third, which has the whole log, and are whole again', () => {
    const network = new Network(three, product);
    const leader = network.elect(n1);
    for (let i = 0; i < 5; i++) leader.propose(new Uint8Array([i]));
    network.settle();
    loseEntries(network, n1, nonce);
    loseEntries(network, n2, nonce + 1);
    for (const id of three) restart(network, id, product, true);

    network.tick(6 * electionTicks);
    const again = network.at(n3);
    again.propose(new Uint8Array([9]));
    network.settle();
    network.tick(2);

    expect(again.role).to.equal('leader');
    for (const id of three) {
      expect(network.at(id).status()).to.deep.include({ commitIndex: again.commitIndex, rejoining: wholeNode });
      expect(network.disks.get(id)?.hardState).to.not.have.property('held');
      expect(network.applied.get(id)?.map(({ data }) => data[0])).to.include.members([0, 1, 2, 3, 4, 9]);
    }
  });

  it('a leader forgets the progress of such a member, and reports about it from before', () => {
    const network = new Network(three, product);
    const leader = network.elect(n1);
    for (let i = 0; i < 5; i++) leader.propose(new Uint8Array([i]));
    network.settle();
    const { lastIndex } = leader.status();
    loseEntries(network, n3, nonce);
    const lost = restart(network, n3, product, true);
    network.tick(1);
    const late = { success: true, index: lastIndex, conflictIndex: 0, conflictTerm: 0, rejoining: 0 };
    leader.step(n3, { type: 'AppendEntriesResponse', term: leader.term, ...late });

    network.tick(3);

    expect(lost.status()).to.deep.include({ rejoining: wholeNode, lastIndex, commitIndex: leader.commitIndex });
  });
});

describe('raft: a member without a trace of an earlier disk', () => {
  const blank = (number: number) => ({ hardState: { ...emptyDisk.hardState, rejoining: uncertainLoss('maybe-new', number) }, entries: [] });

  it('founds the cluster with others like it', () => {
    const network = new Network(three, product);
    for (const [number, id] of three.entries()) {
      network.disks.set(id, blank(number + 1));
      restart(network, id, product, true);
    }

    network.tick(4 * electionTicks);
    const leader = defined(
      three.map((id) => network.at(id)).find(({ role }) => role === 'leader'),
      'a leader was elected',
    );
    leader.propose(new Uint8Array([1]));
    network.tick(electionTicks);

    expect(three.map((id) => network.at(id).status().rejoining)).to.deep.equal([wholeNode, wholeNode, wholeNode]);
    expect(new Set(three.map((id) => network.at(id).commitIndex))).to.deep.equal(new Set([leader.commitIndex]));
    expect(leader.commitIndex).to.be.greaterThan(1);
  });

  it('founds no second cluster with another one while a third still has the log', () => {
    const network = new Network(three, product);
    network.elect(n1).propose(new Uint8Array([1]));
    network.settle();
    network.isolate(n3);
    network.disks.set(n2, blank(1));
    restart(network, n2, product, true);
    network.tick(3 * electionTicks);
    network.heal();
    network.disks.set(n3, blank(2));
    restart(network, n3, product, true);
    network.tick(3 * electionTicks);

    expect(three.map((id) => network.at(id).role)).to.not.include('leader');
    expect([n2, n3].map((id) => network.at(id).status().rejoining)).to.deep.equal([lostDisk(1), lostDisk(2)]);
  });

  it('withdraws as a candidate when it learns that a third has the log', () => {
    const raft = makeRaft(n1, three, blank(1), product);
    raft.campaign();
    drain(raft);
    const answer = { type: 'RequestVoteResponse', term: 1, commitIndex: 0, commitTerm: 0 } as const;
    raft.step(n2, { ...answer, preVote: true, voteGranted: true });
    drain(raft);
    expect(raft.role).to.equal('candidate');

    raft.step(n3, { ...answer, preVote: true, voteGranted: false, commitIndex: 9, commitTerm: 1 });
    raft.step(n2, { ...answer, preVote: false, voteGranted: true });

    expect(raft.status()).to.deep.include({ role: 'follower', rejoining: lostDisk(1) });
  });

  it('elects nobody whose log may lack what it once acknowledged', () => {
    const network = new Network(three, product);
    const leader = network.elect(n1);
    network.isolate(n2);
    leader.propose(new Uint8Array([1]));
    network.settle();
    const acknowledged = leader.commitIndex;
    network.heal();
    network.isolate(n1);
    network.disks.set(n3, blank(1));
    const again = restart(network, n3, product, true);

    network.tick(6 * electionTicks);
    expect([again.role, network.at(n2).role], 'without n1, which has the write').to.not.include('leader');

    network.heal();
    network.tick(6 * electionTicks);
    expect(again.status().rejoining).to.deep.equal(wholeNode);
    expect(again.commitIndex).to.be.at.least(acknowledged);
  });
});

describe('raft: a founder with an empty volume', () => {
  function wipe(network: Network, ...ids: typeof three): void {
    for (const [i, id] of ids.entries()) {
      network.disks.set(id, { hardState: { ...emptyDisk.hardState, rejoining: uncertainLoss('empty-volume', i + 1) }, entries: [] });
      restart(network, id, product, true);
    }
  }

  it('is new once every other founder has said that it is empty too', () => {
    const network = new Network(three, product);
    wipe(network, ...three);
    network.isolate(n3);
    network.tick(4 * electionTicks);
    expect(three.map((id) => network.at(id).term)).to.deep.equal([0, 0, 0]);

    network.heal();
    network.tick(4 * electionTicks);

    expect(three.map((id) => network.at(id).role)).to.include('leader');
    expect(three.map((id) => network.at(id).status().rejoining)).to.deep.equal([wholeNode, wholeNode, wholeNode]);
  });

  for (const [spare, entries, leaders] of [
    ['has the log', [entry(1, 1)], 0],
    ['is empty too', [], 1],
  ] as const)
    it(`founds ${leaders} clusters with all voters like it, if a spare ${spare}`, () => {
      const network = new Network(three, product);
      const voters = [n1, n2];
      const learners = [n3];
      const hardState = { ...emptyDisk.hardState, rejoining: uncertainLoss('empty-volume', 1) };
      for (const id of voters) network.nodes.set(id, makeRaft(id, voters, { hardState, learners }, product));
      network.nodes.set(n3, makeRaft(n3, voters, { entries: [...entries], learners }, product));

      network.tick(8 * electionTicks);

      expect(voters.filter((id) => network.at(id).role === 'leader')).to.have.length(leaders);
    });

  it('keeps all founders from founding while it may not found, and founds with them once it may', () => {
    const network = new Network(three, product);
    let mayFound = false;
    const hardState = { ...emptyDisk.hardState, rejoining: uncertainLoss('empty-volume', 9) };
    wipe(network, n2, n3);
    network.nodes.set(n1, makeRaft(n1, three, { hardState }, { ...product, mayFound: () => mayFound }));

    network.tick(8 * electionTicks);
    const terms = three.map((id) => network.at(id).term);
    mayFound = true;
    network.tick(8 * electionTicks);

    expect(terms).to.deep.equal([0, 0, 0]);
    expect(three.map((id) => network.at(id).role)).to.include('leader');
  });

  it('founds no second cluster with a majority like it, while the node with the log is away', () => {
    const network = new Network(three, product);
    network.elect(n1).propose(new Uint8Array([1]));
    network.settle();
    network.isolate(n1);

    wipe(network, n2, n3);
    network.tick(6 * electionTicks);

    expect([n2, n3].map((id) => network.at(id).term)).to.deep.equal([0, 0]);
  });
});
