import { expect } from 'chai';
import { abstain, type SignedBallot } from '../../../src/byzantine/ballots/ballot.ts';
import { expired, split } from '../../../src/byzantine/ballots/witness.ts';
import { type Certificate, checkCertificate } from '../../../src/byzantine/certificates/certificate.ts';
import { type GuardFlaw, guardFlawText } from '../../../src/byzantine/certificates/guard.ts';
import { nodeHashes } from '../../../src/crypto/node.ts';
import { nodeId } from '../../../src/core/ids.ts';
import { configurationDigest } from '../../../src/byzantine/encoding/encoding.ts';
import type { Proposal } from '../../../src/byzantine/proposal.ts';
import { x, y } from '../support.ts';

const members = ['a', 'b', 'c', 'd'].map((name) => ({ nodeId: nodeId(name), ed25519PublicKey: new Uint8Array(32) }));
const configuration = { cluster: 'c', epoch: 0, members, previous: undefined, kindsVersion: 1 };

describe("byzantine: a certificate's content, whatever its signatures are", () => {
  const signature = { signature: new Uint8Array(64), index: 0, path: [] };
  const item = { subject: 's', payloadDigest: x };
  const proposal: Proposal = {
    cluster: 'c',
    epoch: 0,
    kind: 'k',
    items: [item, item],
    options: ['no', 'yes'],
    minSupport: 3,
    proposer: 0,
    proposerSeq: 0,
    timeoutMs: 100,
    notAfterMs: 0,
  };
  const by = (voter: number, ...choices: number[]): SignedBallot => ({
    ballot: { proposal: x, voter, choices: Uint8Array.from(choices) },
    signature,
  });
  const three = [0, 1, 2].map((voter) => by(voter, 1, abstain));

  function flawsOf(outcome: number[], fields: Partial<Certificate> = {}): string[] {
    const attestation = {
      cluster: 'c',
      epoch: 0,
      configuration: configurationDigest(nodeHashes, configuration),
      proposal: x,
      outcome: Uint8Array.from(outcome),
    };
    const certificate = {
      attestation,
      memberCount: 4,
      attesters: [0, 1, 2].map((member) => ({ member, signature })),
      proposal: { id: x, proposal, signature: signature.signature },
      ballots: [],
      ...fields,
    };
    return checkCertificate(certificate, { hashes: nodeHashes, verify: () => true, configuration }).map((flaw) =>
      guardFlawText(flaw, configuration),
    );
  }

  const cases: [string, number[], Partial<Certificate>, string[]][] = [
    ['a split without ballots for it', [1, split], { ballots: three }, []],
    ['an expiry without ballots for it', [1, expired], { ballots: three }, []],
    ['an outcome that too few ballots chose', [1, 0], { ballots: three }, ['the outcome of item 1 has 0 ballots; 3 required']],
    ['too short an outcome', [1], {}, ['the proposal does not allow the outcome of item 1']],
    ['too long an outcome', [1, 1, 1], {}, ['the proposal does not allow the outcome of item 2']],
    ['an outcome beyond the options', [2, 1], {}, ['the proposal does not allow the outcome of item 0']],
    ['another number of members', [1, 1], { memberCount: 5 }, ['its members differ from the known members']],
    [
      'a ballot of a stranger',
      [1, split],
      { ballots: [...three, by(4, 0, 0)] },
      ['the ballot of member 4 (not in the epoch) is invalid: the voter is not a member'],
    ],
    [
      'a second ballot',
      [1, split],
      { ballots: [...three, by(2, 0, 0)] },
      ['the ballot of c is invalid: the voter is duplicate or out of order'],
    ],
    [
      'a ballot with one choice',
      [1, split],
      { ballots: [...three, by(3, 0)] },
      ['the ballot of d is invalid: it must have one choice per item'],
    ],
    [
      'a ballot beyond the options',
      [1, split],
      { ballots: [...three, by(3, 0, 2)] },
      ['the ballot of d is invalid: it chooses an option that does not exist'],
    ],
    [
      'a ballot of another vote',
      [1, split],
      { ballots: [...three, { signature, ballot: { ...by(3, 0, 0).ballot, proposal: y } }] },
      ['the ballot of d is invalid: it is for a different proposal'],
    ],
  ];
  for (const [what, outcome, fields, flaws] of cases)
    it(`is ${flaws.length === 0 ? 'valid' : 'invalid'} with ${what}`, () => {
      expect(flawsOf(outcome, fields)).to.deep.equal(flaws);
    });
});

describe('byzantine: the text of a flaw', () => {
  const texts: [GuardFlaw, string][] = [
    [{ code: 'other_kind', found: 'k' }, 'its kind is k'],
    [{ code: 'other_subject', found: 's' }, 'its subject is s'],
    [{ code: 'other_payload', found: x }, `with the SHA-256 ${x}`],
    [{ code: 'not_approved', outcome: 'reject' }, 'the outcome is reject'],
    [{ code: 'wrong_cluster', expected: 'c', found: 'd' }, 'from cluster d; expected c'],
    [{ code: 'wrong_epoch', expected: 1, found: 2 }, 'from epoch 2; the known members are those of epoch 1'],
    [{ code: 'no_fault_tolerance', members: 3 }, 'has 3 members; 4 are required'],
    [{ code: 'wrong_proposal', attested: 'p', enclosed: 'q' }, 'for proposal p; the enclosed proposal is q'],
    [{ code: 'invalid_proposal', field: 'options' }, "the proposal's options is invalid"],
    [{ code: 'bad_proposal_signature', proposer: 1 }, 'of the proposer b is invalid'],
    [{ code: 'bad_signature', member: 2 }, 'the signature of c is invalid'],
    [{ code: 'quorum_short', signatures: 2, quorum: 3 }, '2 valid signatures; 3 required'],
  ];
  for (const [flaw, text] of texts)
    it(`has the facts of ${flaw.code}`, () => {
      expect(guardFlawText(flaw, configuration)).to.include(text);
    });
});
