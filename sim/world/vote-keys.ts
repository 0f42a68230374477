import { tagBytes } from '../../src/byzantine/channel/frame.ts';
import { type AgreementKey, type Hashes, type Sign, signatureBytes, type VerifySignature } from '../../src/byzantine/crypto.ts';
import { label } from '../../src/byzantine/encoding/bytes.ts';
import { publicKeyOf } from '../../src/byzantine/encoding/peer-id.ts';
import { defined } from '../../src/core/assert.ts';
import { concatBytes, equalBytes } from '../../src/core/bytes.ts';
import type { NodeId } from '../../src/core/ids.ts';
import { nodeHashes } from '../../src/crypto/node.ts';
import type { Voting } from '../../src/voting/voting.ts';
import type { VoteKeys } from '../attacks/protocols.ts';
import { fingerprint } from '../invariants/agreed-log.ts';

// Cheap cryptography for votes. Anyone could forge it, but the attackers use only their own keys.

const sha256 = (bytes: Uint8Array): Uint8Array => nodeHashes.sha256(bytes);

const xor = (a: Uint8Array, b: Uint8Array): Uint8Array => a.map((byte, at) => byte ^ (b[at] ?? 0));

function signatureOf(publicKey: Uint8Array, message: Uint8Array): Uint8Array {
  const signature = new Uint8Array(signatureBytes);
  new DataView(signature.buffer).setUint32(0, fingerprint(message, fingerprint(publicKey, 0)));
  return signature;
}

/** All worlds have the same few nodes, and decoding an id takes far longer than signing. */
const publicKeys = new Map<NodeId, Uint8Array>();

export function simulatedSign(node: NodeId): Sign {
  const publicKey = publicKeys.getOrInsertComputed(node, () => defined(publicKeyOf(node), 'a node that votes has its key in its id'));
  return (message) => signatureOf(publicKey, message);
}

export const simulatedVerify: VerifySignature = (publicKey, message, signature) => equalBytes(signatureOf(publicKey, message), signature);

export const simulatedHashes: Hashes = {
  sha256,
  hmac: (key) => (bytes) => xor(key, sha256(bytes)),
  hkdf: (secret, salt, info) => sha256(concatBytes([secret, salt, info])),
};

/** Returns the MAC key under which a frame to one member was sent. */
export const macKeyOf = (frame: Uint8Array): Uint8Array => xor(frame.subarray(-tagBytes), sha256(frame.subarray(0, -tagBytes)));

/** The keys with which a member can change its own frames. */
export const voteKeysOf = (node: NodeId, votes: Pick<Voting, 'configurationOf'>): VoteKeys => ({
  hashes: simulatedHashes,
  sign: (message) => simulatedSign(node)(message),
  macKeyOf,
  configurationOf: (epoch) => votes.configurationOf(epoch),
});

export function simulatedAgreementKey(name: string): AgreementKey {
  const publicKey = sha256(label(name));
  return { publicKey, agree: (other) => xor(publicKey, other) };
}
