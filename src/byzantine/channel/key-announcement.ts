import { isName, nodeId, type NodeId } from '../../core/ids.ts';
import { type ByteReader, type ByteWriter, decodeStrictly, encode, label, labelled } from '../encoding/bytes.ts';
import { publicKeyBytes, type Sign, signatureBytes, type VerifySignature } from '../crypto.ts';
import { proposalLimits } from '../proposal.ts';

/** The X25519 key from which a node's MAC keys are derived, signed with the node's identity. */
interface KeyAnnouncement {
  readonly cluster: string;
  readonly nodeId: NodeId;
  /** The count of the node's keys. It only grows, and is durable before the key is announced. */
  readonly generation: number;
  /** The node's count of its starts. */
  readonly boot: number;
  readonly publicKey: Uint8Array;
}

interface SignedKeyAnnouncement {
  readonly announcement: KeyAnnouncement;
  readonly signature: Uint8Array;
}

// Differs from a frame's magic, because the two share a stream.
const magic = 0x4b51;
const version = 1;
const domain = label('quorate/bft/v1/key');

function writeAnnouncement(writer: ByteWriter, { cluster, nodeId: id, generation, boot, publicKey }: KeyAnnouncement): void {
  writer.u16(magic).u8(version).text(cluster).text(id).u32(generation).u32(boot).fixed(publicKey);
}

function writeSigned(writer: ByteWriter, { announcement, signature }: SignedKeyAnnouncement): void {
  writeAnnouncement(writer, announcement);
  writer.fixed(signature);
}

const someNode = nodeId('none');

function readSigned(reader: ByteReader): SignedKeyAnnouncement {
  reader.u16(magic, magic);
  reader.u8(version, version);
  const cluster = reader.text(1, proposalLimits.clusterBytes);
  const name = reader.text(1, 128);
  if (!isName(name)) reader.fail();
  const id = isName(name) ? nodeId(name) : someNode;
  const announcement = { cluster, nodeId: id, generation: reader.u32(1), boot: reader.u32(), publicKey: reader.fixed(publicKeyBytes) };
  return { announcement, signature: reader.fixed(signatureBytes) };
}

const messageOf = (announcement: KeyAnnouncement): Uint8Array => labelled(domain, encode(announcement, writeAnnouncement));

/** Signs and encodes an announcement. */
export const encodeAnnouncement = (announcement: KeyAnnouncement, sign: Sign): Uint8Array =>
  encode({ announcement, signature: sign(messageOf(announcement)) }, writeSigned);

/** True if the bytes start like an announcement. */
export const isAnnouncement = (bytes: Uint8Array): boolean => bytes[0] === (magic & 0xff) && bytes[1] === magic >> 8;

/** Decodes an announcement from an untrusted source. Its signature is not checked. */
export const decodeAnnouncement = (bytes: Uint8Array): SignedKeyAnnouncement | undefined => decodeStrictly(bytes, readSigned);

/** True if the signature is by the node with this identity. */
export const isAnnouncementSigned = (
  { announcement, signature }: SignedKeyAnnouncement,
  verify: VerifySignature,
  identity: Uint8Array,
): boolean => verify(identity, messageOf(announcement), signature);
