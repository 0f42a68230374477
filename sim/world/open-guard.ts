import type { EpochRules } from '../../src/byzantine/certificates/epoch-chain.ts';
import type { Member } from '../../src/byzantine/epoch.ts';
import type { NodeId } from '../../src/core/ids.ts';
import { nodeHashes } from '../../src/crypto/node.ts';
import { CertificateGuard } from '../../src/replica/guarded/certificate-guard.ts';

const keyOf = (node: NodeId): Uint8Array => nodeHashes.sha256(new TextEncoder().encode(node));

const rules: EpochRules = { hashes: nodeHashes, verify: () => false, keyOf, guardMembership: false };

/**
 * The guard of a cluster whose members change without certificates. Its keys are only names, and `simulatedKeys` signs.
 */
export function openGuard(founders: readonly NodeId[]): CertificateGuard {
  const members = founders.toSorted().map((nodeId): Member => ({ nodeId, ed25519PublicKey: keyOf(nodeId) }));
  return new CertificateGuard({ rules, founding: { cluster: 'simulated', epoch: 0, members, previous: undefined, kindsVersion: 1 } });
}
