import { type Agreement, DecidableValuesStay, DecidesInTime, SplitsAreFinal, ValidWitness } from './decisions.ts';
import type { VoteFacts, VoteInvariant } from './invariant.ts';
import { BoundedMemory, FairEvidence, HonestSupport, LiarsMoveNobody } from './liars.ts';
import { DurableBeforeSent, Monotonic, OneBallot, OneVotePerPhase } from './members.ts';

/**
 * The invariants of every vote (docs/internals/simulator.md, "Byzantine votes"). Causes come before their consequences,
 * because a run reports the first violation.
 */
export const voteInvariants = (facts: VoteFacts, agreement: Agreement): readonly VoteInvariant[] => [
  new Monotonic(),
  new OneVotePerPhase(),
  new OneBallot(),
  new LiarsMoveNobody(facts),
  new BoundedMemory(),
  new DurableBeforeSent(),
  new DecidableValuesStay(facts),
  agreement,
  new ValidWitness(facts),
  new HonestSupport(facts),
  new SplitsAreFinal(facts),
  new FairEvidence(facts),
  new DecidesInTime(facts),
];
