import { expect } from 'chai';
import { priceOf, prices } from '../../src/intake/budgets.ts';
import { isVoteFrame } from '../../src/voting/vote-links.ts';
import { digestOfBytes, LoneMember, nodeOf, proposalWith, records } from './lone-member.ts';
import { newcomers } from '../support/votes/changes.ts';

describe('votes: the keys of the links', () => {
  it('are announced to all at the start, and twice a second to each member whose key is missing', () => {
    const member = new LoneMember({}, []);
    const atStart = member.take('key');
    for (const other of [1, 2]) member.meet(other);
    member.sent = [];

    member.pass(1200, 100);

    expect(atStart).to.deep.equal(['1@0', '2@0', '3@0']);
    expect(member.take('key')).to.deep.equal(['3@100', '3@600', '3@1100']);
  });

  it('are announced at once in answer to a new key, and every 200 ms at most in answer to a known one', () => {
    const member = new LoneMember();
    member.meet(1);
    const forNew = member.take('key');

    for (const ms of [199, 1, 199]) {
      member.nowMs += ms;
      member.announce(1);
    }

    expect([forNew, member.take('key'), member.votes.counters.framesRefused]).to.deep.equal([['1@0'], ['1@200'], 0]);
  });

  it('are announced to a member that still uses the key from before a restart', () => {
    const member = new LoneMember();
    const frames = member.framesOf(1, records.proposal(proposalWith()));
    member.start();
    member.nowMs += 200;

    member.receive(1, ...frames);

    expect([member.take('key'), member.votes.counters.framesRefused]).to.deep.equal([['1@200'], 1]);
  });

  it('are not announced in answer to a damaged frame or announcement, which is counted', () => {
    const member = new LoneMember();
    const [frame = new Uint8Array(0)] = member.framesOf(1, records.proposal(proposalWith()));
    member.nowMs += 1000;

    member.receive(
      1,
      frame.map((byte, at) => (at === frame.length - 1 ? byte ^ 1 : byte)),
      Uint8Array.of(0x51, 0x4b, 1, 0),
    );

    expect([member.sent, member.votes.counters.framesRefused]).to.deep.equal([[], 2]);
  });

  it('are announced when a link comes up, with the open votes if the key of its member is known', () => {
    const member = new LoneMember({}, [1, 2]);
    member.propose();
    member.nowMs += 1000;
    member.sent = [];

    for (const node of [nodeOf(0), ...newcomers]) member.votes.onLink(node, true);
    member.votes.onLink(nodeOf(1), false);
    member.charged = 0;
    for (const other of [2, 3]) member.votes.onLink(nodeOf(other), true);
    member.settle();

    expect(member.sent.map(({ to, record }) => `${to} ${record.type}`)).to.deep.equal(['2 key', '3 key', '2 policy', '2 proposal']);
    expect(member.charged).to.be.within(prices.voteKey, 1.01 * prices.voteKey);
  });

  it('are replaced once a day, and the votes go on', () => {
    const member = new LoneMember();

    member.pass(24 * 3_600_000 - 100, Infinity);
    const before = member.take('key');
    member.pass(200, 100);
    const signed = member.propose();

    expect(member.sent[0]?.record).to.deep.equal({ type: 'key', generation: 1_790_086_400 });
    expect([before, member.take('key')]).to.deep.equal([[], ['1@86400000', '2@86400000', '3@86400000']]);
    expect(member.votes.view(signed.id)?.state).to.equal('open');
  });
});

describe('votes: frames', () => {
  it('are told from those of Raft by their first bytes', () => {
    const [frame = new Uint8Array(0)] = new LoneMember().framesOf(1, records.proposal(proposalWith()));

    expect([frame, Uint8Array.of(0x51, 0x4b, 1, 0), Uint8Array.of(0x93, 1, 2, 3)].map(isVoteFrame)).to.deep.equal([true, true, false]);
  });

  it('are ignored if they come from no other member', () => {
    const member = new LoneMember();
    const frames = member.framesOf(1, records.proposal(proposalWith()));

    for (const node of [nodeOf(0), ...newcomers]) for (const frame of frames) member.votes.onFrame(node, frame);
    member.settle();

    expect(member.votes.counters).to.include({ open: 0, framesRefused: 0 });
  });

  it('are refused whole for one malformed record, and paid for by their size', () => {
    const member = new LoneMember();
    const [frame = new Uint8Array(0)] = member.framesOf(1, records.proposal(proposalWith()), { type: 'policy', kinds: [''], asks: false });
    member.charged = 0;

    member.receive(1, frame);

    expect(member.votes.counters).to.include({ open: 0, framesRefused: 1 });
    expect(member.charged).to.be.closeTo(priceOf(frame) + priceOf(frame, prices.malformedKibibyte), 0.001);
  });

  it('cost the member that asks the size of the answer', () => {
    const member = new LoneMember();
    const payload = new Uint8Array(64 * 1024);
    member.open({ payload });
    const get = { type: 'get', digest: digestOfBytes(payload) } as const;
    const frames = member.framesOf(1, get);
    member.charged = -priceOf(frames[0] ?? payload) - prices.record;

    member.receive(1, ...frames);

    expect(member.charged).to.be.closeTo(64 * prices.answeredKibibyte, 0.5);
  });
});
