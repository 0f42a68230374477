import { assert } from '../../core/assert.ts';
import { abstain, type BatchSignature, bitmapOf, hasBit, isBitmap, type SignedBallot } from '../ballots/ballot.ts';
import { expired, split } from '../ballots/witness.ts';
import type { Hashes, VerifySignature } from '../crypto.ts';
import { type ByteReader, type ByteWriter, decodeStrictly, encode, label } from '../encoding/bytes.ts';
import {
  configurationDigest,
  decodeSignedProposal,
  encodeSignedProposal,
  format,
  maxSignedProposalBytes,
  readBatchSignature,
  readSignedBallot,
  writeBatchSignature,
  writeSignedBallot,
} from '../encoding/encoding.ts';
import { type EpochConfiguration, maxMembers, type MemberIndex } from '../epoch.ts';
import type { SignedProposal } from '../proposal.ts';
import { byzantineQuorum, faultTolerance } from '../quorum.ts';
import { type Attestation, readAttestation, verifyBatched, writeAttestation } from './attestation.ts';
import { invalidField, type ProposalField } from './proposal-validity.ts';

/** A member's signature of a certificate's attestation. */
interface Attester {
  readonly member: MemberIndex;
  readonly signature: BatchSignature;
}

/**
 * The proof of a decision for anyone who knows the epoch's members: the proposal, the outcome, and a quorum's
 * signatures. Any two certificates of an epoch share an honest signer. No decision is acted on without a certificate.
 */
export interface Certificate {
  readonly attestation: Attestation;
  /** The number of members of the epoch, N, which is the width of the bitmap of signers. */
  readonly memberCount: number;
  /** Sorted by member, without duplicates. */
  readonly attesters: readonly Attester[];
  readonly proposal: SignedProposal;
  /** Sorted by voter, without duplicates; empty if the ballots were left out. */
  readonly ballots: readonly SignedBallot[];
}

/** The reason why a certificate is invalid. */
export type CertificateFlaw =
  | { readonly code: 'wrong_cluster'; readonly expected: string; readonly found: string }
  | { readonly code: 'wrong_epoch'; readonly expected: number; readonly found: number }
  /** Its members or their number differ from the known configuration. */
  | { readonly code: 'wrong_configuration' }
  /** With fewer than 4 members, a vote tolerates no Byzantine member. */
  | { readonly code: 'no_fault_tolerance'; readonly members: number }
  /** The signatures are for a different proposal than the enclosed one. */
  | { readonly code: 'wrong_proposal'; readonly attested: string; readonly enclosed: string }
  | { readonly code: 'invalid_proposal'; readonly field: ProposalField }
  | { readonly code: 'bad_proposal_signature'; readonly proposer: MemberIndex }
  /** The proposal does not allow the outcome of an item. */
  | { readonly code: 'invalid_outcome'; readonly item: number }
  | { readonly code: 'bad_signature'; readonly member: MemberIndex }
  | { readonly code: 'quorum_short'; readonly signatures: number; readonly quorum: number }
  | { readonly code: 'bad_ballot'; readonly member: MemberIndex; readonly detail: string }
  /** Ballots are enclosed, but too few for the winning option. */
  | { readonly code: 'unsupported'; readonly item: number; readonly ballots: number; readonly minSupport: number };

const magic = label('QCRT');
/**
 * More than the largest certificate, which has 128 members, all ballots and a full bundle. Larger input is rejected
 * unread.
 */
export const maxCertificateBytes = 640 * 1024;

type Raw = Omit<Certificate, 'proposal'> & { readonly proposal: Uint8Array };

function writeRaw(writer: ByteWriter, { attestation, memberCount, attesters, proposal, ballots }: Raw): void {
  writer.fixed(magic).u8(format);
  writeAttestation(writer, attestation);
  const signers = new Set(attesters.map(({ member }) => member));
  writer.u16(memberCount).fixed(bitmapOf(memberCount, (member) => signers.has(member)));
  for (const { signature } of attesters) writeBatchSignature(writer, signature);
  writer.bytes32(proposal).u16(ballots.length);
  for (const ballot of ballots) writeSignedBallot(writer, ballot);
}

function readRaw(reader: ByteReader): Raw {
  if (reader.fixed(magic.length).some((byte, i) => byte !== magic[i])) reader.fail();
  reader.u8(format, format);
  const attestation = readAttestation(reader);
  const memberCount = reader.u16(1, maxMembers);
  const bitmap = reader.fixed(Math.ceil(memberCount / 8));
  if (!isBitmap(bitmap, memberCount)) reader.fail();
  const signers = Array.from({ length: memberCount }, (_, member) => member).filter((member) => hasBit(bitmap, member));
  return {
    attestation,
    memberCount,
    attesters: signers.map((member) => ({ member, signature: readBatchSignature(reader) })),
    proposal: reader.bytes32(maxSignedProposalBytes),
    ballots: reader.list(reader.u16(0, maxMembers), () => readSignedBallot(reader)),
  };
}

/** Encodes a certificate as it is stored, sent and written to files. */
export function encodeCertificate(certificate: Certificate): Uint8Array {
  const signers = certificate.attesters.map(({ member }) => member);
  assert(
    signers.every((member, i) => member < certificate.memberCount && member > (signers[i - 1] ?? -1)),
    "a certificate's signers are members, in their order",
  );
  return encode({ ...certificate, proposal: encodeSignedProposal(certificate.proposal) }, writeRaw);
}

/** Decodes a certificate from an untrusted source. It checks only that the bytes are well formed. */
export function decodeCertificate(hashes: Hashes, bytes: Uint8Array): Certificate | undefined {
  if (bytes.length > maxCertificateBytes) return undefined;
  const raw = decodeStrictly(bytes, readRaw);
  const proposal = raw && decodeSignedProposal(hashes, raw.proposal);
  return raw && proposal && { ...raw, proposal };
}

/** The inputs for checking a certificate. */
export interface Trust {
  readonly hashes: Hashes;
  readonly verify: VerifySignature;
  /** The epoch's members as the checker knows them. */
  readonly configuration: EpochConfiguration;
  /** Accept clusters of fewer than 4 members, which tolerate no Byzantine member. */
  readonly allowNoFaultTolerance?: boolean;
}

/**
 * Returns all flaws of a certificate, the most significant first; empty if it is valid. It costs one signature check
 * per attester and ballot, and one for the proposal.
 */
export function checkCertificate(certificate: Certificate, trust: Trust): readonly CertificateFlaw[] {
  const flaw = flawOfFrame(certificate, trust) ?? flawOfProposal(certificate.proposal, trust) ?? flawOfOutcome(certificate);
  return flaw === undefined ? [...flawsOfAttesters(certificate, trust), ...flawsOfBallots(certificate, trust)] : [flaw];
}

function flawOfFrame(
  { attestation, memberCount, proposal }: Certificate,
  { hashes, configuration, ...trust }: Trust,
): CertificateFlaw | undefined {
  const { cluster, epoch, members } = configuration;
  for (const found of [attestation.cluster, proposal.proposal.cluster])
    if (found !== cluster) return { code: 'wrong_cluster', expected: cluster, found };
  for (const found of [attestation.epoch, proposal.proposal.epoch])
    if (found !== epoch) return { code: 'wrong_epoch', expected: epoch, found };
  if (attestation.configuration !== configurationDigest(hashes, configuration) || memberCount !== members.length)
    return { code: 'wrong_configuration' };
  if (faultTolerance(memberCount) === 0 && trust.allowNoFaultTolerance !== true)
    return { code: 'no_fault_tolerance', members: memberCount };
  if (attestation.proposal !== proposal.id) return { code: 'wrong_proposal', attested: attestation.proposal, enclosed: proposal.id };
  return undefined;
}

function flawOfProposal(signed: SignedProposal, { verify, configuration }: Trust): CertificateFlaw | undefined {
  const field = invalidField(signed, configuration, verify);
  if (field === 'signature') return { code: 'bad_proposal_signature', proposer: signed.proposal.proposer };
  return field && { code: 'invalid_proposal', field };
}

function flawOfOutcome({ attestation: { outcome }, proposal: { proposal } }: Certificate): CertificateFlaw | undefined {
  if (outcome.length !== proposal.items.length) return { code: 'invalid_outcome', item: Math.min(outcome.length, proposal.items.length) };
  const item = outcome.findIndex((choice) => choice >= proposal.options.length && choice !== split && choice !== expired);
  return item < 0 ? undefined : { code: 'invalid_outcome', item };
}

function flawsOfAttesters({ attestation, attesters }: Certificate, { hashes, verify, configuration }: Trust): readonly CertificateFlaw[] {
  const flaws: CertificateFlaw[] = [];
  const signers = new Set<MemberIndex>();
  for (const { member, signature } of attesters) {
    const key = configuration.members[member]?.ed25519PublicKey;
    if (!signers.has(member) && key && verifyBatched(hashes, verify, key, { type: 'attestation', attestation }, signature))
      signers.add(member);
    else flaws.push({ code: 'bad_signature', member });
  }
  const quorum = byzantineQuorum(configuration.members.length);
  return signers.size < quorum ? [...flaws, { code: 'quorum_short', signatures: signers.size, quorum }] : flaws;
}

function flawsOfBallots({ attestation: { outcome }, proposal, ballots }: Certificate, trust: Trust): readonly CertificateFlaw[] {
  if (ballots.length === 0) return [];
  const flaws = ballots.flatMap((ballot, i): CertificateFlaw[] => {
    const detail = flawOfBallot(ballot, ballots[i - 1], proposal, trust);
    return detail === undefined ? [] : [{ code: 'bad_ballot', member: ballot.ballot.voter, detail }];
  });
  const { minSupport } = proposal.proposal;
  for (const [item, choice] of outcome.entries()) {
    const support = ballots.filter(({ ballot }) => ballot.choices[item] === choice).length;
    if (choice !== split && choice !== expired && support < minSupport)
      flaws.push({ code: 'unsupported', item, ballots: support, minSupport });
  }
  return flaws;
}

function flawOfBallot(
  { ballot, signature }: SignedBallot,
  before: SignedBallot | undefined,
  { id, proposal }: SignedProposal,
  { hashes, verify, configuration }: Trust,
): string | undefined {
  const key = configuration.members[ballot.voter]?.ed25519PublicKey;
  if (key === undefined) return 'the voter is not a member';
  if (before !== undefined && before.ballot.voter >= ballot.voter) return 'the voter is duplicate or out of order';
  if (ballot.proposal !== id) return 'it is for a different proposal';
  if (ballot.choices.length !== proposal.items.length) return 'it must have one choice per item';
  if (ballot.choices.some((choice) => choice >= proposal.options.length && choice !== abstain))
    return 'it chooses an option that does not exist';
  return verifyBatched(hashes, verify, key, { type: 'ballot', ballot }, signature) ? undefined : 'the signature is invalid';
}

/** Describes a certificate's flaw for people, and names the member at fault. */
export function flawText(flaw: CertificateFlaw, { members }: EpochConfiguration): string {
  const name = (member: MemberIndex): string => members[member]?.nodeId ?? `member ${member} (not in the epoch)`;
  switch (flaw.code) {
    case 'wrong_cluster':
      return `it is from cluster ${flaw.found}; expected ${flaw.expected}`;
    case 'wrong_epoch':
      return `it is from epoch ${flaw.found}; the known members are those of epoch ${flaw.expected}`;
    case 'wrong_configuration':
      return 'its members differ from the known members';
    case 'no_fault_tolerance':
      return `the cluster has ${flaw.members} members; 4 are required to tolerate a Byzantine member`;
    case 'wrong_proposal':
      return `the signatures are for proposal ${flaw.attested}; the enclosed proposal is ${flaw.enclosed}`;
    case 'invalid_proposal':
      return `the proposal's ${flaw.field} is invalid`;
    case 'bad_proposal_signature':
      return `the signature of the proposer ${name(flaw.proposer)} is invalid`;
    case 'invalid_outcome':
      return `the proposal does not allow the outcome of item ${flaw.item}`;
    case 'bad_signature':
      return `the signature of ${name(flaw.member)} is invalid`;
    case 'quorum_short':
      return `${flaw.signatures} valid signatures; ${flaw.quorum} required`;
    case 'bad_ballot':
      return `the ballot of ${name(flaw.member)} is invalid: ${flaw.detail}`;
    case 'unsupported':
      return `the outcome of item ${flaw.item} has ${flaw.ballots} ballots; ${flaw.minSupport} required`;
  }
}
