import type { ProposalFacts } from '../../../src/byzantine/ballots/ballot.ts';
import type { VoteCrypto, Value, Witness } from '../../../src/byzantine/ballots/witness.ts';
import type { Certificate } from '../../../src/byzantine/certificates/certificate.ts';
import type { MemberIndex } from '../../../src/byzantine/epoch.ts';
import type { Evidence } from '../../../src/byzantine/evidence.ts';
import type { ByzantineMessage } from '../../../src/byzantine/messages.ts';
import type { DurableVoteState } from '../../../src/byzantine/ready.ts';

/** Facts that the invariants of one vote may use. */
export interface VoteFacts {
  readonly proposalFacts: ProposalFacts;
  readonly voteCrypto: VoteCrypto;
  /** Members that are not honest. */
  readonly liars: ReadonlySet<MemberIndex>;
}

/**
 * A property that holds at every moment of every vote, as long as there are no more than F liars. It is told of the
 * actions of honest members in order, and throws a `Violation` at the first one that breaks it.
 */
export interface VoteInvariant {
  /** The name under which a violation is reported. */
  readonly name: string;
  /** The member has replaced its stored state by this one. */
  onSaved?(member: MemberIndex, before: DurableVoteState | undefined, after: DurableVoteState): void;
  /** The member sends a message; `disk` is its stored state. */
  onSent?(member: MemberIndex, disk: DurableVoteState | undefined, message: ByzantineMessage): void;
  onDecided?(member: MemberIndex, witness: Witness): void;
  /** The member accuses another. */
  onEvidence?(member: MemberIndex, evidence: Evidence): void;
  /** The member sees enough votes to decide two different values. */
  onBreach?(member: MemberIndex, values: readonly Value[]): void;
  /** The member accepts the certificate. */
  onCertified?(member: MemberIndex, certificate: Certificate): void;
  /** Faults are over, and the ballot deadlines of all honest members have passed. */
  onCalm?(): void;
}
