import { expect } from 'chai';
import { type NodeId, nodeId } from '../../src/core/ids.ts';
import type { LinkEvidence } from '../../src/detector/link-watch.ts';
import { LocalHealth } from '../../src/detector/local-health.ts';
import { MembershipList } from '../../src/detector/membership-list.ts';
import { maxIncarnation, type MemberUpdate } from '../../src/detector/messages.ts';
import { names } from './support.ts';

const self = nodeId('self');
const stranger = nodeId('stranger');
const [n1, n2, n3, n4, n5, n6] = names(6) as [NodeId, NodeId, NodeId, NodeId, NodeId, NodeId];

const update = (node: NodeId, status: MemberUpdate['status'], incarnation = 0, by = n6): MemberUpdate => ({
  node,
  status,
  incarnation,
  by,
});

/** A list whose node has already announced itself. With up to nine peers, a suspicion lasts from 4 to 24 s. */
function listOf(peers = 9, health = new LocalHealth(50, 100, 0)): MembershipList {
  const list = new MembershipList({ self, periodMs: 1000, incarnation: 5, health });
  list.setPeers(names(peers));
  while (list.news(stranger).length > 0);
  return list;
}

const changesOf = (list: MembershipList): string[] => list.takeChanges().map(({ peer, from, to }) => `${peer} ${from} ${to}`);

/** The first full 100 ms at which the suspect n1 is dead. */
function deathMs(list: MembershipList): number {
  for (let nowMs = 0; ; nowMs += 100) {
    list.tick(nowMs);
    if (list.state(n1) === 'down') return nowMs;
  }
}

describe('detector: the members of a SWIM node', () => {
  it('keeps the state of members that stay, and forgets those that leave with the news about them', () => {
    const list = listOf(3);
    for (const node of [n1, n2]) list.hear(update(node, 'dead'), 0);

    list.setPeers([n2, n3, n4]);

    expect([list.nodes, list.alive, list.has(n1), list.state(n1)]).to.deep.equal([[n2, n3, n4], [n3, n4], false, undefined]);
    expect(list.news(n3)).to.deep.equal([update(n2, 'dead')]);
  });

  it('ignores all input about a node that is no member', () => {
    const list = listOf();

    list.hear(update(stranger, 'dead'), 0);
    list.suspect(stranger, 0);
    list.refuted(stranger, 9, 0);

    expect([list.heard(stranger, 0), list.detour(stranger, 0), list.isReachedByOthers(stranger)]).to.deep.equal([false, false, false]);
    expect([list.heardMs(stranger), list.heardMs(n1), list.news(n1), changesOf(list)]).to.deep.equal([-Infinity, -Infinity, [], []]);
  });

  it('suspects a member that answered no probe, says why, and tells the others', () => {
    const health = new LocalHealth(50, 100, 0);
    const list = listOf(9, health);
    health.onMissedAck();

    list.suspect(n1, 700);

    const evidence = { accused: n1, accuser: self, measure: 'probe', value: 2000, bound: 2000, silenceMs: 2000, score: 1, atMs: 700 };
    expect(list.takeChanges()).to.deep.equal([{ peer: n1, from: 'up', to: 'suspect', evidence }]);
    expect([list.takeChanges(), list.news(n2)]).to.deep.equal([[], [update(n1, 'suspect', 0, self)]]);
  });

  it('names the node that has told it of a suspicion, and drops the evidence at the refutation', () => {
    const list = listOf();

    list.hear(update(n1, 'suspect', 3, n2), 700);
    expect(list.evidence(n1)).to.deep.equal({
      accused: n1,
      accuser: n2,
      measure: 'told',
      value: 1,
      bound: 1,
      silenceMs: 0,
      score: 0,
      atMs: 700,
    });

    list.hear(update(n1, 'alive', 4, n1), 800);
    list.tick(100_000);
    expect([list.evidence(n1), changesOf(list)]).to.deep.equal([undefined, ['n1 up suspect', 'n1 suspect up']]);
  });

  it('declares a suspect dead after 24 s, and after 4 s with three confirmations', () => {
    const deathWith = (accusers: readonly NodeId[], peers = 9): number => {
      const list = listOf(peers);
      for (const by of accusers) list.hear(update(n1, 'suspect', 0, by), 0);
      return deathMs(list);
    };

    expect([[n2], [n2, n3], [n2, n3, n4, n5]].map((accusers) => deathWith(accusers))).to.deep.equal([24_000, 14_000, 4000]);
    expect(deathWith([n2], 99), 'twice as long among 100').to.equal(48_000);
    expect(
      [1, 2, 3].map((peers) => deathWith([n2, n3], peers)),
      'sooner where few can confirm',
    ).to.deep.equal([4000, 4000, 11_400]);
  });

  it('reports a death with its first accuser and the number of all, and suspects the dead no more', () => {
    const list = listOf();
    for (const by of [n2, n3]) list.hear(update(n1, 'suspect', 2, by), 1000);

    list.tick(15_000);
    list.tick(16_000);
    list.suspect(n1, 16_000);

    expect(list.evidence(n1)).to.deep.equal({
      accused: n1,
      accuser: n2,
      measure: 'told',
      value: 2,
      bound: 4,
      silenceMs: 14_000,
      score: 0,
      atMs: 15_000,
    });
    expect([list.news(n2), changesOf(list)]).to.deep.equal([[update(n1, 'dead', 2, self)], ['n1 up suspect', 'n1 suspect down']]);
  });

  it('passes on each new confirmation up to the third, and no repeated or outdated report', () => {
    const list = listOf();
    const isPassedOn = (heard: MemberUpdate): boolean => {
      while (list.news(stranger).length > 0);
      list.hear(heard, 0);
      return list.news(stranger).length > 0;
    };

    const passed = [n2, n2, n3, n4, n5, n6].map((by) => isPassedOn(update(n1, 'suspect', 1, by)));

    expect(passed).to.deep.equal([true, false, true, true, true, false]);
    expect([update(n1, 'alive', 1), update(n1, 'dead', 0), update(n1, 'dead', 1), update(n1, 'dead', 1)].map(isPassedOn)).to.deep.equal([
      false,
      false,
      true,
      false,
    ]);
  });

  it('takes a signed incarnation as a refutation, which is news only if it ends a suspicion', () => {
    const list = listOf();
    list.refuted(n1, 7, 0);
    list.refuted(n1, 3, 0);
    list.hear(update(n1, 'suspect', 6), 0);
    expect([list.state(n1), list.news(n2)]).to.deep.equal(['up', []]);

    list.hear(update(n1, 'suspect', 7), 0);
    list.refuted(n1, 7, 0);
    expect(list.state(n1)).to.equal('suspect');
    list.refuted(n1, 8, 0);

    expect([list.state(n1), list.news(n2)]).to.deep.equal(['up', [update(n1, 'alive', 8, n1)]]);
  });

  it('refutes any accusation of itself with an incarnation above it, and distrusts its own speed', () => {
    const health = new LocalHealth(50, 100, 0);
    const list = listOf(9, health);
    list.hear(update(self, 'alive', 9), 0);
    expect([list.incarnation, health.score]).to.deep.equal([5, 0]);

    list.hear(update(self, 'suspect', 2), 0);
    expect([list.news(n1), health.score]).to.deep.equal([[update(self, 'alive', 5, self)], 1]);
    list.hear(update(self, 'dead', 8), 0);
    expect(list.incarnation).to.equal(9);
    list.hear(update(self, 'dead', maxIncarnation), 0);
    expect(list.incarnation).to.equal(2 ** 52);
  });

  it('asks a suspect whose frames arrive to refute, at most four times in a period', () => {
    const list = listOf();
    list.hear(update(n1, 'suspect'), 0);

    expect([100, 349, 350].map((nowMs) => list.heard(n1, nowMs))).to.deep.equal([true, false, true]);
    expect([list.heard(n2, 400), list.heardMs(n2), list.state(n1)]).to.deep.equal([false, 400, 'suspect']);
  });

  it('calls a link down after three detours in a row, until a frame arrives over it', () => {
    const list = listOf();
    list.detour(n1, 0);
    list.heard(n1, 0);

    expect([1, 2].map((nowMs) => list.detour(n1, nowMs))).to.deep.equal([true, true]);
    expect([list.state(n1), list.evidence(n1), list.isReachedByOthers(n1)]).to.deep.equal(['up', undefined, false]);
    expect([3, 4].map((nowMs) => list.detour(n1, nowMs))).to.deep.equal([false, false]);
    list.hear(update(n1, 'alive', 1), 5);
    expect([list.state(n1), list.evidence(n1)?.atMs, list.isReachedByOthers(n1)]).to.deep.equal(['down', 3, true]);

    list.heard(n1, 6);
    expect([list.evidence(n1), changesOf(list)]).to.deep.equal([undefined, ['n1 up down', 'n1 down up']]);
  });

  it('does not say that others reach a dead node, and keeps the evidence of its death when a frame arrives', () => {
    const list = listOf();
    for (const nowMs of [1, 2, 3]) list.detour(n1, nowMs);

    list.hear(update(n1, 'dead'), 4);
    expect(list.isReachedByOthers(n1)).to.equal(false);
    list.heard(n1, 5);

    expect([list.state(n1), list.evidence(n1)?.measure]).to.deep.equal(['down', 'told']);
  });

  it('hands its losses to a successor, which takes over those that are down', () => {
    const list = listOf(4);
    list.hear(update(n1, 'dead'), 0);
    for (const nowMs of [1, 2, 3]) list.detour(n2, nowMs);
    list.hear(update(n3, 'suspect'), 0);
    const successor = listOf(4);

    successor.adopt(new Map([...list.losses, [stranger, { state: 'down', evidence: {} as LinkEvidence, isReachedByOthers: false }]]));

    expect([...list.losses.keys()]).to.deep.equal([n1, n2, n3]);
    expect([...successor.losses]).to.deep.equal([...list.losses].slice(0, 2));
    expect([n1, n2].map((node) => successor.isReachedByOthers(node))).to.deep.equal([false, true]);
  });
});

describe('detector: the updates in the messages of SWIM', () => {
  it('sends each update four times among ten nodes, and eight times among 100', () => {
    const timesSent = (peers: number): number => {
      const list = listOf(peers);
      list.hear(update(n1, 'alive', 1), 0);
      return Array.from({ length: 12 }, () => list.news(n2)).flat().length;
    };

    expect([2, 9, 99].map(timesSent)).to.deep.equal([4, 4, 8]);
  });

  it('sends 16 updates at a time: one about the receiver, and then those that were sent least', () => {
    const list = listOf(20);
    const members = names(20);
    for (const node of members) list.hear(update(node, 'alive', 1), 0);

    expect(list.news(stranger).map(({ node }) => node)).to.deep.equal(members.slice(0, 16));
    expect(
      list
        .news(n6)
        .map(({ node }) => node)
        .slice(0, 5),
    ).to.deep.equal([n6, ...members.slice(16)]);
  });

  it('always tells a node that it does not count as alive, in place of the last update if need be', () => {
    const list = listOf(20);
    list.hear(update(n1, 'dead', 3), 0);
    expect(list.news(n1)).to.deep.equal([update(n1, 'dead', 3)]);
    while (list.news(stranger).length > 0);
    list.hear(update(n2, 'alive', 1), 0);
    expect(list.news(n1)).to.deep.equal([update(n2, 'alive', 1), update(n1, 'dead', 3, self)]);

    for (const node of names(20).slice(1)) list.hear(update(node, 'alive', 2), 0);

    expect(list.news(n1).slice(15)).to.deep.equal([update(n1, 'dead', 3, self)]);
  });
});
