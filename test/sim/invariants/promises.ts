import { ProofsAreSound } from '../../../sim/invariants/elections.ts';
import { KeysAreRemembered } from '../../../sim/invariants/idempotency.ts';
import { SeatsHold } from '../../../sim/invariants/leases.ts';
import { PromisesHold, ReadsAreConfirmed } from '../../../sim/invariants/reads.ts';
import { RepeatsAreAnsweredAlike } from '../../../sim/invariants/requests.ts';
import { TheDeadGoDown } from '../../../sim/invariants/service-quality.ts';
import { WatchersMissNothing } from '../../../sim/invariants/watchers.ts';
import { agentId, type NodeId, taskId } from '../../../src/core/ids.ts';
import { ClusterState } from '../../../src/state/state.ts';
import { Log, registration } from '../../support/state/log.ts';
import { appliedCommand, factsOf, n1, n2, n3, node } from './support.ts';

// Stories for the invariants that depend on when or where something happens.

/** A node hears its leader, and this much later votes for another node. */
export function voteAfter(ms: number): void {
  let nowUs = 0;
  const invariant = new PromisesHold(() => nowUs, { heartbeatMs: 100, electionTimeoutMs: 1000 });
  invariant.onMessage(node({ leader: n2 }), n2, { type: 'Heartbeat', term: 1, leaderCommit: 0, context: 0 });
  nowUs = 1000 * ms;
  const emptyLog = { lastLogIndex: 0, lastLogTerm: 0, commitIndex: 0, commitTerm: 0 };
  invariant.onMessage(node({ term: 2, votedFor: n3 }), n3, { type: 'RequestVote', term: 2, preVote: false, transfer: false, ...emptyLog });
}

/** The follower gets a heartbeat at 5 µs, and its answer reaches the leader at 9 µs. */
export function readAfterAnswer(follower: NodeId, beganUs: number): void {
  let nowUs = 5;
  const invariant = new ReadsAreConfirmed(
    () => nowUs,
    () => false,
  );
  invariant.onMessage(node({ id: follower }), n1, { type: 'Heartbeat', term: 1, leaderCommit: 0, context: 0 });
  nowUs = 9;
  invariant.onMessage(node({ role: 'leader' }), follower, { type: 'HeartbeatResponse', term: 1, context: 0, rejoining: 0, leaseMs: 0 });
  invariant.onRead({ consistency: 'linearizable', key: 'k', found: undefined, index: 0, after: 0, beganUs });
}

/** A holder with a time to live of one second is confirmed, and marked down after this time. */
export function unseatAfter(ms: number, driftPercent = 0): void {
  let nowUs = 0;
  const invariant = new SeatsHold(() => nowUs);
  const agent = agentId('a');
  const seat = { kind: 'seat', index: 1, ts: 0, group: 'g' } as const;
  invariant.onCommand(node({}), appliedCommand(1, { op: 'Tick' }, [{ ...seat, holder: agent, fence: 1, former: undefined }]));
  invariant.onDrift(driftPercent);
  invariant.onBeating(agent)(1, 1000);
  nowUs = ms * 1000;
  const down = { op: 'AgentsDown', agents: [{ agent, generation: 1 }] } as const;
  invariant.onCommand(node({}), appliedCommand(2, down, [{ ...seat, holder: undefined, fence: 2, former: agent }]));
}

/** The process of an agent ends. This long after its time to live it is still up. */
export function stayUpLate(ms: number, { patience = 1, driftPercent = 0 } = {}): void {
  let nowUs = 0;
  const log = new Log();
  const agent = agentId('a');
  log.must(registration({ agent, ttlMs: 3000 }));
  const invariant = new TheDeadGoDown({ nowUs: () => nowUs, isCalmSince: () => true, leaderState: () => log.state });
  invariant.onStopped(agent, log.state.index);
  invariant.onDrift(driftPercent);
  nowUs = 1000 * (3000 + ms);
  const leader = node({ role: 'leader' });
  invariant.afterTurn({ ...leader, replica: { ...leader.replica, liveness: { patience } } });
}

/** The log has events at the indices 1 to 4, and a watcher is told of these. A negative one is a gap. */
export function watch(...indices: readonly number[]): void {
  const invariant = new WatchersMissNothing();
  const about = { ts: 0, task: taskId('t'), type: 'a', attempt: 0, fence: 0, agent: undefined, reason: undefined, queue: 'default' };
  const eventAt = (index: number) => ({ kind: 'task', index, state: 'pending', ...about }) as const;
  invariant.onCommand(node({}), appliedCommand(4, { op: 'Tick' }, [1, 2, 3, 4].map(eventAt)));
  for (const index of indices) invariant.onWatched(index < 0 ? { kind: 'gap', index: -index } : eventAt(index));
}

/** A command of a session is applied at index 1, and again at 2 with the answer of this index. */
export function answerAgain(index: number): void {
  const invariant = new RepeatsAreAnsweredAlike();
  const first = appliedCommand(1, { op: 'Tick' }, []);
  const command = { ...first.command, session: 1, seq: 1 };
  invariant.onCommand(node({}), { ...first, command });
  invariant.onCommand(node({}), { ...first, index: 2, command, result: { ...first.result, index } });
}

/** Keys last a second. A command with one is executed, and again after this time. */
export function executeAgainAfter(ms: number): void {
  const invariant = new KeysAreRemembered();
  const view = node({});
  const { limits, idempotency } = new ClusterState({ idempotencyMs: 1000 });
  for (const ts of [0, ms]) {
    const done = appliedCommand(1 + ts, { op: 'DeleteKey', key: 'k', ifVersion: undefined }, []);
    const replica = { ...view.replica, state: { ...view.replica.state, ts, limits, idempotency } };
    invariant.onCommand({ ...view, replica }, { ...done, command: { ...done.command, idempotencyKey: 'once' } });
  }
}

/** n1 finds a wrong signature in a vote for this node. */
export const rejectVoteFor = (leader: NodeId): void => new ProofsAreSound(factsOf([], [])).onVoteChecked(n1, leader, false);
