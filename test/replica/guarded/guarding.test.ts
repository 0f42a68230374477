import { expect } from 'chai';
import { nextConfiguration, successionAction } from '../../../src/byzantine/certificates/epoch-chain.ts';
import type { GuardedAction } from '../../../src/byzantine/certificates/guard.ts';
import { encodeConfiguration } from '../../../src/byzantine/encoding/encoding.ts';
import { peerIdOf } from '../../../src/byzantine/encoding/peer-id.ts';
import { defined } from '../../../src/core/assert.ts';
import type { Answer } from '../../../src/core/errors.ts';
import { nodeId } from '../../../src/core/ids.ts';
import { signingKey } from '../../../src/crypto/node.ts';
import { configurationOf } from '../../../src/raft/configuration.ts';
import type { Configuration } from '../../../src/raft/messages.ts';
import { CertificateGuard } from '../../../src/replica/guarded/certificate-guard.ts';
import { exchangeOf } from '../../../src/replica/leader/changes.ts';
import type { EpochRecord } from '../../../src/state/members.ts';
import { sealKeyText } from '../../../src/state/secrets.ts';
import type { SnapshotRecord } from '../../../src/state/snapshot/snapshot-fields.ts';
import { encodeEntry } from '../../../src/wire/commands.ts';
import { decodeFrame, encodeFrame } from '../../../src/wire/frames.ts';
import { pack } from '../../../src/wire/pack.ts';
import { decodeSnapshot, encodeSnapshot } from '../../../src/wire/snapshot.ts';
import { Cluster, deployment, rules } from './guarded-cluster.ts';

/** The tag of simulated clusters. */
const clusterTag = 7;

/** A record of a snapshot in place of another. */
type Forgery = (record: SnapshotRecord) => SnapshotRecord;
const withoutEpochs: Forgery = (record) => (record[0] === 'epoch' ? ['key', 'x', '', 1] : record);
const unreadable: Forgery = (record) => (record[0] === 'key' ? ['key'] : record);
/** Epochs came last then, so a liar could send everything else before them. */
const ofVersion1: Forgery = (record) => (record[0] === 'state' ? record.slice(0, 4) : record);

/** A frame whose snapshots have other records. */
function forged(bytes: Uint8Array, forgery: Forgery): Uint8Array {
  const frame = decodeFrame(clusterTag, bytes);
  if (typeof frame === 'string' || frame.kind !== 'raft') return bytes;
  const messages = frame.messages.map((message) => {
    if (message.type !== 'InstallSnapshot') return message;
    const records = [...decodeSnapshot([message.data])].map(forgery);
    return { ...message, data: defined(encodeSnapshot(records, Infinity).next().value ?? undefined, 'records are left') };
  });
  return encodeFrame(clusterTag, { ...frame, messages });
}

/** A frame whose entries hold a command that no release knows. */
function unknown(bytes: Uint8Array): Uint8Array {
  const frame = decodeFrame(clusterTag, bytes);
  if (typeof frame === 'string' || frame.kind !== 'raft') return bytes;
  const messages = frame.messages.map((message) => {
    if (message.type !== 'AppendEntries') return message;
    const entries = message.entries.map((entry) => {
      const commands = Array.from({ length: entry.count }, () => pack([0, 0, 0, null, 9999]));
      return entry.kind === 'command' ? { ...entry, data: encodeEntry(1, commands) } : entry;
    });
    return { ...message, entries };
  });
  return encodeFrame(clusterTag, { ...frame, messages });
}

const codeOf = (answer: Answer<unknown> | undefined): string | undefined => (answer?.ok === false ? answer.failure.code : undefined);

describe('node: guarded commands @slow', () => {
  it('carries out what the members approved, on every node, once, whichever is asked', () => {
    const cluster = new Cluster(4, 4);
    const certificate = cluster.membersOf(cluster.founding).approval(deployment);

    const first = cluster.enact(0, deployment, certificate);
    const again = cluster.enact(1, deployment, certificate);

    expect(first).to.deep.include({ ok: true });
    expect(again).to.deep.equal(first);
    for (const node of [0, 1, 2, 3])
      expect([...cluster.replica(node).state.decisions.all()].map(({ subject }) => subject)).to.deep.equal(['deploy:web']);
  });

  it('takes a request for a repeat only with the same payload and a certificate that is valid in its own epoch', () => {
    const cluster = new Cluster(5, 5);
    const certificate = cluster.membersOf(cluster.founding).approval(deployment);
    const first = cluster.enact(0, deployment, certificate);
    cluster.leadBy(0);
    expect(cluster.change(0, cluster.permit(cluster.founding, [0, 1, 2, 3]), { type: 'remove', node: cluster.id(4) })?.ok).to.equal(true);
    const falselySigned = certificate.map((byte, at) => (at === 150 ? byte ^ 1 : byte));

    const refused = [
      cluster.enact(1, { ...deployment, payload: `${deployment.payload}!` }, certificate),
      cluster.enact(1, { ...deployment, kind: 'force' }, certificate),
      cluster.enact(1, deployment, falselySigned),
    ];

    expect(refused.map(codeOf)).to.deep.equal(['bad_certificate', 'bad_certificate', 'bad_certificate']);
    expect(refused[2]).to.have.nested.property('failure.detail').that.contains('signature');
    expect(cluster.enact(1, deployment, certificate)).to.deep.equal(first);
  });

  it('does not refuse the repeat of a question while it carries out the first copy', () => {
    const cluster = new Cluster(4, 4);
    const { leader: at, world } = cluster;
    const leader = cluster.replica(at);
    const asker = cluster.replica((at + 1) % 4);
    const certificate = cluster.membersOf(cluster.founding).approval(deployment);
    const codes: (string | undefined)[] = [];
    for (const other of [2, 3]) world.network.clog(at, (at + other) % 4);
    asker.requests.ask({ kind: 'enact', action: deployment, certificate }, 5000, (answer) => void codes.push(codeOf(answer)));
    cluster.passMs(100);

    leader.requests.ask({ kind: 'transfer', from: leader.id, to: cluster.id((at + 2) % 4) }, 5000, () => {});
    asker.onLink(leader.id, true);
    cluster.passMs(100);
    for (const other of [2, 3]) world.network.unclog(at, (at + other) % 4);
    cluster.passMs(1000);

    expect([...asker.state.decisions.all()]).to.have.length(1);
    expect(codes).to.deep.equal([undefined]);
  });

  it('refuses at the leader what a certificate does not permit, and says why', () => {
    const cluster = new Cluster(4, 4);
    const certificate = cluster.membersOf(cluster.founding).approval(deployment);

    const other = cluster.enact(1, { ...deployment, payload: 'v3' }, certificate);

    expect(codeOf(other)).to.equal('bad_certificate');
    expect(other?.ok === false && other.failure.detail).to.match(/its payload is a different one/);
  });

  it("writes no approved command into the log that can't be applied", () => {
    const cluster = new Cluster(4, 4);
    const unlocking: GuardedAction = { kind: 'secret-unlock', subject: 'secret:none', payload: '' };
    const opinion: GuardedAction = { kind: 'decision', subject: 'lunch', payload: '' };
    const before = cluster.replica(0).appliedIndex;

    const answers = [unlocking, unlocking, opinion, opinion].map((action, at) =>
      cluster.enact(at % 2, action, cluster.membersOf(cluster.founding).approval(action)),
    );

    expect(answers.map(codeOf)).to.deep.equal(['not_found', 'not_found', 'invalid_argument', 'invalid_argument']);
    expect(cluster.replica(0).appliedIndex).to.equal(before);
  });

  it("holds up no write where a node takes it whose log may not be the cluster's, and only such a leader refuses it", () => {
    const cluster = new Cluster(4, 4);
    const certificate = cluster.membersOf(cluster.founding).approval(deployment);
    const odd = (cluster.leader + 1) % 4;
    const down = (cluster.leader + 2) % 4;
    const { world } = cluster;
    expect(cluster.put('mine')).to.deep.include({ ok: true });
    world.machine(odd).rewriteLog();
    cluster.passMs(3000);
    expect(cluster.replica(odd).divergence.isDiverged).to.equal(true);

    const enacted = cluster.enact(cluster.leader, deployment, certificate);
    world.machine(down).crash();
    const written = cluster.put('yours');
    world.machine(down).start();
    cluster.passMs(3000);
    cluster.leadBy(odd);
    const refused = cluster.enact(odd, { ...deployment, subject: 'deploy:api' }, certificate);

    expect(enacted).to.deep.include({ ok: true });
    expect(written).to.deep.include({ ok: true });
    expect([cluster.leader, codeOf(refused)]).to.deep.equal([odd, 'raft_divergence']);
  });

  it('a lying leader can not get a guarded command past honest followers: it is not acknowledged, and the leader is replaced', () => {
    const cluster = new Cluster(4, 4, { liars: [0] });
    cluster.leadBy(0);
    const lied = cluster.enact(0, deployment, new Uint8Array(9));
    // The first election may end in a split vote.
    cluster.passMs(3000);

    expect(lied?.ok).not.to.equal(true);
    expect(cluster.leader).not.to.equal(0);
    for (const node of [1, 2, 3]) {
      const { counters, badGuards, state } = cluster.replica(node);
      expect(counters.badGuards).to.be.greaterThan(0);
      expect(badGuards[0]).to.include({ leader: cluster.id(0), detail: 'a guarded command: it is not a certificate' });
      expect([...state.decisions.all()]).to.deep.equal([]);
    }
  });

  it('a lying leader can not stop the others by a command that only a later release could know', () => {
    const cluster = new Cluster(4, 4);
    const { network } = cluster.world;
    const liar = cluster.leader;
    const send = network.send.bind(network);
    network.send = (from, to, frame) => send(from, to, from === liar ? unknown(frame) : frame);

    cluster.put('a');

    expect(cluster.leader).to.not.equal(liar);
    expect(cluster.put('b')).to.deep.include({ ok: true });
  });

  it('a lying leader can not change the voters either', () => {
    const cluster = new Cluster(5, 4, { liars: [0] });
    cluster.leadBy(0);

    cluster.change(0, '', { type: 'remove', node: cluster.id(1) });
    cluster.passMs(3000);

    expect(cluster.leader).not.to.equal(0);
    for (const node of [1, 2, 3]) expect(cluster.replica(node).raft.configuration.voters).to.have.length(4);
  });
});

describe('node: certified epochs @slow', () => {
  it('says what has to be voted on when a change of four voters comes without a certificate', () => {
    const cluster = new Cluster(4, 4);

    const refused = cluster.change(0, '', { type: 'remove', node: cluster.id(3) });

    expect(codeOf(refused)).to.equal('certificate_required');
    expect(refused?.ok === false && refused.failure.data).to.include({ kind: 'evict', subject: `evict:${cluster.id(3)}` });
  });

  it('learners come and go without one; a learner becomes a voter by one, and a new epoch begins everywhere', () => {
    const cluster = new Cluster(5, 4);
    const learner = cluster.change(0, '', { type: 'add-learner', node: cluster.id(4) });

    const promoted = cluster.change(1, cluster.permit(cluster.founding, [0, 1, 2, 3, 4]), { type: 'add-voter', node: cluster.id(4) });

    expect(learner).to.deep.include({ ok: true });
    expect(promoted?.ok === true && promoted.value.voters).to.have.length(5);
    for (const node of [0, 1, 2, 3, 4]) {
      expect(cluster.replica(node).guard?.current).to.deep.include({ epoch: 1 });
      expect(cluster.replica(node).state.epochs.current).to.equal(1);
    }
  });

  it('no leader can keep the members from being changed by a joint configuration that no one leaves', () => {
    const cluster = new Cluster(5, 4);
    const changes = [{ type: 'add-learner', node: cluster.id(4) }] as const;

    cluster.replica(0).requests.ask({ kind: 'members', change: { transition: 'joint-explicit', changes, context: '' } }, 2000, () => {});
    cluster.passMs(3000);

    expect(cluster.replica(0).raft.configuration).to.deep.include({ outgoing: [], learners: [cluster.id(4)] });
  });

  it('the leader removes the seal keys of nodes that are no members', () => {
    const cluster = new Cluster(4, 4);
    const { publicKey, sign } = signingKey(new Uint8Array(32).fill(99));
    const record = { node: nodeId(peerIdOf(publicKey)), generation: 1, key: 'k'.repeat(43) };
    const signature = Buffer.from(sign(sealKeyText(record))).toString('base64url');
    let isTaken = false;

    cluster.replica(cluster.leader).requests.submit({ op: 'PutSealKey', ...record, signature }, undefined, 2000, (answer) => {
      isTaken = answer.ok && answer.value.ok;
    });
    cluster.passMs(3000);

    expect(isTaken).to.equal(true);
    expect(cluster.replica(0).state.secrets.keyCount).to.equal(0);
  });

  it('a learner that joined is promoted automatically once the members have approved it, whichever node leads then', () => {
    const cluster = new Cluster(5, 4);
    const member = { nodeId: cluster.id(4), name: 'node-4', http: 'http://h:1', peer: 'h:2', promote: true };
    cluster.replica(0).requests.submit({ op: 'PutMember', member }, undefined, undefined, () => {});
    cluster.change(0, '', { type: 'add-learner', node: cluster.id(4) });
    const before = cluster.replica(0).raft.configuration.learners;
    cluster.leadBy(cluster.leader === 0 ? 1 : 0);

    cluster.approves = true;
    cluster.passMs(3000);

    expect(before).to.deep.equal([cluster.id(4)]);
    expect([...cluster.wanted], 'all leaders want the same').to.have.length(1);
    for (const node of [0, 1, 2, 3, 4]) expect(cluster.replica(node).guard?.current).to.deep.include({ epoch: 1 });
    expect(cluster.replica(0).raft.configuration.voters).to.have.length(5);
  });

  it('an approved voter is taken in although it is gone by then, so that the members can be changed again', () => {
    const cluster = new Cluster(5, 4);
    cluster.world.machine(4).crash();
    cluster.change(0, '', { type: 'add-learner', node: cluster.id(4) });
    const promotion = cluster.permit(cluster.founding, [0, 1, 2, 3, 4]);

    const unapproved = cluster.change(0, '', { type: 'add-voter', node: cluster.id(4) });
    const promoted = cluster.change(0, promotion, { type: 'add-voter', node: cluster.id(4) });
    const { current } = defined(cluster.replica(0).guard, 'a guard');
    const removed = cluster.change(0, cluster.permit(current, [0, 1, 2, 3]), { type: 'remove', node: cluster.id(4) });

    expect(codeOf(unapproved)).to.equal('not_caught_up');
    expect(promoted?.ok === true && promoted.value.voters).to.have.length(5);
    expect(removed?.ok === true && removed.value.voters).to.have.length(4);
  });

  it('an approved change waits while it would leave too few members for a vote', () => {
    const cluster = new Cluster(5, 4);
    const down = cluster.leader === 0 ? 1 : 0;
    cluster.world.machine(4).crash();
    cluster.world.machine(down).crash();
    cluster.passMs(2000);
    cluster.change(cluster.leader, '', { type: 'add-learner', node: cluster.id(4) });
    const promotion = cluster.permit(cluster.founding, [0, 1, 2, 3, 4]);

    const early = cluster.change(cluster.leader, promotion, { type: 'add-voter', node: cluster.id(4) });
    cluster.world.machine(down).start();
    cluster.passMs(2000);
    const made = cluster.change(cluster.leader, promotion, { type: 'add-voter', node: cluster.id(4) });

    expect(codeOf(early)).to.equal('would_lose_quorum');
    expect(made?.ok === true && made.value.voters).to.have.length(5);
  });

  it('an approved voter can be made void although a voter says for good that it lost its disk', () => {
    const cluster = new Cluster(5, 4);
    const { guard } = cluster.replica(cluster.leader);
    const renewal = defined(guard?.renewal, 'a guarded epoch can be renewed');
    const promotion = { type: 'add-voter', node: cluster.id(4) } as const;
    cluster.world.machine(4).crash();
    cluster.change(cluster.leader, '', { type: 'add-learner', node: cluster.id(4) });
    cluster.rejoinForGood((cluster.leader + 1) % 4);
    cluster.approves = true;
    cluster.wanted.add(defined(guard?.requirementOf({ transition: 'auto', changes: [promotion], context: '' }), 'it is guarded').payload);

    cluster.passMs(5000);

    expect(guard?.current.members).to.have.length(4);
    expect(cluster.wanted).to.include(renewal.payload);
  });

  it('says what to vote on to get rid of an approved learner without making it a voter', () => {
    const cluster = new Cluster(5, 4);
    const { guard } = cluster.replica(cluster.leader);
    const promotion = { type: 'add-voter', node: cluster.id(4) } as const;
    cluster.change(0, '', { type: 'add-learner', node: cluster.id(4) });
    cluster.approves = true;
    cluster.wanted.add(defined(guard?.requirementOf({ transition: 'auto', changes: [promotion], context: '' }), 'it is guarded').payload);

    const kept = cluster.change(0, '', { type: 'remove', node: cluster.id(4) });

    expect(codeOf(kept)).to.equal('change_pending');
    expect(kept?.ok === false && kept.failure.data).to.deep.equal(guard?.renewal);
  });

  for (const isEarly of [false, true])
    it(`the spare of an exchange can't block the epoch by leaving ${isEarly ? 'before' : 'after'} the approval`, () => {
      const cluster = new Cluster(5, 4);
      const { guard, raft } = cluster.replica(cluster.leader);
      const old = cluster.id((cluster.leader + 1) % 4);
      const spare = cluster.id(4);
      cluster.change(0, '', { type: 'add-learner', node: spare });
      cluster.wanted.add(defined(guard?.requirementOf(exchangeOf(old, spare)), 'it is guarded').payload);
      cluster.approves = !isEarly;

      const left = cluster.change(4, '', { type: 'remove', node: spare });
      cluster.approves = true;
      cluster.passMs(2000);

      if (isEarly) expect(raft.configuration.voters).to.include(spare).and.not.include(old);
      else expect(codeOf(left)).to.equal('change_pending');
    });

  it('the same members begin a new epoch after one lost its disk, once they have approved it', () => {
    const cluster = new Cluster(4, 4);
    const lost = (cluster.leader + 1) % 4;
    const machine = cluster.world.machine(lost);
    machine.damage('lose');
    machine.start();
    cluster.passMs(5000);
    const before = cluster.replica(0).guard?.current.epoch;

    cluster.approves = true;
    cluster.passMs(5000);

    expect(before).to.equal(0);
    for (const node of [0, 1, 2, 3]) {
      const { current } = defined(cluster.replica(node).guard, 'a guard');
      expect(current.epoch).to.equal(1);
      expect(current.members).to.deep.equal(cluster.founding.members);
    }
  });

  it('the same members begin a new epoch also if all have restarted from snapshots since one lost its disk', () => {
    const cluster = new Cluster(4, 4, { snapshotBytes: 3000 });
    const machines = [0, 1, 2, 3].map((node) => cluster.world.machine(node));
    const lost = machines[(cluster.leader + 1) % 4];
    lost?.damage('lose');
    lost?.start();
    cluster.passMs(5000);
    for (let i = 0; i < 60; i++) cluster.put(`key ${i} ${'x'.repeat(500)}`);
    for (const machine of machines) machine.crash();
    for (const machine of machines) machine.start();

    cluster.approves = true;
    cluster.passMs(10_000);

    expect([0, 1, 2, 3].map((node) => cluster.replica(node).guard?.current.epoch)).to.deep.equal([1, 1, 1, 1]);
  });

  it('the same members begin a new epoch if they have approved it without need: until then they approve no other change', () => {
    const cluster = new Cluster(4, 4);
    const { guard } = cluster.replica(cluster.leader);
    const before = cluster.wanted.size;

    cluster.approves = true;
    cluster.wanted.add(defined(guard?.renewal, 'a guarded epoch can be renewed').payload);
    cluster.passMs(5000);

    expect(before).to.equal(0);
    expect([0, 1, 2, 3].map((node) => cluster.replica(node).guard?.current.epoch)).to.deep.equal([1, 1, 1, 1]);
  });

  it('an approved renewal waits for no voter that says it lost its disk: a liar could keep off its eviction for good', () => {
    const cluster = new Cluster(4, 4);
    const { guard } = cluster.replica(cluster.leader);
    cluster.rejoinForGood((cluster.leader + 1) % 4);

    cluster.approves = true;
    cluster.wanted.add(defined(guard?.renewal, 'a guarded epoch can be renewed').payload);
    cluster.passMs(5000);

    expect(guard?.current.epoch).to.equal(1);
  });

  it('a voter that adds and removes learners all the time can not keep off its eviction', () => {
    const cluster = new Cluster(5, 4);
    const liar = (cluster.leader + 1) % 4;
    const others = [0, 1, 2, 3].filter((node) => node !== liar);
    const next = defined(
      nextConfiguration(
        rules,
        cluster.founding,
        others.map((node) => cluster.id(node)),
      ),
      'they have keys',
    );
    const context = Buffer.from(cluster.membersOf(cluster.founding).approval(successionAction(cluster.founding, next))).toString('base64');
    cluster.churn(liar, 4);

    const answer = cluster.change((liar + 1) % 4, context, { type: 'remove', node: cluster.id(liar) });

    expect(codeOf(answer)).to.equal(undefined);
    expect(cluster.replica(cluster.leader).raft.configuration.voters).to.have.length(3);
  });

  for (const transition of ['joint-explicit', 'joint-implicit'] as const)
    it(`a voter that asks for ${transition} changes all the time can not keep off its eviction`, () => {
      const cluster = new Cluster(4, 4);
      const liar = (cluster.leader + 1) % 4;
      const others = [0, 1, 2, 3].filter((node) => node !== liar);
      const ask = (count: number): void => {
        const changes = [
          { type: 'add-learner', node: nodeId(`made-up-${count}`) },
          { type: 'remove', node: nodeId(`made-up-${count - 1}`) },
        ] as const;
        cluster.replica(liar).requests.ask({ kind: 'members', change: { transition, changes, context: '' } }, 500, () => {});
        cluster.world.queue.after(10_000, () => ask(count + 1));
      };
      ask(1);
      cluster.passMs(1000);

      const answer = cluster.change((liar + 1) % 4, cluster.permit(cluster.founding, others), { type: 'remove', node: cluster.id(liar) });

      expect(codeOf(answer)).to.equal(undefined);
    });

  it('a voter can not stay by making its own eviction a joint change that no one leaves', () => {
    const cluster = new Cluster(4, 4);
    const liar = (cluster.leader + 1) % 4;
    const others = [0, 1, 2, 3].filter((node) => node !== liar);
    const context = cluster.permit(cluster.founding, others);
    const removal = { type: 'remove', node: cluster.id(liar) } as const;
    cluster
      .replica(liar)
      .requests.ask({ kind: 'members', change: { transition: 'joint-explicit', changes: [removal], context } }, 500, () => {});
    cluster.passMs(10_000);

    const answer = cluster.change((liar + 1) % 4, context, removal);

    expect(codeOf(answer)).to.equal(undefined);
    expect(cluster.replica(cluster.leader).raft.configuration).to.deep.equal(configurationOf(others.map((node) => cluster.id(node))));
  });

  it('a learner that leaves can not keep a small cluster in a joint configuration', () => {
    const cluster = new Cluster(5, 3);
    cluster.change(0, '', { type: 'add-learner', node: cluster.id(3) });
    const change = { transition: 'joint-explicit', changes: [{ type: 'remove', node: cluster.id(3) }], context: '' } as const;
    cluster.replica(3).requests.ask({ kind: 'members', change }, 500, () => {});
    cluster.passMs(10_000);

    const answer = cluster.change(0, '', { type: 'add-learner', node: cluster.id(4) });

    expect(codeOf(answer)).to.equal(undefined);
  });

  it('a voter that adds and removes learners all the time can not keep off an approved renewal', () => {
    const cluster = new Cluster(5, 4);
    cluster.churn((cluster.leader + 1) % 4, 4);

    cluster.wanted.add(defined(cluster.replica(cluster.leader).guard?.renewal, 'a guarded epoch can be renewed').payload);
    cluster.approves = true;
    cluster.passMs(3000);

    expect(cluster.replica(cluster.leader).state.epochs.current).to.equal(cluster.founding.epoch + 1);
  });

  it('a frame with thousands of changes makes the leader write no more entries than its sender can pay for', () => {
    const cluster = new Cluster(4, 4);
    const { raft } = cluster.replica(cluster.leader);
    const { lastIndex } = raft.status();
    const change = { transition: 'auto', changes: [{ type: 'remove', node: cluster.id(cluster.leader) }], context: '' } as const;

    for (let i = 0; i < 1000; i++) cluster.replica((cluster.leader + 1) % 4).requests.ask({ kind: 'members', change }, 500, () => {});
    cluster.passMs(500);

    expect(raft.status().lastIndex - lastIndex).to.be.below(50);
  });

  it('a certificate of a past epoch permits nothing; commands applied before stay applied', () => {
    const cluster = new Cluster(5, 4);
    const before = cluster.membersOf(cluster.founding);
    const other = { ...deployment, subject: 'deploy:api' };
    const first = cluster.enact(0, deployment, before.approval(deployment));
    cluster.change(0, '', { type: 'add-learner', node: cluster.id(4) });
    cluster.change(0, cluster.permit(cluster.founding, [0, 1, 2, 3, 4]), { type: 'add-voter', node: cluster.id(4) });

    expect(codeOf(cluster.enact(0, other, before.approval(other)))).to.equal('bad_certificate');
    expect(cluster.enact(0, deployment, before.approval(deployment))).to.deep.equal(first);
    const now = cluster.membersOf(defined(cluster.replica(0).guard, 'it has one').current);
    expect(cluster.enact(0, other, now.approval(other))).to.deep.include({ ok: true });
  });

  it('a leader lets no decision of an epoch into its log behind a change of the members that ends it', () => {
    const cluster = new Cluster(5, 4);
    const at = cluster.leader;
    cluster.change(at, '', { type: 'add-learner', node: cluster.id(4) });
    const context = cluster.permit(cluster.founding, [0, 1, 2, 3, 4]);
    const promotion = { transition: 'auto', changes: [{ type: 'add-voter', node: cluster.id(4) }], context } as const;
    cluster.replica(at).requests.ask({ kind: 'members', change: promotion }, 2000, () => {});
    const { raft } = cluster.replica(at);
    const { lastIndex } = raft.status();
    // The first entry asks which voters can write.
    cluster.passUntil(() => raft.status().lastIndex > lastIndex + 1);

    const enacted = cluster.enact(at, deployment, cluster.membersOf(cluster.founding).approval(deployment));

    expect(codeOf(enacted)).to.equal('bad_certificate');
    for (const node of [0, 1, 2, 3, 4]) expect(cluster.replica(node).counters.badGuards).to.equal(0);
  });

  it('of two certified changes of one epoch the first in the log counts', () => {
    const cluster = new Cluster(6, 4);
    for (const node of [4, 5]) cluster.change(0, '', { type: 'add-learner', node: cluster.id(node) });
    const both = [4, 5].map((node) => cluster.permit(cluster.founding, [0, 1, 2, 3, node]));

    const first = cluster.change(0, both[0] ?? '', { type: 'add-voter', node: cluster.id(4) });
    const later = cluster.change(0, both[1] ?? '', { type: 'add-voter', node: cluster.id(5) });

    expect(first).to.deep.include({ ok: true });
    expect(codeOf(later)).to.equal('bad_certificate');
  });

  it('a node that was away catches up over changes of the members and decisions of their epochs, by log or by snapshot', () => {
    for (const snapshot of [false, true]) {
      const cluster = new Cluster(6, 4, snapshot ? { snapshotBytes: 500 } : {});
      const away = cluster.leader === 0 ? 1 : 0;
      const at = cluster.leader;
      for (const node of [4, 5]) cluster.change(at, '', { type: 'add-learner', node: cluster.id(node) });
      cluster.world.machine(away).crash();
      cluster.change(at, cluster.permit(cluster.founding, [0, 1, 2, 3, 4]), { type: 'add-voter', node: cluster.id(4) });
      const { current } = defined(cluster.replica(at).guard, 'it has one');
      cluster.enact(at, deployment, cluster.membersOf(current).approval(deployment));
      cluster.change(at, cluster.permit(current, [0, 1, 2, 3, 4, 5]), { type: 'add-voter', node: cluster.id(5) });

      cluster.world.machine(away).start();
      cluster.passMs(10_000);

      const replica = cluster.replica(away);
      expect(replica.guard?.current.epoch).to.equal(2);
      expect(replica.counters.snapshotsInstalled > 0).to.equal(snapshot);
      expect(replica.state.hash()).to.equal(cluster.replica(cluster.leader).state.hash());
    }
  });

  it('a snapshot that takes an eviction back, or that no node can read, is refused before it takes the place of the state', () => {
    const cluster = new Cluster(5, 4, { snapshotBytes: 500 });
    const away = cluster.leader === 0 ? 1 : 0;
    const at = cluster.leader;
    cluster.change(at, '', { type: 'add-learner', node: cluster.id(4) });
    cluster.change(at, cluster.permit(cluster.founding, [0, 1, 2, 3, 4]), { type: 'add-voter', node: cluster.id(4) });
    const verified = cluster.replica(away).guard?.current.epoch;
    cluster.world.machine(away).crash();
    for (let i = 0; i < 9; i++) {
      const value = `${i}`.padEnd(400);
      cluster.replica(at).requests.submit({ op: 'PutKey', key: 'k', value, ifVersion: undefined }, undefined, 2000, () => {});
      cluster.passMs(500);
    }
    const { network } = cluster.world;
    const send = network.send.bind(network);

    for (const [forgery, detail] of [
      [withoutEpochs, "the state's epochs do not continue"],
      [unreadable, "it can't be read"],
      [ofVersion1, "it can't be read: it has state version 1"],
    ] as const) {
      network.send = (from, to, frame) => send(from, to, to === away ? forged(frame, forgery) : frame);
      cluster.world.machine(away).crash();
      cluster.world.machine(away).start();
      cluster.passMs(5000);
      expect(cluster.replica(away).counters.snapshotsInstalled).to.equal(0);
      expect(cluster.replica(away).badGuards[0]?.detail).to.contain(`a snapshot: ${detail}`);
      expect(cluster.replica(away).guard?.current.epoch).to.equal(verified);
    }
    network.send = send;
    cluster.leadBy(at === 2 ? 3 : 2);
    cluster.passMs(10_000);

    expect(cluster.replica(away).counters.snapshotsInstalled, 'an honest one').to.equal(1);
    expect(cluster.replica(away).state.hash()).to.equal(cluster.replica(cluster.leader).state.hash());
  });

  it('a node judges the epochs of a snapshot before it takes any of it', () => {
    const cluster = new Cluster(5, 4, { snapshotBytes: 500 });
    const away = cluster.leader === 0 ? 1 : 0;
    const at = cluster.leader;
    cluster.change(at, '', { type: 'add-learner', node: cluster.id(4) });
    cluster.change(at, cluster.permit(cluster.founding, [0, 1, 2, 3, 4]), { type: 'add-voter', node: cluster.id(4) });
    cluster.world.machine(away).crash();
    for (const key of ['a', 'b', 'c', 'd']) {
      const value = key.repeat(200_000);
      cluster.replica(at).requests.submit({ op: 'PutKey', key, value, ifVersion: undefined }, undefined, 2000, () => {});
      cluster.passMs(1000);
    }
    const chunks = new Set<number>();
    const { network } = cluster.world;
    const send = network.send.bind(network);
    network.send = (from, to, frame) => {
      const sent = decodeFrame(clusterTag, frame);
      if (to === away && typeof sent !== 'string' && sent.kind === 'raft')
        for (const message of sent.messages) if (message.type === 'InstallSnapshot') chunks.add(message.chunk);
      send(from, to, to === away ? forged(frame, withoutEpochs) : frame);
    };

    cluster.world.machine(away).start();
    cluster.passMs(5000);

    expect([...chunks]).to.deep.equal([0]);
    expect(cluster.replica(away).badGuards[0]?.detail).to.contain("the state's epochs do not continue");
  });

  it('a state with fewer epochs than this node has verified is refused, and so is one with others', () => {
    const cluster = new Cluster(6, 3);
    const voters = (...nodes: number[]): Configuration => configurationOf(nodes.map((node) => cluster.id(node)));
    const records = (...epochs: number[][]): EpochRecord[] => {
      let current = cluster.founding;
      return epochs.map((nodes) => {
        current = defined(nextConfiguration(rules, current, voters(...nodes).voters), 'they have keys');
        return { configuration: Buffer.from(encodeConfiguration(current)).toString('base64'), certificate: undefined };
      });
    };
    const guard = new CertificateGuard({ rules, founding: cluster.founding });
    guard.restore(records([0, 1]), voters(0, 1));

    expect(() => guard.restore([], voters(0, 1, 2)), 'an eviction undone').to.throw(/epoch 1, which this node has verified/);
    expect(() => guard.restore(records([0, 2], [0, 1]), voters(0, 1)), 'another past').to.throw(/which this node has verified/);
    const joint = (...nodes: number[]) => ({ ...voters(0, 1, 3), outgoing: voters(...nodes).voters });
    expect(() => guard.restore(records([0, 1], [0, 1, 3]), joint(4)), 'a majority of strangers').to.throw(/the outgoing voters/);
    guard.restore(records([0, 1], [0, 1, 3]), joint(0, 1));

    expect(guard.current.epoch).to.equal(2);
    expect(guard.flawOfState(records([0, 1], [0, 1, 3]), joint(0, 1))).to.equal(undefined);
    guard.restore(records([0, 1], [0, 1, 3]), voters(0, 1, 3));
    expect(guard.flawOfState(records([0, 1], [0, 1, 3]), joint(0, 1)), 'a finished change').to.contain('have left');
  });

  it("shows epochs without the padding of a liar's snapshot, with which no follower could read the frame", () => {
    const cluster = new Cluster(4, 3);
    const voters = configurationOf([0, 1, 2, 3].map((node) => cluster.id(node)));
    const next = defined(nextConfiguration(rules, cluster.founding, voters.voters), 'they have keys');
    const configuration = Buffer.from(encodeConfiguration(next)).toString('base64');
    const guard = new CertificateGuard({ rules, founding: cluster.founding });

    guard.restore([{ configuration: configuration + ' '.repeat(2 ** 20), certificate: 'A'.repeat(2 ** 20 + 4) }], voters);

    const election = { term: 1, leader: cluster.id(0), votes: [], epochs: guard.recordsAfter(0) };
    expect(decodeFrame(clusterTag, encodeFrame(clusterTag, { kind: 'raft', unixMs: 0, messages: [], election }))).to.be.an('object');
    expect(election.epochs).to.deep.equal([{ configuration, certificate: undefined }]);
  });

  it('decodes no epoch that a leader shows after one that can not follow', () => {
    const { founding } = new Cluster(4, 4);
    const read: string[] = [];
    const shown = ['first', 'second'].map((name) => ({
      certificate: undefined,
      get configuration() {
        read.push(name);
        return '';
      },
    }));

    expect(new CertificateGuard({ rules, founding }).epochsFrom([], shown, () => true)).to.deep.equal([founding]);
    expect(read).to.deep.equal(['first']);
  });

  it('three voters need no certificate, and their fourth makes the cluster a guarded one', () => {
    const cluster = new Cluster(5, 3);
    for (const node of [3, 4]) cluster.change(0, '', { type: 'add-learner', node: cluster.id(node) });

    const fourth = cluster.change(0, '', { type: 'add-voter', node: cluster.id(3) });
    const fifth = cluster.change(0, '', { type: 'add-voter', node: cluster.id(4) });

    expect(fourth).to.deep.include({ ok: true });
    expect(codeOf(fifth)).to.equal('certificate_required');
  });
});
