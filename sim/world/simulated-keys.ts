import { equalBytes } from '../../src/core/bytes.ts';
import type { NodeId } from '../../src/core/ids.ts';
import { nodeHashes } from '../../src/crypto/node.ts';
import { signatureBytes } from '../../src/byzantine/crypto.ts';
import type { NodeKeys } from '../../src/replica/audit/log-head.ts';
import { fingerprint } from '../invariants/agreed-log.ts';

/**
 * Cheap signatures for a simulated world in which no node forges any. They cost a hundredth of real ones, and still
 * detect a flipped bit.
 */
export const simulatedKeys = (self: NodeId): NodeKeys => ({
  hashes: nodeHashes,
  sign: (message) => signatureOf(self, message),
  verify: (node, message, signature) => equalBytes(signatureOf(node, message), signature),
});

function signatureOf(node: NodeId, message: Uint8Array): Uint8Array {
  const signature = new Uint8Array(signatureBytes);
  let print = 0;
  for (let at = 0; at < node.length; at++) print = Math.imul(print ^ node.charCodeAt(at), 0x01000193);
  print = fingerprint(message, print);
  for (let at = 0; at < 4; at++) signature[at] = print >>> (24 - 8 * at);
  return signature;
}
