import type { Ballot, BatchSignature, Expiry, SignedBallot, SignedExpiry } from '../../../src/byzantine/ballots/ballot.ts';
import type { VoteCrypto, Outcome, Value } from '../../../src/byzantine/ballots/witness.ts';
import { signBatch, type Signable } from '../../../src/byzantine/certificates/attestation.ts';
import type { Trust } from '../../../src/byzantine/certificates/certificate.ts';
import { memberCrypto, rememberSignatures } from '../../../src/byzantine/certificates/member-crypto.ts';
import { genesisConfiguration } from '../../../src/byzantine/configuration.ts';
import { configurationDigest, outcomeValue } from '../../../src/byzantine/encoding/encoding.ts';
import { peerIdOf } from '../../../src/byzantine/encoding/peer-id.ts';
import type { EpochConfiguration, MemberIndex } from '../../../src/byzantine/epoch.ts';
import type { ProposalId } from '../../../src/byzantine/proposal.ts';
import { defined } from '../../../src/core/assert.ts';
import { nodeHashes, type SigningKey, signingKey, verifySignature } from '../../../src/crypto/node.ts';
import type { Forge } from '../light-crypto.ts';

/** N members with real identities, the same in every run. The simulated world can sign for any of them. */
export class Electorate implements Forge {
  readonly trust: Trust;
  /** Verifies what honest members accept, without their caches. */
  readonly voteCrypto: VoteCrypto;
  readonly #keys: readonly SigningKey[];
  /** Configurations by epoch. */
  readonly #configurations: EpochConfiguration[];

  constructor(n: number) {
    const keys = Array.from({ length: n }, (_, i) => signingKey(new Uint8Array(32).fill(i + 1)));
    const byId = new Map(keys.map((key) => [peerIdOf(key.publicKey), key]));
    const configuration = genesisConfiguration('simulated', [...byId.keys()]);
    this.#keys = configuration.members.map(({ nodeId }) => defined(byId.get(nodeId), 'a member has the key of its id'));
    this.trust = { hashes: nodeHashes, verify: rememberSignatures(verifySignature, 4096), configuration };
    this.#configurations = [configuration];
    this.voteCrypto = memberCrypto(nodeHashes, this.trust.verify, configuration);
  }

  /** Every epoch has the same members, but keys and frames of one epoch are not valid in another. */
  configurationOf(epoch: number): EpochConfiguration {
    for (let next = this.#configurations.length; next <= epoch; next++) {
      const before = defined(this.#configurations[next - 1], 'epochs are made in order');
      this.#configurations.push({ ...before, epoch: next, previous: configurationDigest(nodeHashes, before) });
    }
    return defined(this.#configurations[epoch], 'an epoch is a natural number');
  }

  keyOf(member: MemberIndex): SigningKey {
    return defined(this.#keys[member], 'a member has a key');
  }

  valueOf(proposal: ProposalId, outcome: Outcome): Value {
    return outcomeValue(nodeHashes, proposal, outcome);
  }

  ballot(signer: MemberIndex, ballot: Ballot): SignedBallot {
    return { ballot, signature: this.sign(signer, { type: 'ballot', ballot }) };
  }

  expiry(signer: MemberIndex, expiry: Expiry): SignedExpiry {
    return { expiry, signature: this.sign(signer, { type: 'expiry', expiry }) };
  }

  sign(signer: MemberIndex, thing: Signable): BatchSignature {
    return defined(signBatch(nodeHashes, this.keyOf(signer).sign, [thing])[0], 'a batch has a signature for each thing');
  }
}
