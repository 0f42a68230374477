import { expect } from 'chai';
import { type AgentId, nodeId } from '../../../src/core/ids.ts';
import { Liveness } from '../../../src/replica/work/liveness.ts';
import { leaderLeaseMs, TaskLeases } from '../../../src/replica/work/task-leases.ts';
import { a1, t1, taskIn } from '../../support/state/log.ts';
import { dispatchParts } from '../support.ts';

const leaseMs = 10_000;
const endMs = leaderLeaseMs(leaseMs);

/** A new leader with one held task. The node that was to deliver it is lost. */
function leaderWith(taskState: 'assigned' | 'running', accused: readonly AgentId[] = [], given = dispatchParts()) {
  const log = taskIn(taskState, { leaseMs });
  const holding = { task: t1, fence: log.task().fence };
  const parts = { ...given, links: { mayDeliver: () => false } };
  const leases = new TaskLeases(parts, new Set(accused), { takeWanted: () => [], hasSeenAllOverdue: true, onSettled: () => {} });
  leases.begin(log.state, 0);
  return {
    receive: (nowMs: number) => leases.onReceived({ op: 'ReceiveTasks', tasks: [holding] }, log.state, nowMs),
    patrolInVain: (nowMs: number) => leases.maintain(log.state, log.ts, nowMs, () => undefined),
    maintain(nowMs: number): readonly string[] {
      const proposed: string[] = [];
      leases.maintain(log.state, log.ts, nowMs, ({ op }) => proposed.push(op));
      return proposed;
    },
    renew(nowMs: number): string {
      let answer = 'none';
      leases.renew({ kind: 'taskBeat', ...holding, progress: undefined }, nodeId('n1'), log.state, nowMs, (reply) => {
        answer = reply.kind === 'failure' ? reply.failure.code : 'renewed';
      });
      return answer;
    },
  };
}

describe('replica: the phases of a lease', () => {
  it('requeues an undelivered task once, and expires it once if that had no effect', () => {
    const leader = leaderWith('assigned');

    const proposed = [1, 2, endMs, endMs + 1].map((nowMs) => leader.maintain(nowMs));

    expect(proposed).to.deep.equal([['RequeueTasks'], [], ['ExpireLeases'], []]);
  });

  it('counts no time in which the leader was paused', () => {
    const liveness = new Liveness(nodeId('n1'), 0);
    const leader = leaderWith('running', [], dispatchParts({ liveness }));

    const onWaking = leader.maintain(60_000);
    for (let nowMs = 60_000; nowMs <= 60_000 + endMs; nowMs += 100) liveness.listen(nowMs);

    expect([onWaking, leader.maintain(60_000 + endMs)]).to.deep.equal([[], ['ExpireLeases']]);
  });

  it('leaves a received task with its agent, for a full lease from then', () => {
    const leader = leaderWith('assigned');

    leader.receive(500);

    expect([leader.maintain(endMs + 499), leader.maintain(endMs + 500)]).to.deep.equal([[], ['ExpireLeases']]);
  });

  it('lets nothing revive a lease whose expiry is proposed', () => {
    const leader = leaderWith('running');
    leader.maintain(endMs);

    leader.receive(endMs);

    expect(leader.renew(endMs)).to.equal('stale_fence');
  });

  it('renews a lease whose expiry Raft has refused', () => {
    const leader = leaderWith('running');

    leader.patrolInVain(endMs);

    expect(leader.renew(endMs)).to.equal('renewed');
  });

  it('renews no lease of an agent that is about to be marked down', () => {
    expect(leaderWith('running', [a1]).renew(1)).to.equal('stale_fence');
  });
});
