import { expect } from 'chai';
import { type NodeId, nodeId } from '../../src/core/ids.ts';
import type { SealedBatch } from '../../src/gossip/batch.ts';
import type { Dot } from '../../src/gossip/dot.ts';
import type { Moment } from '../../src/gossip/gossip.ts';
import { gossipLimits } from '../../src/gossip/limits.ts';
import type { DeltaMessage, GossipMessage } from '../../src/gossip/messages.ts';
import { Budgets } from '../../src/intake/budgets.ts';
import { Circle, at, dot, n1, n2, n3, sibling, text } from './support.ts';

describe('gossip: batches', () => {
  it('carries a write to another node', () => {
    const circle = new Circle([n1, n2]);
    circle.write(n1, 'a', 'one');

    const verdicts = circle.give(n2, n1, circle.batches(n1));

    expect(verdicts).to.deep.equal([{ type: 'taken' }]);
    expect(circle.read(n2, 'a')).to.equal('one');
  });

  it('keeps a value without the buffer of which it is a part', () => {
    const circle = new Circle([n1]);

    circle.node(n1).write('a', new Uint8Array(2 ** 20).subarray(5, 6), { generation: 1, role: 'owner' }, circle.now);

    expect(circle.node(n1).get('a')?.siblings[0]?.value?.buffer.byteLength).to.equal(1);
  });

  it('sends only the newest of several writes of a key', () => {
    const circle = new Circle([n1, n2]);
    for (const value of ['one', 'two', 'three']) circle.write(n1, 'a', value);

    const batches = circle.batches(n1);

    expect(batches.map(({ header }) => [header.low, header.high, header.count])).to.deep.equal([
      [dot(n1, 1).counter, dot(n1, 3).counter, 1],
    ]);
    circle.give(n2, n1, batches);
    expect(circle.read(n2, 'a')).to.equal('three');
  });

  it('flushes at once after a rest, then 10 ms later, or when 256 keys wait', () => {
    const circle = new Circle([n1, n2]);
    circle.write(n1, 'first', 'one');
    expect(circle.node(n1).wakeAtMs).to.equal(0);
    circle.node(n1).tick(circle.now);
    circle.node(n1).takeReady();
    circle.write(n1, 'a', 'one');
    expect(circle.node(n1).wakeAtMs).to.equal(10);

    for (let i = 1; i < gossipLimits.flushEntries; i++) circle.write(n1, `a${i}`, 'one');

    expect(
      circle
        .node(n1)
        .takeReady()
        ?.batches.map(({ header }) => header.count),
    ).to.deep.equal([gossipLimits.flushEntries]);
  });

  it('keeps concurrent values until a node that knows both writes', () => {
    const circle = new Circle([n1, n2]);
    circle.write(n1, 'a', 'one');
    circle.write(n2, 'a', 'two');
    circle.meet(n1, n2);
    expect(circle.values(n1, 'a')).to.deep.equal(['one', 'two']);
    expect(circle.node(n1).conflicts).to.equal(1);

    circle.write(n2, 'a', 'three');
    circle.meet(n1, n2);

    for (const node of [n1, n2]) expect(circle.values(node, 'a')).to.deep.equal(['three']);
    expect(circle.node(n1).conflicts).to.equal(0);
  });

  it('a batch does not cover writes between its own write and the flush', () => {
    const circle = new Circle([n1, n2, n3]);
    circle.write(n1, 'a', 'one');
    circle.write(n2, 'a', 'two');
    circle.give(n1, n2, circle.batches(n2));
    circle.meet(n3, n2);

    circle.give(n3, n1, circle.batches(n1));

    expect(circle.values(n3, 'a')).to.deep.equal(['one', 'two']);
  });

  it('asks the sender of a batch for a missing earlier one, and gets it', () => {
    const circle = new Circle([n1, n2]);
    circle.write(n1, 'a', 'one');
    circle.batches(n1);
    circle.write(n1, 'b', 'two');

    circle.give(n2, n1, circle.batches(n1));

    const need = circle.message(n2);
    expect(need).to.deep.equal({ to: n1, message: { type: 'need', have: [dot(n1, 0)] } });
    circle.step(n1, n2, need.message);
    for (const { message } of circle.messages(n1)) circle.step(n2, n1, message);
    expect(circle.read(n2, 'a')).to.equal('one');
    expect(circle.node(n2).counters.gaps).to.equal(1);
  });

  it('refuses its own writes beyond the bounds', () => {
    const circle = new Circle([n1]);
    const put = (key: string, bytes: number) =>
      circle.node(n1).write(key, new Uint8Array(bytes), { generation: 1, role: 'owner' }, circle.now);

    expect(put('', 1)).to.equal(false);
    expect(put('k'.repeat(gossipLimits.keyLength + 1), 1)).to.equal(false);
    expect(put('k', gossipLimits.valueBytes + 1)).to.equal(false);
    expect(put('k', gossipLimits.valueBytes)).to.equal(true);
  });
});

describe('gossip: anti-entropy', () => {
  it('brings two nodes together that exchanged nothing before', () => {
    const circle = new Circle([n1, n2]);
    for (let i = 0; i < 10; i++) circle.write(i % 2 === 0 ? n1 : n2, `k${i}`, `v${i}`);

    circle.meet(n1, n2);

    for (let i = 0; i < 10; i++) for (const node of [n1, n2]) expect(circle.read(node, `k${i}`)).to.equal(`v${i}`);
  });

  it('goes on in parts when there is much', () => {
    const circle = new Circle([n1, n2]);
    const count = 2 * gossipLimits.deltaEntries + 10;
    for (let i = 0; i < count; i++) circle.write(n1, `k${i}`, 'v');
    circle.nowMs += 50;
    circle.batches(n1);

    circle.meet(n2, n1);

    expect(circle.node(n2).size).to.equal(count);
  });

  it('sends nothing to a peer that has everything', () => {
    const circle = new Circle([n1, n2]);
    circle.write(n1, 'a', 'one');
    circle.meet(n1, n2);
    circle.node(n1).linkUp(n2, circle.now);
    const digest = circle.message(n1);

    circle.step(n2, n1, digest.message);

    expect(circle.messages(n2)).to.deep.equal([]);
  });

  it('compares whole buckets ever more rarely while they differ: one of the two may have no room', () => {
    const circle = new Circle([n1, n2]);
    circle.write(n2, 'k', 'v');
    circle.give(n1, n2, circle.batches(n2));
    circle.meet(n1, n2);
    circle.node(n1).drop('k');
    circle.messages(n1);
    const digest = circle.node(n1).digest;
    const buckets = Array.from({ length: 64 }, () => 0);
    const sentAt: number[] = [];

    for (const endMs = circle.nowMs + 60_000; circle.nowMs < endMs; circle.nowMs += 250) {
      circle.step(n2, n1, { type: 'digest', have: digest, buckets, epoch: 1, isAnswer: false });
      if (circle.messages(n2).some(({ message }) => message.type === 'delta')) sentAt.push(circle.nowMs);
    }

    expect(sentAt).to.have.length(5);
  });

  it('chooses a linked peer, every 250 ms and a fifth more or less', () => {
    const circle = new Circle([n1, n2, n3]);
    const gossip = circle.node(n1);
    gossip.linkUp(n2, at(0));
    circle.messages(n1);
    const asked: number[] = [];
    for (let ms = 5000; ms < 10_000; ms++) {
      gossip.tick(at(ms));
      for (const { to } of gossip.takeReady()?.messages ?? []) {
        expect(to).to.equal(n2);
        asked.push(ms);
      }
    }

    const pauses = asked.slice(1).map((ms, i) => ms - (asked[i] ?? 0));
    for (const pause of pauses) expect(pause).to.be.within(200, 301);
    expect(new Set(pauses).size).to.be.above(3);
  });

  it('asks once a second after ten seconds without a write, and as usual after the next', () => {
    const gossip = new Circle([n1, n2]).node(n1);
    gossip.linkUp(n2, at(0));
    const digestsIn = (fromMs: number, toMs: number): number => {
      for (let ms = fromMs; ms < toMs; ms += 10) gossip.tick(at(ms));
      return gossip.takeReady()?.messages.length ?? 0;
    };
    digestsIn(0, 11_000);
    expect(digestsIn(11_000, 16_000)).to.be.within(4, 7);

    gossip.write('a', Uint8Array.of(1), { generation: 1, role: 'owner' }, at(16_000));

    expect(digestsIn(16_000, 16_300)).to.be.above(0);
    expect(digestsIn(16_300, 21_300)).to.be.within(16, 25);
  });

  it('hurries for two seconds after a link came up', () => {
    const circle = new Circle([n1, n2]);
    const gossip = circle.node(n1);
    gossip.linkUp(n2, at(0));
    let digests = 0;
    for (let ms = 0; ms < 2000; ms++) {
      gossip.tick(at(ms));
      digests += gossip.takeReady()?.messages.length ?? 0;
    }

    expect(digests).to.be.within(30, 60);
  });

  it("does not bring back values from before a node's restart", () => {
    const circle = new Circle([n1, n2]);
    circle.write(n1, 'a', 'before');
    circle.meet(n1, n2);
    circle.start(n1, [n1, n2], { boot: 2 });

    circle.write(n1, 'a', 'after');
    circle.meet(n1, n2);

    for (const node of [n1, n2]) expect(circle.values(node, 'a')).to.deep.equal(['after']);
  });

  it('does not mislead a restarted node by an answer to an earlier question', () => {
    const circle = new Circle([n1, n2]);
    circle.write(n2, 'a', 'one');
    circle.meet(n1, n2);
    circle.write(n2, 'b', 'two');
    circle.step(n2, n1, { type: 'need', have: [dot(n2, 1)] });
    const late = circle.message(n2).message;
    circle.start(n1, [n1, n2], { boot: 2 });

    circle.step(n1, n2, late);
    circle.meet(n1, n2);

    expect([circle.read(n1, 'a'), circle.read(n1, 'b')]).to.deep.equal(['one', 'two']);
  });

  it('gives a restarted node its data back, whichever node wrote it', () => {
    const circle = new Circle([n1, n2]);
    circle.write(n1, 'a', 'one');
    circle.write(n2, 'b', 'two');
    circle.meet(n1, n2);
    circle.start(n1, [n1, n2], { boot: 2 });

    circle.meet(n1, n2);

    expect([circle.read(n1, 'a'), circle.read(n1, 'b')]).to.deep.equal(['one', 'two']);
  });
});

describe('gossip: tombstones', () => {
  it('removes a key everywhere and forgets it once all members have seen that', () => {
    const circle = new Circle([n1, n2]);
    circle.write(n1, 'a', 'one');
    circle.meet(n1, n2);
    circle.write(n1, 'a', undefined);
    circle.meet(n1, n2);
    expect(circle.read(n2, 'a')).to.equal(undefined);
    expect(circle.node(n1).tombstones).to.equal(1);

    circle.nowMs += 1000;
    circle.meet(n1, n2);
    circle.meet(n2, n1);
    circle.nowMs += gossipLimits.tombstoneMinMs + 1000;
    for (const node of [n1, n2]) circle.node(node).tick(circle.now);

    for (const node of [n1, n2]) expect([circle.node(node).tombstones, circle.node(node).size]).to.deep.equal([0, 0]);
  });

  it('keeps it while a member has not seen it, for a day at most', () => {
    const circle = new Circle([n1, n2, n3]);
    circle.write(n1, 'a', 'one');
    circle.write(n1, 'a', undefined);
    circle.meet(n1, n2);
    circle.meet(n2, n1);
    circle.nowMs += gossipLimits.tombstoneMs - 1000;
    circle.node(n1).tick(circle.now);
    expect(circle.node(n1).tombstones).to.equal(1);

    circle.nowMs += 2000;
    circle.node(n1).tick(circle.now);

    expect(circle.node(n1).tombstones).to.equal(0);
  });

  it('does not let a removed key come back by an old copy', () => {
    const circle = new Circle([n1, n2]);
    circle.write(n1, 'a', 'one');
    const old = circle.batches(n1);
    circle.give(n2, n1, old);
    circle.write(n1, 'a', undefined);
    for (const [a, b] of [
      [n1, n2],
      [n2, n1],
      [n1, n2],
    ] as const)
      circle.meet(a, b);
    circle.nowMs += gossipLimits.tombstoneMinMs + 1000;
    for (const node of [n1, n2]) circle.node(node).tick(circle.now);
    const copy: DeltaMessage = {
      type: 'delta',
      ranges: [],
      entries: [['a', { vector: [dot(n1, 1)], siblings: [sibling(dot(n1, 1))] }]],
      whole: 0,
      isPart: false,
    };

    circle.step(n2, n1, copy);
    circle.give(n2, n1, old);

    expect(circle.node(n2).size).to.equal(0);
  });

  it('forgets data of others after a day alone', () => {
    const circle = new Circle([n1, n2]);
    circle.write(n1, 'a', 'one');
    circle.write(n2, 'b', 'two');
    circle.meet(n1, n2);
    circle.nowMs += gossipLimits.tombstoneMs + 1;

    circle.step(n2, n1, { type: 'need', have: [] });

    expect([circle.read(n2, 'a'), circle.read(n2, 'b')]).to.deep.equal([undefined, 'two']);
    circle.meet(n1, n2);
    expect(circle.read(n2, 'a')).to.equal('one');
  });

  it('drops a value that the other has seen and holds no more, when whole buckets are compared', () => {
    const circle = new Circle([n1, n2]);
    circle.write(n1, 'a', 'one');
    circle.meet(n1, n2);

    circle.step(n2, n1, {
      type: 'delta',
      ranges: [{ node: n1, after: dot(n1, 1).counter, upTo: dot(n1, 1).counter }],
      entries: [],
      whole: 0xffff,
      isPart: false,
    });

    expect(circle.node(n2).size).to.equal(0);
  });

  it("repairs a quiet writer's updates at once, and a busy writer's when its batches stop", () => {
    const circle = new Circle([n1, n2, n3]);
    const flushed = (node: NodeId, prefix: string, updates: number) => {
      for (let i = 0; i < updates; i++) circle.write(node, `${prefix}${i}`, 'v');
      circle.nowMs += 50;
      return circle.batches(node);
    };
    const repair = () => {
      circle.node(n2).tick(circle.now);
      circle.step(n1, n2, circle.message(n2).message);
      for (const { message } of circle.messages(n1)) circle.step(n2, n1, message);
      return [circle.read(n2, 'quiet0'), circle.read(n2, 'busy0')];
    };
    circle.give(n1, n3, flushed(n3, 'first', 1));
    circle.meet(n2, n1);
    circle.nowMs += 100;
    repair();

    circle.give(n2, n1, flushed(n1, 'many', 100));
    circle.give(n1, n3, flushed(n3, 'quiet', 1));
    flushed(n1, 'busy', 100);

    expect(repair()).to.deep.equal(['v', undefined]);
    circle.nowMs += 1000;
    expect(repair()).to.deep.equal(['v', 'v']);

    // A peer that gets no batch at all doesn't wait for the writer to pause.
    for (let batches = 0; batches < 90; batches++) flushed(n1, 'unheard', 100);
    repair();
    expect(circle.read(n2, 'unheard0')).to.equal('v');
  });

  it('compares a large store in parts, so that no answer holds up a node', () => {
    const circle = new Circle([n1, n2]);
    for (let i = 0; i < 6000; i++) circle.write(n1, `k${i}`, 'v');
    circle.nowMs += 80;
    circle.give(n2, n1, circle.batches(n1));
    for (let i = 0; i < 200; i++) circle.node(n1).drop(`k${i}`);
    const sizes: number[] = [];

    for (let round = 0; round < 2; round++) {
      circle.nowMs += 60_000;
      circle.node(n2).linkUp(n1, circle.now);
      circle.step(n1, n2, circle.message(n2).message);
      const { message } = circle.message(n1);
      if (message.type === 'delta') sizes.push(message.entries.length);
      circle.step(n2, n1, message);
    }

    expect(Math.max(...sizes)).to.be.within(1, 4096);
    expect(circle.node(n2).size).to.equal(5800);
  });

  it('keeps a value that a member claims to be removed, unless that has written it', () => {
    const circle = new Circle([n1, n2, n3]);
    circle.write(n2, 'a', 'one');
    circle.meet(n1, n2);
    const { counter } = dot(n2, 1);
    const lie = {
      type: 'delta',
      ranges: [{ node: n2, after: counter, upTo: counter }],
      entries: [],
      whole: 0xffff,
      isPart: false,
    } as const;

    for (const node of [n1, n2]) circle.step(node, n3, lie);
    circle.meet(n1, n2);

    for (const node of [n1, n2]) expect(circle.read(node, 'a')).to.equal('one');
  });
});

describe('gossip: which node may write what', () => {
  const forgedOf = (batch: SealedBatch): SealedBatch => ({ ...batch, header: { ...batch.header, origin: n3 } });

  it("rejects a batch in another node's name, and counts it against the sender", () => {
    const circle = new Circle([n1, n2, n3]);
    circle.write(n1, 'a', 'one');
    const [forged] = circle.batches(n1).map(forgedOf);
    const batches = Array.from({ length: 21 }, () => forged).filter((batch) => batch !== undefined);

    const verdicts = circle.give(n2, n1, batches);
    circle.messages(n2);

    expect(verdicts.slice(0, 20)).to.deep.equal(batches.slice(0, 20).map(() => ({ type: 'rejected', why: 'forged' })));
    expect(verdicts[20], 'once its budget is spent').to.deep.equal({ type: 'ignored', why: 'flood' });
    expect(circle.suspects).to.deep.equal([{ node: n1, why: 'forged' }]);
    // The node whose name was misused is still heard.
    circle.write(n3, 'b', 'mine');
    expect(circle.give(n2, n3, circle.batches(n3))).to.deep.equal([{ type: 'taken' }]);
  });

  it('hears a node again once time has refilled its budget', () => {
    const circle = new Circle([n1, n2, n3]);
    for (let i = 0; i < 20; i++) circle.node(n2).refusals.reject('malformed', n1);
    expect(circle.step(n2, n1, { type: 'need', have: [] }).type).to.equal('ignored');

    circle.nowMs += 1000;

    expect(circle.step(n2, n1, { type: 'need', have: [] }).type).to.equal('taken');
  });

  it('rejects keys that the log does not let a node write, and keeps the rest', () => {
    const circle = new Circle([n1, n2], { mayWrite: (node, key) => key.startsWith(node) });
    circle.write(n1, 'n1:a', 'mine');
    circle.write(n1, 'n2:a', 'not mine');

    const verdicts = circle.give(n2, n1, circle.batches(n1));

    expect(verdicts).to.deep.equal([{ type: 'rejected', why: 'spoofed' }]);
    expect([circle.read(n2, 'n1:a'), circle.read(n2, 'n2:a')]).to.deep.equal(['mine', undefined]);
    circle.meet(n1, n2);
    expect(circle.read(n2, 'n2:a')).to.equal(undefined);
  });

  it('takes nothing of strangers, nor from them', () => {
    const circle = new Circle([n1, n2, n3]);
    circle.write(n3, 'a', 'one');
    const batches = circle.batches(n3);
    circle.node(n2).setMembers([n1, n2], 2);

    expect(circle.give(n2, n1, batches)).to.deep.equal([{ type: 'ignored', why: 'stranger' }]);
    expect(circle.give(n2, n3, batches)).to.deep.equal([{ type: 'ignored', why: 'stranger' }]);
  });

  /** The verdicts on this many new updates of n1, in batches of 256. */
  const flood = (circle: Circle, updates: number): string[] => {
    for (let i = 0; i < updates; i++) circle.write(n1, `k${i}`, 'v');
    return circle
      .give(n2, n1, circle.node(n1).takeReady()?.batches ?? [])
      .map((verdict) => ('why' in verdict ? verdict.why : verdict.type));
  };

  it('takes 8,000 updates a second of one origin @slow', () => {
    const circle = new Circle([n1, n2]);

    for (let second = 0; second < 3; second++) {
      expect(new Set(flood(circle, 8000))).to.deep.equal(new Set(['taken']));
      circle.nowMs += 1000;
    }
  });

  it('refuses what is beyond the budget of its origin, whichever peer passes it on @slow', () => {
    const circle = new Circle([n1, n2, n3]);
    expect(flood(circle, 60_000).at(-1)).to.equal('flood');
    circle.write(n1, 'more', 'v');
    const batches = circle.node(n1).takeReady()?.batches ?? [];
    circle.write(n3, 'k', 'v');

    const verdicts = circle.give(n2, n3, [...batches, ...circle.batches(n3)]);

    expect(verdicts).to.deep.equal([...batches.map(() => ({ type: 'ignored', why: 'flood' })), { type: 'taken' }]);
    expect(circle.suspects).to.deep.equal([]);
  });

  it('answers a peer about a hundred questions a second, and others too', () => {
    const circle = new Circle([n1, n2, n3]);
    circle.write(n1, 'k', 'v');
    const ask = (from: NodeId) => circle.step(n1, from, { type: 'need', have: [dot(n1, 0)] }).type;

    const verdicts = Array.from({ length: 1000 }, () => ask(n2));

    expect(verdicts.filter((type) => type === 'taken')).to.have.lengthOf(122);
    expect(circle.messages(n1)).to.have.lengthOf(122);
    expect(ask(n3)).to.equal('taken');
  });

  it("spends nothing of a peer's own budget on repairs, which a liar can cause", () => {
    const circle = new Circle([n1, n2]);
    const budgets = new Budgets<NodeId>({ monotonicMs: () => 0 });
    circle.start(n1, [n1, n2], { boot: 1, budgets });

    for (let i = 0; i < 1000; i++) circle.step(n1, n2, { type: 'need', have: [] });

    expect(budgets.admits(n2)).to.equal(true);
  });

  it('makes a lost peer pay for each range that it claims, however few values come with them', () => {
    const circle = new Circle([n1, n2, n3]);
    const have = Array.from({ length: 4096 }, (_, i) => dot(n3, 2, i + 1));
    const ranges = have.map(({ node, counter }) => ({ node, after: counter - 2, upTo: counter - 1 }));
    circle.node(n1).lostPeer(n2);
    circle.node(n1).meetPeer(n2, have, circle.now);

    const verdicts = Array.from(
      { length: 100 },
      () => circle.step(n1, n2, { type: 'delta', ranges, entries: [], whole: 0, isPart: false }).type,
    );

    expect(verdicts.filter((type) => type === 'taken')).to.have.lengthOf(16);
  });

  it('makes a peer pay for each key that it has compared, however short its question', () => {
    const circle = new Circle([n1, n2]);
    for (let i = 0; i < 25_000; i++) circle.write(n1, `k${i}`, 'v');

    const verdicts = Array.from(
      { length: 100 },
      () => circle.step(n1, n2, { type: 'delta', ranges: [], entries: [], whole: 1, isPart: false }).type,
    );

    expect(verdicts.filter((type) => type === 'taken')).to.have.lengthOf(7);
  });

  it('makes a peer pay for the made-up nodes in a batch, and for a batch that is read but not taken', () => {
    const readOf = (count: number, vector: readonly Dot[]): number => {
      const circle = new Circle([n1, n2]);
      const batches = Array.from({ length: 100 }, (_, i) => {
        const low = dot(n2, i * count + 1).counter;
        const high = dot(n2, (i + 1) * count).counter;
        const update = { key: 'a', vector, stamp: 1, generation: 1, role: 'owner', value: undefined } as const;
        const updates = Array.from({ length: count }, (_one, j) => ({ ...update, counter: low + j }));
        return circle.seals.sealer(n2).seal({ origin: n2, epoch: 1, low, high, stamp: 1, count }, updates);
      });
      circle.give(n1, n2, batches);
      return batches.length - circle.node(n1).counters.flood;
    };
    const madeUp = Array.from({ length: 1000 }, (_, i) => dot(nodeId(`x${i}`), 1));

    expect([readOf(7, madeUp), readOf(512, [dot(n1, 1, 9)])]).to.deep.equal([9, 40]);
  });

  it('does not believe what a batch says of another node if it is far ahead, but asks', () => {
    const circle = new Circle([n1, n2, n3]);
    circle.write(n3, 'a', 'one');
    circle.give(n2, n3, circle.batches(n3));
    const low = dot(n1, 1).counter;
    const high = dot(n1, 1).counter;
    const stamp = 1;
    const vector = [dot(n3, 2 + gossipLimits.countersAhead)];
    const update = { key: 'a', counter: high, vector, stamp, generation: 1, role: 'owner', value: text('two') } as const;
    const batch = circle.seals.sealer(n1).seal({ origin: n1, epoch: 1, low, high, stamp, count: 1 }, [update]);

    expect(circle.give(n2, n1, [batch])).to.deep.equal([{ type: 'ignored', why: 'ahead' }]);
    expect(circle.messages(n2).map(({ message }) => message.type)).to.deep.equal(['need']);
  });

  it('takes the batches of a node that starts again after a long time, while its older values stand', () => {
    const members = [n1, n2];
    const circle = new Circle(members);
    circle.write(n1, 'old', 'v');
    circle.give(n2, n1, circle.batches(n1));
    // The number of a start follows the clock.
    circle.start(n1, members, { boot: 50 });
    circle.meet(n2, n1);

    circle.write(n1, 'new', 'v');

    expect(circle.give(n2, n1, circle.batches(n1))).to.deep.equal([{ type: 'taken' }]);
  });

  it('has caught up with a node once that has answered, though its last batch was lost', () => {
    const circle = new Circle([n1, n2]);
    circle.write(n1, 'k', 'v');
    circle.give(n2, n1, circle.batches(n1));
    circle.node(n2).linkUp(n1, circle.now);
    circle.write(n1, 'k', 'lost on the way');
    circle.batches(n1);

    circle.step(n1, n2, circle.message(n2).message);
    circle.step(n2, n1, circle.message(n1).message);

    expect(circle.node(n2).digest).to.deep.equal(circle.node(n1).digest);
  });

  it('believes a node about its own writes, whatever a third one claims', () => {
    const circle = new Circle([n1, n2, n3]);
    circle.write(n2, 'k', 'old');
    circle.give(n1, n2, circle.batches(n2));
    const lie: GossipMessage = {
      type: 'delta',
      ranges: [{ node: n2, after: dot(n2, 0).counter, upTo: dot(n2, 2 ** 30).counter }],
      entries: [['other', { vector: [dot(n2, 2 ** 30), dot(n3, 1)], siblings: [sibling(dot(n3, 1))] }]],
      whole: 0,
      isPart: false,
    };

    // Until the two are linked, only the liar's word is available.
    circle.step(n1, n3, lie);
    circle.write(n2, 'k', 'while it was believed');
    const early = circle.give(n1, n2, circle.batches(n2));
    circle.meet(n1, n2);
    const repaired = circle.read(n1, 'k');
    circle.step(n1, n3, lie);
    circle.write(n2, 'k', 'new');
    const late = circle.give(n1, n2, circle.batches(n2));

    expect(early).to.deep.equal([{ type: 'ignored', why: 'duplicate' }]);
    expect(repaired).to.equal('while it was believed');
    expect(late).to.deep.equal([{ type: 'taken' }]);
    expect(circle.read(n1, 'k')).to.equal('new');
  });

  it('believes no claim about writes that the entries neither include nor have replaced', () => {
    const circle = new Circle([n1, n2, n3]);
    circle.write(n2, 'k', 'v');
    const ranges = [{ node: n2, after: dot(n2, 0).counter, upTo: dot(n2, 3).counter }];

    circle.step(n1, n3, { type: 'delta', ranges, entries: [], whole: 0, isPart: false });
    const verdicts = circle.give(n1, n2, circle.batches(n2));

    expect(verdicts).to.deep.equal([{ type: 'taken' }]);
    expect(circle.read(n1, 'k')).to.equal('v');
  });

  it('believes no part of a claim that goes beyond what a node says of itself', () => {
    const circle = new Circle([n1, n2, n3]);
    circle.write(n2, 'k', 'missing in the claim');
    circle.write(n2, 'other', 'v');
    circle.node(n1).linkUp(n2, circle.now);
    circle.step(n1, n2, { type: 'digest', have: circle.node(n2).digest, buckets: [], epoch: 1, isAnswer: false });

    // An honest node that believed a liar sends this.
    const ranges = [{ node: n2, after: dot(n2, 0).counter, upTo: dot(n2, 2 ** 20).counter }];
    const entries = [['other', { vector: [dot(n2, 2)], siblings: [sibling(dot(n2, 2))] }]] as const;
    circle.step(n1, n3, { type: 'delta', ranges, entries, whole: 0, isPart: false });
    circle.meet(n1, n2);

    expect(circle.read(n1, 'k')).to.equal('missing in the claim');
  });

  it('knows how long ago a node said something, however wrong the clocks are', () => {
    const circle = new Circle([n1, n2]);
    const aheadMs = 3_600_000;
    const wrong = (): Moment => ({ ms: circle.nowMs, unixMs: circle.now.unixMs - aheadMs });
    circle.node(n2).write('k', text('v'), { generation: 1, role: 'owner' }, wrong());
    circle.nowMs += 10;
    circle.node(n2).tick(wrong());
    circle.give(n1, n2, circle.node(n2).takeReady()?.batches ?? []);
    circle.nowMs += 5000;

    const [said] = circle.node(n1).get('k')?.siblings ?? [];

    expect(said && circle.node(n1).saidMs(said)).to.be.within(0, 10);
  });

  it('keeps the values of 64 starts of a node, and of as many former members, so that no liar makes its digests long', () => {
    const circle = new Circle([n1, n2, n3]);
    const lies = (dots: readonly Dot[]): DeltaMessage => ({
      type: 'delta',
      ranges: dots.map(({ node, counter }) => ({ node, after: counter - 1, upTo: counter })),
      entries: dots.map((one) => [`${one.node} ${one.counter}`, { vector: [one], siblings: [sibling(one)] }]),
      whole: 0,
      isPart: false,
    });
    const numbers = Array.from({ length: 500 }, (_, i) => i + 2);

    circle.step(n1, n3, lies(numbers.map((boot) => dot(n3, 1, boot))));
    circle.step(n1, n3, lies(numbers.map((i) => dot(nodeId(`invented-${i}`), 1))));
    circle.step(n1, n3, lies(numbers.map((boot) => dot(n2, 1, boot))));
    circle.start(n2, [n1, n2, n3], { boot: 502 });
    circle.write(n2, 'k', 'after a restart');
    const verdicts = circle.give(n1, n2, circle.batches(n2));

    expect(circle.node(n1).digest).to.have.length.within(64, 3 * 64 + 3);
    expect(verdicts).to.deep.equal([{ type: 'taken' }]);
  });

  it('keeps no more invented nodes in a version vector than it would keep former members', () => {
    const circle = new Circle([n1, n2, n3]);
    const vector = [...Array.from({ length: 1000 }, (_, i) => dot(nodeId(`invented-${i}`), 1)), dot(n3, 1)];

    circle.step(n1, n3, {
      type: 'delta',
      ranges: [],
      entries: [['a', { vector, siblings: [sibling(dot(n3, 1))] }]],
      whole: 0,
      isPart: false,
    });

    expect(circle.node(n1).get('a')?.vector).to.have.length(9).and.to.deep.include(dot(n3, 1));
  });

  it('does not let others cover its future writes', () => {
    const circle = new Circle([n1, n2]);
    const vector = [dot(n1, 100), dot(n2, 1)];
    const lie: DeltaMessage = {
      type: 'delta',
      ranges: [{ node: n1, after: dot(n1, 0).counter, upTo: dot(n1, 100).counter }],
      entries: [['a', { vector, siblings: [sibling(dot(n2, 1))] }]],
      whole: 0,
      isPart: false,
    };

    circle.step(n1, n2, lie);
    circle.write(n1, 'a', 'mine');

    expect(circle.values(n1, 'a')).to.deep.equal(['mine']);
    expect(circle.node(n1).counters.spoofed).to.equal(1);
  });

  const broken: [string, (batch: SealedBatch) => SealedBatch['header']][] = [
    ['no updates', ({ header }) => ({ ...header, count: 0 })],
    ['more updates than a batch holds', ({ header }) => ({ ...header, count: gossipLimits.batchEntries + 1 })],
    ['an end before its beginning', ({ header }) => ({ ...header, low: header.high + 1 })],
    ['two boots', ({ header }) => ({ ...header, low: dot(n1, 1, 0).counter })],
    ['a boot that cannot be', ({ header }) => ({ ...header, low: header.low + 2 ** 53, high: header.high + 2 ** 53 })],
    ['another number of updates than it says', ({ header }) => ({ ...header, count: 2 })],
    ['updates outside of its bounds', ({ header }) => ({ ...header, low: header.low + 1, high: header.high + 1 })],
  ];
  for (const [what, change] of broken) {
    it(`refuses a batch with ${what}`, () => {
      const circle = new Circle([n1, n2]);
      circle.write(n1, 'a', 'one');
      const sealer = circle.seals.sealer(n1);
      const changed = circle.batches(n1).map((batch) => sealer.seal(change(batch), sealer.open(batch) ?? []));

      expect(circle.give(n2, n1, changed).map(({ type }) => type)).to.deep.equal(['rejected']);
      expect(circle.node(n2).size).to.equal(0);
    });
  }
});

describe('gossip: members', () => {
  it('keeps the later of two concurrent values when its writer leaves, also at a node that hears of it only then', () => {
    const circle = new Circle([n1, n2, n3]);
    circle.write(n1, 'gpu', 'free');
    circle.nowMs += 1000;
    circle.write(n3, 'gpu', 'busy');
    circle.meet(n2, n3);

    for (const node of [n1, n2]) circle.node(node).setMembers([n1, n2], 2);
    circle.meet(n1, n2);
    circle.meet(n2, n1);

    expect([n1, n2].map((node) => circle.read(node, 'gpu'))).to.deep.equal(['busy', 'busy']);
  });

  it('lets no replaced value of a former member return with a node that was away', () => {
    const circle = new Circle([n1, n2, n3]);
    circle.write(n3, 'a', 'three');
    for (const node of [n1, n2]) circle.meet(node, n3);
    for (const node of [n1, n2]) circle.node(node).setMembers([n1, n2], 2);
    circle.meet(n1, n2);
    circle.meet(n2, n1);

    circle.write(n1, 'a', 'one');
    circle.meet(n1, n2);
    circle.meet(n2, n1);

    expect([n1, n2].map((node) => circle.values(node, 'a'))).to.deep.equal([['one'], ['one']]);
  });

  it('takes nothing of a value that the log does not allow yet: neither it nor that it replaced another', () => {
    const removed = new Set();
    const circle = new Circle([n1, n2, n3], { mayWrite: (node) => !removed.has(node) });
    circle.write(n2, 'a', 'first');
    circle.meet(n1, n2);
    circle.meet(n1, n3);
    circle.write(n2, 'a', 'second');
    circle.meet(n1, n2);

    removed.add(n2);
    circle.meet(n3, n1);
    removed.delete(n2);
    circle.nowMs += 1000;
    circle.meet(n3, n1);

    expect(circle.node(n3).get('a')?.vector).to.deep.equal([dot(n2, 1)]);
    expect(circle.values(n1, 'a')).to.deep.equal(['second']);
  });

  it('keeps data that only a node that left has written', () => {
    const circle = new Circle([n1, n2, n3]);
    circle.write(n3, 'a', 'three');
    circle.meet(n1, n3);

    for (const node of [n1, n2]) circle.node(node).setMembers([n1, n2], 2);
    circle.meet(n2, n1);

    expect(circle.read(n2, 'a')).to.equal('three');
  });

  it('hears a clock that is fast without following it', () => {
    const circle = new Circle([n1, n2]);
    circle.node(n1).write('a', text('one'), { generation: 1, role: 'owner' }, { ms: 0, unixMs: circle.now.unixMs + 60_000 });
    circle.node(n1).tick({ ms: 10, unixMs: circle.now.unixMs + 60_000 });
    circle.give(n2, n1, circle.node(n1).takeReady()?.batches ?? []);

    circle.node(n2).write('b', text('two'), { generation: 1, role: 'owner' }, circle.now);

    expect(circle.node(n2).counters.fastClocks).to.equal(1);
    expect(circle.node(n2).get('b')?.siblings[0]?.stamp).to.be.below((circle.now.unixMs + 500) * 1024);
  });
});
