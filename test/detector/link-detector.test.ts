import { expect } from 'chai';
import * as fc from 'fast-check';
import { nodeId, type NodeId } from '../../src/core/ids.ts';
import { SeededRandom } from '../../src/core/random.ts';
import { LinkDetector } from '../../src/detector/link-detector.ts';
import { PhiAccrual } from '../../src/detector/phi-accrual.ts';
import { heartbeatMs, Listener, names, tickMs } from './support.ts';

const peers = names(4);
const [n1, n2, n3, n4] = peers as [NodeId, NodeId, NodeId, NodeId];

describe('link detector', () => {
  it('suspects a silent peer in two heartbeats and gives its link up in three, and says by which measure', () => {
    const listener = new Listener(peers);
    listener.run(30_000);
    expect(listener.detector.takeReady()).to.equal(undefined);

    listener.run(220, [n1]);
    expect(listener.detector.takeReady()?.changes).to.have.lengthOf(1);
    expect(listener.detector.evidence(n1)).to.include({ accused: n1, accuser: 'self', measure: 'phi', bound: 5, score: 0 });
    expect(listener.detector.state(n1)).to.equal('suspect');
    listener.run(80, [n1]);

    expect(listener.detector.state(n1)).to.equal('down');
    expect(listener.detector.evidence(n1)).to.include({ measure: 'silence', bound: 300, silenceMs: 300 });
    expect(peers.filter((peer) => listener.detector.isHeard(peer, listener.nowMs))).to.deep.equal([n2, n3, n4]);
  });

  it('probes a peer only so often for one asker, because it pays for that at the peer', () => {
    const { detector } = new Listener(peers);
    const probesFor = (asker: NodeId, nowMs: number): number | undefined => {
      for (let nonce = 0; nonce < 2000; nonce++) detector.step(asker, { type: 'ProbeRequest', nonce, target: n2, updates: [] }, nowMs);
      return detector.takeReady()?.messages.length;
    };

    expect([probesFor(n1, 0), probesFor(n3, 0), probesFor(n1, 500), probesFor(n1, 1000)]).to.deep.equal([20, 20, undefined, 20]);
  });

  it('gets used to the silences of a slow link, and goes on hearing its peer', () => {
    const listener = new Listener(peers);
    listener.run(10_000);
    for (let i = 0; i < 20; i++) {
      listener.run(280, [n1]);
      listener.run(220);
    }

    listener.run(320, [n1]);

    expect(listener.detector.state(n1)).to.equal('up');
    expect(listener.detector.isHeard(n1, listener.nowMs)).to.equal(true);
  });

  it('asks three others to probe the peer; their success says that the link is broken and not the node', () => {
    const listener = new Listener(peers);
    listener.run(10_000);
    listener.run(300, [n1]);
    const messages = listener.detector.takeReady()?.messages ?? [];
    expect(messages.map(({ to }) => to)).to.have.members([n2, n3, n4]);
    const [request] = messages;
    if (request?.message.type !== 'ProbeRequest') throw new Error('no request');
    expect(request.message.target).to.equal(n1);
    expect(listener.detector.isReachedByOthers(n1)).to.equal(false);

    listener.detector.step(request.to, { type: 'Ack', nonce: request.message.nonce, updates: [] }, listener.nowMs);

    expect(listener.detector.isReachedByOthers(n1)).to.equal(true);
    listener.detector.heard(n1, listener.nowMs);
    expect(listener.detector.isReachedByOthers(n1)).to.equal(false);
  });

  it('probes for others: an Ack when the peer answers, a Nack when it does not within a heartbeat', () => {
    const listener = new Listener(peers);
    listener.run(1000);
    for (const [nonce, target] of [
      [71, n1],
      [72, n2],
    ] as const)
      listener.detector.step(n3, { type: 'ProbeRequest', nonce, target, updates: [] }, listener.nowMs);
    const probes = listener.detector.takeReady()?.messages ?? [];
    expect(probes.map(({ to, message }) => [to, message.type])).to.deep.equal([
      [n1, 'Probe'],
      [n2, 'Probe'],
    ]);

    listener.detector.step(n2, { type: 'Ack', nonce: probes[1]?.message.nonce ?? 0, updates: [] }, listener.nowMs);
    listener.run(120);

    expect(listener.detector.takeReady()?.messages).to.deep.equal([
      { to: n3, message: { type: 'Ack', nonce: 72, updates: [] } },
      { to: n3, message: { type: 'Nack', nonce: 71, updates: [] } },
    ]);
  });

  it('suspects a peer at once when its connection closes, and takes that back when a frame arrives', () => {
    const listener = new Listener(peers);
    listener.run(1000);

    listener.detector.lost(n1, listener.nowMs);

    expect(listener.detector.evidence(n1)?.measure).to.equal('connection');
    listener.run(100);
    expect(listener.detector.state(n1)).to.equal('up');
    expect(listener.detector.evidence(n1)).to.equal(undefined);
  });

  it('suspects no peer after a pause of its own, and detects a peer that fails after the pause', () => {
    const listener = new Listener(peers);
    listener.run(10_000);

    listener.nowMs += 30_000;
    listener.detector.tick(listener.nowMs);
    expect(listener.detector.takeReady()).to.equal(undefined);
    listener.run(1000, [n1]);

    expect(peers.map((peer) => listener.detector.state(peer))).to.deep.equal(['down', 'up', 'up', 'up']);
  });

  it('waits longer the slower it is itself', () => {
    const listener = new Listener(peers);
    listener.run(10_000);
    for (let i = 0; i < 3; i++) listener.detector.health.onLoopDelay(50);

    for (let i = 0; i < 4; i++) {
      listener.run(200, [n1]);
      listener.detector.health.onLoopDelay(50);
    }
    expect(listener.detector.state(n1), 'slow all the time').to.not.equal('down');
    listener.run(320, [n1]);
    expect(listener.detector.evidence(n1), 'a little better').to.include({ measure: 'silence', bound: 900, score: 2 });
  });

  it('considers itself slow when no peer answers its indirect probes', () => {
    const listener = new Listener(peers);
    listener.run(10_000);
    listener.run(300, [n1]);
    expect(listener.detector.health.score).to.equal(0);
    listener.run(320, [n1]);
    expect(listener.detector.health.score).to.equal(3);
  });

  it('declares a link lost within two heartbeats if its connection closed and no node reaches the peer, however slow it is itself', () => {
    const listener = new Listener(peers);
    listener.run(10_000);
    for (let i = 0; i < 8; i++) listener.detector.health.onMissedAck();

    listener.detector.lost(n1, listener.nowMs);
    const requests = listener.detector.takeReady()?.messages ?? [];
    listener.run(120, [n1]);
    const answer = (type: 'Ack' | 'Nack') => (request: (typeof requests)[number] | undefined) =>
      request?.message.type === 'ProbeRequest' &&
      listener.detector.step(request.to, { type, nonce: request.message.nonce, updates: [] }, listener.nowMs);
    requests.slice(1).forEach(answer('Nack'));
    expect(listener.detector.state(n1), 'one has not answered yet').to.equal('suspect');
    answer('Nack')(requests[0]);
    listener.run(tickMs, [n1]);

    expect(requests.map(({ to }) => to)).to.have.members([n2, n3, n4]);
    expect(listener.detector.state(n1)).to.equal('down');
    expect(listener.detector.evidence(n1)).to.include({ measure: 'probe', silenceMs: 120 + tickMs });
  });

  it('does so too when the peer was suspect by its silence before its connection closed', () => {
    const listener = new Listener(peers);
    listener.run(10_000);
    listener.run(220, [n1]);
    listener.detector.takeReady();

    listener.detector.lost(n1, listener.nowMs);
    for (const { to, message } of listener.detector.takeReady()?.messages ?? [])
      listener.detector.step(to, { type: 'Nack', nonce: message.nonce, updates: [] }, listener.nowMs);
    listener.run(tickMs, [n1]);

    expect(listener.detector.evidence(n1)).to.include({ measure: 'probe', silenceMs: 220 + tickMs });
  });

  it('does not give a link up by answers about an earlier silence, nor by any that lie before frames of it after a pause', () => {
    const listener = new Listener(peers);
    listener.run(10_000);
    listener.detector.lost(n1, listener.nowMs);
    const early = listener.detector.takeReady()?.messages ?? [];
    listener.detector.heard(n1, listener.nowMs);
    listener.detector.lost(n1, listener.nowMs);
    const late = listener.detector.takeReady()?.messages ?? [];
    const nack = ({ to, message }: (typeof early)[number]): void =>
      listener.detector.step(to, { type: 'Nack', nonce: message.nonce, updates: [] }, listener.nowMs);

    early.forEach(nack);
    listener.run(20, [n1]);
    const byOldAnswers = listener.detector.state(n1);
    late.forEach(nack);
    listener.detector.heard(n1, listener.nowMs);
    listener.run(20, [n1]);

    expect(early).to.not.deep.equal([]);
    expect(late).to.not.deep.equal([]);
    expect(byOldAnswers).to.equal('suspect');
    expect(listener.detector.state(n1)).to.equal('up');
  });

  it('does not declare a link lost by probes if one of them reached the peer, or if frames arrived meanwhile', () => {
    for (const reached of [true, false]) {
      const listener = new Listener(peers);
      listener.run(10_000);
      listener.detector.lost(n1, listener.nowMs);
      const requests = listener.detector.takeReady()?.messages ?? [];

      if (!reached) listener.run(100);
      requests.forEach(({ to, message }, i) =>
        listener.detector.step(to, { type: reached && i === 0 ? 'Ack' : 'Nack', nonce: message.nonce, updates: [] }, listener.nowMs),
      );

      expect(listener.detector.state(n1)).to.equal(reached ? 'suspect' : 'up');
    }
  });

  it('holds a link that was lost a third time within ten seconds for ten more: a cut and the return from it are one flap', () => {
    const listener = new Listener(peers);
    listener.run(10_000);
    const flap = (): void => {
      listener.run(2000, [n1]);
      listener.run(100);
    };
    flap();
    flap();
    expect(listener.detector.state(n1)).to.equal('up');
    flap();
    expect(listener.detector.state(n1), 'lost for the third time').to.equal('down');
    listener.run(8000);
    expect(listener.detector.state(n1)).to.equal('down');
    listener.run(2000);
    expect(listener.detector.state(n1)).to.equal('up');
  });

  it('holds a link that comes and goes every 400 ms', () => {
    const listener = new Listener(peers);
    listener.run(10_000);

    let losses = 0;
    for (let i = 0; i < 10; i++) {
      listener.run(400, [n1]);
      const { messages = [], changes = [] } = listener.detector.takeReady() ?? {};
      losses += changes.filter(({ to }) => to === 'down').length;
      for (const { to, message } of messages)
        listener.detector.step(to, { type: 'Nack', nonce: message.nonce, updates: [] }, listener.nowMs);
      listener.run(400);
    }

    expect(losses).to.equal(3);
    expect(listener.detector.state(n1)).to.equal('down');
  });

  it('counts no silence from before it started a new life', () => {
    const listener = new Listener(peers);
    listener.run(10_000);
    for (let i = 0; i < 2; i++) {
      listener.run(2000, [n1]);
      listener.run(100);
    }
    listener.run(2000, [n1]);

    listener.detector.heard(n1, listener.nowMs);
    expect(listener.detector.state(n1)).to.equal('down');
    listener.detector.onRestart(n1, listener.nowMs);

    expect(listener.detector.state(n1)).to.equal('up');
  });

  it('never declares a peer lost that sends heartbeats less than two intervals apart, whatever their pattern', () => {
    fc.assert(
      fc.property(fc.array(fc.integer({ min: 1, max: 199 }), { minLength: 50, maxLength: 400 }), fc.integer(), (gaps, seed) => {
        const detector = new LinkDetector({ self: nodeId('self'), tickMs, heartbeatMs, random: new SeededRandom(seed) }, 0);
        detector.setPeers([n1], 0);
        let nextMs = gaps[0] ?? 100;
        for (let nowMs = tickMs, i = 0; i < gaps.length; nowMs += tickMs) {
          while (nextMs <= nowMs && i < gaps.length) {
            detector.heard(n1, nextMs);
            nextMs += gaps[++i] ?? 100;
          }
          detector.tick(nowMs);
          if (detector.state(n1) === 'down') return false;
        }
        return true;
      }),
      { numRuns: 200 },
    );
  });

  it('finds a dead peer within 500 ms, whatever its habits were', () => {
    fc.assert(
      fc.property(fc.array(fc.integer({ min: 1, max: 120 }), { maxLength: 300 }), (gaps) => {
        const detector = new LinkDetector({ self: nodeId('self'), tickMs, heartbeatMs, random: new SeededRandom(1) }, 0);
        detector.setPeers([n1], 0);
        let nowMs = 0;
        for (const gap of gaps) {
          for (const heardMs = nowMs + gap; nowMs < heardMs; ) detector.tick((nowMs = Math.min(heardMs, nowMs + tickMs)));
          detector.heard(n1, nowMs);
        }
        const diedMs = nowMs;
        while (detector.state(n1) !== 'down') detector.tick((nowMs += tickMs));
        return nowMs - diedMs <= 500;
      }),
      { numRuns: 200 },
    );
  });

  // 60 nodes, a day, ten beats a second: 3 * 10^9 beats. Here one node's 59 links for an hour; `DAY=1` all of it.
  it('gives no idle link up in a long time at 60 nodes, though beats are late and nodes pause for up to 150 ms @slow', function () {
    this.timeout(600_000);
    const whole = process.env['DAY'] !== undefined;
    const random = new SeededRandom(42);
    const beats = whole ? 864_000 : 36_000;
    const chance = (): number => random.below(2 ** 30) / 2 ** 30;
    let worst = 0;
    for (let link = 0; link < (whole ? 3540 : 59); link++) {
      const phi = new PhiAccrual(heartbeatMs, 0);
      let heardMs = 0;
      for (let beat = 1; beat <= beats; beat++) {
        // A mean delay of 1 ms, exponentially distributed. One heartbeat in 5,000 is delayed by a pause of its sender.
        const lateMs = -Math.log(chance() + 1e-12) + (random.below(5000) === 0 ? random.below(150) : 0);
        const atMs = Math.max(heardMs, beat * heartbeatMs + lateMs);
        // Silence is longest just before the next heartbeat. A link can be lost only after three intervals.
        if (atMs - heardMs >= 3 * heartbeatMs) worst = Math.max(worst, phi.phi(atMs));
        phi.heard(atMs);
        heardMs = atMs;
      }
    }
    expect(worst).to.be.lessThan(8);
  });
});
