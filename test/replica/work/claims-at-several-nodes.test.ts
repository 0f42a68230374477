import { expect } from 'chai';
import type { Plan } from '../../../sim/plan/plan.ts';
import type { TaskId } from '../../../src/core/ids.ts';
import type { ClaimRequest } from '../../../src/replica/work/claims.ts';
import type { Command } from '../../../src/state/commands.ts';
import { a1, registration, submission, t1, t2, t3 } from '../../support/state/log.ts';
import { withholdEntries } from '../support.ts';
import { SimCluster } from '../../support/sim-cluster.ts';

/** Three nodes, and an agent that may claim at each. */
class ClaimingCluster extends SimCluster {
  /** Each task with its fence, as often as a claim returned it. */
  readonly handedOver: string[] = [];
  /** The node of each claim that returned tasks. */
  readonly servedBy: number[] = [];
  /** Codes of the claims that failed. */
  readonly failed: string[] = [];
  readonly #generation: number;

  constructor(plan: Partial<Plan> = {}) {
    super(3, plan);
    this.submit(registration({ concurrency: 3, ttlMs: 300_000 }));
    this.passMs(500);
    this.#generation = this.world.replica(0)?.state.registry.get(a1)?.generation ?? 0;
  }

  submit(command: Command, node = this.world.leader ?? 0): void {
    this.world.replica(node)?.requests.submit(command, undefined, 5000, () => {});
  }

  claim(node: number, { max = 1, types, waitMs = 30_000 }: Partial<ClaimRequest> = {}): void {
    const request = { agent: a1, generation: this.#generation, max, waitMs, types };
    this.world.replica(node)?.requests.claim(request, (answer) => {
      if (!answer.ok) return this.failed.push(answer.failure.code);
      if (answer.value.length > 0) this.servedBy.push(node);
      return this.handedOver.push(...answer.value.map(({ taskId, fence }) => `${taskId} ${fence}`));
    });
  }

  /** A claim that names the task. */
  take(node: number, task: TaskId): void {
    this.world
      .replica(node)
      ?.requests.submit({ op: 'TakeTask', task, agent: a1, generation: this.#generation }, undefined, 300, (answer) => {
        if (!answer.ok) this.failed.push(answer.failure.code);
      });
  }

  get tasks(): string[] {
    return this.handedOver.map((each) => each.split(' ')[0] ?? '');
  }
}

describe('node: a claim that names a task @slow', () => {
  it('returns it to the queue if the log has it only after the request has failed', () => {
    const cluster = new ClaimingCluster();
    const { world, follower } = cluster;
    cluster.submit(submission({ task: t1, leaseMs: 600_000 }), follower);
    cluster.passMs(500);

    const end = withholdEntries(world.network, follower);
    cluster.take(follower, t1);
    cluster.passMs(500);
    end();
    cluster.passMs(3000);

    expect(cluster.failed).to.deep.equal(['outcome_unknown']);
    expect(
      world
        .replica(0)
        ?.state.tasks.get(t1)
        ?.history.map(({ state }) => state),
    ).to.deep.equal(['pending', 'assigned', 'pending']);
  });

  it('keeps it from the other claims of its agent, and from the queue', () => {
    const cluster = new ClaimingCluster();
    const { world, follower } = cluster;
    cluster.submit(submission({ task: t1, leaseMs: 600_000 }), follower);
    cluster.passMs(500);

    cluster.take(follower, t1);
    // Otherwise the other claim may be first.
    cluster.passUntil(() => world.replica(world.leader ?? 0)?.state.tasks.get(t1)?.state === 'assigned');
    cluster.claim(follower);
    cluster.passMs(2000);

    expect([cluster.failed, cluster.tasks]).to.deep.equal([[], []]);
    expect(world.replica(0)?.state.tasks.get(t1)).to.include({ state: 'assigned', attempt: 1 });
  });
});

describe('node: claims of one agent at several nodes @slow', () => {
  it('get each task once', () => {
    const cluster = new ClaimingCluster();
    for (const node of [0, 1, 2]) cluster.claim(node);
    cluster.passMs(500);

    cluster.submit(submission({ task: t1 }));
    cluster.passMs(500);
    const first = cluster.tasks;
    cluster.submit(submission({ task: t2 }));
    cluster.submit(submission({ task: t3 }));
    cluster.passMs(1000);

    expect(first).to.deep.equal([t1]);
    expect(cluster.tasks).to.have.members([t1, t2, t3]);
  });

  for (const [where, other] of [
    ['the same node', 0],
    ['another node', 1],
  ] as const)
    it(`get no task for the slots of another type at ${where}, because each would use up a start of its queue's rate`, () => {
      const cluster = new ClaimingCluster();
      cluster.claim(other, { max: 2, types: ['other'] });
      for (const task of [t1, t2, t3]) cluster.submit(submission({ task }));
      cluster.passMs(500);

      cluster.claim(0, { types: ['build'] });
      cluster.passMs(500);

      expect(cluster.tasks).to.deep.equal([t1]);
      for (const task of [t2, t3]) expect(cluster.world.replica(0)?.state.tasks.get(task)).to.include({ state: 'pending', fence: 0 });
    });

  for (const [where, step] of [
    ['the same node', 0],
    ['another node', 1],
  ] as const)
    it(`get a task without waiting, also while an assignment to a claim at ${where} is on its way`, () => {
      const cluster = new ClaimingCluster();
      const { world, follower } = cluster;
      for (const task of [t1, t2]) cluster.submit(submission({ task }));
      cluster.passMs(500);
      const { end } = world.machine(world.leader ?? 0);

      cluster.claim(follower, { waitMs: 0 });
      cluster.passUntil(() => world.machine(world.leader ?? 0).end.index > end.index);
      cluster.claim((follower + step) % 3, { waitMs: 0 });
      cluster.passMs(1000);

      const states = world
        .replica(0)
        ?.state.tasks.get(t2)
        ?.history.map(({ state }) => state);
      expect(states).to.deep.equal(['pending', 'assigned']);
      expect(cluster.tasks).to.deep.equal([t1, t2]);
    });

  it('leave no slot open when one assignment answers all of them', () => {
    const cluster = new ClaimingCluster();
    for (const node of [cluster.follower, cluster.follower]) cluster.claim(node);
    cluster.passMs(500);
    for (const task of [t1, t2]) cluster.submit(submission({ task }));
    cluster.passMs(500);

    cluster.submit(submission({ task: t3 }));
    cluster.passMs(500);

    expect(cluster.tasks).to.deep.equal([t1, t2]);
    expect(cluster.world.replica(0)?.state.tasks.get(t3)).to.include({ state: 'pending', fence: 0 });
  });

  it('leave a task to the claim that names its type, so that one for all types has room for another', () => {
    const cluster = new ClaimingCluster();
    cluster.claim(0, { types: ['build'] });
    cluster.claim(0);
    cluster.passMs(500);

    cluster.submit(submission({ task: t1 }));
    cluster.submit(submission({ task: t2, type: 'other' }));
    cluster.passMs(500);

    expect(cluster.tasks).to.have.members([t1, t2]);
  });

  it('are served from the newest on, because the connection of an earlier one may be broken without a sign', () => {
    const cluster = new ClaimingCluster();
    const nodes = [0, 1, 2, 1, 0];
    for (const node of nodes) {
      cluster.claim(node);
      cluster.passMs(500);
    }

    for (const task of [t1, t2, t3]) {
      cluster.submit(submission({ task }));
      cluster.passMs(500);
    }

    expect(cluster.servedBy).to.deep.equal([0, 1, 2]);
  });

  it('get no task that has arrived through another node', () => {
    const cluster = new ClaimingCluster();
    cluster.claim(cluster.follower);
    cluster.submit(submission({ task: t1 }));
    cluster.passMs(500);
    const [, fence] = cluster.handedOver[0]?.split(' ') ?? [];
    cluster.submit({ op: 'ReceiveTasks', tasks: [{ task: t1, fence: Number(fence) }] });
    cluster.passMs(100);

    for (const node of [0, 1, 2]) cluster.claim(node);
    cluster.passMs(100);
    cluster.submit(submission({ task: t2 }));
    cluster.passMs(500);

    expect(cluster.tasks).to.deep.equal([t1, t2]);
  });

  it('get tasks again that had arrived when their leader died, and whose agent then fell silent', () => {
    const cluster = new ClaimingCluster();
    const { world } = cluster;
    const leader = world.leader ?? 0;
    const others = [0, 1, 2].filter((node) => node !== leader);
    // Opens a session at each node, so that what the agent says later is in the log before the next leader serves.
    for (const node of others) world.replica(node)?.requests.submit(submission({ task: t3, delayMs: 60_000 }), undefined, 5000, () => {});
    cluster.passMs(500);
    for (const task of [t1, t2]) {
      cluster.claim(leader);
      cluster.submit(submission({ task, leaseMs: 1000 }));
    }
    cluster.passUntil(() => cluster.tasks.length === 2);
    const fences = cluster.handedOver.map((each) => Number(each.split(' ')[1]));

    world.noteFault(Infinity);
    world.machine(leader).crash();
    for (const [at, task] of [t1, t2].entries()) {
      const received: Command = { op: 'ReceiveTasks', tasks: [{ task, fence: fences[at] ?? 0 }] };
      world.replica(others[at] ?? 0)?.requests.submit(received, undefined, 5000, () => {});
      cluster.claim(others[at] ?? 0);
    }
    cluster.passMs(6000);

    expect(cluster.tasks).to.have.members([t1, t2, t1, t2]);
  });

  it('fail at a node that is cut off, so that the agent asks another one', () => {
    const cluster = new ClaimingCluster();
    const { world, follower } = cluster;
    for (const node of [0, 1, 2]) cluster.claim(node);
    cluster.passMs(500);

    world.noteFault(Infinity);
    for (const peer of [0, 1, 2])
      for (const [from, to] of [
        [peer, follower],
        [follower, peer],
      ] as const)
        world.network.cut(from, to);
    cluster.passMs(3000);

    expect(cluster.failed).to.deep.equal(['no_quorum']);
  });

  for (const fault of ['killed', 'paused'] as const)
    it(`get a task without waiting for a node that was ${fault}, and none twice under one fence`, () => {
      const cluster = new ClaimingCluster();
      const { world, follower } = cluster;
      cluster.claim(follower);
      cluster.passMs(500);
      world.noteFault(Infinity);
      if (fault === 'killed') world.machine(follower).crash();
      else world.machine(follower).pause();

      cluster.submit(submission({ task: t1, leaseMs: 60_000 }));
      cluster.claim(world.leader ?? 0);
      cluster.passMs(4000);
      const atOnce = cluster.tasks;
      if (fault === 'paused') world.machine(follower).resume();
      cluster.passMs(5000);

      expect(atOnce).to.deep.equal([t1]);
      expect(cluster.handedOver).to.deep.equal([...new Set(cluster.handedOver)]);
    });

  it('get a task that was assigned to a claim at a leader which died before it could answer', () => {
    const cluster = new ClaimingCluster();
    const { world, follower } = cluster;
    const leader = world.leader ?? 0;
    cluster.claim(leader);
    cluster.passMs(500);
    cluster.submit(submission({ task: t1, leaseMs: 3_600_000 }));
    const others = world.machines.filter(({ index }) => index !== leader);
    const log = (): number => Math.max(...others.map(({ end }) => end.index));
    const submitted = log() + 1;
    cluster.passUntil(() => log() > submitted);

    world.noteFault(Infinity);
    const known = world.replica(leader)?.state.tasks.get(t1)?.state;
    world.machine(leader).crash();
    cluster.claim(follower);
    cluster.passMs(5000);

    expect(known, 'the leader has not applied the assignment').to.equal(undefined);
    expect(cluster.tasks).to.deep.equal([t1]);
  });

  it('get a task whose node restarted before it could answer', () => {
    const cluster = new ClaimingCluster();
    const { world, follower } = cluster;
    cluster.claim(follower);
    cluster.passMs(500);
    cluster.submit(submission({ task: t1, leaseMs: 3_600_000 }));
    cluster.passUntil(() => world.replica(world.leader ?? 0)?.state.tasks.get(t1)?.state === 'assigned');

    world.noteFault(Infinity);
    const early = cluster.tasks;
    world.machine(follower).crash();
    world.machine(follower).start();
    cluster.passMs(500);
    cluster.claim(follower);
    cluster.passMs(5000);

    expect(early).to.deep.equal([]);
    expect(cluster.tasks).to.deep.equal([t1]);
  });

  it('get tasks from a leader that lost its office and got it back while their node stood still', () => {
    const cluster = new ClaimingCluster();
    const { world, follower } = cluster;
    const leader = world.leader ?? 0;
    const term = world.replica(leader)?.raft.term ?? 0;
    cluster.claim(follower);
    cluster.passMs(500);

    world.noteFault(Infinity);
    world.machine(follower).pause();
    world.replica(leader)?.resign();
    for (let i = 0; i < 100 && (world.leader !== leader || world.replica(leader)?.raft.term === term); i++) {
      if (world.leader !== undefined && world.leader !== leader) world.replica(world.leader)?.resign();
      cluster.passMs(500);
    }
    world.machine(follower).resume();
    cluster.passMs(500);
    cluster.submit(submission({ task: t1 }));
    cluster.passMs(5000);

    expect(cluster.failed).to.deep.equal([]);
    expect(cluster.tasks).to.deep.equal([t1]);
  });

  for (const fault of ['stopped', 'cut off'] as const)
    it(`get no task at a node that has yet to catch up after it was ${fault}`, () => {
      const cluster = new ClaimingCluster();
      const { world, follower } = cluster;
      const peers = [0, 1, 2].filter((node) => node !== follower);
      cluster.claim(follower);
      cluster.passMs(500);
      world.noteFault(Infinity);
      if (fault === 'stopped') world.machine(follower).crash();
      else
        for (const peer of peers)
          for (const [from, to] of [
            [peer, follower],
            [follower, peer],
          ] as const)
            world.cut(from, to);
      cluster.passMs(9000);
      cluster.submit(submission({ task: t3, delayMs: 60_000 }));
      cluster.passMs(500);
      withholdEntries(world.network, follower);
      if (fault === 'stopped') world.machine(follower).start();
      else world.network.heal();
      cluster.passMs(1000);

      cluster.failed.length = 0;
      for (const node of [follower, world.leader ?? 0]) cluster.claim(node);
      cluster.submit(submission({ task: t1, leaseMs: 3_600_000 }));
      cluster.passMs(8000);

      expect(cluster.tasks).to.deep.equal([t1]);
      expect(cluster.failed, 'the agent asks another node').to.deep.equal(['unavailable']);
    });
});
