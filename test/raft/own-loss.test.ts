import { expect } from 'chai';
import { nodeId } from '../../src/core/ids.ts';
import { configurationOf } from '../../src/raft/configuration.ts';
import type { Entry, RequestVote, RequestVoteResponse } from '../../src/raft/messages.ts';
import { isCertainLoss, rejoinCodeOf, type RejoinState, wholeNode } from '../../src/raft/rejoin-state.ts';
import { decodeRejoin, encodeRejoin, endsRejoining, RejoinTracker, Readmission, saysEmpty } from '../../src/raft/rejoin.ts';
import { drain, entry, makeRaft, n1, n2, n3, n4, ofType, requestVote } from '../support/raft/network.ts';
import { hardState, three, vote } from './script.ts';

const lostDisk = (nonce: number): RejoinState => ({ kind: 'lost-disk', nonce });
const codeOf = (kind: RejoinState['kind']): number => rejoinCodeOf({ kind, nonce: 7 });
const lossOf = (kind: RejoinState['kind']): RejoinTracker => new RejoinTracker(hardState({ rejoining: codeOf(kind) }));
const noLog = { index: 0, term: 0 };
const someLog = { index: 1, term: 1 };
const empty = requestVote({ preVote: true });

describe('raft: a rejoin entry', () => {
  const rejoin = (code: number): Entry => ({ ...entry(1, 1), kind: 'rejoin', data: encodeRejoin(n1, code) });

  it('has the code in eight bytes, and then the node', () => {
    expect(Buffer.from(encodeRejoin(n1, 1)).toString('hex')).to.equal('3ff00000000000006e31');
    expect(decodeRejoin(encodeRejoin(n1, 1).subarray(0, 8))).to.deep.equal({ node: '', code: 1 });
  });

  it('ends only the loss of the node that it names, and no command passes for it', () => {
    expect([n1, n2].map((id) => endsRejoining(rejoin(7), id, lostDisk(7)))).to.deep.equal([true, false]);
    expect(endsRejoining({ ...rejoin(7), kind: 'command' }, n1, lostDisk(7))).to.equal(false);
    expect(endsRejoining(rejoin(0), n1, wholeNode)).to.equal(false);
  });
});

describe('raft: a founder on an empty volume', () => {
  const messages: [string, RequestVote | RequestVoteResponse, boolean][] = [
    ['a first pre-vote request', empty, true],
    ['a real request', requestVote(), false],
    ['a request for a later term', { ...empty, term: 2 }, false],
    ['a request with a log', { ...empty, lastLogIndex: 1 }, false],
    ['an answer with a commit', vote({ preVote: true, commitIndex: 1 }), false],
  ];
  for (const [what, message, isEmpty] of messages)
    it(`${isEmpty ? 'takes' : "doesn't take"} ${what} as the word that its sender is empty`, () => {
      expect(saysEmpty(message)).to.equal(isEmpty);
    });

  it('votes for no one until all other founders have said that they are empty', () => {
    const loss = lossOf('empty-volume');

    const mayVote = [n2, n3, n4].map((from) => {
      loss.hear(from, empty, n1, configurationOf(three, [n4]));
      return loss.allowsVoteFor(noLog);
    });

    expect(mayVote).to.deep.equal([false, false, true]);
  });

  it('only asks, even without pre-votes and with a majority of answers', () => {
    const raft = makeRaft(n1, three, { hardState: hardState({ rejoining: codeOf('empty-volume') }) });
    raft.campaign();
    const asked = ofType(drain(raft), 'RequestVote');

    raft.step(n2, vote({ preVote: true }));

    expect([asked.map(({ preVote }) => preVote), raft.role, raft.term]).to.deep.equal([[true, true], 'precandidate', 0]);
  });
});

describe('raft: a node that may be new', () => {
  it('campaigns only without a log, and votes only for a candidate without one', () => {
    const loss = lossOf('maybe-new');

    expect([noLog, someLog].flatMap((last) => [loss.allowsCampaign(last), loss.allowsVoteFor(last)])).to.deep.equal([
      true,
      true,
      false,
      false,
    ]);
  });

  for (const [count, witnesses] of [
    [3, 1],
    [4, 2],
    [5, 2],
    [7, 3],
    [9, 3],
  ] as const)
    it(`has lost its disk once ${witnesses} of ${count} voters report commits`, () => {
      const voters = Array.from({ length: count }, (_, i) => nodeId(`n${i + 1}`));
      const loss = lossOf('maybe-new');

      const confirmedBy = voters.slice(1).findIndex((from) => loss.hear(from, vote({ commitIndex: 1 }), n1, configurationOf(voters)));

      expect([confirmedBy + 1, isCertainLoss(loss.code), isCertainLoss(codeOf('maybe-new'))]).to.deep.equal([witnesses, true, false]);
    });
});

describe('raft: a certain loss', () => {
  it('does not end by a vote, nor because all others are empty', () => {
    for (const kind of ['lost-disk', 'lost-log'] as const) {
      const loss = lossOf(kind);

      loss.onFounding();
      for (const from of [n2, n3]) loss.hear(from, empty, n1, configurationOf(three));

      expect(loss.state.kind).to.equal(kind);
    }
  });

  it('of the log saves and shows where that log ended', () => {
    const loss = new RejoinTracker(hardState({ rejoining: -7, held: someLog }));

    expect([loss.saved, loss.status(noLog).logEnd]).to.deep.equal([{ rejoining: -7, held: someLog }, someLog]);
  });
});

describe("raft: a leader's record of a member's loss", () => {
  it('is due for a rejoin entry once the member has what was committed then, and again after each timeout', () => {
    const readmission = new Readmission();
    readmission.hear(lostDisk(1), 5, 0);
    expect([readmission.isDue(4, 2), readmission.isDue(5, 2)]).to.deep.equal([false, true]);

    const due = [1, 2].map(() => {
      readmission.tick();
      return readmission.isDue(5, 2);
    });

    expect(due).to.deep.equal([false, true]);
  });

  it('ends when the member is whole and holds the entry for this very loss', () => {
    const readmission = new Readmission();
    const isBackWith = (held: number): boolean => {
      expect(readmission.hear(wholeNode, 0, held), 'is no new loss').to.equal(false);
      return !readmission.isLeftOut;
    };
    expect([1, 1].map((nonce) => readmission.hear(lostDisk(nonce), 0, 0))).to.deep.equal([true, false]);
    readmission.onEnded(3);
    readmission.hear(lostDisk(2), 0, 0);
    expect(isBackWith(9)).to.equal(false);

    readmission.onEnded(5);

    expect([isBackWith(4), isBackWith(5)]).to.deep.equal([false, true]);
  });

  it('takes a report of any of the last 16 losses as late', () => {
    const readmission = new Readmission();
    for (let nonce = 1; nonce <= 18; nonce++) readmission.hear(lostDisk(nonce), 0, 0);

    expect([2, 1].map((nonce) => readmission.hear(lostDisk(nonce), 0, 0))).to.deep.equal([false, true]);
  });
});
