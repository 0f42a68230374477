import { expect } from 'chai';
import type { SignedBallot } from '../../src/byzantine/ballots/ballot.ts';
import { EarlyRecords } from '../../src/voting/early-records.ts';
import { Electorate } from '../byzantine/electorate.ts';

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
