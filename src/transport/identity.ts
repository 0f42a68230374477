import { generateKeyPair, privateKeyFromProtobuf, privateKeyToProtobuf } from '@libp2p/crypto/keys';
import { peerIdFromPrivateKey, peerIdFromString } from '@libp2p/peer-id';
import type { CID } from 'multiformats/cid';
import type { MultihashDigest } from 'multiformats/hashes/interface';
import type { Uint8ArrayList } from 'uint8arraylist';
import { emptyBytes } from '../core/bytes.ts';
import type { NodeId } from '../core/ids.ts';
import { nodeId } from '../core/ids.ts';

/** A key of libp2p. Its type is written out, so that programs that import this package need no types of libp2p. */
export interface Ed25519PrivateKey {
  readonly type: 'Ed25519';
  /** The seed, then the public key. */
  readonly raw: Uint8Array;
  readonly publicKey: {
    readonly type: 'Ed25519';
    readonly raw: Uint8Array;
    verify(data: Uint8Array | Uint8ArrayList, signature: Uint8Array, options?: { signal?: AbortSignal }): boolean | Promise<boolean>;
    equals(other?: unknown): boolean;
    toMultihash(): MultihashDigest<0x0>;
    toCID(): CID<unknown, 0x72, 0x0, 1>;
    toString(): string;
  };
  sign(data: Uint8Array | Uint8ArrayList, options?: { signal?: AbortSignal }): Uint8Array | Promise<Uint8Array>;
  equals(other?: unknown): boolean;
}

export interface Identity {
  /** The libp2p peer id of the key, as text. */
  readonly nodeId: NodeId;
  readonly privateKey: Ed25519PrivateKey;
}

/**
 * Creates an identity. `privateKeyBytes` is the content of a key file: the Ed25519 private key in libp2p's protobuf
 * form.
 */
export async function createIdentity(): Promise<{ readonly nodeId: NodeId; readonly privateKeyBytes: Uint8Array }> {
  const privateKey = await generateKeyPair('Ed25519');
  return { nodeId: nodeIdOf(privateKey), privateKeyBytes: privateKeyToProtobuf(privateKey) };
}

/** @throws RangeError if the bytes are not such a key. */
export function loadIdentity(privateKeyBytes: Uint8Array): Identity {
  const privateKey = parse(privateKeyBytes);
  if (privateKey?.type !== 'Ed25519') throw new RangeError('these bytes are not an Ed25519 private key');
  // The file holds both halves. If one is damaged, no other node accepts this one's signatures.
  if (!halvesMatch(privateKey)) throw new RangeError('the two halves of the key do not match');
  return { nodeId: nodeIdOf(privateKey), privateKey };
}

function halvesMatch(privateKey: Ed25519PrivateKey): boolean {
  try {
    const signature = privateKey.sign(emptyBytes);
    return signature instanceof Uint8Array && privateKey.publicKey.verify(emptyBytes, signature) === true;
  } catch {
    // Node.js may already refuse to sign with such a key.
    return false;
  }
}

function parse(bytes: Uint8Array): ReturnType<typeof privateKeyFromProtobuf> | undefined {
  try {
    return privateKeyFromProtobuf(bytes);
  } catch {
    return undefined;
  }
}

/** The node id that belongs to a key. */
export const nodeIdOf = (privateKey: Ed25519PrivateKey): NodeId => nodeId(peerIdFromPrivateKey(privateKey).toString());

/** True for the text of a valid peer id. Only such ids may be dialled. */
export function isPeerId(text: string): boolean {
  try {
    return peerIdFromString(text).type === 'Ed25519';
  } catch {
    return false;
  }
}
