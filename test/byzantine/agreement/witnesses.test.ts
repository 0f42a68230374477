import { expect } from 'chai';
import { Witnesses } from '../../../src/byzantine/agreement/witnesses.ts';
import { BallotBox } from '../../../src/byzantine/ballots/ballot-box.ts';
import { expired, type Witness } from '../../../src/byzantine/ballots/witness.ts';
import { proposalFacts, Signing, statement } from '../../support/votes/byzantine.ts';
import { someDigest } from '../../support/votes/electorate.ts';

const sign = new Signing();
const witnessOf = (choice: number, fields: Partial<Witness>): Witness => {
  const outcome = Uint8Array.of(choice);
  return {
    proposal: proposalFacts.proposal,
    value: sign.valueOf(proposalFacts.proposal, outcome),
    outcome,
    ballots: [],
    expiries: [],
    ...fields,
  };
};
const byBallots = (choice: number): Witness => witnessOf(choice, { ballots: [1, 2, 3].map((voter) => sign.by(voter, choice)) });
const byExpiries = (): Witness => witnessOf(expired, { expiries: [1, 2, 3].map((voter) => sign.expiryBy(voter, proposalFacts, 0)) });

function setUp(kept: readonly Witness[] = []): { box: BallotBox; witnesses: Witnesses } {
  const box = new BallotBox(proposalFacts, sign);
  return { box, witnesses: new Witnesses(proposalFacts, sign, box, kept) };
}

describe("byzantine: a member's witnesses", () => {
  it('put their ballots and expiries into the box, and are taken once', () => {
    const { box, witnesses } = setUp();

    const verdicts = [byExpiries(), byBallots(0), byBallots(0)].map((witness) => witnesses.offer(1, witness).type);

    expect([verdicts, box.ballotBits[0], box.expiryBits[0]]).to.deep.equal([['taken', 'taken', 'ignored'], 0b1110, 0b1110]);
    expect([witnesses.conclusive, witnesses.afterExpiry]).to.deep.equal([byBallots(0).value, byExpiries().value]);
  });

  it('include the last one of each member, although the box no longer shows its value', () => {
    const { witnesses } = setUp();

    for (const choice of [0, 1]) witnesses.offer(choice + 1, byBallots(choice));

    expect([witnesses.of(byBallots(1).value)?.outcome, witnesses.of(someDigest(1)), witnesses.of(undefined)]).to.deep.equal([
      Uint8Array.of(1),
      undefined,
      undefined,
    ]);
  });

  it('need no valid signature for a ballot or an expiry that the box has checked, but only for the same one', () => {
    const { box, witnesses } = setUp();
    for (const choice of [1, 0]) box.addBallot(sign.by(1, choice));
    box.addBallot(sign.by(2, 0));
    box.addExpiry(sign.expiryBy(1, proposalFacts, 0));
    box.addExpiry(sign.expiryBy(2, proposalFacts));
    const ballots = (choice: number) => [sign.forged(1, choice), sign.forged(2, choice), sign.by(3, choice)];
    const expiries = (forger: number) => byExpiries().expiries.map((each) => (each.expiry.voter === forger ? { ...each } : each));

    const offers = [
      witnessOf(1, { ballots: ballots(1) }),
      witnessOf(expired, { expiries: expiries(2) }),
      witnessOf(0, { ballots: ballots(0) }),
      witnessOf(expired, { expiries: expiries(1) }),
    ];

    expect(offers.map((witness) => witnesses.offer(3, witness).type)).to.deep.equal(['rejected', 'rejected', 'taken', 'taken']);
  });

  it('are stored once for the values that a statement names', () => {
    const { witnesses } = setUp();
    witnesses.offer(1, byBallots(0));
    const said = statement({ proposed: someDigest(1), decided: byBallots(0).value });

    expect([witnesses.keep(statement()), witnesses.keep(said), witnesses.keep(said), witnesses.kept.length]).to.deep.equal([
      false,
      true,
      false,
      1,
    ]);
  });

  it('are 32 at most: the oldest goes that the statement does not name', () => {
    const old = Array.from({ length: 33 }, (_, i) => witnessOf(0, { value: someDigest(i) }));
    const { witnesses } = setUp(old);

    witnesses.keep(statement({ decided: someDigest(0) }));

    expect(witnesses.kept).to.deep.equal(old.toSpliced(1, 1));
  });
});
