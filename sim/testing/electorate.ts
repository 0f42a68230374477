import { faultTolerance } from '../../src/byzantine/quorum.ts';
import { rememberSignatures } from '../../src/byzantine/certificates/member-crypto.ts';
import { verifySignature } from '../../src/crypto/node.ts';
import { CertificateGuard } from '../../src/replica/guarded/certificate-guard.ts';
import { rules, Signers } from '../guarded/signers.ts';
import type { WorldOptions } from '../world/world.ts';

/** All nodes of a run check the same few signatures. */
const rememberedSignatures = 4096;

interface Electorate {
  /** The text of the cluster's `genesis.json`. */
  readonly genesis: string;
  readonly options: Pick<WorldOptions, 'ids' | 'guardOf' | 'signaturesOf'>;
}

/**
 * The keys of a test's nodes. They sign with Ed25519, so that the test's code can verify certificates. Undefined if the
 * nodes are too few for votes.
 */
export function electorateOf(nodes: number): Electorate | undefined {
  if (faultTolerance(nodes) === 0) return undefined;
  const signers = new Signers(nodes, nodes);
  const { ids, founding } = signers;
  const verify = rememberSignatures(verifySignature, rememberedSignatures);
  return {
    genesis: JSON.stringify({ version: 1, clusterId: founding.cluster, members: ids.map((nodeId) => ({ nodeId })) }),
    options: {
      ids,
      guardOf: () => new CertificateGuard({ rules: { ...rules, verify }, founding }),
      signaturesOf: (id) => ({ verify, sign: (message) => signers.sign(id, message) }),
    },
  };
}
