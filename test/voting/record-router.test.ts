import { expect } from 'chai';
import { encodeCertificate } from '../../src/byzantine/certificates/certificate.ts';
import type { FrameRecord } from '../../src/byzantine/channel/records.ts';
import { priceOf, prices } from '../../src/intake/budgets.ts';
import { Electorate } from '../support/votes/electorate.ts';
import { digestOfBytes, electorate, itemsFor, LoneMember, proposalWith, records } from './lone-member.ts';

const payload = Uint8Array.of(1, 2, 3);

describe('votes: a request for a digest', () => {
  const answersTo = (member: LoneMember, from: number, digest: string): readonly string[] => {
    member.sent = [];
    member.say(from, { type: 'get', digest } as FrameRecord);
    return member.told(from);
  };

  it('gets the proposal of an open vote, unless the asker has shown that it has it', () => {
    const member = new LoneMember();
    const signed = member.propose();
    member.say(2, records.statement(signed));

    expect([3, 2].map((from) => answersTo(member, from, signed.id))).to.deep.equal([['proposal'], []]);
  });

  it("gets the member's attestation once it has decided, and the certificate once there is one", () => {
    const member = new LoneMember();
    const signed = member.propose();
    member.decide(signed);

    const before = answersTo(member, 3, signed.id);
    member.say(1, records.certificate(signed));

    expect([before, answersTo(member, 3, signed.id)]).to.deep.equal([['attestation'], ['certificate']]);
  });

  it('gets a payload that is here, and nothing for one that is not', () => {
    const member = new LoneMember();
    member.propose({ items: itemsFor(payload) });

    const before = answersTo(member, 3, digestOfBytes(payload));
    member.say(1, { type: 'blob', bytes: payload });

    expect([before, answersTo(member, 3, digestOfBytes(payload))]).to.deep.equal([[], ['blob']]);
  });
});

describe('votes: a record of a vote that has ended', () => {
  it('gets the certificate only if its sender asks for something', () => {
    const member = new LoneMember();
    const signed = member.propose();
    member.say(1, records.certificate(signed));
    const said: FrameRecord[] = [
      records.ballot(2, signed),
      records.statement(signed),
      records.proposal(signed),
      records.certificate(signed),
      records.statement(signed, {}, true),
      { type: 'want', proposal: signed.id, value: signed.id },
    ];

    const answers = said.map((record) => (member.say(2, record), member.told(2).join()));

    expect(answers).to.deep.equal(['', '', '', '', 'certificate', 'certificate']);
    expect(member.votes.counters).to.include({ open: 0, decided: 1, recordsRefused: 0 });
  });
});

describe('votes: a record that no honest member sends', () => {
  const signed = proposalWith();
  const foreign = new Electorate(4, { epoch: 5 }).certificate();
  const lies: Record<string, FrameRecord> = {
    'a malformed proposal': { type: 'proposal', bytes: Uint8Array.of(1) },
    'a proposal with a false signature': records.proposal({ ...proposalWith({ proposerSeq: 10 }), signature: signed.signature }),
    'a malformed certificate': { type: 'certificate', bytes: Uint8Array.of(1) },
    'a certificate without a quorum': {
      type: 'certificate',
      bytes: encodeCertificate(electorate.certificate({ proposal: signed, signers: 2 })),
    },
    'a certificate of an unknown epoch': { type: 'certificate', bytes: encodeCertificate(foreign) },
    'a ballot with a false signature': {
      type: 'ballot',
      ballot: { ...electorate.ballot(2, signed, [0]), signature: electorate.ballot(2, signed, [1]).signature },
    },
    'an attestation with a false signature': {
      type: 'attestation',
      attestation: { proposal: signed.id, member: 2, outcome: Uint8Array.of(0), signature: electorate.ballot(2, signed, [1]).signature },
    },
  };
  for (const [what, lie] of Object.entries(lies))
    it(`is counted and charged: ${what}`, () => {
      const member = new LoneMember();
      member.say(1, records.proposal(signed));
      member.votes.seek(foreign.proposal.id);
      member.charged = 0;

      member.say(2, lie);

      expect(member.votes.counters).to.include({ recordsRefused: 1, open: 1, decided: 0 });
      expect([member.charged >= prices.wrong, member.fatal]).to.deep.equal([true, []]);
    });

  it('is not a true one that comes twice', () => {
    const member = new LoneMember();
    const twice = [records.proposal(signed), records.ballot(2, signed), records.attestation(2, signed)].flatMap((record) => [
      record,
      record,
    ]);

    member.say(2, ...twice);

    expect(member.votes.counters).to.include({ recordsRefused: 0, open: 1, lies: 0 });
  });

  it('is evidence if it attests a second outcome', () => {
    const member = new LoneMember();

    member.say(2, records.proposal(signed), records.attestation(2, signed, 0), records.attestation(2, signed, 1));

    expect(member.votes.evidence().map(({ evidence }) => evidence.kind)).to.deep.equal(['double_attestation']);
  });
});

describe('votes: the price of a record', () => {
  /** The price of the second record less that of the first, without that of their frames. */
  function surcharge(plain: FrameRecord, large: FrameRecord): number {
    const member = new LoneMember();
    const signed = member.propose();
    member.say(1, records.certificate(signed));
    const [first = 0, second = 0] = [plain, large].map((record) => {
      const frames = member.framesOf(2, record);
      member.charged = -priceOf(frames[0] ?? payload);
      member.receive(2, ...frames);
      return member.charged;
    });
    return second - first;
  }
  const signed = proposalWith();
  const get: FrameRecord = { type: 'get', digest: digestOfBytes(payload) };

  it('grows with the ballots and expiries of a witness', () => {
    const expiry = { proposal: signed.id, voter: 1, items: Uint8Array.of(1) };
    const ballots = [1, 2, 3].map((voter) => electorate.ballot(voter, signed, [0]));
    const expiries = [1, 2].map(() => ({ expiry, signature: electorate.sign(1, { type: 'expiry', expiry }) }));
    const witness = { proposal: signed.id, value: signed.id, outcome: Uint8Array.of(0), ballots, expiries };

    expect(surcharge(get, { type: 'witness', witness })).to.be.closeTo(5 * prices.record, 0.001);
  });

  it('grows with the kinds of a policy, and with the size of a proposal or certificate', () => {
    expect(surcharge(get, { type: 'policy', kinds: ['a', 'b'], asks: false })).to.be.closeTo(2 * prices.value, 0.001);
    for (const record of [records.proposal(signed), records.certificate(signed)])
      expect(surcharge(get, record)).to.be.closeTo(
        priceOf('bytes' in record ? record.bytes : payload, prices.listedKibibyte) - prices.record,
        0.001,
      );
  });

  it('is higher if its vote is unknown', () => {
    expect(surcharge(records.ballot(2, signed), records.ballot(2, proposalWith({ proposerSeq: 77 })))).to.be.closeTo(
      prices.earlyRecord,
      0.001,
    );
  });

  it('includes each request for the proposal of an unknown vote', () => {
    const member = new LoneMember();
    member.say(2, records.ballot(2, proposalWith()));
    member.charged = 0;

    member.pass(2000);

    const requests = member.take('get').length;
    expect(requests).to.be.above(1);
    expect(member.charged).to.equal(requests * prices.earlyRecord);
  });

  it("is higher still once its sender's room for records of unknown votes is full", () => {
    const member = new LoneMember();
    const want = (n: number): FrameRecord => {
      const unknown = digestOfBytes(Uint8Array.of(n >> 8, n));
      return { type: 'want', proposal: unknown, value: unknown };
    };
    const priceOfWant = (n: number): number => {
      member.charged = 0;
      member.say(2, want(n));
      return member.charged;
    };

    const first = priceOfWant(0);
    for (let n = 1; n < 2048; n++) priceOfWant(n);

    expect(priceOfWant(2048) - first).to.be.closeTo(prices.surplus, 1);
  });
});

describe('votes: the exchange of policies', () => {
  it('asks each member with a key twice a second, until it has told its policy', () => {
    const member = new LoneMember({}, [1]);
    member.meet(2, 'no policy');
    const atOnce = member.sent.map(({ record }) => record).filter(({ type }) => type === 'policy');
    member.sent = [];

    member.pass(1200, 100);
    member.say(2, { type: 'policy', kinds: [], asks: false });
    member.pass(1000, 100);

    expect(atOnce).to.deep.equal([{ type: 'policy', kinds: [], asks: true }]);
    expect(member.take('policy')).to.deep.equal(['2@100', '2@600', '2@1100']);
  });

  it('answers a question without asking back, and leaves out kinds that no vote can have', () => {
    const member = new LoneMember({
      autoApprove: ['x'.repeat(64), 'y'.repeat(65), ...Array.from({ length: 300 }, (_, at) => `kind ${at}`)],
    });

    member.say(2, { type: 'policy', kinds: [], asks: true });

    const [{ record } = {}, ...more] = member.sent;
    expect([record?.type === 'policy' && [record.asks, record.kinds.length, ...record.kinds.slice(0, 2)], more]).to.deep.equal([
      [false, 256, 'x'.repeat(64), 'kind 0'],
      [],
    ]);
  });
});

describe('votes: a member that connects', () => {
  it('gets all open proposals, and the own ballots at the next tick', () => {
    const member = new LoneMember();
    const [first] = [1, 2].map((proposerSeq) => member.propose({ proposerSeq }));
    member.cast(first?.id ?? '');
    member.sent = [];

    member.meet(3);
    const atOnce = member.told(3).filter((type) => type === 'proposal');
    member.pass(10);

    expect(atOnce).to.have.length(2);
    expect(member.told(3)).to.include('ballot');
  });

  it('is silent again, and so gets the own proposal with the reminders, although it had taken part', () => {
    const member = new LoneMember();
    const signed = { ...proposalWith(), id: member.open().value } as ReturnType<typeof proposalWith>;
    for (const other of [1, 2, 3]) member.say(other, records.statement(signed));
    member.pass(1000);
    member.meet(3);
    member.sent = [];

    member.pass(300);

    expect(member.take('proposal')).to.deep.equal(['3@1300']);
  });
});

describe('votes: records that come before their proposal', () => {
  it('make the member ask for it, and count once it is there', () => {
    const member = new LoneMember();
    const signed = proposalWith();
    member.say(2, records.ballot(2, signed));

    member.pass(300, 100);
    member.say(2, records.proposal(signed));

    expect([member.take('get'), member.votes.view(signed.id)?.ballots.length]).to.deep.equal([['2@200'], 1]);
  });

  it('are dropped with the arrival of the certificate, so that the member asks no more', () => {
    const member = new LoneMember();
    const signed = proposalWith();

    member.say(2, records.ballot(2, signed), records.certificate(signed));
    member.pass(1000, 100);

    expect([member.take('get'), member.votes.view(signed.id)?.outcome]).to.deep.equal([[], 'approve']);
  });

  it('are needed for a certificate that no client has asked for', () => {
    const member = new LoneMember();

    member.say(2, records.certificate(proposalWith()));

    expect(member.votes.list(10)).to.deep.equal([]);
  });
});
