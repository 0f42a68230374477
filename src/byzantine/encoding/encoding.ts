import { isName, nodeId } from '../../core/ids.ts';
import { type BatchSignature, maxPath, type Ballot, type Expiry, type SignedBallot, type SignedExpiry } from '../ballots/ballot.ts';
import { type ByteReader, type ByteWriter, decodeStrictly, digestBytes, encode, label, labelled } from './bytes.ts';
import { hashBytes, type Hashes, publicKeyBytes, signatureBytes } from '../crypto.ts';
import { type Digest, digestOf } from '../digest.ts';
import { type EpochConfiguration, maxMembers, type Member } from '../epoch.ts';
import { type Item, type Proposal, type ProposalId, proposalLimits as limits, type SignedProposal } from '../proposal.ts';
import type { Outcome, Value, Witness } from '../ballots/witness.ts';

// The canonical encodings of everything that is hashed, signed or stored; the tables are in
// `docs/internals/votes.md`. Numbers and layouts are permanent: a new layout gets a new format number. Decoders
// check only sizes and ranges that need no context; `invalidField` and the engine check the rest.

/** The first byte of a proposal, a configuration and a certificate. */
export const format = 1;

/** More than the largest proposal, which has 1,024 items of 290 bytes. */
export const maxSignedProposalBytes = 320 * 1024;

const maxIndex = maxMembers - 1;
const maxNodeIdBytes = 128;

/** Each purpose has its own label, so that a signature or hash for one is not valid for another. */
const labels = {
  proposal: label('prop'),
  outcome: label('out'),
  configuration: label('quorate/bft/v1/configuration'),
  signedProposal: label('quorate/bft/v1/proposal'),
} as const;

function writeProposal(writer: ByteWriter, proposal: Proposal): void {
  writer.u8(format).text(proposal.cluster).u32(proposal.epoch).text(proposal.kind).u16(proposal.items.length);
  for (const { subject, payloadDigest } of proposal.items) writer.text(subject).digest(payloadDigest);
  writer.u8(proposal.options.length);
  for (const option of proposal.options) writer.text(option);
  writer.u16(proposal.minSupport).u16(proposal.proposer).u64(proposal.proposerSeq).u32(proposal.timeoutMs).u64(proposal.notAfterMs);
}

function readProposal(reader: ByteReader): Proposal {
  reader.u8(format, format);
  return {
    cluster: reader.text(1, limits.clusterBytes),
    epoch: reader.u32(),
    kind: reader.text(1, limits.kindBytes),
    items: reader.list(reader.u16(1, limits.items), () => readItem(reader)),
    options: reader.list(reader.u8(limits.options.min, limits.options.max), () => reader.text(1, limits.optionBytes)),
    minSupport: reader.u16(1, maxMembers),
    proposer: reader.u16(0, maxIndex),
    proposerSeq: reader.u64(),
    timeoutMs: reader.u32(limits.timeoutMs.min, limits.timeoutMs.max),
    notAfterMs: reader.u64(),
  };
}

const readItem = (reader: ByteReader): Item => ({ subject: reader.text(1, limits.subjectBytes), payloadDigest: reader.digest() });

/** Encodes a proposal without its signature. */
export const encodeProposal = (proposal: Proposal): Uint8Array => encode(proposal, writeProposal);

/** The id of a proposal: the SHA-256 of "prop" and the canonical bytes. */
export const proposalId = (hashes: Hashes, proposal: Proposal): ProposalId =>
  digestOf(hashes.sha256(labelled(labels.proposal, encodeProposal(proposal))));

/** The message that a proposer signs. */
export const proposalMessage = (id: ProposalId): Uint8Array => labelled(labels.signedProposal, digestBytes(id));

/** The value of an outcome, on which members agree: the SHA-256 of "out", the proposal's id and one byte per item. */
export const outcomeValue = (hashes: Hashes, proposal: ProposalId, outcome: Outcome): Value =>
  digestOf(hashes.sha256(labelled(labels.outcome, digestBytes(proposal), outcome)));

function writeSignedProposal(writer: ByteWriter, { proposal, signature }: Omit<SignedProposal, 'id'>): void {
  writeProposal(writer, proposal);
  writer.fixed(signature);
}

const readSignedProposal = (reader: ByteReader): Omit<SignedProposal, 'id'> => ({
  proposal: readProposal(reader),
  signature: reader.fixed(signatureBytes),
});

/** Caches encoded proposals, since each is sent, stored and put into a certificate. */
const encodedProposals = new WeakMap<SignedProposal, Uint8Array>();

/** Encodes a proposal with its signature, as it is sent and stored. */
export function encodeSignedProposal(signed: SignedProposal): Uint8Array {
  return encodedProposals.getOrInsertComputed(signed, () => encode(signed, writeSignedProposal));
}

/**
 * Decodes a proposal from an untrusted source and computes its id. Its signature is not checked. Keeps a reference to
 * `bytes`.
 */
export function decodeSignedProposal(hashes: Hashes, bytes: Uint8Array): SignedProposal | undefined {
  const decoded = decodeStrictly(bytes, readSignedProposal);
  if (decoded === undefined) return undefined;
  const content = bytes.subarray(0, bytes.length - signatureBytes);
  const signed = { id: digestOf(hashes.sha256(labelled(labels.proposal, content))), ...decoded };
  encodedProposals.set(signed, bytes);
  return signed;
}

function writeConfiguration(writer: ByteWriter, configuration: EpochConfiguration): void {
  const { cluster, epoch, members, previous, kindsVersion } = configuration;
  writer.u8(format).text(cluster).u32(epoch).u16(members.length);
  for (const member of members) writer.text(member.nodeId).fixed(member.ed25519PublicKey);
  writer.flag(previous !== undefined);
  if (previous !== undefined) writer.digest(previous);
  writer.u32(kindsVersion);
}

function readConfiguration(reader: ByteReader): EpochConfiguration {
  reader.u8(format, format);
  return {
    cluster: reader.text(1, limits.clusterBytes),
    epoch: reader.u32(),
    members: reader.list(reader.u16(1, maxMembers), () => readMember(reader)),
    previous: reader.flag() ? reader.digest() : undefined,
    kindsVersion: reader.u32(),
  };
}

const someNode = nodeId('none');

function readMember(reader: ByteReader): Member {
  const text = reader.text(1, maxNodeIdBytes);
  if (!isName(text)) reader.fail();
  return { nodeId: isName(text) ? nodeId(text) : someNode, ed25519PublicKey: reader.fixed(publicKeyBytes) };
}

/** Encodes an epoch's configuration. */
export const encodeConfiguration = (configuration: EpochConfiguration): Uint8Array => encode(configuration, writeConfiguration);

/** Decodes a configuration from an untrusted source. It checks only that the bytes are well formed. */
export const decodeConfiguration = (bytes: Uint8Array): EpochConfiguration | undefined => decodeStrictly(bytes, readConfiguration);

const configurationDigests = new WeakMap<EpochConfiguration, Digest>();

/** The digest that binds keys, attestations and certificates to an epoch. */
export function configurationDigest(hashes: Hashes, configuration: EpochConfiguration): Digest {
  const known = configurationDigests.get(configuration);
  if (known !== undefined) return known;
  const made = digestOf(hashes.sha256(labelled(labels.configuration, encodeConfiguration(configuration))));
  configurationDigests.set(configuration, made);
  return made;
}

export function writeBallot(writer: ByteWriter, { proposal, voter, choices }: Ballot): void {
  writer.digest(proposal).u16(voter).bytes16(choices);
}

const readBallot = (reader: ByteReader): Ballot => ({
  proposal: reader.digest(),
  voter: reader.u16(0, maxIndex),
  choices: reader.bytes16(limits.items),
});

export function writeExpiry(writer: ByteWriter, { proposal, voter, items }: Expiry): void {
  writer.digest(proposal).u16(voter).bytes16(items);
}

const readExpiry = (reader: ByteReader): Expiry => ({
  proposal: reader.digest(),
  voter: reader.u16(0, maxIndex),
  items: reader.bytes16(limits.items / 8),
});

export function writeBatchSignature(writer: ByteWriter, { signature, index, path }: BatchSignature): void {
  writer.u8(path.length).u8(index);
  for (const sibling of path) writer.fixed(sibling);
  writer.fixed(signature);
}

export function readBatchSignature(reader: ByteReader): BatchSignature {
  const depth = reader.u8(0, maxPath);
  const index = reader.u8(0, 2 ** depth - 1);
  const path = reader.list(depth, () => reader.fixed(hashBytes));
  return { signature: reader.fixed(signatureBytes), index, path };
}

export function writeSignedBallot(writer: ByteWriter, { ballot, signature }: SignedBallot): void {
  writeBallot(writer, ballot);
  writeBatchSignature(writer, signature);
}

export const readSignedBallot = (reader: ByteReader): SignedBallot => ({
  ballot: readBallot(reader),
  signature: readBatchSignature(reader),
});

export function writeSignedExpiry(writer: ByteWriter, { expiry, signature }: SignedExpiry): void {
  writeExpiry(writer, expiry);
  writeBatchSignature(writer, signature);
}

export const readSignedExpiry = (reader: ByteReader): SignedExpiry => ({
  expiry: readExpiry(reader),
  signature: readBatchSignature(reader),
});

export function writeWitness(writer: ByteWriter, { proposal, value, outcome, ballots, expiries }: Witness): void {
  writer.digest(proposal).digest(value).bytes16(outcome).u16(ballots.length);
  for (const ballot of ballots) writeSignedBallot(writer, ballot);
  writer.u16(expiries.length);
  for (const expiry of expiries) writeSignedExpiry(writer, expiry);
}

export const readWitness = (reader: ByteReader): Witness => ({
  proposal: reader.digest(),
  value: reader.digest(),
  outcome: reader.bytes16(limits.items),
  ballots: reader.list(reader.u16(0, maxMembers), () => readSignedBallot(reader)),
  expiries: reader.list(reader.u16(0, maxMembers), () => readSignedExpiry(reader)),
});
