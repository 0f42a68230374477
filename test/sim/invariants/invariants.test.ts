import { expect } from 'chai';
import { forgedSeq } from '../../../sim/attacks/lies.ts';
import { allInvariants, Canary } from '../../../sim/invariants/all.ts';
import { AppliedIsCommitted, CommitNeverGoesBack, CommitsOwnTerm, CommittedIsDurable } from '../../../sim/invariants/commits.ts';
import { DurableBeforeAcknowledged, DurableSurvives, LostDisksStayOut, SnapshotKeepsTheLog } from '../../../sim/invariants/durability.ts';
import {
  ElectionSafety,
  LeaderCompleteness,
  MonotonicTerm,
  OneVotePerTerm,
  OnlyVotersLead,
  SignedVotesAreDurable,
  TermsComeFromVoters,
  TransfersAreWanted,
} from '../../../sim/invariants/elections.ts';
import { LeasesHold } from '../../../sim/invariants/leases.ts';
import { ChainIsOfTheLog, LeaderAppendOnly, LogMatching, LogTimeIsSound } from '../../../sim/invariants/log.ts';
import { MembershipOverlap, OneChangeAhead, OwnConfiguration } from '../../../sim/invariants/membership.ts';
import { HealedMeansEqual, NoFalseBlame, NoFalseLoss } from '../../../sim/invariants/peers.ts';
import { NoStaleRead, ReadsMatchLog } from '../../../sim/invariants/reads.ts';
import { RecoveredFencesAreHigher } from '../../../sim/invariants/recovery.ts';
import { AnsweredInTime, Dedupe, OwnSessions, UnknownHasAReason } from '../../../sim/invariants/requests.ts';
import {
  AttemptsAreTried,
  HealsInTime,
  NoWarningWithoutAFault,
  StartsInTime,
  WinnersAreFollowed,
} from '../../../sim/invariants/service-quality.ts';
import { AuditsAgree, SameLogSameState, SnapshotMatchesLog, StateMachineSafety } from '../../../sim/invariants/state.ts';
import { AttemptsAreLimited, CompletedOnce, FencesRise, OneHolderPerFence, TaskNeverLost } from '../../../sim/invariants/tasks.ts';
import { Violation } from '../../../sim/violation.ts';
import { emptyBytes } from '../../../src/core/bytes.ts';
import { agentId, taskId } from '../../../src/core/ids.ts';
import { configurationOf } from '../../../src/raft/configuration.ts';
import type { Entry, SnapshotMeta } from '../../../src/raft/messages.ts';
import { encodeRejoin } from '../../../src/raft/rejoin.ts';
import { type ChainHead, genesisChain, LogChain } from '../../../src/replica/audit/log-chain.ts';
import { ClusterState } from '../../../src/state/state.ts';
import type { StateEvent } from '../../../src/tasks/events.ts';
import type { TaskState } from '../../../src/tasks/task.ts';
import { encodeEntry, encodeSessionCommand } from '../../../src/wire/commands.ts';
import { Log, registration, submission } from '../../support/state/log.ts';
import { nobleHashes } from '../../support/votes/noble.ts';
import { answerAgain, executeAgainAfter, readAfterAnswer, rejectVoteFor, stayUpLate, unseatAfter, voteAfter, watch } from './promises.ts';
import {
  appliedCommand,
  diskOf,
  entry,
  factsOf,
  grantedVote,
  hardState,
  holdsUpTo,
  n1,
  n2,
  n3,
  n4,
  node,
  stored,
  three,
} from './support.ts';

/** A leader writes a command, and answers `outcome_unknown` to another command or to this one. */
function forget(value: string): void {
  const invariant = new UnknownHasAReason();
  const command = encodeSessionCommand(put(1, 'a').command);
  invariant.onSaving(node({ role: 'leader' }), { entries: [{ ...entry(1, 1), data: encodeEntry(0, [command]) }] });
  invariant.onUnknown(`put ${value}`);
}

/** A leader with the first log reports a heal, while a voter has the second. */
const healAt = (index: number, own: readonly Entry[], other: readonly Entry[]): void =>
  new HealedMeansEqual(factsOf(log, [])).onHealed(node({ log: own }), index, [node({ id: n2, disk: diskOf(other) })]);

const stamped = (ts: number): Entry => ({ ...entry(1, 1), data: encodeEntry(ts, []) });

interface Story {
  /** The subject of the events, for the name of the test. */
  readonly of: string;
  readonly good: () => void;
  readonly bad: () => void;
}

const log = [entry(1, 1), entry(2, 1), entry(3, 2)];
const meta = (index: number, term: number): SnapshotMeta => ({ index, term, configuration: three, chain: new Uint8Array(32) });
const task = taskId('task');
const one = agentId('one');
const two = agentId('two');

const taskEvent = (index: number, state: TaskState, fence: number, agent = one, attempt = 1): StateEvent => ({
  queue: 'default',
  kind: 'task',
  index,
  ts: 0,
  task,
  type: 'work',
  state,
  attempt,
  fence,
  agent,
  reason: undefined,
});
const assigned = (index: number, fence: number, agent = one) =>
  appliedCommand(index, { op: 'AssignTasks', assignments: [] }, [taskEvent(index, 'assigned', fence, agent)]);
const succeeded = (index: number) =>
  appliedCommand(index, { op: 'CompleteTask', task, fence: 1, result: '1' }, [taskEvent(index, 'succeeded', 1)], {
    idempotencyKey: `${index}`,
  });
const put = (index: number, value: string, seq = index) =>
  appliedCommand(
    index,
    { op: 'PutKey', key: 'k', value, ifVersion: undefined },
    [{ kind: 'key', index, ts: 0, key: 'k', version: index }],
    { seq },
  );

/** The chain heads of a cluster named `simulated`. */
function headsOf(entries: readonly Entry[]): ChainHead[] {
  const hashes = new LogChain(nobleHashes, { index: 0, chain: genesisChain(nobleHashes, 'simulated') });
  return entries.map((each) => {
    hashes.add(each);
    return hashes.head;
  });
}

/** A node applied the log and has these heads. */
function chain(heads: readonly ChainHead[]): ChainIsOfTheLog {
  const invariant = new ChainIsOfTheLog(factsOf(log, []));
  for (const [at, head] of heads.entries()) invariant.onApplied(node({ head }), log[at] ?? entry(1, 1), true);
  return invariant;
}

const stories: Readonly<Record<string, readonly Story[]>> = {
  'election-safety': [
    {
      of: 'two leaders',
      good: () => elect([node({ id: n1, term: 1 }), node({ id: n2, term: 2 }), node({ id: n1, term: 1 })]),
      bad: () => elect([node({ id: n1, term: 1 }), node({ id: n2, term: 1 })]),
    },
    {
      of: 'a leader whom no one elected',
      good: () => elect([node({ id: n1, term: 2 })]).afterTurn(node({ id: n2, term: 2, leader: n1 })),
      bad: () => elect([node({ id: n1, term: 1 })]).afterTurn(node({ id: n2, term: 2, leader: n1 })),
    },
  ],
  'signed-votes-are-durable': [
    { of: 'a vote', good: () => sign(hardState(2, n1)), bad: () => sign(hardState(1, n1)) },
    { of: 'a second vote', good: () => sign(hardState(2, n2), n1), bad: () => sign(hardState(2, n2)) },
  ],
  'terms-come-from-voters': [{ of: 'an answer of a later term', good: () => takeTerm(n2), bad: () => takeTerm(n4) }],
  'proofs-are-sound': [{ of: 'a wrong signature', good: () => rejectVoteFor(n1), bad: () => rejectVoteFor(n2) }],
  'keys-are-remembered': [{ of: 'a late repeat', good: () => executeAgainAfter(1000), bad: () => executeAgainAfter(999) }],
  'repeats-are-answered-alike': [{ of: 'a repeat', good: () => answerAgain(1), bad: () => answerAgain(2) }],
  'watchers-miss-nothing': [{ of: 'a gap', good: () => watch(1, -3, 4), bad: () => watch(1, 4) }],
  'transfers-are-wanted': [{ of: 'a candidate', good: () => standByWish(n2), bad: () => standByWish(n3) }],
  'leader-append-only': [
    {
      of: 'a write that cuts the log',
      good: () => {
        const invariant = new LeaderAppendOnly();
        invariant.onSaving(node({ role: 'leader', disk: diskOf(log) }), { entries: [entry(4, 3)] });
        invariant.onSaving(node({ role: 'follower', disk: diskOf(log) }), { entries: [entry(3, 3)] });
      },
      bad: () => new LeaderAppendOnly().onSaving(node({ role: 'leader', disk: diskOf(log) }), { entries: [entry(3, 3)] }),
    },
  ],
  'log-matching': [
    { of: 'the same entry', good: () => write([entry(3, 2)], [entry(3, 2)]), bad: () => write([entry(3, 2)], [entry(3, 2, 'other')]) },
    { of: 'the entry before', good: () => write(log, log), bad: () => write(log, [entry(1, 1), entry(2, 2), entry(3, 2)]) },
  ],
  'leader-completeness': [
    {
      of: 'a new leader',
      good: () => new LeaderCompleteness(factsOf(log, [])).onElected(node({ term: 3, log })),
      bad: () => new LeaderCompleteness(factsOf(log, [])).onElected(node({ term: 3, log: log.slice(0, 2) })),
    },
    {
      of: 'a late leader of an old term',
      good: () => new LeaderCompleteness(factsOf(log, [])).onElected(node({ term: 2, log: log.slice(0, 2) })),
      bad: () => new LeaderCompleteness(factsOf(log, [])).onElected(node({ term: 2, log: log.slice(0, 1) })),
    },
    {
      of: 'a leader that was paused while a later one committed what an earlier one had left',
      good: () => new LeaderCompleteness(factsOf(log, [], 5)).onElected(node({ term: 4, log: log.slice(0, 2) })),
      bad: () => new LeaderCompleteness(factsOf(log, [], 5)).onElected(node({ term: 6, log: log.slice(0, 2) })),
    },
  ],
  'state-machine-safety': [
    {
      of: 'an entry that others applied',
      good: () => new StateMachineSafety(factsOf(log, [])).onApplied(node({}), entry(3, 2), false),
      bad: () => new StateMachineSafety(factsOf(log, [])).onApplied(node({}), entry(3, 2, 'other'), false),
    },
    {
      of: 'an entry that is the first',
      good: () => new StateMachineSafety(factsOf(log, [])).onApplied(node({}), entry(3, 2), true),
      bad: () => new StateMachineSafety(factsOf([entry(1, 1), entry(3, 2)], [])).onApplied(node({}), entry(3, 2), true),
    },
  ],
  'monotonic-term': [
    {
      of: 'a saved term',
      good: () => new MonotonicTerm().onSaving(node({ disk: diskOf(log) }), { hardState: hardState(2) }),
      bad: () => new MonotonicTerm().onSaving(node({ disk: diskOf(log) }), { hardState: hardState(1) }),
    },
    {
      of: 'a term after a crash',
      good: () => new MonotonicTerm().onStart(n1, diskOf(log), stored([], hardState(0, undefined, 0, 99))),
      bad: () => new MonotonicTerm().onStart(n1, diskOf(log), stored(log, hardState(1))),
    },
  ],
  'one-vote-per-term': [
    {
      of: 'a saved vote',
      good: () =>
        new OneVotePerTerm(factsOf([], [])).onSaving(node({ disk: diskOf([], hardState(2, n2)) }), { hardState: hardState(3, n3) }),
      bad: () =>
        new OneVotePerTerm(factsOf([], [])).onSaving(node({ disk: diskOf([], hardState(2, n2)) }), { hardState: hardState(2, n3) }),
    },
    {
      of: 'a vote after a crash',
      good: () => new OneVotePerTerm(factsOf([], [])).onStart(n1, diskOf([], hardState(2, n2)), stored([], hardState(2, n2))),
      bad: () => new OneVotePerTerm(factsOf([], [])).onStart(n1, diskOf([], hardState(2, n2)), stored([], hardState(2))),
    },
    {
      of: 'a vote that is counted',
      good: () => count(hardState(2, n1)),
      bad: () => count(hardState(2)),
    },
  ],
  'commit-never-goes-back': [
    { of: 'the life of a node', good: () => commit([1, 2]), bad: () => commit([2, 1]) },
    {
      of: 'a crash',
      good: () => new CommitNeverGoesBack().onStart(n1, diskOf(log, hardState(2, n1, 2)), stored(log, hardState(2, n1, 3))),
      bad: () => new CommitNeverGoesBack().onStart(n1, diskOf(log, hardState(2, n1, 2)), stored(log, hardState(2, n1, 1))),
    },
  ],
  'commits-own-term': [
    {
      of: 'a leader',
      good: () => new CommitsOwnTerm().onCommitted(node({ role: 'leader', term: 2, log }), 3),
      bad: () => new CommitsOwnTerm().onCommitted(node({ role: 'leader', term: 3, log }), 3),
    },
  ],
  'applied-is-committed': [
    {
      of: 'an entry',
      good: () => new AppliedIsCommitted().onApplied(node({ commitIndex: 3 }), entry(3, 2)),
      bad: () => new AppliedIsCommitted().onApplied(node({ commitIndex: 2 }), entry(3, 2)),
    },
    {
      of: 'a turn',
      good: () => new AppliedIsCommitted().afterTurn(node({ commitIndex: 3, appliedIndex: 2 })),
      bad: () => new AppliedIsCommitted().afterTurn(node({ commitIndex: 2, appliedIndex: 3 })),
    },
  ],
  'durable-before-acknowledged': [
    {
      of: 'what a client is told',
      good: () => new DurableBeforeAcknowledged(factsOf(log, [n1, n3])).onAcknowledged(3),
      bad: () => new DurableBeforeAcknowledged(factsOf(log, [n1, n4])).onAcknowledged(3),
    },
    {
      of: 'what a lost disk had held',
      good: () => acknowledgeAfterLoss([n1, n3]),
      bad: () => acknowledgeAfterLoss([n3]),
    },
    {
      of: 'what a follower says',
      good: () => new DurableBeforeAcknowledged(factsOf(log, [n2])).onStep(node({}), n2, holdsUpTo(3, 2)),
      bad: () => new DurableBeforeAcknowledged(factsOf(log, [n2])).onStep(node({}), n2, holdsUpTo(4, 2)),
    },
  ],
  'committed-is-durable': [
    {
      of: 'a commit index',
      good: () => new CommittedIsDurable(factsOf(log, [n1, n2])).onCommitted(node({ log }), 3),
      bad: () => new CommittedIsDurable(factsOf(log, [n1])).onCommitted(node({ log }), 3),
    },
    {
      of: 'a joint configuration',
      good: () => new CommittedIsDurable(factsOf(log, [n1, n2, n4])).onCommitted(node({ log, configuration: joint }), 3),
      bad: () => new CommittedIsDurable(factsOf(log, [n2, n3])).onCommitted(node({ log, configuration: joint }), 3),
    },
    {
      of: 'a log that a deposed leader cuts',
      good: () => new CommittedIsDurable(factsOf(log, [], 4)).onSaving(node({ disk: diskOf(log) }), { entries: [entry(3, 3)] }),
      bad: () => new CommittedIsDurable(factsOf(log, [], 4)).onSaving(node({ disk: diskOf(log) }), { entries: [entry(3, 4)] }),
    },
    {
      of: 'a log that a leader cuts whose end the node knows of',
      good: () =>
        new CommittedIsDurable(factsOf(log, [], 4)).onSaving(node({ disk: diskOf(log, hardState(3)) }), { entries: [entry(3, 3)] }),
      bad: () =>
        new CommittedIsDurable(factsOf(log, [], 4)).onSaving(node({ disk: diskOf(log, hardState(4)) }), { entries: [entry(3, 3)] }),
    },
    {
      of: 'a log that is cut',
      good: () =>
        new CommittedIsDurable(factsOf(log, [])).onSaving(node({ disk: diskOf([...log, entry(4, 2)]) }), { entries: [entry(4, 3)] }),
      bad: () =>
        new CommittedIsDurable(factsOf(log, [])).onSaving(node({ disk: diskOf([...log, entry(4, 2)]) }), { entries: [entry(3, 3)] }),
    },
  ],
  'durable-survives': [
    {
      of: 'a log after a crash',
      good: () => new DurableSurvives().onStart(n1, diskOf(log), stored(log, hardState(2))),
      bad: () => new DurableSurvives().onStart(n1, diskOf(log), stored(log.slice(0, 2), hardState(2))),
    },
    { of: 'a write in flight', good: () => startInFlight(4), bad: () => startInFlight(5) },
    {
      of: 'term and vote',
      good: () => new DurableSurvives().onStart(n1, diskOf([], hardState(2, n1)), stored([], hardState(2, n1))),
      bad: () => new DurableSurvives().onStart(n1, diskOf([], hardState(2, n1)), stored([], hardState(3))),
    },
  ],
  'membership-overlap': [
    { of: 'a change of one voter', good: () => change(configurationOf([n1, n2, n3, n4])), bad: () => change(configurationOf([n3, n4])) },
    { of: 'a joint configuration', good: () => change(joint), bad: () => change({ ...joint, outgoing: [n4] }) },
    {
      of: 'other nodes',
      good: () => new MembershipOverlap(factsOf(log, [])).onSnapshotTaken(node({}), meta(3, 2)),
      bad: () => new MembershipOverlap(factsOf(log, [])).onSnapshotTaken(node({}), { ...meta(3, 2), configuration: joint }),
    },
    {
      of: 'proposals of a leader',
      good: () =>
        new MembershipOverlap(factsOf([], [])).onSaving(node({ role: 'leader' }), { entries: [entry(1, 1, '', 'configuration')] }),
      bad: () =>
        new MembershipOverlap(factsOf([], [])).onSaving(node({ role: 'leader' }), {
          entries: [entry(1, 1, '', 'configuration'), entry(2, 1, '', 'configuration')],
        }),
    },
  ],
  'one-change-ahead': [{ of: 'two changes', good: () => saveTwoChanges(1), bad: () => saveTwoChanges(0) }],
  'only-voters-lead': [
    {
      of: 'a leader after a turn',
      good: () => new OnlyVotersLead().afterTurn(node({ role: 'leader' })),
      bad: () => new OnlyVotersLead().afterTurn(node({ role: 'leader', configuration: configurationOf([n2, n3], [n1]) })),
    },
  ],
  'snapshot-keeps-the-log': [{ of: 'a follower', good: () => installOverLog(meta(3, 3)), bad: () => installOverLog(meta(2, 1)) }],
  'lost-disks-stay-out': [{ of: 'a leader', good: () => countAgain(true), bad: () => countAgain(false) }],
  'attempts-are-limited': [{ of: 'a task with three attempts', good: () => assignAttempt(3), bad: () => assignAttempt(4) }],
  'own-configuration': [
    {
      of: 'a node after a turn',
      good: () => new OwnConfiguration(factsOf(log, [])).afterTurn(node({ configuration: configurationOf([n1, n2, n3]) })),
      bad: () => new OwnConfiguration(factsOf(log, [])).afterTurn(node({ configuration: configurationOf([n1, n2, n4]) })),
    },
  ],
  'chain-is-of-the-log': [
    {
      of: "a node's chain",
      good: () => chain(headsOf(log)),
      bad: () => chain([...headsOf(log).slice(0, 2), { index: 3, chain: genesisChain(nobleHashes, 'simulated') }]),
    },
    {
      of: 'a snapshot',
      good: () => chain(headsOf(log)).onSnapshotTaken(node({}), { ...meta(2, 1), chain: headsOf(log)[1]?.chain ?? emptyBytes }),
      bad: () => chain(headsOf(log)).onSnapshotInstalled(node({}), { ...meta(2, 1), chain: headsOf(log)[2]?.chain ?? emptyBytes }),
    },
    {
      of: 'the log of a peer',
      good: () => new ChainIsOfTheLog({ ...factsOf(log, []), rewritten: new Set([n2]) }).afterTurn(node({ differing: [n2] })),
      bad: () => new ChainIsOfTheLog(factsOf(log, [])).afterTurn(node({ differing: [n2] })),
    },
  ],
  'snapshot-matches-log': [
    {
      of: 'its place',
      good: () => new SnapshotMatchesLog(factsOf(log, [])).onSnapshotInstalled(node({}), meta(3, 2)),
      bad: () => new SnapshotMatchesLog(factsOf(log, [])).onSnapshotInstalled(node({}), meta(3, 1)),
    },
    { of: 'its bytes', good: () => writeTwo(1, 1), bad: () => writeTwo(1, 2) },
  ],
  'same-log-same-state': [
    {
      of: 'whole states',
      good: () => hashTwo('same', 'same'),
      bad: () => hashTwo('one', 'other'),
    },
    {
      of: 'single commands',
      good: () => carryOut(new SameLogSameState(), [put(1, 'a'), put(1, 'a')]),
      bad: () => carryOut(new SameLogSameState(), [put(1, 'a'), { ...put(1, 'a'), effects: [] }]),
    },
    {
      of: 'the state of a task in a result',
      good: () => carryOut(new SameLogSameState(), [answered('pending'), answered('pending')]),
      bad: () => carryOut(new SameLogSameState(), [answered('pending'), answered('running')]),
    },
  ],
  dedupe: [
    {
      of: 'a command of a session',
      good: () => carryOut(new Dedupe(), [put(1, 'a'), put(2, 'b'), { ...put(3, 'a', 1), effects: [] }]),
      bad: () => carryOut(new Dedupe(), [put(1, 'a'), put(3, 'b', 1)]),
    },
    {
      of: 'a value that is written once',
      good: () => carryOut(new Dedupe(), [put(1, 'a'), put(3, 'b')]),
      bad: () => carryOut(new Dedupe(), [put(1, 'a'), put(3, 'a')]),
    },
  ],
  'own-sessions': [
    {
      of: "a node's session",
      good: () => carryOut(new OwnSessions(), [put(1, 'a')]),
      bad: () => carryOut(new OwnSessions(), [put(1, 'a', forgedSeq)]),
    },
  ],
  'answered-in-time': [
    {
      of: 'a client that stopped waiting',
      good: () => new AnsweredInTime().onClientLeft(n1, false),
      bad: () => new AnsweredInTime().onClientLeft(n1, true),
    },
  ],
  'unknown-has-a-reason': [
    {
      of: 'a command that the leader wrote',
      good: () => forget('a'),
      bad: () => forget('b'),
    },
  ],
  'one-holder-per-fence': [
    {
      of: 'the log',
      good: () => carryOut(new OneHolderPerFence(), [assigned(1, 10), assigned(2, 11, two)]),
      bad: () => carryOut(new OneHolderPerFence(), [assigned(1, 10), assigned(2, 10, two)]),
    },
    { of: 'who is told', good: () => claim(one), bad: () => claim(two) },
  ],
  'log-time-is-sound': [
    {
      of: 'stamps',
      good: () => new LogTimeIsSound(() => 1_000_000).onApplied(node({}), stamped(1_005_000), true),
      bad: () => new LogTimeIsSound(() => 1_000_000).onApplied(node({}), stamped(2_000_000), true),
    },
  ],
  'attempts-are-tried': [
    {
      of: 'assignments that end before their agents have them',
      // Assigned during a fault, although applied when all was calm again.
      good: () => assignAndExpire(10),
      bad: () => assignAndExpire(100),
    },
    { of: 'assignments on their way', good: () => stayAssigned(2_000_000), bad: () => stayAssigned(2_000_001) },
    { of: 'assignments without a leader', good: () => stayAssigned(2_000_001, false), bad: () => stayAssigned(2_000_001, true) },
  ],
  'reads-are-confirmed': [
    { of: 'the answer of a voter, and of another node', good: () => readAfterAnswer(n2, 5), bad: () => readAfterAnswer(n4, 5) },
    { of: 'an answer to an earlier heartbeat', good: () => readAfterAnswer(n2, 5), bad: () => readAfterAnswer(n2, 6) },
  ],
  'seats-hold': [
    { of: 'a holder that is marked down', good: () => unseatAfter(800), bad: () => unseatAfter(799) },
    { of: 'a fast clock', good: () => unseatAfter(500, 21), bad: () => unseatAfter(500, 20) },
  ],
  'promises-hold': [{ of: 'a vote after a heartbeat', good: () => voteAfter(450), bad: () => voteAfter(449) }],
  'leases-hold': [{ of: 'an expiry', good: () => expireAfter(900), bad: () => expireAfter(899) }],
  'fences-rise': [
    {
      of: 'assignments',
      good: () => carryOut(new FencesRise(), [assigned(1, 10), assigned(2, 11)]),
      bad: () => carryOut(new FencesRise(), [assigned(1, 10), assigned(2, 9)]),
    },
  ],
  'recovered-fences-are-higher': [{ of: 'a promotion', good: () => recoverAfter(10), bad: () => recoverAfter(2 ** 53 - 1) }],
  'completed-once': [
    {
      of: 'the log',
      good: () => carryOut(new CompletedOnce(), [assigned(1, 10), succeeded(2)]),
      bad: () => carryOut(new CompletedOnce(), [succeeded(1), succeeded(2)]),
    },
    { of: 'agents', good: () => complete('1', '1'), bad: () => complete('1', '2') },
    { of: 'the healed state', good: () => new CompletedOnce().onWhole(new ClusterState()), bad: () => completeAndLose() },
  ],
  'task-never-lost': [
    { of: 'a submission', good: () => submit(true), bad: () => submit(false) },
    {
      of: 'the healed state',
      good: () => new TaskNeverLost().onWhole(new ClusterState()),
      bad: () => submit(true).onWhole(new ClusterState()),
    },
  ],
  'no-stale-read': [{ of: 'a read', good: () => readAt(5, 5), bad: () => readAt(4, 5) }],
  'reads-match-log': [
    {
      of: 'the moment that it names',
      good: () =>
        written().onRead({ consistency: 'local', key: 'k', found: { key: 'k', value: 'a', version: 1 }, index: 1, after: 9, beganUs: 0 }),
      bad: () =>
        written().onRead({ consistency: 'local', key: 'k', found: { key: 'k', value: 'a', version: 1 }, index: 2, after: 0, beganUs: 0 }),
    },
    {
      of: 'the healed state',
      good: () => new ReadsMatchLog().onWhole(new ClusterState()),
      bad: () => written().onWhole(new ClusterState()),
    },
  ],
  'audits-agree': [
    {
      of: 'the states at an audit',
      good: () => new AuditsAgree(factsOf([], [])).afterTurn(node({ audited: [] })),
      bad: () => new AuditsAgree(factsOf([], [])).afterTurn(node({ audited: [n2] })),
    },
  ],
  'healed-means-equal': [
    { of: 'a log that is behind', good: () => healAt(3, log, log), bad: () => healAt(3, log, log.slice(0, 2)) },
    { of: 'another entry at that index', good: () => healAt(0, log, []), bad: () => healAt(3, log, log.with(2, entry(3, 1))) },
    { of: 'an index that the leader has compacted', good: () => healAt(3, [], log), bad: () => healAt(3, [], log.with(2, entry(3, 1))) },
    { of: 'an index at which no entry ends', good: () => healAt(4, [], [...log, entry(4, 2)]), bad: () => healAt(4, [], log) },
  ],
  'no-false-loss': [
    {
      of: 'a link whose frames come',
      good: () => {
        new NoFalseLoss().onLinkLost(node({}), n2, 300, false);
        new NoFalseLoss().onLinkLost(node({}), n2, 70, true);
      },
      bad: () => new NoFalseLoss().onLinkLost(node({}), n2, 290, false),
    },
  ],
  'no-false-blame': [
    {
      of: 'gossip that can be read',
      good: () => new NoFalseBlame(factsOf([], [])).onGossip(n1, n2, 0),
      bad: () => new NoFalseBlame(factsOf([], [])).onGossip(n1, n2, 1),
    },
  ],
  'starts-in-time': [
    { of: 'an agent that asks', good: () => idle(2_000_000, true), bad: () => idle(2_500_000, true) },
    { of: 'an agent that asks while nothing is wrong', good: () => idle(2_500_000, false), bad: () => idle(2_500_000, true) },
  ],
  'the-dead-go-down': [
    { of: 'a silent agent', good: () => stayUpLate(2000), bad: () => stayUpLate(2001) },
    { of: 'a leader that has been slow', good: () => stayUpLate(3000, { patience: 2 }), bad: () => stayUpLate(3000) },
    { of: 'a slow clock', good: () => stayUpLate(7000, { driftPercent: -50 }), bad: () => stayUpLate(7001, { driftPercent: -50 }) },
  ],
  'winners-are-followed': [
    { of: 'a new leader', good: () => follow(n1, true), bad: () => follow(undefined, true) },
    { of: 'a leader that may be cut off', good: () => follow(undefined, false), bad: () => follow(n3, true) },
  ],
  'heals-in-time': [
    { of: 'a heal', good: () => heal(false), bad: () => heal(true) },
    { of: 'a link that may be held for flapping', good: () => heal(true, 11_000_000), bad: () => heal(true, 12_000_000) },
  ],
  'no-warning-without-a-fault': [
    { of: 'a log', good: () => calm(false).onWarning(n1, 'a fire'), bad: () => calm(true).onWarning(n1, 'a fire') },
    {
      of: 'an agent that is marked down',
      good: () => carryOut(calm(false), [givenUp]),
      bad: () => carryOut(calm(true), [givenUp]),
    },
  ],
  canary: [{ of: 'anything', good: () => undefined, bad: () => new Canary().onAcknowledged(1) }],
};

const joint = { ...configurationOf([n1, n2, n4]), outgoing: [n1, n2, n3] };

function elect(leaders: readonly ReturnType<typeof node>[]): ElectionSafety {
  const invariant = new ElectionSafety();
  for (const leader of leaders) invariant.onElected(leader);
  return invariant;
}

/** n3 signs for n1 in term 2. */
function sign(onDisk: ReturnType<typeof hardState>, elected?: typeof n1): void {
  const invariant = new SignedVotesAreDurable();
  if (elected !== undefined) invariant.onElected(node({ id: elected, term: 2 }));
  invariant.onVoteSigned(node({ id: n3, disk: diskOf([], onDisk) }), 2, n1);
}

function takeTerm(from: typeof n1): void {
  const invariant = new TermsComeFromVoters(factsOf([], []));
  invariant.afterTurn(node({ term: 1 }));
  invariant.onMessage(node({ term: 2 }), from, holdsUpTo(1, 2));
}

/** n2 has led, and this node says that a leader wants it to stand. */
function standByWish(from: typeof n1): void {
  const invariant = new TransfersAreWanted();
  invariant.onElected(node({ id: n2 }));
  invariant.onMessage(node({}), from, {
    type: 'RequestVote',
    term: 2,
    preVote: false,
    transfer: true,
    lastLogIndex: 0,
    lastLogTerm: 0,
    commitIndex: 0,
    commitTerm: 0,
  });
}

/** n2 follows this node a second after n1 was elected. */
function follow(leader: typeof n1 | undefined, isCalm: boolean): void {
  let nowUs = 0;
  const invariant = new WinnersAreFollowed(
    () => nowUs,
    () => isCalm,
  );
  invariant.onElected(node({ id: n1, term: 2, role: 'leader' }));
  nowUs = 1_000_000;
  invariant.afterTurn(node({ id: n2, term: 2, ...(leader === undefined ? {} : { leader }) }));
}

function write(...logs: (typeof log)[]): void {
  const invariant = new LogMatching();
  for (const entries of logs) invariant.onSaving(node({}), { entries });
}

function count(state: ReturnType<typeof hardState>): void {
  const facts = factsOf([], []);
  facts.disks.set(n2, diskOf([], state));
  new OneVotePerTerm(facts).onStep(node({ id: n1, role: 'candidate', term: 2 }), n2, grantedVote(2));
}

function commit(indices: readonly number[]): void {
  const invariant = new CommitNeverGoesBack();
  for (const index of indices) invariant.onCommitted(node({}), index);
}

/** n1 loses its disk after some nodes had the whole log. */
function acknowledgeAfterLoss(holders: Parameters<typeof factsOf>[1]): void {
  const facts = factsOf(log, holders);
  facts.disks.get(n1)?.opened(stored([], hardState(0, undefined, 0, 99)));
  new DurableBeforeAcknowledged(facts).onAcknowledged(3);
}

/** A node starts with a log up to this index, although only an entry at 4 was in flight. */
function startInFlight(lastIndex: number): void {
  const disk = diskOf(log);
  disk.inFlight = { entries: [entry(4, 2)] };
  const found = [...log, entry(4, 2), entry(5, 2)].filter(({ index }) => index <= lastIndex);
  new DurableSurvives().onStart(n1, disk, stored(found, hardState(2)));
}

function change(configuration: typeof three): void {
  const facts = factsOf(log, []);
  facts.agreed.change(4, configuration);
  new MembershipOverlap(facts).onConfiguration(node({}), 4, configuration, true);
}

function saveTwoChanges(commitIndex: number): void {
  const entries = [entry(1, 1, '', 'configuration'), entry(2, 1, '', 'configuration')];
  new OneChangeAhead().onSaving(node({}), { entries, hardState: hardState(1, undefined, commitIndex) });
}

function writeTwo(...prints: readonly number[]): void {
  const invariant = new SnapshotMatchesLog(factsOf(log, []));
  for (const print of prints) invariant.onSnapshotWritten(node({}), meta(3, 2), print);
}

function hashTwo(first: string, second: string): void {
  const invariant = new SameLogSameState();
  for (const record of [first, second]) invariant.onApplied(node({ record }), entry(64, 1));
}

function answered(state: 'pending' | 'running'): ReturnType<typeof appliedCommand> {
  return { ...put(1, 'a'), result: { ok: true, index: 1, value: { kind: 'task', task: taskId('t'), state, created: false } } };
}

function carryOut(
  invariant: { onCommand(view: ReturnType<typeof node>, told: ReturnType<typeof appliedCommand>): void },
  commands: readonly ReturnType<typeof appliedCommand>[],
): void {
  for (const each of commands) invariant.onCommand(node({}), each);
}

/** A task was assigned before a fault, and this much later no agent has it. */
function stayAssigned(forUs: number, isLed = true): void {
  let nowUs = 1;
  const leaderState = () => (isLed ? new Log().state : undefined);
  const invariant = new AttemptsAreTried({ nowUs: () => nowUs, madeUs: () => 0, isCalmSince: (sinceUs) => sinceUs > 0, leaderState });
  carryOut(invariant, [appliedCommand(1, { op: 'AssignTasks', assignments: [] }, [taskEvent(1, 'assigned', 10)])]);
  nowUs += forUs;
  invariant.afterTurn();
}

function assignAndExpire(madeTs: number): void {
  const calmSinceUs = 50;
  const invariant = new AttemptsAreTried({
    nowUs: () => madeTs,
    madeUs: (ts) => ts,
    isCalmSince: (sinceUs) => sinceUs > calmSinceUs,
    leaderState: () => undefined,
  });
  const events = [taskEvent(1, 'assigned', 10), taskEvent(2, 'pending', 10)].map((event) => ({ ...event, ts: madeTs }));
  carryOut(
    invariant,
    events.map((event) => appliedCommand(event.index, { op: 'Tick' }, [event])),
  );
}

function claim(agent: typeof one): void {
  const invariant = new OneHolderPerFence();
  carryOut(invariant, [assigned(1, 10)]);
  invariant.onClaimed(agent, task, 10);
}

function complete(...results: readonly string[]): void {
  const invariant = new CompletedOnce();
  for (const result of results) invariant.onCompleted(task, result);
}

function completeAndLose(): void {
  const invariant = new CompletedOnce();
  invariant.onCompleted(task, '1');
  invariant.onWhole(new ClusterState());
}

function recoverAfter(fence: number): void {
  const invariant = new RecoveredFencesAreHigher();
  carryOut(invariant, [assigned(1, fence)]);
  invariant.onWhole(new ClusterState());
}

function submit(isInLog: boolean): TaskNeverLost {
  const invariant = new TaskNeverLost();
  if (isInLog) carryOut(invariant, [appliedCommand(1, submission({ task }), [taskEvent(1, 'pending', 0)])]);
  invariant.onSubmitted(task);
  return invariant;
}

const calm = (isCalm: boolean): NoWarningWithoutAFault =>
  new NoWarningWithoutAFault(
    () => 0,
    () => isCalm,
  );
const givenUp = appliedCommand(1, { op: 'AgentsDown', agents: [] }, [
  { kind: 'agent', index: 1, ts: 0, agent: one, generation: 1, state: 'down', reason: 'silent' },
]);

/** A task stays pending for this long while an agent asks for work. */
function idle(forUs: number, isCalm: boolean): void {
  const tasks = new Log();
  for (const command of [registration({ agent: one }), submission({ task })]) tasks.must(command);
  let nowUs = 0;
  const invariant = new StartsInTime({ nowUs: () => nowUs, isCalmSince: () => isCalm, leaderState: () => tasks.state });
  invariant.onAsking(one, true);
  for (; nowUs <= forUs; nowUs += 250_000) invariant.afterTurn();
}

/** A lease of one second is renewed, and expires after this time. */
function expireAfter(ms: number): void {
  let nowUs = 0;
  const invariant = new LeasesHold(() => nowUs);
  invariant.onRenewing(1)(1000);
  nowUs = ms * 1000;
  carryOut(invariant, [appliedCommand(1, { op: 'ExpireLeases', leases: [] }, [taskEvent(1, 'pending', 1)])]);
}

const readAt = (index: number, after: number): void =>
  new NoStaleRead().onRead({ consistency: 'linearizable', key: 'k', found: undefined, index, after, beganUs: 0 });

function written(): ReadsMatchLog {
  const invariant = new ReadsMatchLog();
  carryOut(invariant, [put(1, 'a'), put(2, 'b')]);
  return invariant;
}

function installOverLog(snapshot: SnapshotMeta): void {
  new SnapshotKeepsTheLog().onSaving(node({ disk: diskOf(log) }), { snapshotChunk: { snapshot, chunk: 0, chunks: 1, data: emptyBytes } });
}

/** A leader hears that n2 has lost its disk, and then counts it again. */
function countAgain(isEnded: boolean): void {
  const loss = 7;
  const invariant = new LostDisksStayOut({ disks: new Map([[n2, diskOf([], hardState(1, undefined, 0, loss))]]), attackers: new Set() });
  invariant.onMessage(node({ role: 'leader', leavesOut: true }), n2, { ...holdsUpTo(0, 1), rejoining: loss });
  if (isEnded) invariant.onSaving(node({}), { entries: [{ ...entry(4, 1, '', 'rejoin'), data: encodeRejoin(n2, loss) }] });
  invariant.onMessage(node({ role: 'leader' }), n2, holdsUpTo(3, 1));
}

function heal(isCalm: boolean, afterLossUs = Infinity): void {
  let nowUs = -afterLossUs;
  const invariant = new HealsInTime(
    () => nowUs,
    () => isCalm,
  );
  invariant.onLinkLost();
  nowUs = 0;
  invariant.onHealed(node({}));
}

function assignAttempt(attempt: number): void {
  carryOut(new AttemptsAreLimited(), [
    appliedCommand(1, { op: 'AssignTasks', assignments: [] }, [taskEvent(1, 'assigned', 1, one, attempt)]),
  ]);
}

describe('invariants', () => {
  for (const [name, all] of Object.entries(stories)) {
    for (const { of, good, bad } of all) {
      it(`${name} accepts correct behaviour of ${of} and rejects wrong behaviour`, () => {
        expect(good).not.to.throw();

        expect(bad).to.throw(Violation).with.property('invariant', name);
      });
    }
  }

  it('are all told here', () => {
    expect(Object.keys(stories)).to.have.members([
      ...allInvariants(factsOf([], [])).map(({ name }) => name),
      'leases-hold',
      'seats-hold',
      'promises-hold',
      'reads-are-confirmed',
      'log-time-is-sound',
      'attempts-are-tried',
      'starts-in-time',
      'the-dead-go-down',
      'winners-are-followed',
      'heals-in-time',
      'no-warning-without-a-fault',
      'canary',
    ]);
  });
});
