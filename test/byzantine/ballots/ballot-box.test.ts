import { expect } from 'chai';
import { BallotBox } from '../../../src/byzantine/ballots/ballot-box.ts';
import { abstain } from '../../../src/byzantine/ballots/ballot.ts';
import { faultOf, tallyOf } from '../../../src/byzantine/ballots/tally.ts';
import type { Witness } from '../../../src/byzantine/ballots/witness.ts';
import { expired, split } from '../../../src/byzantine/ballots/witness.ts';
import { proposalFacts, Signing } from '../../support/votes/byzantine.ts';

const sign = new Signing();
const box = (of = proposalFacts): BallotBox => new BallotBox(of, sign);

describe('byzantine: outcomes of ballots', () => {
  const table = [
    ['three for an option', [0, 0, 0], 0],
    ['three for the other', [1, 1, 0, 1], 1],
    ['two for one: more may come', [0, 0, 1], undefined],
    ['two each: none can win', [0, 0, 1, 1], split],
    ['one each and an abstention: none can win', [0, 1, abstain], split],
    ['nothing yet', [], undefined],
    ['all abstain', [abstain, abstain], split],
  ] as const;
  for (const [title, choices, outcome] of table) {
    it(title, () => {
      const ballots = choices.map((choice, voter) => sign.by(voter, choice));

      expect(tallyOf(proposalFacts, ballots, []).conclusive?.[0]).to.equal(outcome);
    });
  }

  it('an item expires by a quorum, each item by itself', () => {
    const bundle = { ...proposalFacts, items: 3 };
    const ballots = [0, 1, 2].map((voter) => sign.by(voter, 0, voter === 0 ? 0 : 1, voter === 0 ? 0 : 1));
    const expiries = [1, 2, 3].map((voter) => sign.expiryBy(voter, bundle, 1, 2));

    expect(tallyOf(bundle, ballots, expiries).afterExpiry).to.deep.equal(Uint8Array.of(0, expired, expired));
    expect(tallyOf(bundle, ballots, expiries.slice(1)).afterExpiry).to.equal(undefined);
    expect(tallyOf(bundle, ballots, [...expiries.slice(1), sign.expiryBy(0, bundle, 1)]).afterExpiry).to.equal(undefined);
  });
});

describe('byzantine: the ballot box', () => {
  it('takes one ballot a voter, and is conclusive when they are', () => {
    const taken = box();

    for (const voter of [0, 1, 2]) {
      expect(taken.conclusive).to.equal(undefined);
      expect(taken.addBallot(sign.by(voter, 1)).type).to.equal('taken');
    }

    expect(taken.conclusive?.outcome).to.deep.equal(Uint8Array.of(1));
    expect(taken.ballotBits).to.deep.equal(Uint8Array.of(0b0111));
    expect(taken.addBallot(sign.by(1, 1)).type).to.equal('ignored');
  });

  it('rejects invalid ballots, and those not signed by their voter', () => {
    const taken = box();

    expect(taken.addBallot(sign.forged(1, 0))).to.include({ type: 'rejected', why: 'ballot not signed by its voter' });
    for (const ballot of [sign.by(1, 2), sign.by(1, 0, 0), sign.by(1), sign.by(4, 0), sign.by(1, 255)]) {
      expect(taken.addBallot(ballot)).to.include({ type: 'rejected', why: 'malformed ballot' });
    }
    expect(taken.ballotBits).to.deep.equal(Uint8Array.of(0));
  });

  it('counts a voter with two ballots for nothing, and shows them', () => {
    const taken = box();
    for (const ballot of [sign.by(0, 0), sign.by(1, 0), sign.by(3, 1)]) taken.addBallot(ballot);

    taken.addBallot(sign.by(3, 0));

    expect(taken.conclusive).to.equal(undefined);
    const evidence = taken.takeEvidence();
    expect(evidence.map(({ kind, member }) => [kind, member])).to.deep.equal([['double_ballot', 3]]);
    expect(taken.takeEvidence()).to.deep.equal([]);
    expect(taken.addBallot(sign.by(3, abstain)).type, 'a third tells nothing new').to.equal('ignored');
    taken.addBallot(sign.by(2, 0));
    expect(taken.conclusive?.ballots.map(({ ballot }) => ballot.voter)).to.deep.equal([0, 1, 2]);
  });

  it('keeps a witness once formed, whatever comes to light', () => {
    const taken = box();
    for (const voter of [0, 1, 3]) taken.addBallot(sign.by(voter, 0));

    taken.addBallot(sign.by(3, 1));

    expect(taken.conclusive?.outcome).to.deep.equal(Uint8Array.of(0));
    expect(taken.openItems).to.equal(undefined);
  });

  it('names the items that are open at the deadline', () => {
    const bundle = { ...proposalFacts, items: 3 };
    const taken = box(bundle);
    for (const voter of [0, 1, 2]) taken.addBallot(sign.by(voter, 0, voter === 0 ? 0 : 1, 1));

    expect(taken.openItems).to.deep.equal(Uint8Array.of(0b010));
  });

  it('expires with a quorum of expiries, one a voter', () => {
    const taken = box();
    taken.addBallot(sign.by(0, 0));
    taken.addExpiry(sign.expiryBy(0, proposalFacts, 0));
    taken.addExpiry(sign.expiryBy(1, proposalFacts, 0));
    expect(taken.afterExpiry).to.equal(undefined);

    taken.addExpiry(sign.expiryBy(2, proposalFacts, 0));

    expect(taken.afterExpiry?.outcome).to.deep.equal(Uint8Array.of(expired));
    expect(taken.conclusive).to.equal(undefined);
  });

  it('lets an expiry grow, and reports a member that signed two of which neither contains the other', () => {
    const bundle = { ...proposalFacts, items: 3 };
    const taken = box(bundle);
    for (const voter of [0, 1]) taken.addExpiry(sign.expiryBy(voter, bundle, 0, 1, 2));
    for (const voter of [0, 1, 2]) taken.addBallot(sign.by(voter, 0, 0, voter === 2 ? 1 : 0));
    taken.addExpiry(sign.expiryBy(2, bundle, 0));
    expect(taken.afterExpiry).to.equal(undefined);

    expect(taken.addExpiry(sign.expiryBy(2, bundle, 0, 2)).type).to.equal('taken');
    expect(taken.addExpiry(sign.expiryBy(2, bundle, 2)).type, 'an older one, late').to.equal('ignored');
    expect(taken.afterExpiry?.outcome).to.deep.equal(Uint8Array.of(0, 0, expired));
    expect(taken.hasEvidence).to.equal(false);

    expect(taken.addExpiry(sign.expiryBy(2, bundle, 1, 2)).type).to.equal('taken');
    expect(taken.takeEvidence().map(({ kind, member }) => [kind, member])).to.deep.equal([['double_expiry', 2]]);
  });

  it('rejects an invalid expiry, and one not signed by its voter', () => {
    const verdicts = [sign.expiryBy(4, proposalFacts, 0), { ...sign.expiryBy(1, proposalFacts, 0) }].map((expiry) =>
      box().addExpiry(expiry),
    );

    expect(verdicts).to.deep.equal(['malformed expiry', 'expiry not signed by its voter'].map((why) => ({ type: 'rejected', why })));
  });

  it('checks no signature that its caller has checked', () => {
    expect([
      box().addBallot(sign.forged(1, 0), 'checked').type,
      box().addExpiry({ ...sign.expiryBy(1, proposalFacts, 0) }, 'checked').type,
    ]).to.deep.equal(['taken', 'taken']);
  });

  it('vouches for the very ballots and expiries that it holds, and for no copy', () => {
    const taken = box();
    const first = sign.by(1, 0);
    const second = sign.by(1, 1);
    const expiry = sign.expiryBy(2, proposalFacts, 0);
    for (const ballot of [first, second]) taken.addBallot(ballot);
    taken.addExpiry(expiry);

    expect([first, second, expiry, { ...first }, sign.by(2, 0)].map(taken.has)).to.deep.equal([true, true, true, false, false]);
  });

  it('counts an expiry that has grown once, and a voter with two for nothing', () => {
    const bundle = { ...proposalFacts, items: 2 };
    const taken = box(bundle);
    for (const voter of [0, 1, 2]) taken.addBallot(sign.by(voter, voter === 2 ? 1 : 0, 0));
    for (const [voter, ...items] of [
      [0, 0],
      [0, 0, 1],
      [3, 0],
      [3, 1],
      [1, 0],
    ] as const)
      taken.addExpiry(sign.expiryBy(voter, bundle, ...items));
    expect([taken.afterExpiry, taken.hasEvidence, taken.addExpiry(sign.expiryBy(3, bundle, 0, 1)).type]).to.deep.equal([
      undefined,
      true,
      'ignored',
    ]);

    taken.addExpiry(sign.expiryBy(2, bundle, 0));

    expect(taken.afterExpiry?.expiries.map(({ expiry }) => expiry.voter)).to.deep.equal([0, 1, 2]);
  });

  it('has no result by expiries before the first one', () => {
    const taken = box();

    for (const voter of [0, 1, 2]) taken.addBallot(sign.by(voter, 0));

    expect(taken.afterExpiry).to.equal(undefined);
  });

  it('opens an item again that rested on a ballot that is one of two', () => {
    const taken = box({ ...proposalFacts, items: 2 });
    for (const voter of [0, 1, 3]) taken.addBallot(sign.by(voter, 0, voter === 3 ? abstain : 0));
    expect(taken.openItems).to.deep.equal(Uint8Array.of(0b10));

    taken.addBallot(sign.by(3, 1, 1));

    expect(taken.openItems).to.deep.equal(Uint8Array.of(0b11));
    expect(taken.contents).to.have.length(4);
  });
});

describe('byzantine: witnesses', () => {
  const outcome = Uint8Array.of(0);
  const good: Witness = {
    proposal: proposalFacts.proposal,
    value: sign.valueOf(proposalFacts.proposal, outcome),
    outcome,
    ballots: [0, 1, 2].map((voter) => sign.by(voter, 0)),
    expiries: [],
  };
  const gone: Witness = {
    ...good,
    value: sign.valueOf(proposalFacts.proposal, Uint8Array.of(expired)),
    outcome: Uint8Array.of(expired),
    ballots: [],
    expiries: [0, 1, 2].map((voter) => sign.expiryBy(voter, proposalFacts, 0)),
  };

  it('convince every member when their ballots show the outcome', () => {
    expect(faultOf(proposalFacts, sign, good)).to.equal(undefined);
    expect(faultOf(proposalFacts, sign, gone)).to.equal(undefined);
    const all = { ballots: [...good.ballots, sign.by(3, 1)], expiries: [...gone.expiries, sign.expiryBy(3, proposalFacts, 0)] };
    expect(faultOf(proposalFacts, sign, { ...good, ...all }), 'one of each member').to.equal(undefined);
  });

  const first = sign.by(0, 0);
  const second = sign.by(1, 0);
  const table = [
    ['it is for a different proposal', { ...good, proposal: good.value }],
    ['its outcome must have one byte per item', { ...good, outcome: Uint8Array.of(0, 0) }],
    ['it has more ballots or expiries than members', { ...good, ballots: [0, 1, 2, 3, 4].map((voter) => sign.by(voter, 0)) }],
    ['a ballot is malformed', { ...good, ballots: [...good.ballots, sign.by(4, 0)] }],
    [
      'it has more ballots or expiries than members',
      { ...gone, expiries: [0, 1, 2, 3, 4].map((voter) => sign.expiryBy(voter, proposalFacts, 0)) },
    ],
    ['an expiry is malformed', { ...gone, expiries: [...gone.expiries, sign.expiryBy(4, proposalFacts, 0)] }],
    ['it has two ballots from one voter', { ...good, ballots: [first, second, sign.by(1, 0)] }],
    ['its ballots do not show the outcome of item 0', { ...good, ballots: [first, second, sign.by(2, 1)] }],
    ['its ballots do not show the outcome of item 0', { ...good, ballots: [first, second] }],
    ['its ballots do not show the outcome of item 0', { ...good, outcome: Uint8Array.of(split) }],
    ['its ballots do not show the outcome of item 0', { ...gone, expiries: gone.expiries.slice(1) }],
    ['it has two expiries from one voter', { ...gone, expiries: [...gone.expiries.slice(1), sign.expiryBy(1, proposalFacts, 0)] }],
    ['its value is not the digest of its outcome', { ...good, value: gone.value }],
    ['a ballot is not signed by its voter', { ...good, ballots: [first, second, sign.forged(2, 0)] }],
    ['an expiry is not signed by its voter', { ...gone, expiries: [...gone.expiries.slice(1), forgedExpiry()] }],
  ] as const;
  for (const [why, witness] of table) {
    it(`are bad when ${why}`, () => {
      expect(faultOf(proposalFacts, sign, witness)).to.equal(why);
    });
  }

  function forgedExpiry() {
    return sign.expiry(1, { proposal: proposalFacts.proposal, voter: 0, items: Uint8Array.of(1) });
  }
});
