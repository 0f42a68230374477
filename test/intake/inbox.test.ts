import { expect } from 'chai';
import { type NodeId, nodeId } from '../../src/core/ids.ts';
import { Budgets, prices } from '../../src/intake/budgets.ts';
import { Inbox } from '../../src/intake/inbox.ts';

const n1 = nodeId('n1');
const n2 = nodeId('n2');
const stillClock = { monotonicMs: () => 0, unixMs: () => 0 };
const mebibyte = new Uint8Array(2 ** 20);

function inboxWith(clock = stillClock) {
  const counters = { framesDropped: 0 };
  const budgets = new Budgets<NodeId>(clock);
  return { inbox: new Inbox(budgets, counters), budgets, counters };
}

/** Number of frames that fit. */
function fill(frame: Uint8Array): number {
  const { inbox, counters } = inboxWith();
  for (let i = 0; i < 10_000; i++) inbox.put(n1, frame);
  inbox.put(n2, frame);
  return 10_001 - counters.framesDropped;
}

describe('intake: frames that wait for a turn', () => {
  it('are bounded in bytes and in number, and a flood of one peer leaves room for the others', () => {
    expect(fill(mebibyte)).to.equal(40 + 1);
    expect(fill(new Uint8Array(2)), 'tiny ones cost memory too').to.equal(8192 + 1);
  });

  it('are taken in the order of arrival for each peer, as many bytes of each, and make room', () => {
    const { inbox, counters } = inboxWith();
    for (let i = 0; i < 41; i++) inbox.put(n1, mebibyte);
    for (const byte of [1, 2]) inbox.put(n2, Uint8Array.of(byte));

    const taken: (readonly [NodeId, number | undefined])[] = [];
    for (let turn = 0; turn < 3; turn++) inbox.read(stillClock, (from, frame) => taken.push([from, frame[0]]));

    expect(taken).to.deep.equal([
      [n2, 1],
      [n2, 2],
      [n1, 0],
      [n1, 0],
      [n1, 0],
    ]);
    inbox.put(n1, mebibyte);
    expect(counters.framesDropped).to.equal(1);
  });

  it('are read for ten milliseconds in a turn', () => {
    const { inbox } = inboxWith();
    let nowMs = 0;
    let taken = 0;
    for (let i = 0; i < 100; i++) inbox.put(n1, Uint8Array.of(i));

    inbox.read({ ...stillClock, monotonicMs: () => nowMs }, () => {
      nowMs += 3;
      taken++;
    });

    expect(taken).to.equal(4);
  });

  it('are paid for when they arrive, so that a flood is refused before the next turn', () => {
    const { inbox, budgets } = inboxWith();

    for (let i = 0; i < 12_500; i++) inbox.put(n1, Uint8Array.of(0));

    expect([budgets.admits(n1), budgets.admits(n2)]).to.deep.equal([false, true]);
  });

  it('are dropped, whether they wait or arrive, once their sender has spent its budget', () => {
    const { inbox, budgets, counters } = inboxWith();
    for (const byte of [1, 2, 3]) for (const from of [n1, n2]) inbox.put(from, Uint8Array.of(byte));

    const taken: NodeId[] = [];
    inbox.read(stillClock, (from) => {
      taken.push(from);
      if (from === n1) budgets.charge(100 * prices.wrong);
    });
    inbox.put(n1, mebibyte);

    expect(taken).to.deep.equal([n1, n2, n2, n2]);
    expect(counters.framesDropped).to.equal(3);
  });
});
