import { expect } from 'chai';
import { failure } from '../../src/core/errors.ts';
import { nodeId, type NodeId } from '../../src/core/ids.ts';
import { FrameOutbox } from '../../src/replica/outbox.ts';
import { maxFrameBytes } from '../../src/wire/limits.ts';

const [n1, n2] = ['n1', 'n2'].map(nodeId) as [NodeId, NodeId];

describe('node: what a node sends', () => {
  it('asks a node for its votes once in a tick, however many of its messages lack them', () => {
    const sent: NodeId[] = [];
    const outbox = new FrameOutbox(1, { clock: { monotonicMs: () => 0, unixMs: () => 0 }, send: (to) => void sent.push(to) });

    for (const to of [n1, n1, n2, n1]) outbox.frame(to, { kind: 'unproven', epoch: 0 });
    outbox.frame(n2, { kind: 'unproven', epoch: 1 });
    outbox.tick();
    outbox.frame(n1, { kind: 'unproven', epoch: 0 });

    expect(sent).to.deep.equal([n1, n2, n2, n1]);
  });

  it('pings only peers to which it has sent nothing for a heartbeat, because every frame is a sign of life', () => {
    const sent: NodeId[] = [];
    const outbox = new FrameOutbox(1, { clock: { monotonicMs: () => 0, unixMs: () => 0 }, send: (to) => void sent.push(to) });
    const pinged = (): NodeId[] => {
      outbox.ping([n1, n2], 5);
      return sent.splice(0);
    };
    const first = pinged();
    for (let tick = 0; tick < 3; tick++) outbox.tick();
    outbox.frame(n1, { kind: 'heads', heads: [] });
    sent.splice(0);

    const afterThree = pinged();
    for (let tick = 0; tick < 2; tick++) outbox.tick();
    const afterFive = pinged();
    for (let tick = 0; tick < 3; tick++) outbox.tick();
    const afterEight = pinged();

    expect([first, afterThree, afterFive, afterEight]).to.deep.equal([[n1, n2], [], [n2], [n1]]);
  });

  it('has the frames of Raft written at once, after the last of them', () => {
    const calls: string[] = [];
    const clock = { monotonicMs: () => 0, unixMs: () => 0 };
    const outbox = new FrameOutbox(1, { clock, send: (to) => void calls.push(to), flush: () => void calls.push('flush') });
    for (const to of [n1, n2]) outbox.raft(to, { type: 'Heartbeat', term: 1, leaderCommit: 0, context: 0 });

    outbox.flush();

    expect(calls).to.deep.equal([n1, n2, 'flush']);
  });

  it('has room in each frame for failures, which may quote what a client has sent', () => {
    const sizes: number[] = [];
    const clock = { monotonicMs: () => 0, unixMs: () => 0 };
    const outbox = new FrameOutbox(1, { clock, send: (_to, frame) => void sizes.push(frame.length) });
    const missing = failure('not_found', `there is no key ${JSON.stringify('\u0001'.repeat(256))}`);
    for (let id = 0; id < 6000; id++) outbox.reply(n1, id, { kind: 'failure', failure: missing });

    outbox.flushReplies();

    expect(Math.max(...sizes)).to.be.within(1, maxFrameBytes);
  });

  it('sends large entries in frames of their own, because a follower on a slow link hears its leader by whole frames', () => {
    let frames = 0;
    const outbox = new FrameOutbox(1, { clock: { monotonicMs: () => 0, unixMs: () => 0 }, send: () => void frames++ });
    const entry = { term: 1, index: 1, count: 1, kind: 'command', data: new Uint8Array(1_000_000) } as const;
    for (let i = 0; i < 5; i++)
      outbox.raft(n1, { type: 'AppendEntries', term: 1, prevLogIndex: 0, prevLogTerm: 0, leaderCommit: 0, entries: [entry] });

    outbox.flush();

    expect(frames).to.equal(5);
  });
});
