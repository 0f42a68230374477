import { expect } from 'chai';
import { calmPlan } from '../../../sim/plan/plan.ts';
import { World } from '../../../sim/world/world.ts';
import { defined } from '../../../src/core/assert.ts';
import { nodeId } from '../../../src/core/ids.ts';
import { configurationOf } from '../../../src/raft/configuration.ts';
import { Divergence } from '../../../src/replica/audit/divergence.ts';
import { Upgrade } from '../../../src/replica/leader/upgrade.ts';
import type { Command } from '../../../src/state/commands.ts';
import { ClusterState } from '../../../src/state/state.ts';
import { floorVersion, newestVersion } from '../../../src/state/versions.ts';
import { decodeFrame } from '../../../src/wire/frames.ts';
import type { Reply } from '../../../src/wire/questions.ts';
import { contextOf } from '../support.ts';

const n1 = nodeId('n1');
const n2 = nodeId('n2');
const n3 = nodeId('n3');
const learner = nodeId('n4');
const hourMs = 3_600_000;
const old = floorVersion;
const next = newestVersion;

/** A leader of three voters and a learner, in a cluster at the floor. */
class Leader {
  readonly applier = { state: new ClusterState({}, old), index: 0 };
  index = 0;
  nowMs = 0;
  /** Index of the newest audit for which this leader has all answers. */
  auditedTo = Infinity;
  differing: readonly (typeof n1)[] = [];
  silent: readonly (typeof n1)[] = [];
  readonly proposed: Command[] = [];
  readonly upgrade: Upgrade;

  constructor() {
    const clock = { monotonicMs: () => 0, unixMs: () => 1e12 + this.nowMs };
    const context = contextOf({ founding: configurationOf([n1, n2, n3], [learner]), applier: this.applier, clock });
    const divergence = new Divergence(context, undefined);
    divergence.audit.result = () => ({
      index: this.auditedTo,
      hash: '',
      knows: old,
      equal: [],
      differing: this.differing,
      silent: this.silent,
    });
    this.upgrade = new Upgrade(context, divergence, {
      proposeNow: (command) => {
        this.proposed.push(command);
        return ++this.index;
      },
    });
  }

  get version(): number {
    return this.applier.state.version;
  }

  hear(known: readonly (readonly [typeof n1, number])[], nowMs = 0, holds = false): void {
    for (const [node, knows] of known)
      this.upgrade.answer({ kind: 'upgrade', knows, holds, finish: false, without: [] }, node, nowMs, () => {});
  }

  apply(): void {
    for (const command of this.proposed.splice(0)) {
      if (command.op !== 'SetStateVersion') continue;
      this.applier.state = new ClusterState({}, command.version);
      this.upgrade.onRaised();
    }
  }

  finish(without: readonly (typeof n1)[] = [], nowMs = 0): Reply | undefined {
    let answer: Reply | undefined;
    this.upgrade.answer({ kind: 'upgrade', knows: next, holds: false, finish: true, without }, n1, nowMs, (reply) => {
      answer = reply;
    });
    this.apply();
    return answer;
  }
}

const failureOf = (reply: Reply | undefined) => (reply?.kind === 'failure' ? reply.failure : undefined);

describe('replica: upgrades', () => {
  it('finishes once every voter knows the new version', () => {
    const leader = new Leader();
    leader.hear([
      [n2, next],
      [n3, old],
    ]);

    const early = leader.finish();
    leader.hear([[n3, next]]);
    const finished = leader.finish();

    expect(failureOf(early)).to.deep.include({ code: 'upgrade_unfinished', data: { needed: next, version: old, behind: [n3, learner] } });
    expect(finished).to.deep.include({ kind: 'upgrade', version: next });
  });

  it('asks a node again that was away: it may be back with an earlier release', () => {
    const leader = new Leader();
    leader.hear([
      [n2, next],
      [n3, next],
    ]);
    leader.upgrade.lost(n3);

    const failed = failureOf(leader.finish());
    expect(failed?.code).to.equal('upgrade_unfinished');
    expect(failed?.detail).to.match(/^no word yet from n3/);
  });

  it('has finished for a new leader that has not heard the members yet, if the version has just risen', () => {
    const leader = new Leader();
    leader.proposed.push({ op: 'SetStateVersion', version: next });
    leader.apply();

    const repeated = leader.finish();
    Object.defineProperty(leader.applier.state, 'ts', { value: hourMs });
    // By now a silent member may have the release after that.
    const later = leader.finish();

    expect(repeated).to.deep.include({ kind: 'upgrade', version: next });
    expect(failureOf(later)?.detail).to.match(/^no word yet from n2/);
  });

  it('leaves out a dead voter by name, but no more than the cluster can spare', () => {
    const leader = new Leader();
    leader.hear([[n2, next]]);

    expect(failureOf(leader.finish([n2, n3]))?.code).to.equal('would_lose_quorum');
    expect(leader.finish([n3])).to.deep.include({ version: next });
  });

  it('goes on without a member that claims to know a version that nobody has', () => {
    const leader = new Leader();
    leader.hear([
      [n2, next],
      [n3, 99],
    ]);

    expect(failureOf(leader.finish())?.code).to.equal('upgrade_unfinished');
    expect(leader.finish([n3])).to.deep.include({ version: next });
  });

  it('a node that holds the upgrade back keeps the version where it is, and is named', () => {
    const leader = new Leader();
    leader.hear([
      [n1, next],
      [n2, next],
    ]);
    leader.hear([[n3, next]], 0, true);
    leader.upgrade.maintain(0);
    leader.upgrade.maintain(48 * hourMs);

    expect(leader.proposed).to.deep.equal([]);
    expect(failureOf(leader.finish())?.detail).to.match(/^n3 holds the upgrade back/);
    leader.hear([[n3, next]]);
    expect(leader.finish()).to.deep.include({ version: next });
  });

  it('waits for a learner that was heard in the last hour, and for no other', () => {
    const leader = new Leader();
    const voters = [
      [n2, next],
      [n3, next],
    ] as const;
    leader.hear([...voters, [learner, old]]);

    expect(failureOf(leader.finish())?.code).to.equal('upgrade_unfinished');
    leader.hear(voters, hourMs);
    expect(leader.finish([], hourMs)).to.deep.include({ version: next });
  });

  it('compares the states of all members first, and stays where it is if one differs', () => {
    const leader = new Leader();
    leader.hear([
      [n1, next],
      [n2, next],
      [n3, next],
    ]);
    leader.auditedTo = 0;

    const answers: Reply[] = [];
    const finish = (): void =>
      leader.upgrade.answer({ kind: 'upgrade', knows: next, holds: false, finish: true, without: [] }, n1, 0, (reply) =>
        answers.push(reply),
      );
    finish();
    leader.apply();
    const early = [answers.length, leader.version];
    leader.auditedTo = 1;
    leader.differing = [n2];
    leader.upgrade.maintain(100);
    finish();
    leader.auditedTo = 2;
    leader.differing = [];
    leader.upgrade.maintain(200);
    leader.apply();

    expect(early).to.deep.equal([0, old]);
    expect(failureOf(answers[0])?.detail).to.equal(
      `the state of n2 differs from the leader's at index 1; the cluster stays at state version ${old}`,
    );
    expect(answers[1]).to.deep.include({ version: next });
  });

  it('keeps few requests of one voter while the states are compared, and still takes those of others', () => {
    const leader = new Leader();
    leader.hear([n1, n2, n3].map((node) => [node, next]));
    leader.auditedTo = 0;
    let waiting = 1000;

    for (let i = 0; i < 1000; i++)
      leader.upgrade.answer({ kind: 'upgrade', knows: next, holds: false, finish: true, without: [] }, n3, i, () => waiting--);

    expect(waiting).to.equal(16);
    leader.auditedTo = 1;
    expect(leader.finish([n3], 1000)).to.deep.include({ version: next });
  });

  it('begins few audits for a voter that asks to finish and then names an earlier release, again and again', () => {
    const leader = new Leader();
    leader.hear([n1, n2, n3].map((node) => [node, next]));
    leader.auditedTo = 0;

    for (let i = 0; i < 100; i++) {
      for (const knows of [next, old])
        leader.upgrade.answer({ kind: 'upgrade', knows, holds: false, finish: knows === next, without: [] }, n3, i, () => {});
      leader.upgrade.maintain(i);
    }

    expect(leader.proposed).to.have.length(10);
  });

  it('finishes without a liar, whatever that asks for while the states are compared', () => {
    const leader = new Leader();
    leader.hear([n1, n2, n3].map((node) => [node, next]));
    leader.auditedTo = 0;
    const question = { kind: 'upgrade', knows: next, holds: false, finish: true, without: [] } as const;
    const answers: Reply[] = [];

    leader.upgrade.answer({ ...question, without: [n3] }, n1, 0, (reply) => answers.push(reply));
    for (const lie of [question, { ...question, knows: old, finish: false }]) leader.upgrade.answer(lie, n3, 0, () => {});
    leader.upgrade.maintain(100);
    leader.auditedTo = 1;
    leader.upgrade.maintain(200);
    leader.apply();

    expect(answers[0]).to.deep.include({ version: next });
  });

  it('compares the states again after ten minutes, although a liar keeps its request open', () => {
    const leader = new Leader();
    leader.hear([n1, n2, n3].map((node) => [node, next]));
    leader.auditedTo = 1;
    // The liar withholds its hash, and n2 has lost its own in a restart.
    leader.silent = [n2, n3];
    for (let minute = 0; minute < 15; minute++)
      leader.upgrade.answer({ kind: 'upgrade', knows: next, holds: false, finish: true, without: [] }, n3, minute * 60_000, () => {});

    leader.finish([n3], hourMs / 4);
    expect(leader.index, 'audits').to.equal(2);
    leader.auditedTo = 2;
    leader.silent = [n3];

    expect(leader.finish([n3], hourMs / 4)).to.deep.include({ version: next });
  });

  it('goes on by itself after all have known the new version for a day, in which its machine may sleep', () => {
    const leader = new Leader();
    leader.hear([
      [n1, next],
      [n2, next],
      [n3, next],
    ]);

    leader.upgrade.maintain(0);
    leader.nowMs = 24 * hourMs - 1;
    leader.upgrade.maintain(1);
    const early = [...leader.proposed];
    leader.nowMs = 24 * hourMs;
    leader.upgrade.maintain(2);

    expect(early).to.deep.equal([]);
    expect(leader.proposed).to.deep.equal([{ op: 'AuditState' }, { op: 'SetStateVersion', version: next }]);
  });
});

describe('replica: upgrades below the floor', () => {
  const leaderAt = (version: number): Leader => {
    const leader = new Leader();
    leader.applier.state = new ClusterState({}, version);
    leader.hear([n1, n2].map((node) => [node, next]));
    return leader;
  };

  it('rise to the floor and no further once all voters know it, whatever a learner knows or a member holds', () => {
    const leader = leaderAt(1);
    leader.hear([n3, learner].map((node) => [node, old - 1]));
    leader.upgrade.maintain(0);
    const early = [...leader.proposed];

    leader.hear([[n3, next]], 0, true);
    leader.upgrade.maintain(1);

    expect(early).to.deep.equal([]);
    expect(leader.proposed).to.deep.equal([{ op: 'SetStateVersion', version: floorVersion }]);
  });

  it('wait for a dead voter until an operator leaves it out', () => {
    const leader = leaderAt(5);
    leader.upgrade.maintain(48 * hourMs);

    expect(failureOf(leader.finish())?.detail).to.match(/^no word yet from n3/);
    expect(leader.finish([n3])).to.deep.include({ version: next });
  });

  it('answer a request to finish only at the newest version, if the rise to the floor overtakes it', () => {
    const leader = leaderAt(5);
    const answers: Reply[] = [];
    leader.hear([[n3, next]]);

    leader.upgrade.answer({ kind: 'upgrade', knows: next, holds: false, finish: true, without: [] }, n1, 0, (reply) => answers.push(reply));
    leader.apply();
    leader.upgrade.maintain(1);
    leader.apply();

    expect(answers).to.have.length(1);
    expect(answers[0]).to.deep.include({ version: next });
  });
});

describe('replica: an upgrade that is finished through a follower @slow', () => {
  it('is answered in time while the states are compared, although the follower repeats its question', () => {
    const world = new World({ seed: 7, plan: { ...calmPlan, nodes: 3, founders: 3, stateVersion: old } });
    const send = world.network.send.bind(world.network);
    const codes: string[] = [];
    world.noteFault(Infinity);
    world.start();
    world.runUntil(3_000_000);
    world.network.send = (from, to, bytes) => {
      const frame = decodeFrame(7, bytes);
      if (typeof frame === 'string' || frame.kind !== 'heads') send(from, to, bytes);
    };

    const follower = world.replica(world.leader === 0 ? 1 : 0);
    follower?.requests.upgrade({ without: [] }, 5000, (answer) => void codes.push(answer.ok ? 'ok' : answer.failure.code));
    world.runUntil(9_000_000);

    expect(codes).to.deep.equal(['upgrade_unfinished']);
  });

  it('soon has the word of a node that took itself for a minority when the leader changed', () => {
    const world = new World({ seed: 7, plan: { ...calmPlan, nodes: 3, founders: 3, stateVersion: old } });
    const codes: string[] = [];
    world.noteFault(Infinity);
    world.start();
    world.runUntil(3_000_000);
    const [heir = 0, doubter = 0] = world.indices.filter((node) => node !== world.leader);
    const { heardPeers } = defined(world.replica(doubter), 'all nodes run');
    heardPeers.isMinority = () => world.queue.nowUs < 3_500_000;

    world.transfer([heir]);
    world.runUntil(5_000_000);
    world.replica(heir)?.requests.upgrade({ without: [] }, 2000, (answer) => void codes.push(answer.ok ? 'ok' : answer.failure.detail));
    world.runUntil(7_000_000);

    expect(codes).to.deep.equal(['ok']);
  });
});
