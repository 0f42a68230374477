import { expect } from 'chai';
import type { Evidence } from '../../src/byzantine/evidence.ts';
import { silentLogger } from '../../src/core/logger.ts';
import { EvidenceStore } from '../../src/voting/evidence-store.ts';
import { TurnChanges } from '../../src/voting/turn.ts';
import { evidenceChange, type KeptAccusation } from '../../src/voting/vote-records.ts';
import { statement, x, y } from '../support/votes/byzantine.ts';
import { Electorate, someDigest } from '../support/votes/electorate.ts';

const electorate = new Electorate(4);
const { configuration } = electorate;

describe('node: what is kept of liars', () => {
  it('is the evidence that convinces others, however much a liar has sent that proves nothing', () => {
    const book = new EvidenceStore([], {
      configuration,
      configurationOf: () => undefined,
      logger: silentLogger,
      turnChanges: new TurnChanges(),
    });
    const lies = Array.from({ length: 40 }, (_, i): Evidence => {
      const proposal = electorate.proposal({ proposerSeq: i + 1 }).id;
      const [before, after] = [x, y].map((value, revision) => statement({ revision, current: [value, undefined, undefined, undefined] }));
      if (before === undefined || after === undefined) throw new Error('there are two');
      return { kind: 'equivocation_mac', proposal, member: 2, before, after, why: 'a vote changed' };
    });
    const proposal = electorate.proposal();
    const first = electorate.ballot(2, proposal, [0]);
    const second = electorate.ballot(2, proposal, [1]);

    for (const lie of lies) book.add(lie);
    book.add({ kind: 'double_ballot', proposal: proposal.id, member: 2, first, second });

    const kinds = book.all().map(({ evidence }) => evidence.kind);
    expect(kinds).to.have.length(33);
    expect(kinds).to.include('double_ballot');
  });
});

describe('votes: the book of evidence', () => {
  const signed = electorate.proposal();
  const first = electorate.ballot(2, signed, [0]);
  const second = electorate.ballot(2, signed, [1]);
  const lie = (member: number, vote: number): Evidence => ({ kind: 'double_ballot', proposal: someDigest(vote), member, first, second });
  /** In epoch 1 the members have each other's places. */
  const reversed = { ...configuration, epoch: 1, members: configuration.members.toReversed() };

  function bookWith(stored: readonly KeptAccusation[]) {
    const turnChanges = new TurnChanges();
    const logs: unknown[] = [];
    const logger = { ...silentLogger, warn: (fields: unknown) => void logs.push(fields) };
    const book = new EvidenceStore(stored, {
      configuration: reversed,
      configurationOf: (epoch) => (epoch === 0 ? configuration : undefined),
      logger,
      turnChanges,
    });
    return { book, turnChanges, logs };
  }

  it('numbers, stores and logs each lie once, and counts every one', () => {
    const { book, turnChanges, logs } = bookWith([]);
    const attestation = { proposal: signed.id, member: 2, outcome: Uint8Array.of(0), signature: first.signature };
    const otherKind: Evidence = { kind: 'double_attestation', proposal: someDigest(1), member: 2, first: attestation, second: attestation };

    for (const evidence of [lie(2, 1), lie(2, 1), lie(2, 2), lie(3, 1), otherKind]) book.add(evidence);

    expect([book.noticed, logs.length, book.all().map(({ number }) => number)]).to.deep.equal([5, 4, [0, 1, 2, 3]]);
    expect(turnChanges.take().changes).to.deep.equal(book.all().map(evidenceChange));
  });

  it("keeps a node's first 32 lies over all epochs, in whichever place the node was", () => {
    const { book } = bookWith(Array.from({ length: 31 }, (_, number) => ({ epoch: 0, number, evidence: lie(0, number) })));

    for (const evidence of [lie(3, 100), lie(3, 101), lie(0, 102)]) book.add(evidence);

    expect(
      book
        .all()
        .slice(31)
        .map(({ evidence }) => evidence),
    ).to.deep.equal([lie(3, 100), lie(0, 102)]);
  });

  it('deletes the oldest of 4,096', () => {
    const stored = Array.from({ length: 4095 }, (_, number) => ({ epoch: 7, number, evidence: lie(0, 0) }));
    const { book, turnChanges } = bookWith(stored);

    for (const vote of [1, 2]) book.add(lie(1, vote));

    expect([book.all().length, book.all()[0]?.number]).to.deep.equal([4096, 1]);
    expect(turnChanges.take().changes.filter(({ value }) => value === undefined)).to.deep.equal([
      { key: Uint8Array.of(101, 0, 0, 0, 0), value: undefined },
    ]);
  });
});
