import type { BatchSignature } from '../../src/byzantine/ballots/ballot.ts';
import { type Signable, signBatch, type SignedAttestation } from '../../src/byzantine/certificates/attestation.ts';
import { closeFrame, decodeVoteFrame, encodeVoteFrame } from '../../src/byzantine/channel/frame.ts';
import { encodeMessage, encodeRecord, type FrameRecord, packRecords, unpackRecords } from '../../src/byzantine/channel/records.ts';
import { configurationDigest, outcomeValue } from '../../src/byzantine/encoding/encoding.ts';
import type { EpochConfiguration, MemberIndex } from '../../src/byzantine/epoch.ts';
import type { ProposalId } from '../../src/byzantine/proposal.ts';
import { defined } from '../../src/core/assert.ts';
import type { NodeId } from '../../src/core/ids.ts';
import type { Random } from '../../src/core/random.ts';
import type { Voting } from '../../src/voting/voting.ts';
import { messageIn } from '../votes/frames/frame-observer.ts';
import { Liar } from '../votes/liar.ts';
import type { Forge } from '../votes/light-crypto.ts';
import { macKeyOf, simulatedHashes as hashes, simulatedSign } from '../world/vote-keys.ts';
import type { VoteChecker } from './vote-checker.ts';

/**
 * An attacker's lies about votes. It rewrites the frames of its own node and gives them valid MACs. They then carry the
 * messages of a `Liar`, and attestations of other outcomes or in other members' names. In some votes it is silent.
 */
export class VoteLies {
  readonly #self: NodeId;
  readonly #voteChecker: VoteChecker;
  readonly #random: Random;
  readonly #liars = new Map<ProposalId, Liar | 'silent'>();

  constructor(self: NodeId, voteChecker: VoteChecker, random: Random) {
    this.#self = self;
    this.#voteChecker = voteChecker;
    this.#random = random;
  }

  twist(votes: Voting, bytes: Uint8Array): readonly Uint8Array[] {
    const frame = decodeVoteFrame(bytes, 0);
    if (frame === undefined) return [bytes];
    const { header, payload } = frame;
    const configuration = votes.configurationOf(header.epoch);
    const records = (unpackRecords(payload) ?? []).flatMap((record) => this.#twist(record, header.from, header.to, configuration));
    return packRecords(records).map((lies) => {
      const signed = encodeVoteFrame(header, lies);
      return closeFrame(signed, [hashes.hmac(macKeyOf(bytes))(signed)]);
    });
  }

  #twist(record: FrameRecord, member: MemberIndex, to: MemberIndex, configuration: EpochConfiguration): readonly Uint8Array[] {
    if (record.type === 'attestation') return this.#attestations(record.attestation, configuration).map(encodeRecord);
    const carried = messageIn(record);
    const liar = carried && this.#liarIn(carried.id, member);
    if (carried === undefined || liar === undefined) return [encodeRecord(record)];
    if (liar === 'silent') return [];
    const said = [...liar.twist({ to, message: carried.message }), ...liar.extraLies()];
    return said.filter((one) => one.to === to).map(({ message }) => encodeMessage(carried.id, message));
  }

  #attestations(own: SignedAttestation, configuration: EpochConfiguration): readonly FrameRecord[] {
    const { proposal } = own;
    const { cluster, epoch, members } = configuration;
    return Array.from({ length: this.#liars.get(proposal) === 'silent' ? 0 : this.#random.below(3) }, () => {
      const member = this.#random.below(3) === 0 ? this.#random.below(members.length) : own.member;
      const outcome = Uint8Array.of(this.#random.below(2));
      const attestation = { cluster, epoch, configuration: configurationDigest(hashes, configuration), proposal, outcome };
      return {
        type: 'attestation',
        attestation: { proposal, member, outcome, signature: this.#sign({ type: 'attestation', attestation }) },
      };
    });
  }

  #liarIn(id: ProposalId, member: MemberIndex): Liar | 'silent' | undefined {
    const vote = this.#voteChecker.votes.get(id);
    if (vote === undefined || this.#liars.has(id)) return this.#liars.get(id);
    const { items, options, minSupport } = vote.proposal;
    const random = this.#random;
    const liar = new Liar({
      member,
      proposalFacts: { proposal: id, n: vote.n, items: items.length, options: options.length, minSupport },
      firstLeader: Number.parseInt(id.slice(0, 8), 16),
      random,
      forge: this.#forge,
      overheard: () => ({ statements: vote.statements, ballots: [...vote.ballots.values()] }),
    });
    return this.#liars.set(id, random.below(4) === 0 ? 'silent' : liar).get(id);
  }

  get #forge(): Forge {
    return {
      valueOf: (proposal, outcome) => outcomeValue(hashes, proposal, outcome),
      ballot: (_signer, ballot) => ({ ballot, signature: this.#sign({ type: 'ballot', ballot }) }),
      expiry: (_signer, expiry) => ({ expiry, signature: this.#sign({ type: 'expiry', expiry }) }),
    };
  }

  /** Signs with its own key, whatever name is on the thing. */
  #sign(thing: Signable): BatchSignature {
    return defined(signBatch(hashes, simulatedSign(this.#self), [thing])[0], 'a batch has a signature for each thing');
  }
}
