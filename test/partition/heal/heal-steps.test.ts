import { expect } from 'chai';
import type { NodeId } from '../../../src/core/ids.ts';
import { SeededRandom } from '../../../src/core/random.ts';
import { emptyPart, type HealReport } from '../../../src/partition/heal/heal-report.ts';
import { Heal, type HealFacts, type HealMessage } from '../../../src/partition/heal/heal.ts';
import type { Summary } from '../../../src/partition/heal/summary.ts';
import { nodes } from '../../support/partition.ts';

const all = nodes(3);
const [n1, n2, n3] = all as [NodeId, NodeId, NodeId];

const summaryAt = (commitIndex: number, commitTerm = 1): Summary => ({
  epoch: 0,
  term: 1,
  lastIndex: commitIndex,
  lastTerm: 1,
  commitIndex,
  commitTerm,
  head: { index: 0, chain: new Uint8Array(32) },
  snapshotIndex: 0,
  gossip: [],
  openVotes: 0,
  leases: [],
});

const partWith = (caughtUpEntries: number) => ({ ...emptyPart, raft: { ...emptyPart.raft, caughtUpEntries } });
const mended = (heal: number, forMs = 0): HealMessage => ({ type: 'Mended', heal, forMs, part: partWith(10) });

/** The heal of n1, with the messages of n2 and n3 written by the test. Unless the test says so, nothing holds it up. */
class Healer {
  readonly heal = new Heal({ self: n1, boot: 7, random: new SeededRandom(1) });
  nowMs = 1000;
  facts: HealFacts;

  constructor(leader: NodeId | undefined) {
    this.heal.setPeers([n2, n3]);
    this.facts = {
      leader,
      term: 1,
      commitIndex: 5,
      termAt: () => 1,
      chainAt: () => undefined,
      summary: () => summaryAt(5),
      matchIndex: () => 5,
      voters: all,
      advertsComplete: true,
      isHealing: () => false,
      isGossipMerged: () => true,
      pendingLeases: 0,
      part: () => partWith(1),
      class: 'node-loss',
      sides: [[n1], [n2, n3]],
      detectedMs: 300,
      unixMs: 5000,
    };
  }

  with(facts: Partial<HealFacts>): this {
    this.facts = { ...this.facts, ...facts };
    return this;
  }

  take() {
    const { messages = [], ...rest } = this.heal.takeReady() ?? {};
    const ready: Partial<NonNullable<ReturnType<Heal['takeReady']>>> = rest;
    return { ...ready, messages, sent: messages.map(({ to, message }) => `${message.type} ${to}`) };
  }

  step(from: NodeId, message: HealMessage) {
    this.heal.step(from, message, this.facts, this.nowMs);
    return this.take();
  }

  tick(afterMs = 0) {
    this.nowMs += afterMs;
    this.heal.tick(this.facts, this.nowMs);
    return this.take();
  }

  lose(peer: NodeId): this {
    this.heal.onLost(peer, this.facts, this.nowMs);
    return this;
  }

  regain(peer: NodeId) {
    this.heal.onBack(peer, [], this.nowMs);
    return this.take();
  }

  /** Answers all echoes to a peer that is back, and returns the output that follows them. */
  answerEchoes(peer: NodeId, first = this.regain(peer)) {
    let output = first;
    for (let echo = output.messages[0]?.message; echo?.type === 'Echo'; echo = output.messages[0]?.message)
      output = this.step(peer, { type: 'EchoReply', nonce: echo.nonce, boot: 1 });
    return output;
  }

  /** Brings a lost peer back, up to the comparison of the logs. */
  meet(peer: NodeId, summary = summaryAt(5)) {
    this.answerEchoes(peer);
    return this.step(peer, { type: 'Summary', summary, isAnswer: true });
  }

  /** Ticks once, and again after the time for which all adverts must be complete. */
  settle() {
    this.tick();
    return this.tick(150);
  }
}

function afterLossOf(peer: NodeId, leader: NodeId | undefined, summary = summaryAt(5)): Healer {
  const node = new Healer(leader).lose(peer);
  node.meet(peer, summary);
  return node;
}

const someReport = (): HealReport => afterLossOf(n2, n1).settle().report as HealReport;

describe('heal: from a lost peer to the comparison of logs', () => {
  it('is idle until a peer is lost, and then dials it until it is back', () => {
    const node = new Healer(n3);
    expect([node.heal.isIdle, node.heal.isActive, node.heal.way(n2), node.heal.takeReady()]).to.deep.equal([
      true,
      false,
      'whole',
      undefined,
    ]);

    node.lose(n2);
    expect([node.heal.isIdle, node.heal.isActive, node.heal.isLost(n2), node.heal.lost]).to.deep.equal([false, true, true, [n2]]);
    expect(node.tick().dials).to.deep.equal([n2]);

    expect(node.regain(n2).sent).to.deep.equal(['Echo n2']);
    expect([node.heal.way(n2), node.heal.isLost(n2), node.tick(1000).dials]).to.deep.equal(['checking', false, []]);
  });

  it('is not idle while it waits for its leader, and does nothing at a tick while it is idle', () => {
    expect(afterLossOf(n2, n3).heal.isIdle).to.equal(false);
    expect(new Healer(n1).tick().sent).to.deep.equal([]);
  });

  it('hands out a dial beside a message, and a summary beside its answer', () => {
    const node = new Healer(n3).lose(n2);
    node.heal.step(n3, { type: 'Echo', nonce: 1 }, node.facts, node.nowMs);
    expect(node.tick()).to.deep.include({ dials: [n2], sent: ['EchoReply n3'] });
    node.answerEchoes(n2);

    const { sent, summaries } = node.step(n2, { type: 'Summary', summary: summaryAt(5), isAnswer: false });

    expect([sent, summaries?.length]).to.deep.equal([['Summary n2'], 1]);
  });

  it('waits for no gossip of a peer that it had met before, if the peer returns with another log', () => {
    const node = afterLossOf(n2, n1)
      .lose(n2)
      .with({ isGossipMerged: () => false });

    node.meet(n2, summaryAt(5, 9));

    expect(node.settle().report).to.not.equal(undefined);
  });

  it('ignores a node that is no member, and the return of a peer that was not lost', () => {
    const stranger = nodes(4)[3] as NodeId;
    const node = new Healer(n3).lose(stranger);
    expect([node.heal.isActive, node.heal.way(stranger)]).to.deep.equal([false, 'lost']);
    expect(node.step(stranger, { type: 'Echo', nonce: 1 }).sent).to.deep.equal([]);

    expect(node.lose(n2).regain(n3).sent).to.deep.equal([]);
  });

  it('neither dials nor waits for a lost peer that was removed, and keeps the state of the others', () => {
    const node = new Healer(n1).lose(n2).lose(n3);

    node.heal.setPeers([n3]);
    expect([node.heal.lost, node.heal.way(n3)]).to.deep.equal([[n3], 'lost']);
    node.meet(n3);

    expect(node.settle().report).to.not.equal(undefined);
  });

  it('answers an echo with its own start', () => {
    expect(new Healer(n3).step(n2, { type: 'Echo', nonce: 42 }).messages).to.deep.equal([
      { to: n2, message: { type: 'EchoReply', nonce: 42, boot: 7 } },
    ]);
  });

  it('sends another echo if the last one stays unanswered, with another nonce', () => {
    const node = new Healer(n3).lose(n2);
    const [first] = node.regain(n2).messages;

    expect(node.tick(100).sent).to.deep.equal([]);
    const { messages, sent } = node.tick(1);
    expect(sent).to.deep.equal(['Echo n2']);
    expect(messages[0]).to.not.deep.equal(first);
  });

  it('ignores the answers to echoes from before a further loss, and asks for more echoes after a relapse', () => {
    const node = afterLossOf(n2, n3).lose(n2);
    const echo = node.regain(n2).messages[0]?.message as { nonce: number };
    node.lose(n2);
    expect(node.step(n2, { type: 'EchoReply', nonce: echo.nonce, boot: 1 }).sent).to.deep.equal([]);

    let echoes = 0;
    for (let next = node.regain(n2).messages[0]?.message; next?.type === 'Echo'; echoes++)
      next = node.step(n2, { type: 'EchoReply', nonce: next.nonce, boot: 1 }).messages[0]?.message;

    expect(echoes).to.equal(12);
  });

  it('sends its summary after the echoes, and every 100 ms until the peer sends its own', () => {
    const node = new Healer(undefined).lose(n2);

    expect(node.answerEchoes(n2).messages).to.deep.equal([
      { to: n2, message: { type: 'Summary', summary: summaryAt(5), isAnswer: false } },
    ]);
    expect([99, 1, 99].map((ms) => node.tick(ms).sent)).to.deep.equal([[], ['Summary n2'], []]);
    expect(node.step(n2, { type: 'Summary', summary: summaryAt(3), isAnswer: true })).to.deep.include({
      sent: [],
      summaries: [{ peer: n2, summary: summaryAt(3) }],
    });
    expect([node.heal.way(n2), node.tick(200).sent]).to.deep.equal(['whole', []]);
  });

  it('answers a summary, but at most every 50 ms', () => {
    const node = new Healer(n3);
    const ask = (afterMs: number) => {
      node.nowMs += afterMs;
      return node.step(n2, { type: 'Summary', summary: summaryAt(5), isAnswer: false }).messages;
    };

    expect(ask(0)).to.deep.equal([{ to: n2, message: { type: 'Summary', summary: summaryAt(5), isAnswer: true } }]);
    expect([49, 1].map((ms) => ask(ms).length)).to.deep.equal([0, 1]);
  });

  it('keeps a summary that came during its echoes, unless the peer is lost again', () => {
    const metAtOnce = (isLostAgain: boolean): boolean => {
      const node = new Healer(n3).lose(n2);
      const first = node.regain(n2);
      node.step(n2, { type: 'Summary', summary: summaryAt(5), isAnswer: false });
      if (isLostAgain) node.lose(n2).answerEchoes(n2);
      else node.answerEchoes(n2, first);
      return node.heal.way(n2) === 'whole';
    };

    expect([false, true].map(metAtOnce)).to.deep.equal([true, false]);
  });

  it('merges nothing with a peer that has committed another entry, and finishes without it', () => {
    const node = new Healer(n1).lose(n2).with({ isGossipMerged: () => false });

    expect(node.meet(n2, summaryAt(5, 9))).to.deep.include({ diverged: [n2], summaries: [] });
    expect(node.heal.way(n2)).to.equal('diverged');
    expect(node.settle().report).to.not.equal(undefined);
    expect(node.heal.isIdle).to.equal(false);
  });
});

describe('heal: a follower', () => {
  it('tells the leader every 100 ms that it has finished, with its part and its side', () => {
    const node = afterLossOf(n2, n3);

    expect(node.tick(40).messages).to.deep.equal([
      { to: n3, message: { type: 'Mended', heal: 1, forMs: 40, part: partWith(1), side: [n1] } },
    ]);
    expect([99, 1].map((ms) => node.tick(ms).sent)).to.deep.equal([[], ['Mended n3']]);
  });

  const obstacles: readonly (readonly [string, Partial<HealFacts>])[] = [
    ['it knows no leader', { leader: undefined }],
    ['it has less committed than at the meeting', { commitIndex: 4 }],
    ['leases are not compared yet', { pendingLeases: 1 }],
    ["the peer's gossip has not arrived", { isGossipMerged: (peer) => peer !== n2 }],
  ];
  for (const [obstacle, facts] of obstacles)
    it(`has not finished while ${obstacle}`, () => {
      expect(afterLossOf(n2, n3).with(facts).tick().sent).to.deep.equal([]);
    });

  it('has not finished while another peer is lost, and waits for no gossip of a peer that it never lost', () => {
    expect(afterLossOf(n2, n2).lose(n3).tick().sent).to.deep.equal([]);
    expect(
      afterLossOf(n2, n2)
        .with({ isGossipMerged: (peer) => peer === n2 })
        .tick().sent,
    ).to.deep.equal(['Mended n2']);
  });

  it("waits for the commit index in its leader's summary, but only for a minute, and for that of no other peer", () => {
    const node = afterLossOf(n2, n2, summaryAt(9));

    expect([0, 59_999, 1].map((ms) => node.tick(ms).sent)).to.deep.equal([[], [], ['Mended n2']]);
    expect(afterLossOf(n2, n2, summaryAt(9)).with({ commitIndex: 9 }).tick().sent).to.deep.equal(['Mended n2']);
    expect(afterLossOf(n2, n3, summaryAt(9)).tick().sent).to.deep.equal(['Mended n3']);
  });

  it('also waits for the commit index of a leader that has lost it one way, by its question and not by a late answer', () => {
    const sentAfter = (isAnswer: boolean): string[] => {
      const node = afterLossOf(n2, n3);
      node.step(n3, { type: 'Summary', summary: summaryAt(9), isAnswer });
      return node.tick().sent;
    };

    expect([false, true].map(sentAfter)).to.deep.equal([[], ['Mended n3']]);
  });

  it("ends with its leader's report of this heal, and with no other", () => {
    const report = someReport();
    const node = afterLossOf(n2, n3);

    expect(node.step(n2, { type: 'Settled', heal: 1, report }).report, 'of a follower').to.equal(undefined);
    expect(node.step(n3, { type: 'Settled', heal: 2, report }).report, 'of another heal').to.equal(undefined);
    expect(node.lose(n2).step(n3, { type: 'Settled', heal: 1, report }).report, 'after a further loss').to.equal(undefined);
    node.meet(n2);
    expect(node.step(n3, { type: 'Settled', heal: 1, report }).report).to.equal(report);
    expect([node.heal.isActive, node.heal.isIdle]).to.deep.equal([false, true]);
  });

  it('ignores peers that tell it that they have finished', () => {
    const node = new Healer(n3);

    expect([node.step(n2, mended(1)).sent, node.heal.isIdle]).to.deep.equal([[], true]);
  });
});

describe('heal: the leader', () => {
  it('reports once all adverts have been complete for 150 ms, and sends the report to those that have finished', () => {
    const node = new Healer(n1).lose(n2);
    node.nowMs += 2000;
    node.with({ term: 2, unixMs: 7000 }).meet(n2);
    node.step(n2, { type: 'Mended', heal: 4, forMs: 0, part: partWith(10), side: [n2] });
    node.tick(30);
    expect(node.tick(149).report).to.equal(undefined);

    const { report, messages, settledIndex } = node.tick(1);

    expect(report).to.deep.equal({
      ...partWith(11),
      id: '7-1',
      start: 5000,
      detectedMs: 300,
      healedMs: 2180,
      durationMs: 180,
      class: 'node-loss',
      sides: [[n1], [n2], [n3]],
      leaderBefore: n1,
      leaderAfter: n1,
      termBefore: 1,
      termAfter: 2,
      reElected: true,
      notes: [],
    });
    expect(messages).to.deep.equal([{ to: n2, message: { type: 'Settled', heal: 4, report } }]);
    expect([settledIndex, node.heal.isIdle]).to.deep.equal([5, true]);
  });

  it('counts the 150 ms from scratch after an incomplete advert, and after a further loss', () => {
    const node = afterLossOf(n2, n1);
    node.tick();
    expect(node.with({ advertsComplete: false }).tick(200).report).to.equal(undefined);
    expect(node.with({ advertsComplete: true }).tick(10).report).to.equal(undefined);
    node.nowMs += 140;

    node.lose(n3).meet(n3);

    expect([10, 149, 1].map((ms) => node.tick(ms).report !== undefined)).to.deep.equal([false, false, true]);
  });

  it('waits until every other voter has the entries that were committed at the meeting', () => {
    const node = afterLossOf(n2, n1).with({ commitIndex: 8, matchIndex: (voter) => (voter === n3 ? 4 : 5) });
    expect(node.settle().report).to.equal(undefined);

    expect(node.with({ matchIndex: (voter) => (voter === n1 ? 0 : 5) }).tick().report?.reElected).to.equal(false);
  });

  it('waits for a member that is healing until it has finished, but only for a minute', () => {
    const healing = (): Healer => afterLossOf(n2, n1).with({ isHealing: (peer) => peer === n3 });
    const answered = healing();
    const silent = healing();

    expect(answered.settle().report).to.equal(undefined);
    answered.step(n3, mended(1));
    expect(answered.tick().report).to.not.equal(undefined);
    expect([0, 59_999, 1].map((ms) => silent.tick(ms).report !== undefined)).to.deep.equal([false, false, true]);
  });

  const setbacks: readonly (readonly [string, (node: Healer) => unknown])[] = [
    ['is lost again', (node) => node.lose(n3).meet(n3)],
    ['is removed', (node) => node.heal.setPeers([n2])],
    ['has followed another leader', (node) => node.with({ leader: n2 }).tick()],
  ];
  for (const [setback, happen] of setbacks)
    it(`forgets the part of a member that ${setback}`, () => {
      const node = afterLossOf(n2, n1);
      node.step(n3, mended(1));

      happen(node);

      expect(node.with({ leader: n1 }).settle().report?.raft.caughtUpEntries).to.equal(1);
    });

  it('notes the losses after the first return, and counts the time of the heal from that return', () => {
    const node = new Healer(n1).lose(n2).lose(n3);
    node.meet(n2);
    node.nowMs += 500;
    node.lose(n2).lose(n2).meet(n2);
    node.lose(n2).meet(n2);
    node.meet(n3);

    expect(node.settle().report).to.deep.include({ durationMs: 650, notes: ['links were lost again 2 times during the heal'] });
  });

  it('repeats its report to a member that has missed it, at most every 50 ms', () => {
    const node = afterLossOf(n2, n1);
    const { report } = node.settle();
    const ask = (afterMs: number) => {
      node.nowMs += afterMs;
      return node.step(n3, mended(2, 20_000)).messages;
    };

    expect(ask(0)).to.deep.equal([{ to: n3, message: { type: 'Settled', heal: 2, report } }]);
    expect([49, 1, 9950].map((ms) => ask(ms).length)).to.deep.equal([0, 1, 1]);
    expect(node.heal.isIdle).to.equal(true);
  });

  it('makes a new report for a heal that began after the last one, or that is told over ten seconds later', () => {
    const reportOf = (afterMs: number, forMs: number): HealReport | undefined => {
      const node = afterLossOf(n2, n1);
      node.settle();
      node.nowMs += afterMs;
      expect(node.step(n3, mended(2, forMs)).sent).to.deep.equal([]);
      return node.settle().report;
    };

    expect(reportOf(500, 499)).to.include({ id: '7-2', durationMs: 150 });
    expect(reportOf(10_001, 20_000)?.raft.caughtUpEntries).to.equal(11);
  });

  it('ends a heal of a split that it has not noticed itself', () => {
    const node = new Healer(n1);

    node.step(n2, mended(3));

    expect(node.settle().sent).to.deep.equal(['Settled n2']);
  });

  it('does not repeat its last report while it heals again', () => {
    const node = afterLossOf(n2, n1);
    node.settle();

    expect(node.lose(n2).step(n3, mended(2, 20_000)).sent).to.deep.equal([]);
  });
});
