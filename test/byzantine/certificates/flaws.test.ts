import { expect } from 'chai';
import { abstain, type SignedBallot } from '../../../src/byzantine/ballots/ballot.ts';
import { expired, split } from '../../../src/byzantine/ballots/witness.ts';
import { verifyBatched } from '../../../src/byzantine/certificates/attestation.ts';
import { type Certificate, checkCertificate, encodeCertificate } from '../../../src/byzantine/certificates/certificate.ts';
import { isProven } from '../../../src/byzantine/certificates/evidence-check.ts';
import { checkGuard, type GuardFlaw, guardFlawText, payloadDigest } from '../../../src/byzantine/certificates/guard.ts';
import { rememberSignatures } from '../../../src/byzantine/certificates/member-crypto.ts';
import { configurationDigest } from '../../../src/byzantine/encoding/encoding.ts';
import type { Evidence } from '../../../src/byzantine/evidence.ts';
import type { Proposal } from '../../../src/byzantine/proposal.ts';
import { nodeId } from '../../../src/core/ids.ts';
import { nodeHashes } from '../../../src/crypto/node.ts';
import { x, y } from '../../support/votes/byzantine.ts';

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

describe('byzantine: what no valid signature makes right', () => {
  const trust = { hashes: nodeHashes, verify: () => true, configuration };
  const signature = { signature: new Uint8Array(64), index: 0, path: [] };
  const ballot = { proposal: x, voter: 0, choices: Uint8Array.of(0) };

  it('is a path of more than six steps, a leaf beyond its tree, or a step that is no hash', () => {
    const isRight = (steps: number, index: number, bytes = 32): boolean => {
      const path = Array.from({ length: steps }, () => new Uint8Array(bytes));
      return verifyBatched(nodeHashes, () => true, new Uint8Array(32), { type: 'ballot', ballot }, { ...signature, index, path });
    };

    expect([isRight(6, 63), isRight(7, 0), isRight(2, 4), isRight(1, 0, 31)]).to.deep.equal([true, false, false, false]);
  });

  const pairs: [string, (member: number, proposal: typeof x, byte: number) => object][] = [
    ['double_ballot', (voter, proposal, byte) => ({ ballot: { proposal, voter, choices: Uint8Array.of(byte) }, signature })],
    ['double_expiry', (voter, proposal, byte) => ({ expiry: { proposal, voter, items: Uint8Array.of(byte) }, signature })],
    ['double_attestation', (member, proposal, byte) => ({ proposal, member, outcome: Uint8Array.of(byte), signature })],
  ];
  for (const [kind, signed] of pairs)
    it(`is a ${kind} with a part of another member or vote, or of a stranger`, () => {
      const proves = (member: number, second: object): boolean =>
        isProven({ kind, proposal: x, member, first: signed(member, x, 1), second } as Evidence, trust);

      expect([
        proves(0, signed(0, x, 2)),
        proves(0, signed(1, x, 2)),
        proves(0, signed(0, y, 2)),
        proves(4, signed(4, x, 2)),
      ]).to.deep.equal([true, false, false, false]);
    });

  it("is any outcome but an approval, or another subject; the refusal names the certificate's", () => {
    const action = { kind: 'k', subject: 's', payload: '' };
    const items = [{ subject: 's', payloadDigest: payloadDigest(nodeHashes, '') }];
    const proposal = {
      cluster: 'c',
      epoch: 0,
      kind: 'k',
      items,
      options: ['approve', 'reject'],
      minSupport: 3,
      proposer: 0,
      proposerSeq: 0,
      timeoutMs: 100,
      notAfterMs: 0,
    };
    const flawOf = (outcome: number[], subject = 's'): unknown => {
      const attestation = { cluster: 'c', epoch: 0, configuration: x, proposal: x, outcome: Uint8Array.from(outcome) };
      const bytes = encodeCertificate({
        attestation,
        memberCount: 4,
        attesters: [],
        proposal: { id: x, proposal, signature: signature.signature },
        ballots: [],
      });
      const verdict = checkGuard(bytes, { ...action, subject }, trust);
      return verdict.ok || Object.values(verdict.flaw).at(-1);
    };

    expect([[1], [2], [split], [expired], []].map((outcome) => flawOf(outcome))).to.deep.equal([
      'reject',
      'no option',
      'no consensus (split)',
      'no consensus (expired)',
      'no consensus (expired)',
    ]);
    expect(flawOf([0], 'other')).to.equal('s');
  });
});

describe('byzantine: remembered signatures at the edges', () => {
  const key = new Uint8Array(32);
  const good = new Uint8Array(64);

  it('are of messages up to 128 bytes, and are compared to their last byte', () => {
    let checks = 0;
    const verify = rememberSignatures((_key, _message, signature) => ++checks > 0 && signature === good, 8);
    const checksFor = (bytes: number): number => {
      checks = 0;
      for (let i = 0; i < 2; i++) verify(key, new Uint8Array(bytes), good);
      return checks;
    };

    expect([checksFor(129), checksFor(128)]).to.deep.equal([2, 1]);
    expect([good.with(63, 1), good.subarray(1)].map((other) => verify(key, new Uint8Array(128), other))).to.deep.equal([false, false]);
    expect(checks, 'a short signature costs no check').to.equal(2);
  });
});
