import { expect } from 'chai';
import type { NodeId } from '../../src/core/ids.ts';
import { classify } from '../../src/partition/classify.ts';
import { Matrix } from '../../src/partition/matrix.ts';
import { LeaderMover } from '../../src/partition/placement.ts';
import { nodes, advert } from '../support/partition.ts';

const voters = nodes(3);
const [n1, n2, n3] = voters as [NodeId, NodeId, NodeId];

/**
 * What the leader n1 is told over some seconds, in which its log grows by an entry a second. It never hears those in `silent`.
 */
function adviceTo(
  hasQuorum: boolean,
  adverts: readonly (readonly NodeId[])[],
  matchIndex: (voter: NodeId, lastIndex: number) => number,
  silent: readonly NodeId[] = [],
  seconds = 20,
  regainedMs = -Infinity,
) {
  const all = nodes(Math.max(3, adverts.length));
  const matrix = new Matrix();
  const place = new LeaderMover();
  return Array.from({ length: seconds }, (_, i) => i + 1).flatMap((second) => {
    const nowMs = second * 1000;
    for (const [i, heard] of adverts.entries()) matrix.put(advert(all[i] ?? n1, second, heard), nowMs);
    const view = classify(n1, { members: all, voters: all, byzantineQuorum: 3 }, matrix, nowMs);
    const log = {
      lastIndex: () => second,
      matchIndex: (voter: NodeId) => matchIndex(voter, second),
      silentMs: (voter: NodeId) => (silent.includes(voter) ? nowMs : 0),
      regainedMs: () => regainedMs,
    };
    const advice = place.advise(view, all, hasQuorum, log, nowMs);
    return advice === undefined ? [] : [{ second, advice }];
  });
}

const cutFromN3 = [[n1, n2], voters, [n2, n3]];

describe('partition: where the leader of a split belongs', () => {
  it('keeps a leader that has its quorum though voters are silent about it: they may have to learn from this leader that they are voters', () => {
    expect(adviceTo(true, [[n1, n2]], (voter, lastIndex) => (voter === n1 ? lastIndex : 0))).to.deep.equal([]);
  });

  it('keeps a leader whose entries arrive however late, though its links seem lost: under heavy load that happens, and each election adds to it', () => {
    expect(adviceTo(true, cutFromN3, (_, lastIndex) => lastIndex / 2)).to.deep.equal([]);
    expect(adviceTo(false, [[n1], [n2, n3], [n2, n3]], (_, lastIndex) => lastIndex - 2)).to.deep.equal([]);
  });

  it('has a leader hand over to a better-connected one if a voter gets no entries from it', () => {
    const [first] = adviceTo(true, cutFromN3, (voter, lastIndex) => (voter === n3 ? 1 : lastIndex));

    expect(first).to.deep.equal({ second: 4, advice: { transferTo: n2 } });
  });

  it('has a leader hand over to a better-connected one if it hears a voter through relays only: they pass on no large writes of its clients', () => {
    const [first] = adviceTo(true, cutFromN3, (_, lastIndex) => lastIndex, [n3]);

    expect(first).to.deep.equal({ second: 2, advice: { transferTo: n2 } });
  });

  it('hands over for one voter three times, and then once a minute: a liar may miss every leader', () => {
    const advice = adviceTo(true, cutFromN3, (_, lastIndex) => lastIndex, [n3], 130);

    expect(advice.map(({ second }) => second)).to.deep.equal([2, 7, 12, 62, 122]);
  });

  it('keeps a leader for 20 s after a link of the stuck voter came back, because large packets may stall any link', () => {
    const [first] = adviceTo(true, cutFromN3, (voter, lastIndex) => (voter === n3 ? 1 : lastIndex), [], 30, 3000);

    expect(first).to.deep.equal({ second: 23, advice: { transferTo: n2 } });
  });

  it('hands over to a voter that keeps up, if it is as well connected as one that is stuck', () => {
    const four = nodes(4);
    const adverts = [four.slice(0, 3), four, four, four.slice(1)];

    const [first] = adviceTo(true, adverts, (voter, lastIndex) => (voter === n1 || voter === n3 ? lastIndex : 1));

    expect(first?.advice).to.deep.equal({ transferTo: n3 });
  });

  it('still hands over for another voter meanwhile', () => {
    const advice = adviceTo(true, cutFromN3, (voter, lastIndex) => (voter === n2 ? Math.min(30, lastIndex) : lastIndex), [n3], 35);

    expect(advice.map(({ second }) => second)).to.deep.equal([2, 7, 12, 33]);
  });

  it('keeps a leader that reaches a majority through relays only if no other could lead', () => {
    expect(adviceTo(false, [[n1], [n2], [n3]], (_, lastIndex) => lastIndex, [n2, n3])).to.deep.equal([]);
  });

  it('has a leader resign that has lost its quorum, once too few voters get its entries', () => {
    const five = nodes(5);
    const adverts = [[n1, n2], five, five.slice(1), five.slice(1), five.slice(1)];

    const [first] = adviceTo(false, adverts, (voter, lastIndex) => (voter === n1 || voter === n2 ? lastIndex : 0));

    expect(first).to.deep.equal({ second: 3, advice: 'resign' });
  });

  it('lets a leader without its quorum hand over, and not resign, while a bare majority gets its entries', () => {
    const [first] = adviceTo(false, cutFromN3, (voter, lastIndex) => (voter === n3 ? 0 : lastIndex));

    expect(first?.advice).to.deep.equal({ transferTo: n2 });
  });

  it('hands over despite unsteady links if it can commit nothing', () => {
    const [first] = adviceTo(true, cutFromN3, (voter, lastIndex) => (voter === n1 ? lastIndex : 0), [], 5, 2500);

    expect(first).to.deep.equal({ second: 3, advice: { transferTo: n2 } });
  });

  it('keeps a leader that is as well connected as any, however stuck a voter is', () => {
    expect(adviceTo(true, [voters, voters, voters], (voter, lastIndex) => (voter === n3 ? 0 : lastIndex))).to.deep.equal([]);
  });

  it('does not hand over for a voter that the better-connected one misses too', () => {
    const five = nodes(5);
    const adverts = [five.slice(0, 3), five.slice(0, 4), five.slice(0, 4), five.slice(1, 4), five.slice(4)];

    expect(adviceTo(true, adverts, (voter, lastIndex) => (voter === five[4] ? 0 : lastIndex))).to.deep.equal([]);
  });

  it('counts the time of a stuck voter from scratch after another node has led', () => {
    const matrix = new Matrix();
    for (const [i, heard] of cutFromN3.entries()) matrix.put(advert(voters[i] ?? n1, 1, heard), 0);
    const view = classify(n1, { members: voters, voters, byzantineQuorum: 3 }, matrix, 0);
    const log = {
      lastIndex: () => 5,
      matchIndex: (voter: NodeId) => (voter === n3 ? 0 : 5),
      silentMs: () => 0,
      regainedMs: () => -Infinity,
    };
    const place = new LeaderMover();
    place.advise(view, voters, true, log, 0);

    place.onFollowing();

    expect([3000, 4999, 5000].map((nowMs) => place.advise(view, voters, true, log, nowMs))).to.deep.equal([
      undefined,
      undefined,
      { transferTo: n2 },
    ]);
  });
});
