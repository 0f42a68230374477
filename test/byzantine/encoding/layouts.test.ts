// Members of other releases read these bytes, and stores hold them. So no number here may change.

import { createHash } from 'node:crypto';
import { expect } from 'chai';
import { signBatch } from '../../../src/byzantine/certificates/attestation.ts';
import { decodeCertificate, encodeCertificate } from '../../../src/byzantine/certificates/certificate.ts';
import { decodeAccusation, encodeAccusation } from '../../../src/byzantine/channel/evidence-encoding.ts';
import { closeFrame, decodeVoteFrame, encodeVoteFrame, type FrameHeader, isFrame, toAll } from '../../../src/byzantine/channel/frame.ts';
import { decodeAnnouncement, encodeAnnouncement, isAnnouncement } from '../../../src/byzantine/channel/key-announcement.ts';
import {
  decodeRecord,
  encodeMessage,
  encodeRecord,
  type FrameRecord,
  packRecords,
  unpackRecords,
} from '../../../src/byzantine/channel/records.ts';
import {
  configurationDigest,
  decodeConfiguration,
  decodeSignedProposal,
  encodeConfiguration,
  encodeSignedProposal,
} from '../../../src/byzantine/encoding/encoding.ts';
import type { Evidence } from '../../../src/byzantine/evidence.ts';
import type { Proposal } from '../../../src/byzantine/proposal.ts';
import { type NodeId, nodeId } from '../../../src/core/ids.ts';
import { nodeHashes } from '../../../src/crypto/node.ts';
import { statement, vote, x, y, z } from '../../support/votes/byzantine.ts';
import { Electorate, someDigest } from '../../support/votes/electorate.ts';

const zeros = (length: number): Uint8Array => new Uint8Array(length);
const times = <T>(length: number, item: T): T[] => Array.from({ length }, () => item);
const signature = { signature: zeros(64), index: 0, path: [] };
const ballot = (voter = 0, items = 1) => ({ ballot: { proposal: x, voter, choices: zeros(items) }, signature });
const expiry = (voter = 0, bytes = 1) => ({ expiry: { proposal: x, voter, items: zeros(bytes) }, signature });
const attestation = (member = 0, items = 1) => ({ proposal: x, member, outcome: zeros(items), signature });
const witness = (ballots = 0, expiries = 0) => ({
  proposal: x,
  value: y,
  outcome: zeros(1),
  ballots: times(ballots, ballot()),
  expiries: times(expiries, expiry()),
});
const says = (fields: Parameters<typeof statement>[0] = {}, bitmapBytes = 1) =>
  ({
    type: 'statement',
    statement: statement(fields),
    seen: undefined,
    ballots: zeros(bitmapBytes),
    expiries: zeros(1),
    asks: false,
  }) as const;

/** Expects that a thing of size `most` is read, and one of the next size is not. */
function expectLimit(most: number, isRead: (size: number) => boolean, step = 1): void {
  expect([isRead(most), isRead(most + step)], `up to ${most}`).to.deep.equal([true, false]);
}

describe('byzantine: the layout of records', () => {
  const all: FrameRecord[] = [
    { ...says(), proposal: x },
    { type: 'ballot', ballot: ballot() },
    { type: 'expiry', expiry: expiry() },
    { type: 'witness', witness: witness(1, 1) },
    { type: 'want', proposal: x, value: y },
    { type: 'attestation', attestation: attestation() },
    { type: 'proposal', bytes: zeros(1) },
    { type: 'certificate', bytes: zeros(1) },
    { type: 'get', digest: x },
    { type: 'blob', bytes: zeros(1) },
    { type: 'policy', kinds: ['k'], asks: true },
  ];

  it('numbers their types from 1 to 11, and knows no other', () => {
    expect(all.map((record) => encodeRecord(record)[0])).to.deep.equal(all.map((_, i) => i + 1));
    expect(all.map((record) => decodeRecord(encodeRecord(record)))).to.deep.equal(all);
    expect(decodeRecord(encodeRecord({ type: 'get', digest: x }).with(0, 12))).to.equal(undefined);
  });

  it("is the same for an engine's messages", () => {
    const messages = [says(), { type: 'ballot', ballot: ballot() }, { type: 'want', value: y }] as const;

    expect(messages.map((message) => decodeRecord(encodeMessage(x, message)))).to.deep.equal([all[0], all[1], all[4]]);
  });

  const limits: [string, number, (size: number) => FrameRecord][] = [
    ["a ballot's voter", 127, (size) => ({ type: 'ballot', ballot: ballot(size) })],
    ["an expiry's voter", 127, (size) => ({ type: 'expiry', expiry: expiry(size) })],
    ["an attestation's member", 127, (size) => ({ type: 'attestation', attestation: attestation(size) })],
    ["a ballot's choices", 1024, (size) => ({ type: 'ballot', ballot: ballot(0, size) })],
    ["the bytes of an expiry's bitmap", 128, (size) => ({ type: 'expiry', expiry: expiry(0, size) })],
    ["the bytes of a statement's bitmap", 16, (size) => ({ ...says({}, size), proposal: x })],
    ["a witness's ballots", 128, (size) => ({ type: 'witness', witness: witness(size) })],
    ["a witness's expiries", 128, (size) => ({ type: 'witness', witness: witness(0, size) })],
    [
      'the steps of a path',
      6,
      (size) => ({ type: 'ballot', ballot: { ...ballot(), signature: { ...signature, path: times(size, zeros(32)) } } }),
    ],
    [
      'the leaf of a path of two steps',
      3,
      (index) => ({ type: 'ballot', ballot: { ...ballot(), signature: { ...signature, index, path: times(2, zeros(32)) } } }),
    ],
    ['the bytes of a proposal', 320 * 1024, (size) => ({ type: 'proposal', bytes: zeros(size) })],
    ['the bytes of a certificate', 640 * 1024, (size) => ({ type: 'certificate', bytes: zeros(size) })],
    ['the bytes of a payload', 64 * 1024, (size) => ({ type: 'blob', bytes: zeros(size) })],
    ['the kinds of a policy', 256, (size) => ({ type: 'policy', kinds: times(size, 'k'), asks: false })],
  ];
  for (const [what, most, recordOf] of limits)
    it(`limits ${what} to ${most}`, () => {
      expectLimit(most, (size) => decodeRecord(encodeRecord(recordOf(size))) !== undefined);
    });

  describe('of a statement', () => {
    const recordOf = (fields: Parameters<typeof statement>[0]): FrameRecord => ({ ...says(fields), proposal: x });
    const isRead = (bytes: Uint8Array): boolean => decodeRecord(bytes) !== undefined;

    it('has each value once, and refers to it by its place', () => {
      const hex = encodeRecord(
        recordOf({ view: 2, frozen: [vote(1, y), undefined, undefined, undefined], current: [z, y, undefined, undefined] }),
      ).toHex();

      expect(hex.slice(2 * 39)).to.equal(
        ['01000000', '01000000', '02000000', '02000000', '02', y, z, '0001000000', 'ff'.repeat(5), '0100ffff', 'ffff'].join(''),
      );
    });

    it('holds twelve different values', () => {
      const voteOf = (byte: number) => vote(0, someDigest(byte));
      const value = someDigest;
      const full = recordOf({
        frozen: [voteOf(1), voteOf(2), voteOf(3), voteOf(4)],
        previous: [voteOf(5), voteOf(6)],
        current: [value(7), value(8), value(9), value(10)],
        proposed: value(11),
        decided: value(12),
      });

      expect(decodeRecord(encodeRecord(full))).to.deep.equal(full);
    });

    it('is the only one: no value is unused, listed twice, or used out of order', () => {
      const bytes = encodeRecord(recordOf({ current: [x, y, x, y] }));
      const withPlaces = (...places: number[]): Uint8Array => Uint8Array.of(...bytes.subarray(0, -6), ...places, 255, 255);

      expect(
        [
          [0, 1, 0, 1],
          [0, 0, 0, 0],
          [1, 0, 1, 0],
          [0, 1, 2, 0],
        ].map((places) => isRead(withPlaces(...places))),
      ).to.deep.equal([true, false, false, false]);
      expect(isRead(bytes.map((byte) => (byte === 0xbb ? 0xaa : byte)))).to.equal(false);
    });
  });
});

describe('byzantine: the layout of a payload', () => {
  const maxBytes = 1_040_384;
  const lengthsOf = (...lengths: number[]): number[] => packRecords(lengths.map(zeros)).map(({ length }) => length);

  it('has 512 records, or 8 KiB less than 1 MiB, with four bytes for each length', () => {
    expect(lengthsOf(...times(1025, 1))).to.deep.equal([512 * 5, 512 * 5, 5]);
    expect([lengthsOf(maxBytes - 4), lengthsOf(1, maxBytes - 9), lengthsOf(1, maxBytes - 8, 0)]).to.deep.equal([
      [maxBytes],
      [maxBytes],
      [5, maxBytes],
    ]);
    expect(() => lengthsOf(maxBytes - 3)).to.throw('a record fits a frame');
  });

  it('is read up to that size', () => {
    const part = (length: number): Uint8Array[] => packRecords([encodeRecord({ type: 'certificate', bytes: zeros(length - 9) })]);

    expectLimit(maxBytes, (size) => unpackRecords(Buffer.concat([...part(600_000), ...part(size - 600_000)])) !== undefined);
  });

  it('is not read if a record ends elsewhere than its length says, or is malformed at its very end', () => {
    const [get = zeros(0)] = packRecords([encodeRecord({ type: 'get', digest: x })]);

    expect([get.with(0, 32), get.with(4, 12)].map(unpackRecords)).to.deep.equal([undefined, undefined]);
  });
});

describe('byzantine: the layout of a frame', () => {
  const header: FrameHeader = { cluster: zeros(8).fill(7), epoch: 1, from: 2, to: 3, fromGeneration: 4, toGeneration: 5, boot: 6, seq: 8 };
  const frameOf = (fields: Partial<FrameHeader> = {}, tags = 1, payload: Uint8Array = Uint8Array.of(9)): Uint8Array =>
    closeFrame(encodeVoteFrame({ ...header, ...fields }, payload), times(tags, zeros(32)));
  const isRead = (bytes: Uint8Array): boolean => decodeVoteFrame(bytes, 4) !== undefined;

  it('is this, field after field', () => {
    const fields = [
      '4251',
      '01',
      '01',
      '07'.repeat(8),
      '01000000',
      '0200',
      '0300',
      '04000000',
      '05000000',
      '06000000',
      '0800000000000000',
      '01000000',
      '09',
    ];

    expect(frameOf({}, 0).toHex()).to.equal(fields.join(''));
    expect(decodeVoteFrame(frameOf(), 4)?.header).to.deep.equal(header);
  });

  it('has no other magic, version or type', () => {
    expect([0, 1, 2, 3].map((at) => isRead(frameOf().with(at, 9)))).to.deep.equal([false, false, false, false]);
    expect([frameOf(), frameOf().with(0, 9), frameOf().with(1, 9)].map(isFrame)).to.deep.equal([true, false, false]);
  });

  it('goes to all as 65,535, with a tag for each and no key of a receiver, and comes from no such sender', () => {
    const toEach = (toGeneration: number, payload?: Uint8Array): Uint8Array => frameOf({ to: 65_535, toGeneration }, 4, payload);

    expect([toEach(0), toEach(1), toEach(0, zeros(0)), toEach(0, zeros(1_040_384))].map(isRead)).to.deep.equal([true, false, true, true]);
    expectLimit(toAll - 1, (from) => isRead(frameOf({ from })));
  });
});

describe('byzantine: the layout of an announcement', () => {
  const words = { cluster: 'c', nodeId: nodeId('n'), generation: 1, boot: 2, publicKey: zeros(32).fill(3) };
  const bytesOf = (fields: Partial<typeof words> = {}): Uint8Array => encodeAnnouncement({ ...words, ...fields }, () => zeros(64));

  it('is this, field after field', () => {
    expect(bytesOf().toHex()).to.equal(
      ['514b', '01', '010063', '01006e', '01000000', '02000000', '03'.repeat(32), '00'.repeat(64)].join(''),
    );
    expect([bytesOf(), bytesOf().with(0, 9), bytesOf().with(1, 9)].map(isAnnouncement)).to.deep.equal([true, false, false]);
  });

  it('has a generation from 1, and the name of a node', () => {
    const all = [{}, { generation: 0 }, { nodeId: 'no name' as NodeId }, { cluster: '' }];

    expect(all.map((fields) => decodeAnnouncement(bytesOf(fields)) !== undefined)).to.deep.equal([true, false, false, false]);
  });
});

describe('byzantine: the layout of evidence', () => {
  const about = { proposal: x, member: 0 };
  const kinds: Evidence[] = [
    { kind: 'double_ballot', ...about, first: ballot(), second: ballot() },
    { kind: 'double_expiry', ...about, first: expiry(), second: expiry() },
    { kind: 'double_attestation', ...about, first: attestation(), second: attestation() },
    { kind: 'equivocation_mac', ...about, before: statement({ view: 1 }), after: statement(), why: 'its view went backwards' },
  ];

  it('numbers its kinds from 1 to 4, and accuses one of 128 members', () => {
    for (const [i, evidence] of kinds.entries()) {
      expect(encodeAccusation({ epoch: 0, evidence })[4]).to.equal(i + 1);
      expect(decodeAccusation(encodeAccusation({ epoch: 0, evidence }))).to.deep.equal({ epoch: 0, evidence });
      expectLimit(127, (member) => decodeAccusation(encodeAccusation({ epoch: 0, evidence: { ...evidence, member } })) !== undefined);
    }
  });
});

describe('byzantine: the layouts of proposals, configurations and certificates', () => {
  const item = { subject: 's', payloadDigest: x };
  const least: Proposal = {
    cluster: 'c',
    epoch: 0,
    kind: 'k',
    items: [item],
    options: ['a', 'b'],
    minSupport: 1,
    proposer: 0,
    proposerSeq: 0,
    timeoutMs: 100,
    notAfterMs: 0,
  };
  const signedOf = (fields: Partial<Proposal> = {}) => ({ id: x, proposal: { ...least, ...fields }, signature: zeros(64) });

  const limits: [string, number, (size: number) => Partial<Proposal>][] = [
    ['cluster', 128, (size) => ({ cluster: 'c'.repeat(size) })],
    ['kind', 64, (size) => ({ kind: 'k'.repeat(size) })],
    ['subject', 256, (size) => ({ items: [{ ...item, subject: 's'.repeat(size) }] })],
    ['support', 128, (minSupport) => ({ minSupport })],
    ['proposer', 127, (proposer) => ({ proposer })],
  ];
  for (const [what, most, fieldsOf] of limits)
    it(`limit a proposal's ${what} to ${most}`, () => {
      expectLimit(most, (size) => decodeSignedProposal(nodeHashes, encodeSignedProposal(signedOf(fieldsOf(size)))) !== undefined);
    });

  it('cost one hash for a configuration, however often its digest is asked for', () => {
    let hashed = 0;
    const hashes = { ...nodeHashes, sha256: (bytes: Uint8Array) => (hashed++, nodeHashes.sha256(bytes)) };
    const configuration = { cluster: 'c', epoch: 0, members: [], previous: undefined, kindsVersion: 1 };

    for (let i = 0; i < 2; i++) configurationDigest(hashes, configuration);

    expect(hashed).to.equal(1);
  });

  it('are made once for a proposal, or kept as they came', () => {
    const signed = signedOf();
    const bytes = encodeSignedProposal(signed);
    const read = decodeSignedProposal(nodeHashes, bytes);

    for (const each of [signed, read]) expect(each && encodeSignedProposal(each)).to.equal(bytes);
  });

  it('give a configuration from 1 to 128 members, each with the name of a node', () => {
    const isRead = (count: number, name = 'n'): boolean => {
      const members = times(count, { nodeId: name as NodeId, ed25519PublicKey: zeros(32) });
      return (
        decodeConfiguration(encodeConfiguration({ cluster: 'c', epoch: 0, members, previous: undefined, kindsVersion: 1 })) !== undefined
      );
    };

    expect([isRead(0), isRead(1), isRead(128), isRead(129)]).to.deep.equal([false, true, true, false]);
    expect([isRead(1, 'n'.repeat(128)), isRead(1, 'no name')]).to.deep.equal([true, false]);
  });

  it('give a certificate from 1 to 128 members, and its signers in their order', () => {
    const bytesOf = (memberCount: number, ...signers: number[]): Uint8Array =>
      encodeCertificate({
        attestation: { cluster: 'c', epoch: 0, configuration: x, proposal: x, outcome: zeros(1) },
        memberCount,
        attesters: signers.map((member) => ({ member, signature })),
        proposal: signedOf(),
        ballots: [],
      });

    expect([0, 1, 8, 128, 129].map((count) => decodeCertificate(nodeHashes, bytesOf(count))?.memberCount)).to.deep.equal([
      undefined,
      1,
      8,
      128,
      undefined,
    ]);
    expect(decodeCertificate(nodeHashes, bytesOf(4, 0, 3))?.attesters.map(({ member }) => member)).to.deep.equal([0, 3]);
    for (const signers of [[4], [-1], [1, 1], [0, 2, 1]]) expect(() => bytesOf(4, ...signers)).to.throw('in their order');
  });

  it('begin a certificate with QCRT, and enclose a proposal that can be read', () => {
    const attested = { cluster: 'c', epoch: 0, configuration: x, proposal: x, outcome: zeros(1) };
    const bytesOf = (kind: string): Uint8Array =>
      encodeCertificate({ attestation: attested, memberCount: 1, attesters: [], proposal: signedOf({ kind }), ballots: [] });

    expect([bytesOf('k').with(0, 0), bytesOf('')].map((bytes) => decodeCertificate(nodeHashes, bytes))).to.deep.equal([
      undefined,
      undefined,
    ]);
  });

  it('give these bytes for a whole certificate, whose signatures cover trees of this shape', () => {
    const bytes = encodeCertificate(new Electorate(4).certificate({ withBallots: true }));

    expect(createHash('sha256').update(bytes).digest('hex')).to.equal('113cdc309c3adfd110d9e4a82ab3804582e31440bf111229030da4e1e5fb98d9');
  });

  it('sign from 1 to 64 things at once', () => {
    const sign = (count: number) => () => signBatch(nodeHashes, () => zeros(64), times(count, { type: 'ballot', ballot: ballot().ballot }));

    for (const count of [0, 65]) expect(sign(count)).to.throw('between one thing and its limit');
  });
});
