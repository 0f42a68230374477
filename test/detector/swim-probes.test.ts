import { expect } from 'chai';
import { type NodeId, nodeId } from '../../src/core/ids.ts';
import { SeededRandom } from '../../src/core/random.ts';
import type { OutgoingProbe } from '../../src/detector/messages.ts';
import { Swim } from '../../src/detector/swim.ts';
import { names } from './support.ts';

const self = nodeId('self');
const stranger = nodeId('stranger');
const [n1, n2, n3] = names(3) as [NodeId, NodeId, NodeId];

type Sent = OutgoingProbe & { readonly atMs: number };

/** A SWIM node with a period of a second and ticks of 10 ms. The test writes the messages of its peers. */
class Prober {
  readonly swim: Swim;
  nowMs = 0;

  constructor(peers = 6, seed = 1) {
    this.swim = new Swim({ self, tickMs: 10, heartbeatMs: 100, random: new SeededRandom(seed), incarnation: 1 }, 0);
    this.swim.setPeers(names(peers));
  }

  take(): Sent[] {
    return (this.swim.takeReady()?.messages ?? []).map((each) => ({ ...each, atMs: this.nowMs }));
  }

  run(forMs: number): Sent[] {
    return Array.from({ length: forMs / 10 }, () => {
      this.nowMs += 10;
      this.swim.tick(this.nowMs);
      return this.take();
    }).flat();
  }

  /** Runs until it sends messages of this type, and returns them. */
  until(type: 'Probe' | 'ProbeRequest'): [Sent, ...Sent[]] {
    for (const endMs = this.nowMs + 20_000; this.nowMs < endMs;) {
      const [first, ...rest] = this.run(10).filter(({ message }) => message.type === type);
      if (first !== undefined) return [first, ...rest];
    }
    throw new Error(`no ${type}`);
  }

  answer(type: 'Ack' | 'Nack', { to, message: { nonce } }: Sent): Sent[] {
    this.swim.step(to, { type, nonce, updates: [] }, this.nowMs);
    return this.take();
  }

  /** Answers so many probes directly, and returns them. */
  answered(count: number): Sent[] {
    return Array.from({ length: count }, () => {
      const [probe] = this.until('Probe');
      this.answer('Ack', probe);
      return probe;
    });
  }
}

describe('SWIM: the probes of one node', () => {
  it('probes one member a second, each once in a round, and never with the same nonce', () => {
    const node = new Prober();

    const probes = node.answered(12);

    for (const round of [probes.slice(0, 6), probes.slice(6)]) expect(round.map(({ to }) => to)).to.have.members(names(6));
    expect(probes.slice(1).map(({ atMs }, i) => atMs - (probes[i]?.atMs ?? 0))).to.deep.equal(Array(11).fill(1000));
    expect(new Set(probes.map(({ message }) => message.nonce)).size).to.equal(12);
    expect([node.swim.losses().size, node.swim.takeReady()]).to.deep.equal([0, undefined]);
  });

  it('begins at another moment of the first second than other nodes', () => {
    const firstMs = [1, 2, 3, 4, 5, 6].map((seed) => new Prober(6, seed).until('Probe')[0].atMs);

    expect(Math.max(...firstMs)).to.be.within(Math.min(...firstMs) + 200, 1000);
  });

  it('probes no node that has left, and none if it is alone', () => {
    const node = new Prober();
    node.answered(1);

    node.swim.setPeers([]);

    expect(node.run(8000)).to.deep.equal([]);
  });

  it('asks three other members once, if a third of the period passes without an answer', () => {
    const node = new Prober();
    const [probe] = node.until('Probe');

    const requests = node.run(990);

    expect(requests.map(({ atMs, message }) => ({ afterMs: atMs - probe.atMs, ...message, nonce: 0, updates: [] }))).to.deep.equal(
      Array.from({ length: 3 }, () => ({ afterMs: 340, type: 'ProbeRequest', target: probe.to, nonce: 0, updates: [] })),
    );
    expect(new Set([probe.to, ...requests.map(({ to }) => to)]).size).to.equal(4);
  });

  it('never asks the target to probe itself', () => {
    const node = new Prober(2);
    const [probe] = node.until('Probe');

    expect(node.until('ProbeRequest').map(({ to }) => to)).to.deep.equal(names(2).filter((peer) => peer !== probe.to));
  });

  it('suspects the target at the end of the period, and itself too unless all helpers have answered', () => {
    const after = (nacks: number) => {
      const node = new Prober();
      const [probe] = node.until('Probe');
      const requests = node.until('ProbeRequest');
      node.answer('Nack', probe);
      for (const request of requests.slice(0, nacks)) node.answer('Nack', request);
      node.run(650);
      const before = node.swim.state(probe.to);
      node.run(10);
      return [before, node.swim.state(probe.to), node.swim.health.score];
    };

    expect([3, 2].map(after)).to.deep.equal([
      ['up', 'suspect', 0],
      ['up', 'suspect', 1],
    ]);
  });

  it('stretches the period and the wait for an answer while it is slow, and recovers by answers', () => {
    const node = new Prober();
    node.answered(1);
    node.run(990);
    for (let i = 0; i < 8; i++) node.swim.health.onMissedAck();

    const [probe] = node.until('Probe');
    const [request] = node.until('ProbeRequest');
    const { score } = node.swim.health;
    node.answer('Ack', probe);

    expect(request.atMs - probe.atMs).to.be.within(2300, 3000);
    expect(node.swim.health.score).to.equal(score - 1);
    expect(node.until('Probe')[0].atMs - probe.atMs).to.equal(9000);
  });

  it('ignores an answer with another nonce, and any answer while it has no probe', () => {
    const node = new Prober();
    const wrong = { to: n1, message: { type: 'Probe', nonce: -1, updates: [] }, atMs: 0 } as const;
    expect([node.answer('Ack', wrong), node.answer('Nack', wrong)]).to.deep.equal([[], []]);
    const [probe] = node.until('Probe');

    node.answer('Ack', { ...wrong, to: probe.to });
    node.run(1000);

    expect(node.swim.state(probe.to)).to.equal('suspect');
  });

  it('probes a target again at once if only a helper reached it, unless a frame of the target has come', () => {
    const isProbedAgain = (isHeard: boolean): boolean => {
      const node = new Prober();
      const [probe] = node.until('Probe');
      if (isHeard) node.swim.heard(probe.to, node.nowMs);
      node.answer('Ack', node.until('ProbeRequest')[0]);
      return node.answered(1)[0]?.to === probe.to;
    };

    expect([false, true].map(isProbedAgain)).to.deep.equal([true, false]);
  });

  it('probes a peer next whose connection has closed, and still each other one in that round', () => {
    const node = new Prober();
    const [first] = node.answered(1);
    const closed = new Prober().answered(4).at(-1)?.to as NodeId;

    node.swim.lost(closed);
    node.swim.lost(stranger);

    const rest = node.answered(5).map(({ to }) => to);
    expect(rest[0]).to.equal(closed);
    expect([first?.to, ...rest]).to.have.members(names(6));
    expect(node.nowMs - (first?.atMs ?? 0)).to.equal(5000);
  });

  it('takes over the losses of another detector, and probes those peers first', () => {
    const node = new Prober(30);

    node.swim.adopt(new Map([[n3, { state: 'down', evidence: undefined, isReachedByOthers: true }]]));

    expect([node.swim.state(n3), node.swim.isHeard(n3), node.swim.isReachedByOthers(n3)]).to.deep.equal(['down', false, true]);
    expect(node.until('Probe')[0].to).to.equal(n3);
  });

  it('ends no period at a tick that is late', () => {
    const node = new Prober();
    const [probe] = node.until('Probe');
    node.run(990);

    node.swim.tick(node.nowMs + 500);

    expect([node.take(), node.swim.state(probe.to)]).to.deep.equal([[], 'up']);
  });
});

describe('SWIM: answers to other nodes', () => {
  const brief = (sent: readonly Sent[]): string[] => sent.map(({ to, message }) => `${message.type} ${message.nonce} ${to}`);
  const ask = (node: Prober, target: NodeId): Sent[] => {
    node.swim.step(n1, { type: 'ProbeRequest', nonce: 42, target, updates: [] }, node.nowMs);
    return node.take();
  };

  it('answers a probe, and nothing more', () => {
    const node = new Prober();

    node.swim.step(n1, { type: 'Probe', nonce: 42, updates: [] }, 0);

    expect(brief(node.take())).to.deep.equal(['Ack 42 n1']);
  });

  it("probes for another node, and passes the answer on with the asker's nonce", () => {
    const node = new Prober();

    const [probe, ...more] = ask(node, n2) as [Sent];

    expect([probe.to, probe.message.type, more]).to.deep.equal([n2, 'Probe', []]);
    expect(brief(node.answer('Ack', probe))).to.deep.equal(['Ack 42 n1']);
  });

  it('tells the asker after a quarter of a period that the target has not answered', () => {
    const node = new Prober();
    ask(node, n2);

    const nacks = node.run(1000).filter(({ message }) => message.type === 'Nack');

    expect([brief(nacks), nacks[0]?.atMs]).to.deep.equal([['Nack 42 n1'], 250]);
  });

  it('probes no stranger for others, and one member at most 20 times a second', () => {
    const node = new Prober();

    expect(ask(node, stranger)).to.deep.equal([]);
    expect(Array.from({ length: 30 }, () => ask(node, n2)).flat()).to.have.length(20);
  });

  it('asks a suspect that has restarted to refute, and takes its signed incarnation for that', () => {
    const node = new Prober();
    node.swim.step(n2, { type: 'Nack', nonce: 0, updates: [{ node: n1, status: 'suspect', incarnation: 0, by: n2 }] }, 0);
    expect(node.swim.takeReady()?.changes.map(({ to }) => to)).to.deep.equal(['suspect']);
    expect(node.swim.isHeard(n1)).to.equal(true);

    node.swim.onRestart(n1, 0);
    expect(node.take().map(({ to, message }) => [to, message.type])).to.deep.equal([[n1, 'Probe']]);
    node.swim.refuted(n1, 1, 0);

    expect([n1, self, stranger].map((peer) => node.swim.state(peer))).to.deep.equal(['up', 'up', 'down']);
  });

  it('calls a peer audible for three heartbeats after its last frame, and longer if it is slow itself', () => {
    const node = new Prober(0);
    node.swim.setPeers([n1]);
    node.run(100);
    node.swim.heard(n1, node.nowMs);
    node.run(290);
    const isAudible = (afterMs: number): boolean => node.swim.isAudible(n1, node.nowMs + afterMs);

    expect([isAudible(9), isAudible(10), node.swim.isAudible(self, node.nowMs)]).to.deep.equal([true, false, true]);
    node.swim.health.onMissedAck();
    expect(isAudible(10)).to.equal(true);
  });

  it('counts the silence of a suspect from the probe that it left unanswered, or from its last frame', () => {
    const node = new Prober();
    const [probe] = node.until('Probe');
    for (const request of node.until('ProbeRequest')) node.answer('Nack', request);
    node.run(860);
    expect([node.swim.silenceMs(probe.to, node.nowMs), node.swim.silenceMs(self, node.nowMs)]).to.deep.equal([1200, 0]);

    node.swim.heard(probe.to, node.nowMs);
    node.run(50);

    expect(node.swim.silenceMs(probe.to, node.nowMs)).to.equal(50);
  });
});
