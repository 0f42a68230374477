import { expect } from 'chai';
import type { SignedProposal } from '../../src/byzantine/proposal.ts';
import { itemsFor, LoneMember, nodeOf, proposalWith, records } from './lone-member.ts';

const payloads = (count: number): Uint8Array[] => Array.from({ length: count }, (_, at) => Uint8Array.of(at >> 8, at & 255));

describe('votes: the reminders of an open vote', () => {
  it('bring the own proposal to silent members six times, with pauses that double up to 2 s', () => {
    const member = new LoneMember();
    const id = member.open().value ?? '';
    const proposal = { id } as SignedProposal;
    for (const other of [1, 2]) member.say(other, records.statement(proposal));
    member.sent = [];

    member.pass(12_000, 50);

    expect(member.take('proposal')).to.deep.equal(['3@150', '3@450', '3@1050', '3@2250', '3@4250', '3@6250']);
  });

  it("send nothing about another member's proposal that is complete", () => {
    const member = new LoneMember();
    member.propose();
    member.meet(2);
    member.sent = [];

    member.pass(3000, 50);

    expect(member.sent.map(({ record }) => record.type))
      .to.not.include.members(['proposal'])
      .and.to.not.include('get');
  });

  it('ask another member each time for a missing payload, until it is there', () => {
    const member = new LoneMember();
    const payload = Uint8Array.of(7);
    member.propose({ items: itemsFor(payload) });

    member.pass(1100);
    member.say(2, { type: 'blob', bytes: payload });
    member.pass(5000, 50);

    expect(member.take('get')).to.deep.equal(['2@150', '3@450', '1@1050']);
  });

  it('come soon again once one of several payloads has arrived', () => {
    const member = new LoneMember();
    const both = payloads(2);
    member.propose({ items: itemsFor(...both) });
    member.pass(2300, 50);
    member.sent = [];

    member.say(2, { type: 'blob', bytes: Uint8Array.of(0, 0) });
    member.pass(700);

    expect(member.take('get')).to.deep.equal(['3@2450', '1@2600', '2@2900']);
  });

  it("ask for 256 payloads of one proposer's votes at a time", () => {
    const member = new LoneMember();
    for (const proposerSeq of [1, 2]) member.propose({ proposerSeq, items: itemsFor(...payloads(150)) });

    member.pass(150);

    expect(member.take('get')).to.have.length(256);
  });

  it('repeat the own attestation and ask all for the certificate, until there is one', () => {
    const member = new LoneMember();
    const signed = member.propose();
    member.decide(signed);
    const atOnce = member.take('attestation');

    member.pass(460);
    const reminded = member.sent.flatMap(({ to, atMs, record: { type } }) =>
      to === 3 && ['attestation', 'get'].includes(type) ? [`${type}@${atMs}`] : [],
    );
    member.say(3, records.certificate(signed));
    member.sent = [];
    member.pass(3000, 50);

    expect(atOnce).to.deep.equal(['1@0', '2@0', '3@0']);
    expect(reminded).to.deep.equal(['attestation@150', 'get@150', 'attestation@450', 'get@450']);
    expect(member.sent).to.deep.equal([]);
  });

  it('ask for the certificate at a member that may not vote, once another has attested', () => {
    const member = new LoneMember({ hasLostStore: true });
    const signed = member.propose();

    member.say(1, records.attestation(1, signed));
    member.pass(150);

    expect(member.take('get')).to.deep.equal(['1@150', '2@150', '3@150']);
  });
});

describe('votes: the end of a vote by attestations', () => {
  const attest = (member: LoneMember, signed: SignedProposal, by: readonly number[], outcome = 0): void => {
    for (const other of by) member.say(other, records.attestation(other, signed, outcome));
  };

  it('comes at once, with the ballots, if the member has decided itself', () => {
    const member = new LoneMember();
    const signed = member.propose();
    member.decide(signed);

    attest(member, signed, [1, 2]);

    expect(member.votes.view(signed.id)).to.include({ outcome: 'approve' }).and.to.have.property('ballots').with.length(3);
  });

  it('waits one reminder for the own decision, and then does without the ballots', () => {
    const member = new LoneMember();
    const signed = member.propose();

    attest(member, signed, [1, 2, 3]);
    member.pass(140);
    const before = member.votes.view(signed.id)?.state;
    member.pass(10);

    expect([before, member.votes.view(signed.id)?.outcome, member.votes.view(signed.id)?.ballots]).to.deep.equal(['open', 'approve', []]);
  });

  it('is looked for again at later reminders, if the attestations come slowly', () => {
    const member = new LoneMember();
    const signed = member.propose();
    attest(member, signed, [1]);
    member.pass(200);

    attest(member, signed, [2, 3]);
    member.pass(150);
    const before = member.votes.view(signed.id)?.state;
    member.pass(100);

    expect([before, member.votes.view(signed.id)?.outcome]).to.deep.equal(['open', 'approve']);
  });

  it('comes at once at a member that may not vote', () => {
    const member = new LoneMember({ hasLostStore: true });
    const signed = member.propose();

    attest(member, signed, [1, 2, 3]);

    expect(member.votes.view(signed.id)?.outcome).to.equal('approve');
  });

  it('encloses no ballots for another outcome than the attested one', () => {
    const member = new LoneMember();
    const signed = member.propose();
    member.decide(signed);

    attest(member, signed, [1, 2, 3], 1);

    expect(member.votes.view(signed.id)).to.deep.include({ outcome: 'reject', ballots: [] });
  });

  it('is logged as an error if too many liars have decided two outcomes', () => {
    const member = new LoneMember();
    const signed = member.propose();
    member.decide(signed);
    const before = [...member.logs];

    for (const other of [2, 3]) member.say(other, records.statement(signed, { ...decidedOf(signed), boot: 9, revision: 5 }));

    expect([before, member.logs.filter((line) => line.includes('two outcomes')).length]).to.deep.equal([[], 1]);
  });

  const decidedOf = (signed: SignedProposal) => {
    const record = records.decided(signed, 1);
    return record.type === 'statement' ? record.statement : {};
  };
});

describe('votes: a vote whose time is up', () => {
  /** Returns whether the vote is still open after each of these waits. */
  function isOpenAfter(member: LoneMember, id: string, ...waitsMs: readonly number[]): readonly boolean[] {
    return waitsMs.map((ms) => (member.pass(ms, 100_000), member.votes.view(id) !== undefined));
  }

  it('is dropped for good once two running members have ignored it for ten minutes', () => {
    const member = new LoneMember();
    const signed = member.propose({ timeoutMs: 1000 });
    member.say(1, records.statement(signed));

    const open = isOpenAfter(member, signed.id, 999, 1, 600_000, 1);
    member.say(1, records.proposal(signed));

    expect([...open, member.votes.view(signed.id)]).to.deep.equal([true, true, true, false, undefined]);
    expect(member.logs).to.deep.equal(['dropped a vote that the other members no longer know']);
  });

  for (const [what, prepare] of [
    ['two others take part', (member: LoneMember, signed: SignedProposal) => member.say(2, records.statement(signed))],
    ['one of the silent members is down', (member: LoneMember) => member.unreachable.add(nodeOf(2))],
  ] as const)
    it(`stays while ${what}`, () => {
      const member = new LoneMember();
      const signed = member.propose({ timeoutMs: 1000 });
      member.say(1, records.statement(signed));

      prepare(member, signed);

      expect(isOpenAfter(member, signed.id, 1000, 700_000)).to.deep.equal([true, true]);
    });

  it('stays while a silent member has no key here, and so has heard nothing', () => {
    const member = new LoneMember({}, [1, 2]);
    const signed = member.propose({ timeoutMs: 1000 });
    member.say(1, records.statement(signed));

    expect(isOpenAfter(member, signed.id, 1000, 700_000)).to.deep.equal([true, true]);
  });

  it('stays if it is about the members, or if this member may not vote', () => {
    const voter = new LoneMember();
    const onlooker = new LoneMember({ hasLostStore: true });

    expect(isOpenAfter(voter, voter.propose({ kind: 'evict', timeoutMs: 1000 }).id, 1000, 700_000)).to.deep.equal([true, true]);
    expect(isOpenAfter(onlooker, onlooker.propose({ timeoutMs: 1000 }).id, 1000, 700_000)).to.deep.equal([true, true]);
  });
});

describe('votes: the signatures of a turn', () => {
  it('are one for each 64 ballots', () => {
    const member = new LoneMember({ autoApprove: ['decision'] });
    const signed = member.propose();
    member.sent = [];

    member.say(
      1,
      ...Array.from({ length: 128 }, (_, at) => records.proposal(proposalWith({ proposerSeq: signed.proposal.proposerSeq + 1 + at }))),
    );

    const ballots = member.sent.flatMap(({ to, record }) => (to === 1 && record.type === 'ballot' ? [record.ballot] : []));
    expect([ballots.length, new Set(ballots.map(({ signature }) => signature.signature.join())).size]).to.deep.equal([128, 2]);
  });
});
