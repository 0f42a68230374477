import { expect } from 'chai';
import { digest } from '../../src/byzantine/digest.ts';
import { nodeHashes } from '../../src/crypto/node.ts';
import { TurnChanges } from '../../src/voting/turn.ts';
import { VotesByKey } from '../../src/voting/vote-proposer.ts';
import { adding, asked } from '../support/votes/changes.ts';
import { ordinaryRequest, VoteNetwork } from '../support/votes/vote-network.ts';
import { LoneMember, nodeOf } from './lone-member.ts';

const dayMs = 86_400_000;

describe('votes: how long a decision may be acted on', () => {
  const validMsOf = (request: { timeoutMs: number; validMs: number | undefined }): number => {
    const network = new VoteNetwork(4);
    return (network.view(1, network.begin(0, request))?.notAfterMs ?? 0) - network.unixMs;
  };

  it('is by default a day longer than the time to vote', () => {
    expect(validMsOf({ timeoutMs: 7 * dayMs, validMs: undefined })).to.equal(8 * dayMs);
  });

  it('is what the request says, even if the vote is open for longer', () => {
    expect(validMsOf({ timeoutMs: 7 * dayMs, validMs: 1000 })).to.equal(1000);
  });
});

describe('votes: a new proposal', () => {
  it('goes to all members with a payload of up to 4 KiB', () => {
    const member = new LoneMember();

    const told = [0, 1, 4096, 4097].map((bytes) => (member.open({ payload: new Uint8Array(bytes) }), member.told(2).join()));

    expect(told).to.deep.equal(['proposal', 'proposal,blob', 'proposal,blob', 'proposal']);
  });

  it('has its options in order, and needs a quorum unless the request asks for more', () => {
    const member = new LoneMember();

    const views = [undefined, 4].map((minSupport) => member.votes.view(member.open({ options: ['b', 'c', 'a'], minSupport }).value ?? ''));

    expect(views.map((view) => [view?.options.join(), view?.minSupport])).to.deep.equal([
      ['a,b,c', 3],
      ['a,b,c', 4],
    ]);
  });

  it('is numbered by the clock, and one higher within a millisecond', () => {
    const member = new LoneMember();

    for (const ms of [0, 0, 10]) {
      member.nowMs += ms;
      member.open();
    }

    const numbers = member.votes.end().ended.map(({ proposal }) => proposal.proposal.proposerSeq - 1_790_000_000_000);
    expect(numbers).to.deep.equal([0, 1, 10]);
  });

  it('needs a quorum of members that are reachable and have a key here', () => {
    const member = new LoneMember({}, [1, 2]);
    const withThree = member.open().failure;

    member.unreachable.add(nodeOf(2)).add(nodeOf(0));

    expect([withThree, member.open().failure?.data]).to.deep.equal([undefined, { reachable: 2, needed: 3 }]);
  });

  it('leaves its idempotency key free if it is refused', () => {
    const member = new LoneMember();

    const codes = [65_537, 1].map((bytes) => member.open({ payload: new Uint8Array(bytes) }, 'key').failure?.code);

    expect([codes, member.fatal]).to.deep.equal([['too_large', undefined], []]);
  });

  it('has a payload of 64 KiB at most', () => {
    const member = new LoneMember();

    expect([65_536, 65_537].map((bytes) => member.open({ payload: new Uint8Array(bytes) }).failure?.code)).to.deep.equal([
      undefined,
      'too_large',
    ]);
  });

  it('takes more than a day, or more ballots than a quorum, only if it is not about the members', () => {
    const member = new LoneMember();
    const requests = [{ timeoutMs: 2 * dayMs }, { minSupport: 4 }].flatMap((terms) => [terms, { ...terms, ...asked(adding(5)) }]);

    expect(requests.map((request) => member.open(request).failure?.code)).to.deep.equal([
      undefined,
      'invalid_argument',
      undefined,
      'invalid_argument',
    ]);
  });
});

describe('votes: idempotency keys', () => {
  const id = digest('1'.repeat(64));

  it('find a vote only for the very same request', () => {
    const repeats = new VotesByKey(nodeHashes, [], new TurnChanges());
    const changes = [
      { kind: 'x' },
      { subject: 'x' },
      { options: ['a', 'b'] },
      { minSupport: 4 },
      { timeoutMs: 7 },
      { validMs: 7 },
      { payload: Uint8Array.of(1) },
    ];

    repeats.keep('key', ordinaryRequest, id, 0);

    expect([repeats.find('key', ordinaryRequest), repeats.find('other', ordinaryRequest)]).to.deep.equal([id, undefined]);
    for (const change of changes)
      expect(repeats.find('key', { ...ordinaryRequest, ...change })).to.include({ code: 'idempotency_conflict' });
  });

  it('find the vote of a request without validMs that an earlier release has stored with a day', () => {
    const repeats = new VotesByKey(nodeHashes, [], new TurnChanges());

    repeats.keep('key', { ...ordinaryRequest, validMs: dayMs }, id, 0);

    expect(repeats.find('key', { ...ordinaryRequest, validMs: undefined })).to.equal(id);
  });

  it('are written once, and the oldest of 10,000 is deleted', () => {
    const stored = Array.from({ length: 9999 }, (_, at) => ({
      key: digest(at.toString(16).padStart(64, '0')),
      firstMs: at,
      request: id,
      id,
    }));
    const turnChanges = new TurnChanges();
    const repeats = new VotesByKey(nodeHashes, stored, turnChanges);

    for (const key of ['a', 'a', 'b']) repeats.keep(key, ordinaryRequest, id, 0);

    const { changes } = turnChanges.take();
    expect([changes.map(({ value }) => value !== undefined), repeats.all().length]).to.deep.equal([[true, false, true], 10_000]);
    expect(changes[1]?.key).to.deep.equal(Uint8Array.of(107, ...new Uint8Array(32)));
  });
});
