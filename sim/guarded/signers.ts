import { signBatch } from '../../src/byzantine/certificates/attestation.ts';
import { encodeCertificate } from '../../src/byzantine/certificates/certificate.ts';
import { genesisConfiguration } from '../../src/byzantine/configuration.ts';
import { configurationDigest, proposalId, proposalMessage } from '../../src/byzantine/encoding/encoding.ts';
import { type EpochRules } from '../../src/byzantine/certificates/epoch-chain.ts';
import type { EpochConfiguration } from '../../src/byzantine/epoch.ts';
import { type GuardedAction, payloadDigest } from '../../src/byzantine/certificates/guard.ts';
import { peerIdOf, publicKeyOf } from '../../src/byzantine/encoding/peer-id.ts';
import type { Proposal } from '../../src/byzantine/proposal.ts';
import { byzantineQuorum } from '../../src/byzantine/quorum.ts';
import { type NodeId, nodeId } from '../../src/core/ids.ts';
import { nodeHashes, type SigningKey, signingKey } from '../../src/crypto/node.ts';
import { simulatedSign, simulatedVerify } from '../world/vote-keys.ts';

export const rules: EpochRules = { hashes: nodeHashes, verify: simulatedVerify, keyOf: publicKeyOf, guardMembership: true };

/** The private key of a node. */
export const seedOf = (node: number): Uint8Array => new Uint8Array(32).fill(node + 1);

/** The content of a simulated certificate. By default a quorum approved the action. */
export interface Wording {
  /** 0 for approved, 1 for rejected. */
  readonly outcome?: number;
  /** Number of signers; by default a quorum. */
  readonly signers?: number;
  readonly configuration: EpochConfiguration;
}

/**
 * The keys of a simulated cluster's nodes, derived from their numbers. Signs certificates without a vote, for liars
 * that want more than these permit.
 */
export class Signers {
  /** Node ids by member index. */
  readonly ids: readonly NodeId[];
  readonly founding: EpochConfiguration;
  readonly #keys = new Map<NodeId, SigningKey>();
  #proposals = 0;

  constructor(nodes: number, founders: number) {
    this.ids = Array.from({ length: nodes }, (_, node) => {
      const key = signingKey(seedOf(node));
      const id = nodeId(peerIdOf(key.publicKey));
      this.#keys.set(id, key);
      return id;
    });
    this.founding = genesisConfiguration('simulated', this.ids.slice(0, founders));
  }

  /** Makes a certificate for an action. Each call uses a new proposal id. */
  certificate({ kind, subject, payload }: GuardedAction, { configuration, outcome = 0, signers }: Wording) {
    const { cluster, epoch, members } = configuration;
    const quorum = byzantineQuorum(members.length);
    const proposal: Proposal = {
      cluster,
      epoch,
      kind,
      items: [{ subject, payloadDigest: payloadDigest(nodeHashes, payload) }],
      options: ['approve', 'reject'],
      minSupport: quorum,
      proposer: 0,
      proposerSeq: ++this.#proposals,
      timeoutMs: 5000,
      notAfterMs: Number.MAX_SAFE_INTEGER,
    };
    const id = proposalId(nodeHashes, proposal);
    const attestation = {
      cluster,
      epoch,
      configuration: configurationDigest(nodeHashes, configuration),
      proposal: id,
      outcome: Uint8Array.of(outcome),
    };
    const attesters = members.slice(0, signers ?? quorum).flatMap((_, member) => {
      const [signature] = signBatch(nodeHashes, this.#signOf(configuration, member), [{ type: 'attestation', attestation }]);
      return signature === undefined ? [] : [{ member, signature }];
    });
    const signed = { id, proposal, signature: this.#signOf(configuration, 0)(proposalMessage(id)) };
    const bytes = encodeCertificate({ attestation, memberCount: members.length, attesters, proposal: signed, ballots: [] });
    return { id, bytes };
  }

  /** Signs with Ed25519, which the state demands of shares. */
  sign(node: NodeId, message: Uint8Array): Uint8Array {
    const key = this.#keys.get(node);
    if (key === undefined) throw new RangeError(`${node} has no key here`);
    return key.sign(message);
  }

  #signOf({ members }: EpochConfiguration, member: number): SigningKey['sign'] {
    return simulatedSign(members[member]?.nodeId ?? nodeId('unknown'));
  }
}
