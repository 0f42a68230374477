import { expect } from 'chai';
import type { Answer } from '../../../src/core/errors.ts';
import { nodeId } from '../../../src/core/ids.ts';
import type { MemberChange } from '../../../src/raft/configuration-change.ts';
import { members } from '../../../src/raft/configuration.ts';
import type { Command } from '../../../src/state/commands.ts';
import { decodeEntry, encodeSessionCommand } from '../../../src/wire/commands.ts';
import { decodeFrame, encodeFrame } from '../../../src/wire/frames.ts';
import { Cluster } from './guarded-cluster.ts';

const clusterTag = 7;
const codeOf = (answer: Answer<unknown> | undefined) => (answer?.ok === true ? 'ok' : answer?.failure.code);

/** A cluster with a lying follower, and the certificate of its eviction. */
function evicting(voters: number) {
  const cluster = new Cluster(voters + 1, voters);
  const liar = (cluster.leader + 1) % voters;
  const honest = (cluster.leader + 2) % voters;
  const others = Array.from({ length: voters }, (_, node) => node).filter((node) => node !== liar);
  const ask = (context: string, ...changes: MemberChange[]): void =>
    cluster.replica(liar).requests.ask({ kind: 'members', change: { transition: 'auto', changes, context } }, 500, () => {});
  const removal = { type: 'remove', node: cluster.id(liar) } as const;
  return { cluster, liar, honest, ask, removal, certificate: cluster.permit(cluster.founding, others) };
}

/** The liar uses up the numbers of each session as soon as the leader sends it the opening. */
function spoilSessions({ world: { network, queue } }: Cluster, liar: number): void {
  const send = network.send.bind(network);
  const command = { op: 'DeleteKey', key: 'k', ifVersion: undefined } as const;
  network.send = (from, to, bytes) => {
    send(from, to, bytes);
    const frame = decodeFrame(clusterTag, bytes);
    if (to !== liar || typeof frame === 'string' || frame.kind !== 'raft') return;
    const commands = frame.messages
      .flatMap((message) => (message.type === 'AppendEntries' ? message.entries : []))
      .filter(({ data }) => decodeEntry(data)?.commands.some((one) => 'command' in one && one.command.op === 'OpenSession') === true)
      .map(({ index }) => encodeSessionCommand({ session: index, seq: 1001, acked: 1000, idempotencyKey: undefined, command }));
    if (commands.length > 0)
      queue.after(network.delayUs(from, to), () => send(liar, from, encodeFrame(clusterTag, { kind: 'forward', commands })));
  };
}

describe('replica: a liar that resists its eviction @slow', () => {
  it('can not hide what to vote on by changing learners all the time', () => {
    const { cluster, liar, honest, removal } = evicting(4);
    cluster.churn(liar, 4);

    const answer = cluster.change(honest, '', removal);

    expect(answer?.ok === false && answer.failure).to.nested.include({ 'data.kind': 'evict', 'data.subject': `evict:${removal.node}` });
  });

  it('does not return by a change that it asked for while it was a voter', () => {
    const { cluster, ask, removal, certificate } = evicting(5);

    ask(certificate, removal);
    ask(certificate, { ...removal, type: 'add-learner' });
    cluster.passMs(3000);

    expect(members(cluster.replica(cluster.leader).raft.configuration)).not.to.include(removal.node);
  });

  for (const role of ['leader', 'follower'])
    it(`can not fail the writes of a ${role} by using up the numbers of each new session`, () => {
      const { cluster, honest } = evicting(4);
      const { leader } = cluster;
      cluster.change(leader, '', { type: 'add-learner', node: cluster.id(4) });
      for (const node of [1, 2, 3]) cluster.world.network.setDelay({ between: [leader, (leader + node) % 4], delayUs: 15_000 });
      spoilSessions(cluster, 4);
      let answer: Answer<unknown> | undefined;

      cluster.replica(role === 'leader' ? leader : honest).requests.submit(
        { op: 'AskChange', type: 'remove', node: cluster.id(4) },
        undefined,
        5000,
        (given) => {
          answer = given;
        },
        'operator',
      );
      cluster.passMs(6000);

      expect(answer).to.nested.include({ 'value.ok': true });
    });

  it("can not open a node's session as a client of its stream, with the nonce from the log", () => {
    const { cluster, honest } = evicting(4);
    const { requests, state } = cluster.replica(honest);
    requests.submit({ op: 'DeleteKey', key: 'k', ifVersion: undefined }, undefined, 2000, () => {});
    cluster.passMs(1000);
    const codes: unknown[] = [];

    for (const { nonce } of state.sessions) {
      const opening = { session: 0, seq: 0, acked: 0, idempotencyKey: undefined, command: { op: 'OpenSession', nonce } } as const;
      requests.submitEncoded(opening, encodeSessionCommand(opening), (answer) => codes.push(codeOf(answer)));
    }
    cluster.passMs(1000);

    expect(codes).to.deep.equal(['invalid_argument']);
  });
});

describe('replica: a learner that wants to be the fourth voter @slow', () => {
  const recordOf = (cluster: Cluster, node: number) => ({ nodeId: cluster.id(node), name: 'new', http: '', peer: 'new:1', promote: true });
  const submit = (cluster: Cluster, at: number, command: Command) =>
    cluster.replica(at).requests.submit(command, undefined, 2000, () => {});

  function join(cluster: Cluster, node: number): void {
    const member = recordOf(cluster, node);
    submit(cluster, cluster.leader, { op: 'PutMember', member });
    cluster.change(cluster.leader, '', { type: 'add-learner', node: member.nodeId });
  }

  it('waits for an administrator after an eviction, also if all nodes restart', () => {
    const { cluster, honest, removal, certificate } = evicting(4);
    join(cluster, 4);

    cluster.change(honest, certificate, removal);
    for (const node of cluster.ids.keys()) cluster.world.machine(node).crash();
    for (const node of cluster.ids.keys()) cluster.world.machine(node).start();
    cluster.passMs(5000);

    expect(cluster.replica(honest).raft.configuration.voters).to.have.length(3);
    expect(codeOf(cluster.change(honest, '', { type: 'add-voter', node: cluster.id(4) }))).to.equal('ok');
    expect(cluster.replica(honest).guard).to.include({ isGuarded: true, hasLapsed: false });
  });

  for (const [made, voters] of [
    ['before', 3],
    ['after', 4],
  ] as const)
    it(`leaves ${voters} voters with a join token from ${made} the eviction`, () => {
      const { cluster, honest, removal, certificate } = evicting(4);
      submit(cluster, honest, { op: 'PutJoinToken', hash: 'before', ttlMs: 60_000 });
      cluster.passMs(1000);
      cluster.change(honest, certificate, removal);

      submit(cluster, honest, { op: 'PutJoinToken', hash: 'after', ttlMs: 60_000 });
      submit(cluster, honest, { op: 'JoinMember', tokenHash: made, member: recordOf(cluster, 4) });
      cluster.change(honest, '', { type: 'add-learner', node: cluster.id(4) });

      expect(cluster.replica(honest).raft.configuration.voters).to.have.length(voters);
    });

  for (const transition of ['auto', 'joint-explicit'] as const)
    it(`gets no seat by records that the liar sends during its eviction (${transition})`, () => {
      const { cluster, liar, removal, certificate } = evicting(4);
      const { requests, raft } = cluster.replica(cluster.leader);
      join(cluster, 4);

      requests.ask({ kind: 'members', change: { transition, changes: [removal], context: certificate } }, 2000, () => {});
      for (let i = 0; i < 600; i++) {
        submit(cluster, liar, { op: 'PutMember', member: recordOf(cluster, 4) });
        cluster.passMs(0);
      }
      cluster.passMs(3000);

      expect(raft.configuration.voters).to.have.length(3);
    });

  it('is promoted in a cluster that has never had four', () => {
    const cluster = new Cluster(4, 3);

    join(cluster, 3);

    expect(cluster.replica(0).raft.configuration.voters).to.have.length(4);
  });
});

describe('replica: a node that has only a record when the join tokens are revoked @slow', () => {
  function revoked() {
    const cluster = new Cluster(5, 4);
    const member = { nodeId: cluster.id(4), name: 'new', http: 'http://new', peer: 'new:1', promote: false };
    const leader = cluster.replica(cluster.leader);
    const submit = (command: Command): void => {
      leader.requests.submit(command, undefined, 2000, () => {});
      cluster.passMs(1000);
    };
    submit({ op: 'PutMember', member });
    submit({ op: 'RevokeJoinTokens' });
    return { cluster, member, submit, record: () => leader.state.members.get(member.nodeId) };
  }

  it('loses it although it repeats its join, because a record is as good as a token', () => {
    const { member, submit, record } = revoked();

    for (let i = 0; i < 10; i++) submit({ op: 'JoinMember', tokenHash: 'none', member });

    expect(record()).to.equal(undefined);
  });

  it('keeps it if its join was under way', () => {
    const { cluster, member, record } = revoked();

    cluster.change(cluster.leader, '', { type: 'add-learner', node: member.nodeId });
    cluster.passMs(10_000);

    expect(record()).to.include(member);
  });
});

describe('replica: refused joins of made-up nodes @slow', () => {
  it('leave nothing that the leader must forget later', () => {
    const cluster = new Cluster(4, 4);
    const liar = cluster.replica((cluster.leader + 1) % 4);
    for (let i = 0; i < 100; i++) {
      const member = { nodeId: nodeId(`made-up-${i}`), name: 'made-up', http: '', peer: '', promote: false };
      liar.requests.submit({ op: 'JoinMember', tokenHash: 'none', member }, undefined, 2000, () => {});
    }
    cluster.passMs(1000);
    const before = liar.appliedIndex;

    cluster.passMs(125_000);

    expect(liar.appliedIndex - before).to.equal(0);
  });
});
