import { expect } from 'chai';
import type { Certificate } from '../../src/byzantine/certificates/certificate.ts';
import type { Proposal } from '../../src/byzantine/proposal.ts';
import { nodeHashes, verifySignature } from '../../src/crypto/node.ts';
import { changeKey, endsSoon, mayChangeMembers, MembershipDecisions, memberDiffOf } from '../../src/voting/membership-decisions.ts';
import { adding, newcomers } from '../support/votes/changes.ts';
import { electorate } from './lone-member.ts';

const { configuration } = electorate;
const { proposal: base, id } = electorate.proposal({ kind: 'membership' });
const about = (subject: string): Proposal => ({ ...base, items: base.items.map((item) => ({ ...item, subject })) });
const approve = 0;
const reject = 1;
const expired = 255;

const ended = (proposal: Proposal, outcome: number, epoch = 0) =>
  ({ attestation: { epoch, outcome: Uint8Array.of(outcome) }, proposal: { id, proposal } }) as Certificate;

describe('votes on the members: their terms', () => {
  it('allow a day, and a quorum of ballots', () => {
    const terms = [
      [86_400_000, undefined],
      [86_400_000, 3],
      [86_400_001, 3],
      [1000, 4],
    ] as const;

    expect(terms.map(([timeoutMs, minSupport]) => endsSoon({ timeoutMs, minSupport }, configuration))).to.deep.equal([
      true,
      true,
      false,
      false,
    ]);
  });

  it('bind a member only with a single item', () => {
    const proposals = [base, { ...base, items: [...base.items, ...base.items] }, { ...base, kind: 'deploy' }];

    expect(proposals.map(mayChangeMembers)).to.deep.equal([true, false, false]);
  });

  it('name the nodes that come and go only by the exact bytes of a change', () => {
    const action = adding(5);
    const turnoverFor = (text: string) =>
      memberDiffOf({ hashes: nodeHashes, verify: verifySignature, configuration }, action, new TextEncoder().encode(text));

    expect([action.payload, `\uFEFF${action.payload}`, '{}'].map(turnoverFor)).to.deep.equal([
      { added: newcomers.slice(0, 1), removed: [] },
      undefined,
      undefined,
    ]);
  });
});

describe('votes on the members: their results', () => {
  it('have the approved changes of each epoch, and no votes of other kinds', () => {
    const results = new MembershipDecisions();

    for (const certificate of [ended(about('a'), approve), ended(about('b'), approve), ended(about('c'), approve, 1)])
      results.note(certificate);
    results.note(ended({ ...about('d'), kind: 'deploy' }, approve));

    const keys = (...subjects: string[]) => subjects.map((subject) => changeKey(about(subject)));
    expect([0, 1, 2].map((epoch) => [...results.approvedIn(epoch).keys()])).to.deep.equal([keys('a', 'b'), keys('c'), []]);
  });

  it('count the failed votes on a change, and remember that one was a rejection', () => {
    const results = new MembershipDecisions();
    const key = changeKey(base);

    const after = [expired, reject, expired].map((outcome) => (results.note(ended(base, outcome)), results.failuresOf(key)));

    expect([results.failuresOf('another'), ...after]).to.deep.equal([
      { rejected: false, failed: 0 },
      { rejected: false, failed: 1 },
      { rejected: true, failed: 2 },
      { rejected: true, failed: 3 },
    ]);
  });

  it('count the failures of the newest epoch alone', () => {
    const results = new MembershipDecisions();

    for (const epoch of [0, 0, 1, 0, 1]) results.note(ended(base, expired, epoch));

    expect(results.failuresOf(changeKey(base)).failed).to.equal(2);
  });

  it('count the failures of 1,024 changes, and go on counting those', () => {
    const results = new MembershipDecisions();

    for (const number of [...Array.from({ length: 1025 }).keys(), 0]) results.note(ended(about(`${number}`), expired));

    expect([0, 1023, 1024].map((number) => results.failuresOf(changeKey(about(`${number}`))).failed)).to.deep.equal([2, 1, 0]);
  });
});
