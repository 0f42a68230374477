import { type Signable, signBatch } from '../../src/byzantine/certificates/attestation.ts';
import { decodeCertificate, encodeCertificate } from '../../src/byzantine/certificates/certificate.ts';
import { closeFrame, decodeVoteFrame, encodeVoteFrame, isFrame } from '../../src/byzantine/channel/frame.ts';
import { decodeAnnouncement, encodeAnnouncement, isAnnouncement } from '../../src/byzantine/channel/key-announcement.ts';
import { encodeRecord, type FrameRecord, packRecords, unpackRecords } from '../../src/byzantine/channel/records.ts';
import type { Hashes, Sign } from '../../src/byzantine/crypto.ts';
import {
  configurationDigest,
  decodeSignedProposal,
  encodeSignedProposal,
  proposalId,
  proposalMessage,
} from '../../src/byzantine/encoding/encoding.ts';
import type { EpochConfiguration } from '../../src/byzantine/epoch.ts';
import type { SignedProposal } from '../../src/byzantine/proposal.ts';
import { defined } from '../../src/core/assert.ts';
import { concatBytes } from '../../src/core/bytes.ts';
import type { Sibling } from '../../src/gossip/entry.ts';
import type { GossipMessage } from '../../src/gossip/messages.ts';
import type { Advert } from '../../src/partition/advert.ts';
import type { Entry } from '../../src/raft/messages.ts';
import { signHead } from '../../src/replica/audit/log-head.ts';
import { voteMessage } from '../../src/replica/liars/election-proofs.ts';
import { Flaw } from '../../src/state/field.ts';
import { type Places, placesOf, signedAdvert } from '../../src/wire/adverts.ts';
import { decodeBroadcast, encodeBroadcast, isBroadcastFrame } from '../../src/wire/broadcast.ts';
import { decodeSessionCommand, encodeSessionCommand } from '../../src/wire/commands.ts';
import { decodeFrame, type Election, encodeFrame, type Frame } from '../../src/wire/frames.ts';
import { createSealer } from '../../src/wire/gossip-batch.ts';
import { decodeGossip, encodeBatchFrame, encodeGossip, isGossipFrame } from '../../src/wire/gossip.ts';
import { decodeOutput, encodeOutput, isOutputFrame } from '../../src/wire/output.ts';
import {
  decodePartitionFrame,
  encodePartitionFrame,
  isPartitionFrame,
  type PartitionFrame,
  type Relayed,
  signedRelayed,
} from '../../src/wire/partition.ts';
import { openEntry, openValue, sealEntry, sealValue } from './contents.ts';
import type { IsChanged } from './fields.ts';
import type { Liar } from './liar.ts';

/** A member's keys and peers, with which it reads its own frames and makes others like them. */
export interface Sender extends Pick<Liar, 'id' | 'clusterId' | 'clusterTag' | 'keys' | 'others'> {
  readonly votes?: VoteKeys | undefined;
}

export interface VoteKeys {
  readonly hashes: Hashes;
  readonly sign: Sign;
  /** Returns the MAC key under which the member has sent this frame. */
  macKeyOf(frame: Uint8Array): Uint8Array;
  configurationOf(epoch: number): EpochConfiguration;
}

/** A decoded frame. */
export interface Opened<T = unknown> {
  readonly protocol: string;
  readonly message: T;
  /**
   * Encodes a message like this one, and signs its changed parts with the sender's key, whatever name is on them.
   * May throw if a value doesn't fit its field.
   */
  seal(message: T, isChanged: IsChanged): Uint8Array;
}

const opened = <T>(protocol: string, message: T | undefined, seal: Opened<T>['seal']): Opened | undefined =>
  message === undefined ? undefined : { protocol, message, seal };

/** Decodes a frame of any protocol between nodes with the receiver's decoder. Undefined if that rejects it. */
export function openFrame(sender: Sender, bytes: Uint8Array): Opened | undefined {
  const { clusterTag: tag, votes } = sender;
  if (isPartitionFrame(bytes)) return openPartition(sender, bytes);
  if (isGossipFrame(bytes)) return openGossip(sender, bytes);
  if (isBroadcastFrame(bytes)) return opened('swarm', decodeBroadcast(tag, bytes), (frame) => encodeBroadcast(tag, frame));
  if (isOutputFrame(bytes)) return opened('output', decodeOutput(tag, bytes), (frame) => encodeOutput(tag, frame));
  if (isAnnouncement(bytes)) return votes && openKey(votes, bytes);
  return isFrame(bytes) ? votes && openVotes(votes, bytes) : openReplica(sender, bytes);
}

function openReplica({ id, clusterId, clusterTag, keys }: Sender, bytes: Uint8Array): Opened | undefined {
  const frame = decodeFrame(clusterTag, bytes);
  if (typeof frame === 'string') return undefined;
  if (frame.kind === 'forward') {
    const commands = frame.commands.map((command) => decodeSessionCommand(command)).flatMap((one) => (one instanceof Flaw ? [] : [one]));
    if (commands.length < frame.commands.length) return undefined;
    return opened('replica', { ...frame, commands }, (changed) =>
      encodeFrame(clusterTag, { ...changed, commands: changed.commands.map(encodeSessionCommand) }),
    );
  }
  const signed = (changed: Frame, isChanged: IsChanged): Frame => {
    if (changed.kind === 'heads') {
      const own = { ...keys, hashes: { sha256: (same: Uint8Array) => same } };
      return { ...changed, heads: changed.heads.map((head) => (isChanged(head) ? signHead(own, clusterId, head.node, head) : head)) };
    }
    if (changed.kind !== 'raft' || changed.election === undefined || !isChanged(changed.election)) return changed;
    const { term, leader } = changed.election;
    const votes: Election['votes'] = changed.election.votes.map((vote) =>
      vote.voter === id || isChanged(vote) ? { ...vote, signature: keys.sign(voteMessage(clusterId, term, leader, vote.voter)) } : vote,
    );
    return { ...changed, election: { ...changed.election, votes } };
  };
  return opened<Frame>('replica', mapEntries(frame, openEntry), (changed, isChanged) => {
    const sealed = mapEntries(changed, (entry) => sealEntry(entry, isChanged));
    return encodeFrame(clusterTag, signed(sealed, isChanged));
  });
}

function mapEntries(frame: Frame, change: (entry: Entry) => Entry): Frame {
  if (frame.kind !== 'raft') return frame;
  const messages = frame.messages.map((one) => (one.type === 'AppendEntries' ? { ...one, entries: one.entries.map(change) } : one));
  return { ...frame, messages };
}

function openPartition(sender: Sender, bytes: Uint8Array): Opened | undefined {
  const { id, others, clusterTag, keys } = sender;
  const places = placesOf([id, ...others]);
  const frame = decodePartitionFrame(clusterTag, places, bytes);
  if (typeof frame === 'string') return undefined;
  if (frame.kind === 'relay') return openRelayed(sender, places, frame.relayed);
  return opened('watch', frame, (changed, isChanged) => {
    const signed = (advert: Advert, among: Places): Advert =>
      isChanged(advert) ? { ...advert, signature: keys.sign(signedAdvert(clusterTag, among, advert)) } : advert;
    let sent: PartitionFrame = changed;
    if (changed.kind === 'adverts') sent = { ...changed, adverts: changed.adverts.map((advert) => signed(advert, places)) };
    if (changed.kind === 'own') sent = { ...changed, advert: signed(changed.advert, placesOf(changed.members)) };
    return encodePartitionFrame(clusterTag, places, sent);
  });
}

/** The liar's own frame is decoded too, as `content`. */
function openRelayed(sender: Sender, places: Places, relayed: Relayed): Opened | undefined {
  const { id, clusterTag, keys } = sender;
  const inner = relayed.from === id ? openFrame(sender, relayed.frame) : undefined;
  const message = { kind: 'relay', relayed: { ...relayed, ...(inner && { content: { [inner.protocol]: inner.message } }) } } as const;
  return opened('watch', message, ({ kind, relayed: changed }, isChanged) => {
    const { content } = changed;
    const frame = inner && content && isChanged(content) ? inner.seal(content[inner.protocol], isChanged) : changed.frame;
    const signature = isChanged(changed) ? keys.sign(signedRelayed(clusterTag, { ...changed, frame })) : changed.signature;
    return encodePartitionFrame(clusterTag, places, { kind, relayed: { ...changed, frame, signature } });
  });
}

type Delta = Extract<GossipMessage, { type: 'delta' }>;

const mapValues = (delta: Delta, change: (sibling: Sibling, key: string) => Sibling): Delta => ({
  ...delta,
  entries: delta.entries.map(([key, entry]) => [key, { ...entry, siblings: entry.siblings.map((sibling) => change(sibling, key)) }]),
});

function openGossip(sender: Sender, bytes: Uint8Array): Opened | undefined {
  const { clusterTag, keys } = sender;
  const { message, hops = 0 } = decodeGossip(clusterTag, bytes) ?? {};
  const places = placesOf([sender.id, ...sender.others]);
  if (message?.type === 'delta') {
    const delta = mapValues(message, (sibling, key) => openValue(places, key, sibling));
    return opened('gossip', delta, (changed, isChanged) => {
      const sealed = mapValues(changed, (sibling) => sealValue(sender, places, sibling, isChanged));
      return encodeGossip(clusterTag, sealed);
    });
  }
  if (message?.type !== 'batch') return opened('gossip', message, (changed) => encodeGossip(clusterTag, changed));
  const sealer = createSealer({ clusterTag, ...keys });
  const { header, signature } = message.batch;
  const updates = sealer.open(message.batch)?.map((update) => openValue(places, update.key, update));
  return opened(
    'gossip',
    updates && { type: 'batch', hops, signed: { header, updates, signature } },
    ({ signed, ...changed }, isChanged) => {
      const values = signed.updates.map((update) => sealValue(sender, places, update, isChanged));
      const sealed = sealer.seal(signed.header, values);
      return encodeBatchFrame(clusterTag, isChanged(signed) ? sealed : { ...sealed, signature: signed.signature }, changed.hops);
    },
  );
}

const openKey = ({ sign }: VoteKeys, bytes: Uint8Array): Opened | undefined =>
  opened('key', decodeAnnouncement(bytes), (changed, isChanged) =>
    encodeAnnouncement(changed.announcement, isChanged(changed) ? sign : () => changed.signature),
  );

/** A record with the fields of the proposal or certificate in it. */
function openRecord({ hashes }: VoteKeys, record: FrameRecord) {
  if (record.type === 'proposal') {
    const signed = decodeSignedProposal(hashes, record.bytes);
    return signed && { type: record.type, signed };
  }
  if (record.type !== 'certificate') return record;
  const certificate = decodeCertificate(hashes, record.bytes);
  return certificate && { type: record.type, certificate };
}

function openVotes(keys: VoteKeys, bytes: Uint8Array): Opened | undefined {
  const frame = decodeVoteFrame(bytes, 0);
  const all = frame && unpackRecords(frame.payload)?.map((record) => openRecord(keys, record));
  const records = all?.filter((record) => record !== undefined);
  if (frame === undefined || records === undefined || records.length !== all?.length) return undefined;
  return opened('votes', { header: frame.header, records }, (changed, isChanged) => {
    const sealed = changed.records.map((record) => encodeRecord(sealRecord(keys, frame.header.epoch, record, isChanged)));
    const signed = encodeVoteFrame(changed.header, concatBytes(packRecords(sealed)));
    return closeFrame(signed, [keys.hashes.hmac(keys.macKeyOf(bytes))(signed)]);
  });
}

function sealRecord(keys: VoteKeys, epoch: number, record: NonNullable<ReturnType<typeof openRecord>>, isChanged: IsChanged): FrameRecord {
  const { hashes, sign } = keys;
  const signed = <T extends object>(part: T, thing: Signable): T =>
    isChanged(part) ? { ...part, signature: defined(signBatch(hashes, sign, [thing])[0], 'each thing gets a signature') } : part;
  const proposed = (part: SignedProposal): SignedProposal =>
    isChanged(part) ? { ...part, signature: sign(proposalMessage(proposalId(hashes, part.proposal))) } : part;
  switch (record.type) {
    case 'proposal':
      return { type: record.type, bytes: encodeSignedProposal(proposed(record.signed)) };
    case 'certificate':
      return { type: record.type, bytes: encodeCertificate(record.certificate) };
    case 'ballot':
      return { ...record, ballot: signed(record.ballot, { type: 'ballot', ballot: record.ballot.ballot }) };
    case 'expiry':
      return { ...record, expiry: signed(record.expiry, { type: 'expiry', expiry: record.expiry.expiry }) };
    case 'witness': {
      const ballots = record.witness.ballots.map((one) => signed(one, { type: 'ballot', ballot: one.ballot }));
      const expiries = record.witness.expiries.map((one) => signed(one, { type: 'expiry', expiry: one.expiry }));
      return { ...record, witness: { ...record.witness, ballots, expiries } };
    }
    case 'attestation': {
      const configuration = keys.configurationOf(epoch);
      const about = { cluster: configuration.cluster, epoch, configuration: configurationDigest(hashes, configuration) };
      return {
        ...record,
        attestation: signed(record.attestation, { type: 'attestation', attestation: { ...about, ...record.attestation } }),
      };
    }
    case 'statement':
    case 'want':
    case 'get':
    case 'blob':
    case 'policy':
      return record;
  }
}
