import { Violation } from '../violation.ts';
import { AppliedIsCommitted, CommitNeverGoesBack, CommitsOwnTerm, CommittedIsDurable } from './commits.ts';
import { DurableBeforeAcknowledged, DurableSurvives, LostDisksStayOut, SnapshotKeepsTheLog } from './durability.ts';
import {
  ElectionSafety,
  LeaderCompleteness,
  MonotonicTerm,
  OneVotePerTerm,
  OnlyVotersLead,
  ProofsAreSound,
  SignedVotesAreDurable,
  TermsComeFromVoters,
  TransfersAreWanted,
} from './elections.ts';
import { KeysAreRemembered } from './idempotency.ts';
import type { Facts, Invariant } from './invariant.ts';
import { ChainIsOfTheLog, LeaderAppendOnly, LogMatching } from './log.ts';
import { MembershipOverlap, OneChangeAhead, OwnConfiguration } from './membership.ts';
import { HealedMeansEqual, NoFalseBlame, NoFalseLoss } from './peers.ts';
import { NoStaleRead, ReadsMatchLog } from './reads.ts';
import { RecoveredFencesAreHigher } from './recovery.ts';
import { AnsweredInTime, Dedupe, OwnSessions, RepeatsAreAnsweredAlike, UnknownHasAReason } from './requests.ts';
import { AuditsAgree, SameLogSameState, SnapshotMatchesLog, StateMachineSafety } from './state.ts';
import { AttemptsAreLimited, CompletedOnce, FencesRise, OneHolderPerFence, TaskNeverLost } from './tasks.ts';
import { WatchersMissNothing } from './watchers.ts';

/** The invariants of every run. Causes come before their consequences, because a run reports the first violation. */
export const allInvariants = (facts: Facts): readonly Invariant[] => [
  new MonotonicTerm(),
  new OneVotePerTerm(facts),
  new SignedVotesAreDurable(),
  new ProofsAreSound(facts),
  new TermsComeFromVoters(facts),
  new TransfersAreWanted(),
  new ElectionSafety(),
  new OnlyVotersLead(),
  new LeaderCompleteness(facts),
  new LeaderAppendOnly(),
  new LogMatching(),
  new DurableSurvives(),
  new SnapshotKeepsTheLog(),
  new LostDisksStayOut(facts),
  new CommitNeverGoesBack(),
  new DurableBeforeAcknowledged(facts),
  new CommitsOwnTerm(),
  new CommittedIsDurable(facts),
  new AppliedIsCommitted(),
  new StateMachineSafety(facts),
  new MembershipOverlap(facts),
  new OneChangeAhead(),
  new OwnConfiguration(facts),
  new ChainIsOfTheLog(facts),
  new SnapshotMatchesLog(facts),
  new SameLogSameState(),
  new AuditsAgree(facts),
  new OwnSessions(),
  new Dedupe(facts.hasUserClients !== true),
  new KeysAreRemembered(),
  new RepeatsAreAnsweredAlike(),
  new WatchersMissNothing(),
  new UnknownHasAReason(),
  new AnsweredInTime(),
  new OneHolderPerFence(),
  new FencesRise(),
  new RecoveredFencesAreHigher(),
  new CompletedOnce(),
  new AttemptsAreLimited(),
  new TaskNeverLost(),
  new NoStaleRead(),
  new ReadsMatchLog(),
  new HealedMeansEqual(facts),
  new NoFalseLoss(facts.heartbeatMs),
  new NoFalseBlame(facts),
];

/** Broken by every run that acknowledges a write. Proves that a violation is detected and reported. */
export class Canary implements Invariant {
  readonly name = 'canary';

  onAcknowledged(index: number): void {
    throw new Violation(this.name, `index ${index} was acknowledged, and the canary forbids any acknowledgement`);
  }
}
