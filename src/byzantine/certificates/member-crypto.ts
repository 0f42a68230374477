import { BoundedMap } from '../../core/bounded-map.ts';
import { equalBytes } from '../../core/bytes.ts';
import type { VoteCrypto } from '../ballots/witness.ts';
import { type Hashes, signatureBytes, type VerifySignature } from '../crypto.ts';
import { digestOf } from '../digest.ts';
import { outcomeValue } from '../encoding/encoding.ts';
import type { EpochConfiguration } from '../epoch.ts';
import { verifyBatched } from './attestation.ts';

/** Checks signatures with the keys of the epoch's members. */
export function memberCrypto(hashes: Hashes, verify: VerifySignature, { members }: EpochConfiguration): VoteCrypto {
  return {
    valueOf: (proposal, outcome) => outcomeValue(hashes, proposal, outcome),
    isBallotSigned: ({ ballot, signature }) => {
      const key = members[ballot.voter]?.ed25519PublicKey;
      return key !== undefined && verifyBatched(hashes, verify, key, { type: 'ballot', ballot }, signature);
    },
    isExpirySigned: ({ expiry, signature }) => {
      const key = members[expiry.voter]?.ed25519PublicKey;
      return key !== undefined && verifyBatched(hashes, verify, key, { type: 'expiry', expiry }, signature);
    },
  };
}

/** The message of a batch signature is about 60 bytes. Longer messages are not worth caching. */
const maxRememberedBytes = 128;

/**
 * Caches the last `capacity` valid signatures. All ballots of a batch share one signature, and a ballot arrives more
 * than once. Invalid signatures are not cached, because a flood of them would evict the valid ones.
 */
export function rememberSignatures(verify: VerifySignature, capacity: number): VerifySignature {
  // Keyed by the first half of the signature, which no two validly signed messages share.
  const right = new BoundedMap<string, { readonly publicKey: Uint8Array; readonly message: Uint8Array; readonly signature: Uint8Array }>(
    capacity,
  );
  return (publicKey, message, signature) => {
    if (message.length > maxRememberedBytes) return verify(publicKey, message, signature);
    if (signature.length < signatureBytes) return false;
    const name = digestOf(signature);
    const known = right.get(name);
    if (
      known !== undefined &&
      equalBytes(known.signature, signature) &&
      equalBytes(known.message, message) &&
      equalBytes(known.publicKey, publicKey)
    )
      return true;
    if (!verify(publicKey, message, signature)) return false;
    right.set(name, { publicKey, message, signature });
    return true;
  };
}
