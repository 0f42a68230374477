import { expect } from 'chai';
import type { NodeId } from '../../src/core/ids.ts';
import type { RaftOptions } from '../../src/raft/config.ts';
import type { MemberChange } from '../../src/raft/configuration-change.ts';
import { Lease } from '../../src/raft/lease.ts';
import type { Outgoing } from '../../src/raft/messages.ts';
import type { Raft } from '../../src/raft/raft.ts';
import type { Ready, SnapshotSend } from '../../src/raft/ready.ts';
import type { MemberStatus } from '../../src/raft/status.ts';
import { drain, electionTicks, entry, logOf, n1, n2, n3, n4, n5, ofType } from '../support/raft/network.ts';
import { ack, elected, heartbeatAnswer, settled, snapshotAt, three } from './script.ts';

const bytes = (length: number): Uint8Array => new Uint8Array(length);
const viewOf = (raft: Raft, id: NodeId): MemberStatus | undefined => raft.status().progress.get(id);
const to = (id: NodeId, sent: readonly Outgoing[]): Outgoing[] => sent.filter((outgoing) => outgoing.to === id);
const change = (raft: Raft, ...changes: MemberChange[]) => raft.proposeConfigChange({ transition: 'auto', changes, context: '' });

/** One list of all Readys. */
function gather<K extends 'snapshotSends' | 'entryReads' | 'readStates' | 'readsRefused' | 'entries'>(
  raft: Raft,
  key: K,
  nowMs?: number,
): Ready[K][number][] {
  const all: Ready[K][number][] = [];
  drain(raft, (ready) => all.push(...ready[key]), nowMs);
  return all;
}

function tick(raft: Raft, ticks = 1): Outgoing[] {
  for (let i = 0; i < ticks; i++) raft.tick();
  return drain(raft);
}

/** Appends so many entries of ten bytes, which n2 acknowledges. Returns what was sent. */
function commit(raft: Raft, count = 1): Outgoing[] {
  for (let i = 0; i < count; i++) raft.propose(bytes(10));
  const sent = drain(raft);
  raft.step(n2, ack(raft.status().lastIndex));
  return [...sent, ...drain(raft)];
}

/** Sends a heartbeat, which the member answers. */
function roundTrip(raft: Raft, id: NodeId, fields: object = {}): void {
  raft.step(id, heartbeatAnswer(ofType(tick(raft), 'Heartbeat').at(-1)?.context ?? 0, fields));
}

describe("raft: a leader's uncommitted bytes", () => {
  const accepted = (raft: Raft, ...lengths: number[]): boolean[] => lengths.map((length) => raft.propose(bytes(length)).ok);

  it('may reach their limit, and any one proposal fits if there are none', () => {
    const limited = (): Raft => settled({ maxUncommittedBytes: 10 });

    expect([accepted(limited(), 1, 10, 9, 1), accepted(limited(), 11, 1)].map(String)).to.deep.equal([
      'true,false,true,false',
      'true,false',
    ]);
  });

  it('are free again after their commit', () => {
    const raft = settled({ maxUncommittedBytes: 10 });

    commit(raft);

    expect(accepted(raft, 5, 5, 1)).to.deep.equal([true, true, false]);
  });
});

describe("raft: a leader's signs of life from a member", () => {
  const signs: [string, (raft: Raft) => unknown][] = [
    ['any bytes', (raft) => raft.heard(n2, false)],
    ['an acknowledgement', (raft) => raft.step(n2, ack(1))],
    ['an answer to a heartbeat', (raft) => raft.step(n2, heartbeatAnswer(1))],
    ['an answer to a chunk', (raft) => raft.step(n2, { type: 'InstallSnapshotResponse', term: 1, index: 1, nextChunk: 1 })],
  ];
  for (const [what, sign] of signs)
    it(`include ${what}`, () => {
      const raft = settled();
      tick(raft, 3);

      sign(raft);

      expect([n2, n3].map((id) => viewOf(raft, id)?.silentTicks)).to.deep.equal([0, 3]);
    });

  it('are ignored from a node that is no member', () => {
    const raft = settled();

    raft.heard(n4, false);
    raft.reportEntries(n4, []);
    raft.step(n4, { type: 'InstallSnapshotResponse', term: 1, index: 1, nextChunk: 1 });

    expect([raft.transferLeadership(n4), raft.takeReady()]).to.deep.equal([false, undefined]);
  });
});

describe('raft: what a leader sends at the edges (§5.3)', () => {
  it("is its own acknowledgement like a follower's, and an answer to a candidate without waiting for its disk", () => {
    const raft = settled();
    raft.propose(bytes(1));
    raft.step(n2, {
      type: 'RequestVote',
      term: 1,
      preVote: false,
      lastLogIndex: 0,
      lastLogTerm: 0,
      transfer: false,
      commitIndex: 0,
      commitTerm: 0,
    });

    expect(raft.takeReady()?.messagesAfterSave).to.deep.equal([{ to: n1, message: ack(2) }]);
  });

  it('is a probe at the conflict that the follower names, and always one before the rejected place', () => {
    const probeAfter = (conflictIndex: number): number | undefined => {
      const raft = elected({}, { entries: logOf(1, 1, 1, 1, 1) });
      raft.step(n2, ack(5, { term: 2, success: false, conflictIndex, conflictTerm: 1 }));
      return ofType(drain(raft), 'AppendEntries')[0]?.prevLogIndex;
    };

    expect([2, 5].map(probeAfter)).to.deep.equal([2, 4]);
  });

  it('is nothing for an acknowledgement inside its first entry', () => {
    const raft = elected({}, { entries: [entry(3, 1, 3)] });

    raft.step(n2, ack(1, { term: 2 }));

    expect(viewOf(raft, n2)).to.include({ match: 0, state: 'probe' });
  });

  it('is no second probe after a lost connection, while the first has no answer', () => {
    const raft = elected();

    raft.reportUnreachable(n2);

    expect(drain(raft)).to.deep.equal([]);
  });

  it('is the same probe again after an answered heartbeat', () => {
    const raft = elected({}, { entries: logOf(1, 1) });

    roundTrip(raft, n2, { term: 2 });

    expect(ofType(drain(raft), 'AppendEntries').map(({ prevLogIndex }) => prevLogIndex)).to.deep.equal([2]);
  });

  it('is no probe after an answered heartbeat while further entries follow, whose rejection would show a loss', () => {
    const raft = settled();
    raft.propose(bytes(1));
    drain(raft);
    const [beat] = ofType(tick(raft), 'Heartbeat');
    raft.propose(bytes(1));

    raft.step(n3, heartbeatAnswer(beat?.context ?? 0));

    expect(viewOf(raft, n3)?.state).to.equal('replicate');
  });

  it('is each commit up to a change of the members, even to a member without clients', () => {
    const raft = settled({ hasClients: () => false });
    const told = (sent: Outgoing[]): number[] =>
      ofType(to(n3, sent), 'AppendEntries')
        .filter(({ entries }) => entries.length === 0)
        .map(({ leaderCommit }) => leaderCommit);
    change(raft, { type: 'add-learner', node: n4 });

    expect([told(commit(raft, 0)), told(commit(raft))]).to.deep.equal([[2], []]);
  });

  it('is no change of members before all of its inherited log is applied', () => {
    expect(change(elected({}, { entries: logOf(1) }), { type: 'add-learner', node: n4 })).to.include({ refused: 'change-pending' });
  });
});

describe('raft: entries that only the store of a leader has', () => {
  /** Entries 2 to 5 are committed, and only the last is in memory. n3 has acknowledged none of them. */
  function behind(): Raft {
    const raft = elected({ tailBytes: 10, maxSizePerMessage: 2, maxInflightBytes: 500 });
    raft.step(n2, ack(1));
    commit(raft, 4);
    return raft;
  }
  const shapes = (sent: Outgoing[]): string[] =>
    ofType(to(n3, sent), 'AppendEntries').map(
      ({ prevLogIndex, entries }) => `${prevLogIndex}: ${entries.map(({ index }) => index).join()}`,
    );

  it('are not read for a probe', () => {
    const raft = behind();

    roundTrip(raft, n3);

    expect(shapes(drain(raft))).to.deep.equal(['0: ']);
  });

  it('are asked for once, and sent in messages of the usual size, followed by those in memory', () => {
    const raft = behind();
    raft.step(n3, ack(1));
    expect(gather(raft, 'entryReads')).to.deep.equal([{ to: n3, after: 1, upTo: 4, maxBytes: 500 }]);
    expect(raft.takeReady()).to.equal(undefined);

    raft.reportEntries(n3, logOf(1, 1, 1, 1).slice(1));

    expect(shapes(drain(raft))).to.deep.equal(['1: 2,3', '3: 4', '4: 5']);
  });

  it('are asked for again if the answer is empty, or begins elsewhere', () => {
    for (const answer of [[], [entry(3, 1)]]) {
      const raft = behind();
      raft.step(n3, ack(1));
      drain(raft);

      raft.reportEntries(n3, answer);

      expect(raft.takeReady()).to.deep.include({ messages: [], entryReads: [{ to: n3, after: 1, upTo: 4, maxBytes: 500 }] });
    }
  });
});

describe("raft: a leader's snapshot at the edges (§7)", () => {
  const sent = { bytes: 1, chunks: 5 };

  /** The log begins after the snapshot at 4. The driver is reading its first chunk for n3. */
  function sending(): { raft: Raft; send: SnapshotSend } {
    const raft = elected();
    raft.step(n2, ack(1));
    commit(raft, 3);
    raft.snapshotTaken(snapshotAt(4));
    raft.compact(4, 0);
    roundTrip(raft, n3);
    const send = { to: n3, term: 1, snapshot: snapshotAt(4), chunk: 0 };
    expect(gather(raft, 'snapshotSends')).to.deep.equal([send]);
    return { raft, send };
  }

  it('shows which chunk the member needs', () => {
    const { raft, send } = sending();
    raft.reportSnapshot(send, sent);

    raft.step(n3, { type: 'InstallSnapshotResponse', term: 1, index: 4, nextChunk: 1 });

    expect([n2, n3].map((id) => viewOf(raft, id)?.wantedChunk)).to.deep.equal([0, 1]);
  });

  it('goes on after an acknowledgement that ends before the log begins', () => {
    const { raft } = sending();

    raft.step(n3, ack(3));

    expect(viewOf(raft, n3)).to.include({ state: 'snapshot', pendingSnapshot: 4 });
  });

  it('ignores a failed read of another snapshot, or of another term', () => {
    const { raft, send } = sending();

    for (const other of [{ term: 0 }, { snapshot: snapshotAt(3) }]) raft.reportSnapshot({ ...send, ...other }, undefined);

    expect(viewOf(raft, n3)?.state).to.equal('snapshot');
  });

  it('goes on after an answered heartbeat', () => {
    const { raft, send } = sending();
    raft.reportSnapshot(send, sent);
    commit(raft);
    roundTrip(raft, n3);

    expect(viewOf(raft, n3)?.state).to.equal('snapshot');
  });

  it('gives way to a newer snapshot, from its first chunk', () => {
    const { raft, send } = sending();
    commit(raft);
    raft.snapshotTaken(snapshotAt(5));
    raft.reportSnapshot(send, sent);

    raft.step(n3, { type: 'InstallSnapshotResponse', term: 1, index: 4, nextChunk: 1 });

    expect(gather(raft, 'snapshotSends')).to.deep.equal([{ ...send, snapshot: snapshotAt(5) }]);
    expect(viewOf(raft, n3)?.pendingSnapshot).to.equal(5);
  });
});

describe("raft: a leader's reads at the limits (thesis §6.4)", () => {
  it('are refused when it steps down, each once, whether their round has begun or not; those of others are not', () => {
    const raft = settled();
    raft.readIndex(1);
    drain(raft);
    raft.readIndex(2);
    raft.step(n2, { type: 'ReadIndex', term: 1, context: 3 });

    raft.resign();

    expect(gather(raft, 'readsRefused')).to.deep.equal([1, 2]);
  });

  it('are 65,536 in one turn', () => {
    const raft = settled({}, [n1]);

    for (let context = 0; context <= 65_536; context++) raft.readIndex(context);

    expect(raft.takeReady()?.readStates).to.have.length(65_536);
  });

  it('have 1,024 rounds without an answer at most', () => {
    const raft = settled();
    let rounds = 0;

    for (let context = 0; context < 1030; context++) {
      raft.readIndex(context);
      if (raft.takeReady() !== undefined) rounds++;
    }

    expect(rounds).to.equal(1024);
  });
});

describe("raft: a leader's lease at the edges (thesis §6.4.1)", () => {
  const { configuration } = snapshotAt(1);

  /** A lease of 100 ms, whose leader has sent so many heartbeats at 0 ms. */
  function after(heartbeats: number): Lease {
    const lease = new Lease(100);
    lease.observe(0);
    for (let round = 1; round <= heartbeats; round++) lease.onSend(round);
    return lease;
  }
  function isHeldAfterAnswer(lease: Lease): boolean {
    lease.onAck(n2, 1, 100);
    return lease.isHeld(configuration, n1);
  }

  it('rests on the last 1,024 heartbeats', () => {
    expect([1024, 1025].map((heartbeats) => isHeldAfterAnswer(after(heartbeats)))).to.deep.equal([true, false]);
  });

  it('rests on no heartbeat from before a pause, or from before a turn without a clock', () => {
    for (const times of [[51], [undefined, 1]]) {
      const lease = after(1);

      for (const nowMs of times) lease.observe(nowMs);

      expect(isHeldAfterAnswer(lease)).to.equal(false);
    }
  });

  it('may be as short as a millisecond', () => {
    const lease = new Lease(1);
    lease.observe(0);

    lease.onSend(1);

    expect(isHeldAfterAnswer(lease)).to.equal(true);
  });

  for (const [what, rejoining, reads] of [
    ['has lost its disk', 7, 0],
    ['is whole', 0, 1],
  ] as const)
    it(`${reads === 0 ? 'loses' : 'keeps'} the promise of a member that ${what}`, () => {
      const raft = settled({ checkQuorum: true, leaseMs: 100 });
      drain(raft, undefined, 0);
      raft.tick();
      const [beat] = ofType(drain(raft, undefined, 0), 'Heartbeat');
      raft.step(n2, heartbeatAnswer(beat?.context ?? 0, { leaseMs: 100 }));

      raft.step(n2, ack(1, { rejoining }));
      raft.readIndex(1);

      expect(gather(raft, 'readStates', 1)).to.have.length(reads);
    });
});

describe('raft: a transfer at the edges (thesis §3.10)', () => {
  const asks = (raft: Raft): number => ofType(drain(raft), 'TimeoutNow').length;

  it('refuses proposals for one timeout from its beginning, however long the leader has led', () => {
    const raft = settled();
    tick(raft, electionTicks);
    raft.transferLeadership(n2);

    const refused = [electionTicks - 1, 1].map((ticks) => (tick(raft, ticks), !raft.propose(bytes(1)).ok));

    expect(refused).to.deep.equal([true, false]);
  });

  it('asks its target when that has caught up or has answered a probe, and not for a repeated acknowledgement', () => {
    const raft = settled();
    raft.propose(bytes(1));
    drain(raft);
    raft.transferLeadership(n2);
    const asksAfterAck = (): number => (raft.step(n2, ack(2)), asks(raft));
    expect([asksAfterAck(), asksAfterAck()]).to.deep.equal([1, 0]);

    raft.reportUnreachable(n2);

    expect(asksAfterAck()).to.equal(1);
  });

  it('tells its target of no commit beyond the real one', () => {
    const raft = settled({}, [...three, n4, n5]);
    commit(raft);

    raft.transferLeadership(n2);

    expect(ofType(drain(raft), 'TimeoutNow')).to.deep.equal([{ type: 'TimeoutNow', term: 1, leaderCommit: 1 }]);
  });

  it('goes on through a change that leaves its target a voter', () => {
    const raft = settled();
    change(raft, { type: 'add-learner', node: n4 });
    raft.transferLeadership(n3);

    commit(raft, 0);

    expect([raft.configuration.learners, raft.propose(bytes(1))]).to.deep.equal([[n4], { ok: false, refused: 'transferring' }]);
  });

  it('is offered to no one by the only voter', () => {
    const raft = settled({}, [n1]);

    raft.resign();

    expect(asks(raft)).to.equal(0);
  });
});

describe('raft: a leader whose majority changes', () => {
  it('commits what a smaller one has already', () => {
    const raft = settled({}, [n1, n2]);
    change(raft, { type: 'remove', node: n2 });
    raft.propose(bytes(1));
    drain(raft);

    raft.step(n2, ack(2));
    drain(raft);

    expect(raft.commitIndex).to.equal(3);
  });

  /** n3 has lost its disk, and entry 2 readmits it. */
  function readmitting(options: Partial<RaftOptions> = {}): Raft {
    const raft = settled(options);
    raft.step(n3, ack(1, { rejoining: 7 }));
    raft.step(n3, ack(1, { rejoining: 7 }));
    expect(gather(raft, 'entries').map(({ index, kind }) => `${kind} ${index}`)).to.deep.equal(['rejoin 2']);
    commit(raft, 0);
    return raft;
  }

  it('commits what a member has acknowledged while it was left out, once it is whole', () => {
    const raft = readmitting();
    raft.propose(bytes(1));
    drain(raft);
    raft.step(n3, ack(3, { rejoining: 7 }));
    expect(raft.commitIndex).to.equal(2);

    raft.step(n3, heartbeatAnswer(0));

    expect(raft.commitIndex).to.equal(3);
  });

  it('believes that a member is whole by an acknowledgement of its entry, and not by a rejection', () => {
    const raft = readmitting();

    const isLeftOut = [false, true].map((success) => (raft.step(n3, ack(2, { success })), viewOf(raft, n3)?.isRejoining));

    expect(isLeftOut).to.deep.equal([true, false]);
  });

  it("readmits no member by another member's entry", () => {
    const raft = settled({}, [...three, n4, n5]);
    raft.step(n5, ack(0, { success: false, rejoining: 8 }));
    for (let i = 0; i < 2; i++) raft.step(n4, ack(1, { rejoining: 7 }));
    drain(raft);
    for (const voter of [n2, n3]) raft.step(voter, ack(2));
    drain(raft);

    for (const member of [n4, n5]) raft.step(member, ack(2));

    expect([n4, n5].map((id) => viewOf(raft, id)?.isRejoining)).to.deep.equal([false, true]);
  });

  it('commits not even its first entry with a member that is left out', () => {
    const raft = elected();

    raft.step(n3, ack(1, { rejoining: 7 }));

    expect(raft.commitIndex).to.equal(0);
  });

  it('readmits no member during a transfer', () => {
    const raft = settled();
    raft.transferLeadership(n2);

    for (let i = 0; i < 2; i++) raft.step(n3, ack(1, { rejoining: 7 }));

    expect(gather(raft, 'entries')).to.deep.equal([]);
  });
});
