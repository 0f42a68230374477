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

  it('never declares a peer lost that sends heartbeats less than two intervals apart, whatever their pattern', async () => {
    await fc.assert(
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

  it('finds a dead peer within 500 ms, whatever its habits were', async () => {
    await fc.assert(
      fc.property(fc.array(fc.integer({ min: 1, max: 120 }), { maxLength: 300 }), (gaps) => {
        const detector = new LinkDetector({ self: nodeId('self'), tickMs, heartbeatMs, random: new SeededRandom(1) }, 0);
        detector.setPeers([n1], 0);
        let nowMs = 0;
        for (const gap of gaps) {
          for (const heardMs = nowMs + gap; nowMs < heardMs;) detector.tick((nowMs = Math.min(heardMs, nowMs + tickMs)));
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

describe('link detector: probes by other nodes', () => {
  const stranger = nodeId('stranger');
  const sentBy = ({ detector }: Listener) => detector.takeReady()?.messages ?? [];
  const brief = (listener: Listener): string[] => sentBy(listener).map(({ to, message }) => `${message.type} ${to}`);

  function listening(all = peers): Listener {
    const listener = new Listener(all);
    listener.run(1000);
    return listener;
  }

  /** Closes the connection to the peer, and returns a function for each request that answers it. */
  function close(listener: Listener, peer = n1) {
    const { detector } = listener;
    detector.lost(peer, listener.nowMs);
    return sentBy(listener).map(
      ({ to, message: { nonce } }) =>
        (type: 'Ack' | 'Nack') =>
          detector.step(to, { type, nonce, updates: [] }, listener.nowMs),
    );
  }

  it('answers a probe and nothing more, and probes no stranger for others', () => {
    const listener = listening();

    listener.detector.step(n1, { type: 'Probe', nonce: 7, updates: [] }, 1000);
    listener.detector.step(n1, { type: 'ProbeRequest', nonce: 8, target: stranger, updates: [] }, 1000);

    expect(sentBy(listener)).to.deep.equal([{ to: n1, message: { type: 'Ack', nonce: 7, updates: [] } }]);
  });

  it('gives the target of a request a whole heartbeat to answer', () => {
    const listener = listening();
    listener.detector.step(n1, { type: 'ProbeRequest', nonce: 8, target: n2, updates: [] }, 1000);

    listener.run(80);
    expect(brief(listener)).to.deep.equal(['Probe n2']);
    listener.run(20);

    expect(brief(listener)).to.deep.equal(['Nack n1']);
  });

  it('asks three of many peers, and only once for one loss', () => {
    const listener = listening(names(9));

    const answers = close(listener);
    expect([answers.length, close(listener).length], 'while they have yet to answer').to.deep.equal([3, 0]);
    for (const answer of answers) answer('Ack');
    listener.run(400, [n1]);

    expect([listener.detector.state(n1), brief(listener), close(listener).length]).to.deep.equal(['down', [], 0]);
    expect(listener.detector.health.score, 'all have answered').to.equal(0);
  });

  it('asks no one when the connection of a peer closes that is down already', () => {
    const listener = listening();
    for (const answer of close(listener)) answer('Nack');
    listener.run(20, [n1]);

    expect([listener.detector.state(n1), close(listener).length]).to.deep.equal(['down', 0]);
  });

  it('waits for the last answer before it declares a link lost, and one that reached the peer outweighs the rest', () => {
    const stateAfter = (...types: readonly ('Ack' | 'Nack')[]) => {
      const listener = listening();
      const answers = close(listener);
      for (const [i, type] of types.entries()) answers[i]?.(type);
      listener.run(20, [n1]);
      expect(listener.detector.isReachedByOthers(n1)).to.equal(false);
      return listener.detector.state(n1);
    };

    expect([stateAfter('Nack', 'Nack'), stateAfter('Nack', 'Nack', 'Nack'), stateAfter('Ack', 'Nack', 'Nack')]).to.deep.equal([
      'suspect',
      'down',
      'suspect',
    ]);
  });

  it('waits for no answer of a helper that is suspect itself, and does not blame itself for its silence', () => {
    const listener = listening();
    listener.detector.lost(n1, 1000);
    const requests = sentBy(listener);
    for (const answer of close(listener, n2)) answer('Ack');

    for (const { to, message } of requests)
      if (to !== n2) listener.detector.step(to, { type: 'Nack', nonce: message.nonce, updates: [] }, 1000);
    listener.run(20, [n1, n2]);
    expect(listener.detector.state(n1)).to.equal('down');
    listener.run(300, [n1, n2]);

    expect(listener.detector.health.score).to.equal(0);
  });

  it('forgets the answers about a peer when it is heard again, and keeps asking about the others', () => {
    const listener = listening(names(9));
    for (const answer of close(listener)) answer('Ack');
    listener.detector.heard(n1, 1000);
    for (const answer of close(listener)) answer('Nack');
    const aboutOther = close(listener, n2);

    listener.detector.heard(n1, 1000);
    const again = close(listener);
    for (const answer of aboutOther) answer('Nack');
    listener.run(20, [n1, n2]);

    expect([again.length, listener.detector.state(n1), listener.detector.state(n2)]).to.deep.equal([3, 'suspect', 'down']);
  });

  it('declares nothing at a late tick, because frames may be waiting', () => {
    const listener = listening();
    for (const answer of close(listener)) answer('Nack');

    listener.detector.tick(1500);
    expect(listener.detector.state(n1)).to.equal('suspect');
    listener.detector.tick(1520);

    expect(listener.detector.takeReady()?.changes.map(({ to, evidence }) => [to, evidence?.measure])).to.deep.equal([['down', 'probe']]);
  });
});

describe('link detector: peers', () => {
  const self = nodeId('self');

  it('keeps the state of peers that stay, and treats one that has left as down', () => {
    const listener = new Listener(peers);
    const { detector } = listener;
    listener.run(1000);
    listener.run(500, [n1]);

    detector.setPeers([n1, n2, n3], listener.nowMs);
    detector.heard(n4, listener.nowMs);

    expect([n1, n2, n4, self].map((peer) => detector.state(peer))).to.deep.equal(['down', 'up', 'down', 'up']);
    expect([n1, n2, n4, self].map((peer) => detector.isAudible(peer, listener.nowMs))).to.deep.equal([false, true, false, true]);
    expect([n1, n4].map((peer) => detector.silenceMs(peer, listener.nowMs))).to.deep.equal([500, 0]);
    expect([...detector.losses().keys()]).to.deep.equal([n1]);
  });

  it('stops hearing a peer with its silence, before a tick has judged it', () => {
    const listener = new Listener(peers);
    listener.run(1000);
    listener.run(280, [n1]);

    expect([1299, 1300].map((nowMs) => listener.detector.isHeard(n1, nowMs))).to.deep.equal([true, false]);
  });

  it('takes over lost peers with their evidence, and gives the others a second more', () => {
    const before = new Listener(peers);
    before.run(1000);
    before.run(500, [n1, n2]);
    const losses = [...before.detector.losses()].map(([peer, loss]) => [peer, { ...loss, isReachedByOthers: peer === n2 }] as const);
    const listener = new Listener(peers);
    const { detector } = listener;

    detector.adopt(new Map(losses), 0);

    expect([...detector.losses()]).to.deep.equal(losses);
    listener.run(1280, peers);
    expect([n1, n3].map((peer) => detector.silenceMs(peer, 1280))).to.deep.equal([1280, 280]);
    listener.run(20, peers);
    expect([detector.state(n3), detector.isReachedByOthers(n3)]).to.deep.equal(['down', false]);
  });

  it('makes up for its own slowness by the peers that miss the accused too, if it hears those', () => {
    const lostAfterMs = (missing: readonly NodeId[], silent: readonly NodeId[] = []): number => {
      const listener = new Listener(peers);
      const { detector } = listener;
      listener.run(1000);
      listener.run(1000, silent);
      for (let nowMs = 2020; ; nowMs += tickMs) {
        if (nowMs % heartbeatMs === 0) for (const peer of peers) if (peer !== n1 && !silent.includes(peer)) detector.heard(peer, nowMs);
        detector.health.onMissedAck();
        detector.tick(nowMs, () => missing);
        if (detector.state(n1) === 'down') return nowMs - 2000;
      }
    };

    expect([[], [n1], [n2], [n2, n3, n4]].map((missing) => lostAfterMs(missing))).to.deep.equal([2700, 2700, 1500, 300]);
    expect([[n4], [n2, n3]].map((missing) => lostAfterMs(missing, [n4]))).to.deep.equal([2700, 300]);
  });
});
