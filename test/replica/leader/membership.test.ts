import { expect } from 'chai';
import type { Answer } from '../../../src/core/errors.ts';
import { nodeId, type NodeId } from '../../../src/core/ids.ts';
import type { ConfigurationChange, MemberChange } from '../../../src/raft/configuration-change.ts';
import type { Configuration } from '../../../src/raft/messages.ts';
import type { Raft } from '../../../src/raft/raft.ts';
import type { NodeEvent } from '../../../src/replica/event-log.ts';
import { exchangeOf } from '../../../src/replica/leader/changes.ts';
import type { Replica } from '../../../src/replica/replica.ts';
import { SimCluster } from '../../support/sim-cluster.ts';

const change = (...changes: MemberChange[]): ConfigurationChange => ({ transition: 'auto', changes, context: '' });
const [n1, n2, n3, n4] = ['n1', 'n2', 'n3', 'n4'].map(nodeId) as [NodeId, NodeId, NodeId, NodeId];

const memberEvents = ({ events }: Replica): Extract<NodeEvent, { kind: 'member' }>[] =>
  events.after(0).filter((event) => event.kind === 'member');

/** Nodes of a virtual cluster. All run, and the first `founders` are its members. */
class ChangingCluster extends SimCluster {
  constructor(nodes: number, founders: number) {
    super(7, { nodes, founders, snapshotBytes: 1_000_000 });
  }

  change(at: number, what: ConfigurationChange): Answer<Configuration> | undefined {
    let answer: Answer<Configuration> | undefined;
    this.replica(at).requests.ask({ kind: 'members', change: what }, 5000, (given) => {
      answer = given.ok ? { ok: true, value: given.value.configuration } : given;
    });
    this.passMs(6000);
    return answer;
  }

  transfer(at: number, to: NodeId | undefined): Answer<NodeId> | undefined {
    let answer: Answer<NodeId> | undefined;
    const from = nodeId(`n${this.leader + 1}`);
    this.replica(at).requests.ask({ kind: 'transfer', from, to }, 5000, (given) => {
      answer = given.ok ? { ok: true, value: given.value.leader } : given;
    });
    this.passMs(6000);
    return answer;
  }
}

const codeOf = (answer: Answer<unknown> | undefined): string | undefined => (answer?.ok === false ? answer.failure.code : undefined);

describe('node: changes of the members @slow', () => {
  it('a follower passes a new learner on to the leader, which brings it up to date; it is promoted when asked', () => {
    const cluster = new ChangingCluster(4, 3);
    const follower = cluster.follower;

    const added = cluster.change(follower, change({ type: 'add-learner', node: n4 }));
    const promoted = cluster.change(follower, change({ type: 'add-voter', node: n4 }));

    expect(added).to.deep.include({ ok: true });
    expect(promoted?.ok === true && promoted.value.voters).to.deep.equal([n1, n2, n3, n4]);
    expect(cluster.replica(3).raft.configuration.voters).to.deep.equal([n1, n2, n3, n4]);
  });

  it('promotes a learner that joined by itself, and no other', () => {
    const cluster = new ChangingCluster(5, 3);
    const leader = cluster.replica(cluster.leader);
    const member = { nodeId: n4, name: 'node-4', http: 'http://h:1', peer: 'h:2', promote: true };
    leader.requests.submit({ op: 'PutMember', member }, undefined, undefined, () => {});

    cluster.change(cluster.leader, change({ type: 'add-learner', node: n4 }));
    cluster.change(cluster.leader, change({ type: 'add-learner', node: nodeId('n5') }));

    expect(leader.raft.configuration.voters).to.deep.equal([n1, n2, n3, n4]);
    expect(leader.raft.configuration.learners).to.deep.equal(['n5']);
  });

  it('reports a late promotion with its own time', () => {
    const cluster = new ChangingCluster(4, 3);
    const leader = cluster.replica(cluster.leader);
    const member = { nodeId: n4, name: 'node-4', http: 'http://h:1', peer: 'h:2', promote: true };
    cluster.world.machine(3).crash();
    leader.requests.submit({ op: 'PutMember', member }, undefined, undefined, () => {});
    cluster.change(cluster.leader, change({ type: 'add-learner', node: n4 }));

    cluster.passMs(20_000);
    cluster.world.machine(3).start();
    cluster.passMs(6000);

    const [joined, promoted] = memberEvents(leader).filter(({ node }) => node === n4);
    expect(Number(promoted?.ts) - Number(joined?.ts)).to.be.above(20_000);
  });

  it('every node reports each leader at the same index, also one that was down meanwhile', () => {
    const cluster = new ChangingCluster(3, 3);
    const first = cluster.leader;

    cluster.world.machine(first).crash();
    cluster.passMs(5000);
    cluster.world.machine(first).start();
    cluster.passMs(3000);

    const [reported = [], ...others] = [0, 1, 2].map((node) => memberEvents(cluster.replica(node)));
    expect(reported.map(({ node }) => node)).to.deep.equal([first, cluster.leader].map((node) => `n${node + 1}`));
    expect(others).to.deep.equal([reported, reported]);
  });

  it('a node that does not become a member loses its name and its room', () => {
    const cluster = new ChangingCluster(3, 3);
    const leader = cluster.replica(cluster.leader);
    const member = { nodeId: n4, name: 'node-4', http: 'http://h:1', peer: 'h:2', promote: true };
    leader.requests.submit({ op: 'PutMember', member }, undefined, undefined, () => {});

    cluster.passMs(100_000);
    const early = leader.state.members.size;
    cluster.passMs(30_000);

    expect([early, leader.state.members.size]).to.deep.equal([1, 0]);
  });

  it('a voter that is demoted stays a learner, also if it joined to vote', () => {
    const cluster = new ChangingCluster(4, 3);
    const leader = cluster.replica(cluster.leader);
    const member = { nodeId: n4, name: 'node-4', http: 'http://h:1', peer: 'h:2', promote: true };
    leader.requests.submit({ op: 'PutMember', member }, undefined, undefined, () => {});
    cluster.change(cluster.leader, change({ type: 'add-learner', node: n4 }));
    const joined = leader.raft.configuration.voters;

    cluster.change(cluster.leader, change({ type: 'add-learner', node: n4 }));
    cluster.passMs(5000);

    expect(joined).to.include(n4);
    expect(leader.raft.configuration.learners).to.deep.equal([n4]);
  });

  it('makes one of two exchanges of the same voter, so that the number of voters stays', () => {
    const cluster = new ChangingCluster(5, 3);
    const n5 = nodeId('n5');
    cluster.change(0, change({ type: 'add-learner', node: n4 }, { type: 'add-learner', node: n5 }));

    const [first, late] = [n4, n5].map((spare) => cluster.change(1, exchangeOf(n1, spare)));

    expect(first?.ok === true && first.value).to.deep.include({ voters: [n2, n3, n4], learners: [n1, n5] });
    expect([codeOf(late), codeOf(cluster.change(1, exchangeOf(n2, n3)))]).to.deep.equal(['wrong_state', 'wrong_state']);
  });

  it('answers a joint change once the joint configuration is left', () => {
    const cluster = new ChangingCluster(4, 3);
    const removed = nodeId(`n${cluster.follower + 1}`);
    cluster.change(cluster.leader, change({ type: 'add-learner', node: n4 }));

    const answer = cluster.change(cluster.leader, change({ type: 'add-voter', node: n4 }, { type: 'remove', node: removed }));

    expect(answer?.ok === true && answer.value.outgoing).to.deep.equal([]);
    expect(answer?.ok === true && answer.value.voters).to.deep.equal([n1, n2, n3, n4].filter((node) => node !== removed));
    const changes = memberEvents(cluster.replica(cluster.leader)).flatMap((event) => (event.node === removed ? event.change : []));
    expect(changes).to.deep.equal(['left']);
  });

  it('a leader that is to be removed transfers leadership first, so no node waits for an election timeout', () => {
    const cluster = new ChangingCluster(3, 3);
    const leader = cluster.leader;
    let answer: Answer<unknown> | undefined;
    cluster
      .replica(leader)
      .requests.ask({ kind: 'members', change: change({ type: 'remove', node: nodeId(`n${leader + 1}`) }) }, 5000, (given) => {
        answer = given;
      });

    cluster.passMs(500);

    expect(answer).to.deep.include({ ok: true });
    expect(cluster.leader).to.not.equal(leader);
    expect(cluster.replica(cluster.leader).raft.configuration.voters).to.have.length(2);
  });

  it('a leader removes itself if its successor does not take over', () => {
    const cluster = new ChangingCluster(5, 5);
    const leader = cluster.leader;
    cluster.world.noteFault(Infinity);
    let answer: Answer<unknown> | undefined;
    const removal = change({ type: 'remove', node: nodeId(`n${leader + 1}`) });
    cluster.replica(leader).requests.ask({ kind: 'members', change: removal }, 5000, (given) => (answer = given));
    const { lastIndex } = cluster.replica(leader).raft.status();
    cluster.passUntil(
      () =>
        (cluster
          .replica(leader)
          .raft.status()
          .progress.get(nodeId(`n${cluster.follower + 1}`))?.match ?? 0) > lastIndex,
    );

    cluster.world.machine(cluster.follower).pause();
    cluster.passMs(6000);

    expect(answer).to.deep.include({ ok: true });
    expect(cluster.replica(cluster.leader).raft.configuration.voters).to.have.length(4);
  });

  for (const removed of ['the leader', 'the other follower'])
    it(`refuses to remove ${removed} if the disk of a follower has just begun to hang`, () => {
      const cluster = new ChangingCluster(3, 3);
      const leader = cluster.leader;
      const hung = cluster.follower;
      cluster.world.noteFault(Infinity);
      cluster.world.machine(hung).slowDisk(600_000);

      const node = nodeId(`n${1 + (removed === 'the leader' ? leader : 3 - leader - hung)}`);
      const answer = cluster.change(leader, change({ type: 'remove', node }));

      expect(codeOf(answer)).to.equal('would_lose_quorum');
      expect(cluster.replica(cluster.leader).raft.configuration.voters).to.have.length(3);
    });

  it('a follower learns its removal from its own log', () => {
    const cluster = new ChangingCluster(3, 3);
    const removed = cluster.follower;

    cluster.change(cluster.leader, change({ type: 'remove', node: nodeId(`n${removed + 1}`) }));

    expect(cluster.replica(removed).raft.configuration.voters).to.not.include(`n${removed + 1}`);
  });

  it('forgets the addresses of a removed member, whichever node was asked', () => {
    const cluster = new ChangingCluster(4, 3);
    const leader = cluster.replica(cluster.leader);
    const member = { nodeId: n4, name: 'node-4', http: 'http://h:1', peer: 'h:2', promote: false };
    leader.requests.submit({ op: 'PutMember', member }, undefined, undefined, () => {});
    cluster.change(cluster.follower, change({ type: 'add-learner', node: n4 }));
    expect(leader.state.members.get(n4)).to.deep.equal(member);

    cluster.change(cluster.follower, change({ type: 'remove', node: n4 }));

    expect(leader.state.members.get(n4)).to.equal(undefined);
  });

  /** A cluster whose leader has just crashed, with the removal of the learner n4 in the log. */
  function lostAtRemoval() {
    const cluster = new ChangingCluster(4, 3);
    const { world } = cluster;
    const leader = cluster.leader;
    const member = { nodeId: n4, name: 'node-4', http: 'http://h:1', peer: 'h:2', promote: false };
    // At each node, so that each has a session for its next command.
    for (const node of [0, 1, 2]) cluster.replica(node).requests.submit({ op: 'PutMember', member }, undefined, undefined, () => {});
    cluster.change(leader, change({ type: 'add-learner', node: n4 }));
    const { lastIndex } = cluster.replica(leader).raft.status();
    cluster.replica(leader).requests.ask({ kind: 'members', change: change({ type: 'remove', node: n4 }) }, 5000, () => {});
    // The first entry asks which voters can write.
    cluster.passUntil(() => cluster.replica(cluster.follower).raft.status().lastIndex > lastIndex + 1);

    world.noteFault(Infinity);
    world.machine(leader).crash();
    return { cluster, member, survivors: [0, 1, 2].filter((node) => node !== leader) };
  }

  it('forgets them also if the leader is lost before it can', () => {
    const { cluster } = lostAtRemoval();

    cluster.passMs(6000);

    expect(cluster.replica(cluster.leader).raft.configuration.learners).to.deep.equal([]);
    expect(cluster.replica(cluster.leader).state.members.get(n4)).to.equal(undefined);
  });

  it('lets the removed node not repeat its join at the next leader', () => {
    const { cluster, member, survivors } = lostAtRemoval();
    const codes: unknown[] = [];

    for (const node of survivors)
      cluster.replica(node).requests.submit({ op: 'JoinMember', tokenHash: 'used', member }, undefined, 10_000, (answer) => {
        codes.push(codeOf(answer.ok ? answer.value : answer));
      });
    cluster.passMs(10_000);

    expect(codes).to.deep.equal(['token_refused', 'token_refused']);
  });

  it('keeps the addresses of a node that is added again at once, however slow the disks are', () => {
    const cluster = new ChangingCluster(4, 3);
    const leader = cluster.replica(cluster.leader);
    const member = { nodeId: n4, name: 'node-4', http: 'http://h:1', peer: 'h:2', promote: false };
    const add = (done: () => void): void =>
      leader.requests.submit({ op: 'PutMember', member }, undefined, undefined, () =>
        leader.requests.ask({ kind: 'members', change: change({ type: 'add-learner', node: n4 }) }, 5000, done),
      );
    let isAddedAgain = false;
    add(() => {});
    cluster.passMs(1000);
    for (const node of [0, 1, 2]) if (node !== cluster.leader) cluster.world.machine(node).slowDisk(300);

    leader.requests.ask({ kind: 'members', change: change({ type: 'remove', node: n4 }) }, 5000, () => {
      add(() => {
        isAddedAgain = true;
      });
    });
    cluster.passMs(6000);

    expect(isAddedAgain).to.equal(true);
    expect(leader.raft.configuration.learners).to.deep.equal([n4]);
    expect(leader.state.members.get(n4)).to.deep.equal(member);
  });

  it('a node that was removed refuses what it cannot decide', () => {
    const cluster = new ChangingCluster(3, 3);
    const removed = cluster.replica(cluster.follower);
    let waiting: Answer<unknown> | undefined;
    removed.requests.submit({ op: 'DeleteKey', key: 'k', ifVersion: undefined }, undefined, undefined, (given) => {
      waiting = given;
    });

    removed.requests.setRemoved(true);

    let read: Answer<unknown> | undefined;
    removed.requests.read('linearizable', undefined, (given) => {
      read = given;
    });
    expect([codeOf(waiting), codeOf(read)]).to.deep.equal(['unavailable', 'unavailable']);
  });

  it('answers what is already so, without another entry', () => {
    const cluster = new ChangingCluster(3, 3);
    const before = cluster.replica(0).raft.commitIndex;

    const answer = cluster.change(cluster.leader, change({ type: 'add-voter', node: n2 }));

    expect(answer).to.deep.include({ ok: true });
    expect(cluster.replica(0).raft.commitIndex).to.equal(before);
  });

  it('refuses a second change while one is under way', () => {
    const cluster = new ChangingCluster(5, 3);
    const leader = cluster.replica(cluster.leader);
    const answers: Answer<unknown>[] = [];
    leader.requests.ask({ kind: 'members', change: change({ type: 'add-learner', node: n4 }) }, 5000, (answer) => answers.push(answer));
    leader.requests.ask({ kind: 'members', change: change({ type: 'add-learner', node: nodeId('n5') }) }, 5000, (answer) =>
      answers.push(answer),
    );

    cluster.passMs(6000);

    expect(answers.map(codeOf)).to.have.members(['change_pending', undefined]);
  });

  it('refuses a voter that is no learner yet, and a learner that is behind', () => {
    const cluster = new ChangingCluster(4, 3);

    const stranger = cluster.change(cluster.leader, change({ type: 'add-voter', node: n4 }));
    cluster.world.machine(3).crash();
    cluster.change(cluster.leader, change({ type: 'add-learner', node: n4 }));
    const behind = cluster.change(cluster.leader, change({ type: 'add-voter', node: n4 }));

    expect(codeOf(stranger)).to.equal('not_caught_up');
    expect(codeOf(behind)).to.equal('not_caught_up');
  });

  it('refuses a removal that would leave too few who can be reached, and names them', () => {
    const cluster = new ChangingCluster(3, 3);
    const dead = cluster.follower;
    const leader = cluster.leader;
    const other = 3 - dead - leader;
    cluster.world.machine(dead).crash();
    cluster.passMs(3000);

    const answer = cluster.change(leader, change({ type: 'remove', node: nodeId(`n${other + 1}`) }));

    expect(codeOf(answer)).to.equal('would_lose_quorum');
    expect(answer?.ok === false && answer.failure.data?.['unreachable']).to.deep.equal([`n${dead + 1}`]);
  });

  it('tries a transfer twice in a minute for a node that never takes over', () => {
    const cluster = new ChangingCluster(3, 3);
    const liar = cluster.follower;
    const raft: Raft = Object(cluster.world.replica(liar)?.raft);
    const step = raft.step.bind(raft);
    raft.step = (from, message) => (message.type === 'TimeoutNow' ? undefined : step(from, message));

    const codes = [1, 2, 3].map(() => codeOf(cluster.transfer(liar, raft.id)));

    expect(codes).to.deep.equal(['timeout', 'timeout', 'change_pending']);
  });

  it('transfers leadership once a minute for a node that keeps asking', () => {
    const cluster = new ChangingCluster(3, 3);
    const first = cluster.leader;
    const asker = (first + 1) % 3;
    const moved = cluster.transfer(asker, undefined);
    cluster.transfer(cluster.leader, nodeId(`n${first + 1}`));

    const again = cluster.transfer(asker, undefined);

    expect(moved?.ok).to.equal(true);
    expect(cluster.leader).to.equal(first);
    expect(codeOf(again)).to.equal('change_pending');
  });

  it('lets no node pass leadership from one new leader to the next', () => {
    const cluster = new ChangingCluster(5, 5);
    const liar = cluster.follower;
    const leaders = [cluster.leader];
    for (let i = 0; i < 30; i++) {
      const leader = leaders.at(-1) ?? 0;
      const to = [0, 1, 2, 3, 4].find((node) => node !== liar && !leaders.includes(node));
      const question = { kind: 'transfer', from: nodeId(`n${leader + 1}`), to: nodeId(`n${(to ?? 0) + 1}`) } as const;
      cluster.replica(liar).requests.ask(question, 5000, () => {});
      cluster.passMs(100);
      const now = [0, 1, 2, 3, 4].find((node) => cluster.replica(node).isServing);
      if (now !== undefined && now !== leader) leaders.push(now);
    }

    expect(leaders).to.have.length.within(2, 3);
  });

  it('transfers leadership to the named node, or to any if none is named, whichever node is asked', () => {
    const cluster = new ChangingCluster(3, 3);
    const first = cluster.leader;
    const target = cluster.follower;

    const named = cluster.transfer(3 - first - target, nodeId(`n${target + 1}`));
    const afterNamed = cluster.leader;
    const any = cluster.transfer(afterNamed, undefined);

    expect(named).to.deep.equal({ ok: true, value: nodeId(`n${target + 1}`) });
    expect(afterNamed).to.equal(target);
    expect(any?.ok === true && any.value).to.equal(nodeId(`n${cluster.leader + 1}`));
    expect(cluster.leader).to.not.equal(afterNamed);
  });

  it('the new leader answers at once that it has taken over', () => {
    const cluster = new ChangingCluster(3, 3);
    const from = cluster.leader;
    const target = cluster.follower;
    let isAnswered = false;
    const question = { kind: 'transfer', from: nodeId(`n${from + 1}`), to: nodeId(`n${target + 1}`) } as const;
    cluster.replica(from).requests.ask(question, 5000, ({ ok }) => {
      isAnswered = ok;
    });

    expect(cluster.passUntil(() => isAnswered)).to.be.lessThan(200);
  });

  it('names the leader when a hung node does not take over, because another node may have been asked', () => {
    const cluster = new ChangingCluster(3, 3);
    const leader = cluster.leader;
    const hung = cluster.follower;
    cluster.world.machine(hung).pause();

    const answer = cluster.transfer(3 - leader - hung, nodeId(`n${hung + 1}`));

    expect(answer?.ok === false && answer.failure.detail).to.contain(`node n${leader + 1} still leads`);
  });

  it('refuses to hand leadership to a stranger or to a node that is down', () => {
    const cluster = new ChangingCluster(3, 3);
    const dead = cluster.follower;
    cluster.world.machine(dead).crash();
    cluster.passMs(3000);

    expect(codeOf(cluster.transfer(cluster.leader, n4))).to.equal('not_found');
    expect(codeOf(cluster.transfer(cluster.leader, nodeId(`n${dead + 1}`)))).to.equal('unavailable');
  });

  for (const [what, type] of [
    ['removes itself', 'remove'],
    ['makes itself a learner', 'add-learner'],
  ] as const) {
    it(`a leader that ${what} is followed by another long before its silence would be noticed`, () => {
      const cluster = new ChangingCluster(3, 3);
      const leader = cluster.leader;
      const isOther = (): boolean => cluster.world.indices.some((i) => i !== leader && cluster.world.replica(i)?.isServing === true);

      cluster.replica(leader).requests.ask({ kind: 'members', change: change({ type, node: nodeId(`n${leader + 1}`) }) }, 5000, () => {});
      const passedMs = cluster.passUntil(isOther);

      // The request waits a heartbeat for the voters' answers.
      expect(passedMs).to.be.below(200);
      cluster.passMs(1000);
      expect(cluster.leader).to.not.equal(leader);
      expect(cluster.replica(leader).raft.configuration.voters).to.have.length(2);
    });
  }

  it('takes several voters and learners in, out, up and down in one change', () => {
    const cluster = new ChangingCluster(6, 4);
    const leader = cluster.leader;
    const [first, later, third] = [0, 1, 2, 3].filter((i) => i !== leader).map((i) => nodeId(`n${i + 1}`)) as [NodeId, NodeId, NodeId];
    const n5 = nodeId('n5');
    const n6 = nodeId('n6');
    cluster.change(leader, change({ type: 'add-learner', node: n5 }, { type: 'add-learner', node: n6 }));

    const answer = cluster.change(
      leader,
      change(
        { type: 'add-voter', node: n5 },
        { type: 'remove', node: n6 },
        { type: 'remove', node: first },
        { type: 'add-learner', node: later },
      ),
    );

    const voters = [nodeId(`n${leader + 1}`), third, n5].toSorted();
    expect(answer).to.deep.equal({ ok: true, value: { voters, outgoing: [], learners: [later], learnersNext: [], autoLeave: false } });
  });

  it('does not count on a voter that lost its disk, and names it', () => {
    const cluster = new ChangingCluster(3, 3);
    const leader = cluster.leader;
    const lost = cluster.follower;
    const other = 3 - lost - leader;
    const isRejoining = (): boolean =>
      cluster
        .replica(leader)
        .raft.status()
        .progress.get(nodeId(`n${lost + 1}`))?.isRejoining === true;
    cluster.world.machine(lost).damage('lose');
    cluster.world.machine(lost).start();
    cluster.passUntil(isRejoining);
    cluster.world.noteFault(Infinity);
    cluster.world.machine(lost).slowDisk(600_000);

    const answer = cluster.change(leader, change({ type: 'remove', node: nodeId(`n${other + 1}`) }));

    expect(codeOf(answer)).to.equal('would_lose_quorum');
    expect(answer?.ok === false && answer.failure.data?.['rejoining']).to.deep.equal([`n${lost + 1}`]);
  });

  it('changes the members also while each write takes long', () => {
    const cluster = new ChangingCluster(4, 3);
    const leader = cluster.replica(cluster.leader);
    let writes = 0;
    const write = (): void =>
      leader.requests.submit({ op: 'PutKey', key: 'k', value: `${++writes}`, ifVersion: undefined }, undefined, undefined, write);
    cluster.world.machine(cluster.leader).slowDisk(100);
    write();
    cluster.passMs(1000);

    expect(cluster.change(cluster.leader, change({ type: 'add-learner', node: n4 }))).to.deep.include({ ok: true });
  });

  it('takes a learner for caught up also over links with a long delay', () => {
    const cluster = new ChangingCluster(4, 3);
    const { network, queue } = cluster.world;
    const leader = cluster.replica(cluster.leader);
    let writes = 0;
    const write = (): void =>
      leader.requests.submit({ op: 'PutKey', key: 'k', value: `${++writes}`, ifVersion: undefined }, undefined, undefined, () =>
        queue.after(1000, write),
      );
    cluster.change(cluster.leader, change({ type: 'add-learner', node: n4 }));
    network.faults = { ...network.faults, minDelayUs: 150_000, maxDelayUs: 165_000 };
    for (let i = 0; i < 4; i++) write();
    cluster.passMs(5000);

    expect(cluster.change(cluster.leader, change({ type: 'add-voter', node: n4 }))).to.deep.include({ ok: true });
  });

  it('takes a voter in again that lost its disk during a pause of the leader, before a change relies on it', () => {
    const cluster = new ChangingCluster(3, 3);
    const leader = cluster.leader;
    const lost = cluster.follower;
    const other = 3 - lost - leader;
    cluster.world.machine(leader).pause();
    cluster.world.machine(lost).damage('lose');
    cluster.world.machine(lost).start();
    cluster.passMs(600);
    cluster.world.machine(leader).resume();

    const answer = cluster.change(leader, change({ type: 'remove', node: nodeId(`n${other + 1}`) }));

    expect(answer?.ok).to.equal(true);
    expect(cluster.replica(cluster.leader).raft.configuration.voters).to.have.length(2);
  });
});

describe('node: a change of the members that a node asks its leader for twice @slow', () => {
  it('is not made after it was refused', () => {
    const cluster = new ChangingCluster(3, 3);
    cluster.world.noteFault(Infinity);
    const leader = cluster.leader;
    const asker = cluster.replica(cluster.follower);
    const lost = cluster.world.machine(3 - leader - cluster.follower);
    lost.crash();
    cluster.passMs(1500);
    const codes: string[] = [];
    asker.requests.ask({ kind: 'members', change: change({ type: 'add-learner', node: asker.id }) }, 5000, (answer) => {
      codes.push(answer.ok ? 'made' : answer.failure.code);
    });
    cluster.passMs(700);

    asker.onLink(cluster.replica(leader).id, true);
    cluster.passUntil(() => codes.length > 0);
    lost.start();
    cluster.passMs(2000);

    expect(codes).to.deep.equal(['would_lose_quorum']);
    expect(cluster.replica(leader).raft.configuration.voters).to.include(asker.id);
  });
});

describe('node: a transfer that a node asks its leader for twice @slow', () => {
  it('is not made after it has failed', () => {
    const cluster = new ChangingCluster(3, 3);
    cluster.world.noteFault(Infinity);
    const first = cluster.leader;
    const asking = cluster.follower;
    const leader = cluster.replica(first);
    const asker = cluster.replica(asking);
    const to = cluster.replica(3 - first - asking);
    const { network } = cluster.world;
    const send = network.send.bind(network);
    const codes: (string | undefined)[] = [];
    network.send = (from, receiver, bytes) => (receiver === 3 - first - asking ? undefined : send(from, receiver, bytes));
    asker.requests.ask({ kind: 'transfer', from: leader.id, to: to.id }, 5000, (answer) => void codes.push(codeOf(answer)));
    cluster.passMs(900);

    network.clog(asking, first);
    asker.onLink(leader.id, true);
    cluster.passUntil(() => codes.length > 0);
    network.send = send;
    network.unclog(asking, first);
    cluster.passMs(2000);

    expect([codes, cluster.leader]).to.deep.equal([['timeout'], first]);
  });
});

describe('node: a change of the members that a node asks two leaders for @slow', () => {
  it('is not answered with the late refusal of the first while the second makes it', () => {
    const cluster = new ChangingCluster(5, 3);
    cluster.world.noteFault(Infinity);
    const first = cluster.leader;
    const asking = cluster.follower;
    const old = cluster.replica(first);
    const asker = cluster.replica(asking);
    const next = cluster.replica(3 - first - asking);
    const codes: string[] = [];
    cluster.world.network.clog(first, asking);
    for (const node of [n4, nodeId('n5')])
      asker.requests.ask({ kind: 'members', change: change({ type: 'add-learner', node }) }, 5000, (answer) => {
        codes.push(answer.ok ? 'made' : answer.failure.code);
      });
    cluster.passMs(100);

    old.requests.ask({ kind: 'transfer', from: old.id, to: next.id }, 5000, () => {});
    cluster.passUntil(() => asker.raft.leader === next.id);
    cluster.world.network.unclog(first, asking);
    cluster.passMs(2000);

    expect(next.raft.configuration.learners).to.have.length(2);
    expect(codes).to.deep.equal(['made', 'made']);
  });
});
