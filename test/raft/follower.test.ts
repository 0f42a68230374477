import { expect } from 'chai';
import type { RaftOptions } from '../../src/raft/config.ts';
import type { Entry, InstallSnapshot, RaftMessage } from '../../src/raft/messages.ts';
import type { Raft } from '../../src/raft/raft.ts';
import { isLastChunk } from '../../src/raft/ready.ts';
import { Snapshots } from '../../src/raft/snapshots.ts';
import { drain, electionTicks, entry, logOf, makeRaft, n1, n2, n3, n4, n5, ofType, requestVote } from '../support/raft/network.ts';
import { ack, append, changeEntry, elected, hardState, heartbeat, settled, snapshotAt, three, vote } from './script.ts';

/** With this source, each timeout is the shortest possible. */
const random = { below: () => 0 };

/** n1, which follows n2 in term 1 and has these entries, none of them committed. */
function follower(options: Partial<RaftOptions> = {}, entries: Entry[] = []): Raft {
  const raft = makeRaft(n1, three, { entries }, { random, ...options });
  raft.step(n2, heartbeat());
  drain(raft);
  return raft;
}

const answersTo = (raft: Raft, message: RaftMessage, from = n2): RaftMessage[] => {
  raft.step(from, message);
  return drain(raft).map((outgoing) => outgoing.message);
};

function wait(raft: Raft, ticks: number): void {
  for (let i = 0; i < ticks; i++) raft.tick();
}

function ticksToCampaign(raft: Raft): number {
  drain(raft);
  for (let ticks = 1; ticks < 100; ticks++) {
    raft.tick();
    if (ofType(drain(raft), 'RequestVote').length > 0) return ticks;
  }
  return Infinity;
}

describe('raft: being led', () => {
  it('is true of a leader, and of a follower for the shortest timeout after a message', () => {
    const raft = follower({ random: { below: () => 5 } });
    wait(raft, electionTicks - 1);
    expect([elected().isLed, makeRaft(n1, three).isLed, raft.isLed]).to.deep.equal([true, false, true]);

    raft.tick();

    expect([raft.isLed, raft.leader]).to.deep.equal([false, n2]);
  });

  it('lasts for a voter that has to apply a change before it campaigns', () => {
    const raft = follower({}, [changeEntry(1, { type: 'add-learner', node: n4 })]);
    raft.step(n2, heartbeat({ leaderCommit: 1 }));

    wait(raft, electionTicks);

    expect([raft.role, raft.leader]).to.deep.equal(['follower', n2]);
  });
});

describe('raft: when a node campaigns', () => {
  const afterFour: [string, (raft: Raft) => unknown, number][] = [
    ['a whole frame of its leader', (raft) => raft.heard(n2, false), 6],
    ['a part of a frame of its leader', (raft) => raft.heard(n2, true), 10],
    ["a part of another node's frame", (raft) => raft.heard(n3, true), 6],
    ['a chunk of a snapshot', (raft) => raft.step(n2, chunkOf(0)), 10],
    ['a later term', (raft) => raft.step(n3, ack(0, { term: 2 })), 10],
    ['the loss of the connection to its leader', (raft) => raft.reportUnreachable(n2), 1],
    ['the loss of another connection', (raft) => raft.reportUnreachable(n3), 6],
    ['the return of a majority', (raft) => raft.campaignSoon(), 6],
    ['a request to resign', (raft) => raft.resign(), 6],
    ["its leader's request, if the election fails", (raft) => raft.step(n2, { type: 'TimeoutNow', term: 1, leaderCommit: 0 }), 10],
  ];
  for (const [what, event, ticks] of afterFour)
    it(`is ${ticks} ticks after ${what}, if 4 of 10 had passed`, () => {
      const raft = follower({ preVote: true });
      wait(raft, 4);

      event(raft);

      expect(ticksToCampaign(raft)).to.equal(ticks);
    });

  for (const [what, options, ticks] of [
    ['with pre-votes', { preVote: true }, 1],
    ['without pre-votes', {}, 10],
    ['with leases', { preVote: true, checkQuorum: true, leaseMs: 1 }, 10],
  ] as const)
    it(`is ${ticks} ticks after a lost leader or a returned majority, ${what}`, () => {
      const led = follower(options);
      const alone = makeRaft(n1, three, {}, { random, ...options });

      led.reportUnreachable(n2);
      alone.campaignSoon();

      expect([led, alone].map(ticksToCampaign)).to.deep.equal([ticks, ticks]);
    });

  it('is a full timeout after its first vote of a term, however often the candidate asks', () => {
    const raft = makeRaft(n1, three, { hardState: hardState({ currentTerm: 1 }) }, { random });

    for (let i = 0; i < 2; i++) {
      wait(raft, 4);
      raft.step(n2, requestVote());
    }

    expect(ticksToCampaign(raft)).to.equal(6);
  });

  it('stays early through a term without a leader', () => {
    const raft = follower({ preVote: true });
    raft.reportUnreachable(n2);

    raft.step(n3, ack(0, { term: 2 }));

    expect(ticksToCampaign(raft)).to.equal(1);
  });

  it('is not early any more once it has led', () => {
    const raft = follower({ preVote: true });
    raft.reportUnreachable(n2);
    raft.tick();
    for (const preVote of [true, false]) for (const voter of [n2, n3]) raft.step(voter, vote({ term: 2, preVote }));
    expect(raft.role).to.equal('leader');

    raft.resign();

    expect(ticksToCampaign(raft)).to.equal(10);
  });

  it('is never as a leader, and not on request as a learner', () => {
    const leader = elected();
    const learner = makeRaft(n4, three, { learners: [n4] });

    leader.campaign();
    for (const message of [heartbeat(), { type: 'TimeoutNow', term: 1, leaderCommit: 0 } as const]) learner.step(n2, message);

    expect([leader.role, leader.term, learner.role]).to.deep.equal(['leader', 1, 'follower']);
  });
});

describe('raft: a leader that stands above a term', () => {
  it('campaigns for the next one, past the loyalty of its followers', () => {
    const raft = settled();

    raft.standAbove(7);

    expect(
      ofType(drain(raft), 'RequestVote')
        .map(({ term, transfer }) => [term, transfer])
        .flat(),
    ).to.deep.equal([8, true, 8, true]);
  });

  it('does not while it has a committed change to apply, and no follower does', () => {
    const leader = settled();
    const led = follower();
    leader.proposeConfigChange({ transition: 'auto', changes: [{ type: 'add-learner', node: n4 }], context: '' });
    drain(leader);
    leader.step(n2, ack(2));

    for (const raft of [leader, led]) raft.standAbove(7);

    expect([leader.term, led.term]).to.deep.equal([1, 1]);
  });
});

describe('raft: votes at the edges', () => {
  const grants = (raft: Raft, fields: object): boolean[] =>
    ofType((raft.step(n3, requestVote(fields)), drain(raft)), 'RequestVoteResponse').map(({ voteGranted }) => voteGranted);

  it('go to no candidate of a term whose leader is known, but to a pre-candidate of the next', () => {
    const asked = [{}, { preVote: true }, { preVote: true, term: 2 }].flatMap((fields) => grants(follower(), fields));

    expect(asked).to.deep.equal([false, false, true]);
  });

  it('are saved, also in a term that was saved before', () => {
    const raft = makeRaft(n1, three, { hardState: hardState({ currentTerm: 1 }) });

    raft.step(n2, requestVote());

    expect(raft.takeReady()?.hardState?.votedFor).to.equal(n2);
  });

  it('tell a pre-candidate of an earlier term the current one, even under a lease; other old messages get no answer', () => {
    const raft = makeRaft(n1, three, { hardState: hardState({ currentTerm: 5 }) }, { checkQuorum: true, leaseMs: 100 });

    expect(answersTo(raft, requestVote({ preVote: true }))).to.deep.equal([vote({ term: 5, preVote: true, voteGranted: false })]);
    for (const message of [requestVote(), vote({ preVote: true }), ack(1)]) expect(answersTo(raft, message)).to.deep.equal([]);
  });

  const answers: [string, RaftMessage, string][] = [
    ['a granted pre-vote for another term', vote({ term: 2, preVote: true }), 'precandidate 0'],
    ['a refused pre-vote of a later term', vote({ term: 2, preVote: true, voteGranted: false }), 'follower 2'],
    ['a real vote of a later term', vote({ term: 2 }), 'follower 2'],
  ];
  for (const [what, message, after] of answers)
    it(`make a pre-candidate a ${after.replace(' ', ' of term ')} by ${what}`, () => {
      const raft = makeRaft(n1, three, {}, { preVote: true });
      raft.campaign();
      drain(raft);

      raft.step(n2, message);

      expect(`${raft.role} ${raft.term}`).to.equal(after);
    });

  it('count as a voter gave them first', () => {
    const raft = makeRaft(n1, [...three, n4, n5]);
    raft.campaign();
    drain(raft);

    for (const voteGranted of [false, true]) for (const voter of [n2, n3]) raft.step(voter, vote({ voteGranted }));

    expect(raft.role).to.equal('candidate');
  });

  it('go up to the term 2^52', () => {
    const raft = follower();

    for (const term of [2 ** 52, 2 ** 52 + 1]) raft.step(n2, heartbeat({ term }));

    expect(raft.term).to.equal(2 ** 52);
  });
});

describe('raft: a commit index in an election message', () => {
  const log = (): Entry[] => [entry(1, 1), changeEntry(2, { type: 'remove', node: n3 })];
  const told = (raft: Raft, commitTerm: number): number => {
    raft.step(n3, requestVote({ commitIndex: 2, commitTerm }));
    return raft.commitIndex;
  };

  it('counts only without a leader, and for the same entry', () => {
    const alone = (): Raft => makeRaft(n1, three, { entries: log() });

    expect([told(alone(), 1), told(alone(), 2), told(follower({}, log()), 1)]).to.deep.equal([2, 0, 0]);
    expect(alone().changesUpTo()).to.deep.equal(log().slice(1));
  });

  it("is sent with its entry's term", () => {
    const raft = makeRaft(n1, three, { entries: logOf(3), hardState: hardState({ currentTerm: 3, commitIndex: 1 }) });

    raft.campaign();

    expect(ofType(drain(raft), 'RequestVote')[0]).to.include({ commitIndex: 1, commitTerm: 3 });
  });
});

describe("raft: a follower's answers", () => {
  it('acknowledge what is committed to a late message, without a look at it', () => {
    const raft = follower({}, logOf(1, 1, 1));
    raft.step(n2, heartbeat({ leaderCommit: 3 }));
    drain(raft);

    expect(answersTo(raft, append({ prevLogIndex: 1, prevLogTerm: 1 }))).to.deep.equal([ack(3)]);
  });

  it('name no conflict beyond the rejected place', () => {
    const raft = follower({}, logOf(1, 1, 1));

    expect(answersTo(raft, append({ term: 2, prevLogIndex: 2, prevLogTerm: 2 }))).to.deep.equal([
      ack(2, { term: 2, success: false, conflictIndex: 2, conflictTerm: 1 }),
    ]);
  });

  it('commit nothing inside an entry', () => {
    const raft = follower();

    raft.step(n2, append({ entries: [entry(3, 1, 3)], leaderCommit: 2 }));

    expect(raft.commitIndex).to.equal(0);
  });

  it('take the index of a read from the leader alone', () => {
    const raft = follower();
    raft.readIndex(7);

    for (const [from, index] of [
      [n3, 1],
      [n2, 2],
    ] as const)
      raft.step(from, { type: 'ReadIndexResponse', term: 1, context: 7, index });

    expect(raft.takeReady()?.readStates).to.deep.equal([{ context: 7, index: 2 }]);
  });

  it('ignore a committed change that is malformed or impossible', () => {
    const raft = follower();

    for (const change of [entry(1, 1), changeEntry(1)]) expect(raft.applyConfigChange(change).voters).to.deep.equal(three);
  });
});

function chunkOf(chunk: number, snapshot = snapshotAt(9), term = 1): InstallSnapshot {
  return { type: 'InstallSnapshot', term, snapshot, chunk, chunks: 3, data: new Uint8Array(1) };
}

describe('raft: chunks of a snapshot at the edges (§7)', () => {
  const wantedAfter = (raft: Raft, message: InstallSnapshot): number | undefined =>
    ofType((raft.step(n2, message), drain(raft)), 'InstallSnapshotResponse').at(-1)?.nextChunk;

  it('begin anew with chunk 0, or with a snapshot of another term', () => {
    const raft = follower();

    const wanted = [chunkOf(0), chunkOf(1), chunkOf(0), chunkOf(1, snapshotAt(9, 2), 2)].map((message) => wantedAfter(raft, message));

    expect(wanted).to.deep.equal([1, 2, 1, 0]);
  });

  it('are saved one in a turn, and not beyond their number', () => {
    const raft = follower();
    raft.step(n2, chunkOf(0));

    expect([wantedAfter(raft, chunkOf(1)), wantedAfter(raft, { ...chunkOf(1), chunks: 1 })]).to.deep.equal([1, 1]);
  });

  it('begin anew after the driver has refused one', () => {
    const raft = follower();
    raft.step(n2, chunkOf(0), () => true);
    expect(raft.takeReady()?.snapshotChunk?.chunk).to.equal(0);

    raft.step(n2, chunkOf(1), () => false);

    expect([raft.takeReady(), wantedAfter(raft, chunkOf(1))]).to.deep.equal([undefined, 0]);
  });

  it('end with the last one, after which the log may be compacted up to the snapshot, and older snapshots are acknowledged', () => {
    const raft = follower();

    const isLast = [chunkOf(0), chunkOf(1), chunkOf(2), heartbeat()].map((message) => {
      raft.step(n2, message);
      const ready = raft.takeReady();
      return ready && isLastChunk(ready);
    });

    expect([isLast, raft.compact(9, 0).index, raft.appliedIndex]).to.deep.equal([[false, false, true, false], 9, 9]);
    for (const snapshot of [snapshotAt(8), snapshotAt(9, 0)]) expect(answersTo(raft, chunkOf(0, snapshot))).to.deep.equal([ack(9)]);
  });

  it('may be of a snapshot at index 2^52, and of none beyond', () => {
    expect([2 ** 52, 2 ** 52 + 1].map((index) => wantedAfter(follower(), chunkOf(0, snapshotAt(index))))).to.deep.equal([1, undefined]);
  });

  it('come from the newest snapshot that was taken, even if an older one is reported later', () => {
    const snapshots = new Snapshots();
    const taken = [snapshotAt(5), snapshotAt(5), snapshotAt(4)];

    for (const meta of taken) snapshots.taken(meta);

    expect(snapshots.newest).to.equal(taken[1]);
  });
});
