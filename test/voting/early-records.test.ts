import { expect } from 'chai';
import type { SignedBallot } from '../../src/byzantine/ballots/ballot.ts';
import { EarlyRecords, type RecordOfVote } from '../../src/voting/early-records.ts';
import { Electorate } from '../support/votes/electorate.ts';
import { records } from './lone-member.ts';

describe('Records that arrive before their proposal', () => {
  it("are kept up to a member's share in bytes, however few they are", () => {
    const early = new EarlyRecords(128);
    const electorate = new Electorate(4);
    const signed = electorate.proposal();
    const proposal = signed.id;
    const ballots = Array<SignedBallot>(100).fill(electorate.ballot(1, signed, Array<number>(1024).fill(0)));
    const record = {
      type: 'witness',
      witness: { proposal, value: proposal, outcome: new Uint8Array(1024), ballots, expiries: [] },
    } as const;

    for (const from of [1, 1, 1, 2]) early.add(from, proposal, record, 0);

    expect(early.take(proposal).map(({ from }) => from)).to.deep.equal([1, 2]);
  });
});

describe('votes: the request for a proposal whose records have come', () => {
  const signed = new Electorate(4).proposal();
  const { id } = signed;
  const want = { type: 'want', proposal: id, value: id } as const;

  /** The requests as `MEMBER@MS`, with a tick each 100 ms. */
  function requests(early: EarlyRecords, fromMs: number, untilMs: number): string[] {
    const made: string[] = [];
    for (let nowMs = fromMs; nowMs <= untilMs; nowMs += 100) early.tick(nowMs, (member) => made.push(`${member}@${nowMs}`));
    return made;
  }

  it('goes to one sender after the other, with a pause that doubles after each round', () => {
    const early = new EarlyRecords(4);
    for (const from of [1, 1, 2]) early.add(from, id, want, 1000);

    expect(requests(early, 1000, 5000)).to.deep.equal(['1@1200', '2@1400', '1@1600', '2@2000', '1@2400', '2@3200', '1@4000']);
  });

  it('ends after 5 s, when the records are dropped', () => {
    const early = new EarlyRecords(4);
    early.add(1, id, want, 1000);

    const kept = [6000, 6001].map((nowMs) => (early.tick(nowMs, () => {}), early.has(id)));

    expect([kept, early.take(id), requests(early, 6100, 9000)]).to.deep.equal([[true, false], [], []]);
  });

  it('waits a second if the proposal has come, and found no room', () => {
    const early = new EarlyRecords(4);
    early.postpone(id, 0);
    early.add(1, id, want, 1000);

    early.postpone(id, 1100);

    expect(requests(early, 1100, 2100)).to.deep.equal(['1@2100']);
  });

  it("keeps 16 MiB in all, and gives a member's share back when its records are taken", () => {
    const early = new EarlyRecords(128);
    const fill = (): number => {
      for (let count = 0; count < 100; count++) early.add(1, id, want, 0);
      return early.take(id).length;
    };

    // Each counts 2 KiB and its 65 bytes, of a share of 128 KiB.
    expect([fill(), fill()]).to.deep.equal([62, 62]);
  });

  it('knows the members that have sent a ballot of their own with a choice', () => {
    const early = new EarlyRecords(4);
    const said = [
      [1, records.ballot(1, signed, 0)],
      [2, records.ballot(2, signed, 1)],
      [3, records.ballot(1, signed, 0)],
      [3, want],
    ] as const;
    const before = early.votersFor(id, 0);

    for (const [from, record] of said) early.add(from, id, record as RecordOfVote, 0);

    expect([before, early.votersFor(id, 0), early.votersFor(id, 1)]).to.deep.equal([[], [1], [2]]);
  });
});
