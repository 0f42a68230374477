import { expect } from 'chai';
import type { NodeId } from '../../src/core/ids.ts';
import { numberOf } from '../../src/gossip/dot.ts';
import { countersOf, Streams } from '../../src/gossip/streams.ts';
import { dot, n1, n2, n3, n4 } from './support.ts';

/** n1 and n2 are members. */
const streamsOf = (): Streams => new Streams((node) => node === n1 || node === n2);

/** The numbers of n1's values after this one; undefined if its stream is left out. */
function numbersAfter(streams: Streams, number: number): number[] | undefined {
  const [stream] = streams.after((node) => (node === n1 ? dot(n1, number).counter : undefined));
  return stream && Array.from(stream.values, ([counter]) => numberOf(counter));
}

function write(streams: Streams, node: NodeId, number: number, boot = 1): void {
  streams.add(dot(node, number, boot), `k${number}`);
  streams.advance(dot(node, number, boot));
}

describe('gossip: the stream of a writer', () => {
  it('lists the values after a counter, oldest first and each once, in whatever order they came', () => {
    const streams = streamsOf();
    for (const number of [2, 5, 5, 3, 1]) streams.add(dot(n1, number), `k${number}`);
    streams.remove(dot(n1, 3));
    streams.add(dot(n1, 3), 'k3');
    streams.remove(dot(n1, 2));

    expect([1, 0, 3, 4].map((number) => numbersAfter(streams, number))).to.deep.equal([[3, 5], [1, 3, 5], [5], [5]]);
    expect(numbersAfter(streams, 5)).to.equal(undefined);
  });

  it('lists a value once if it is stored again, as it is when a concurrent one joins it', () => {
    const streams = streamsOf();

    for (const number of [1, 2, 2]) streams.add(dot(n1, number), 'k');

    expect(numbersAfter(streams, 0)).to.deep.equal([1, 2]);
  });

  it('is left out for a peer that has it all or has not asked, in whatever order its values came', () => {
    const after = (numbers: number[], has: number): number[] | undefined => {
      const streams = streamsOf();
      for (const number of numbers) for (const node of [n2, n1]) streams.add(dot(node, number), 'k');
      return numbersAfter(streams, has);
    };

    expect([after([1, 2, 3], 3), after([1, 2, 5, 3], 4)]).to.deep.equal([undefined, [5]]);
  });

  it('is one of several in a digest, one for each start', () => {
    const places = countersOf([dot(n1, 4, 1), dot(n1, 7, 2)]);

    expect([1, 2].map((boot) => places.get(n1)?.get(boot))).to.deep.equal([dot(n1, 4, 1).counter, dot(n1, 7, 2).counter]);
  });

  it('is listed for writes that were seen, although their values are gone', () => {
    const streams = streamsOf();
    streams.advance(dot(n1, 4));

    expect([numbersAfter(streams, 3), numbersAfter(streams, 4)]).to.deep.equal([[], undefined]);
  });

  it('forgets the counters of removed values once they are more than half of over 64', () => {
    const isForgotten = (values: number, left: number): boolean => {
      const streams = streamsOf();
      for (let number = 1; number <= values; number++) streams.add(dot(n1, number), 'k');
      for (let number = values; number > left; number--) streams.remove(dot(n1, number));
      expect(numbersAfter(streams, 0)).to.have.length(left);
      return numbersAfter(streams, left) === undefined;
    };

    expect([isForgotten(64, 1), isForgotten(65, 32), isForgotten(66, 33)]).to.deep.equal([false, true, false]);
  });

  it('never goes back, except by a restart of the stream', () => {
    const streams = streamsOf();
    for (const number of [5, 3]) streams.advance(dot(n1, number));
    expect([streams.isSeen(dot(n1, 5)), streams.isSeen(dot(n1, 6))]).to.deep.equal([true, false]);

    for (const node of [n1, n2]) streams.restart(dot(node, 2));

    expect([streams.isSeen(dot(n1, 1)), streams.digest()]).to.deep.equal([false, []]);
  });

  it("knows a node's latest write in any start, of those without a gap before them", () => {
    const streams = streamsOf();
    write(streams, n1, 1, 2);
    write(streams, n1, 9, 1);
    streams.add(dot(n1, 7, 3), 'after a gap');

    expect([streams.latestOf(n1), streams.latestOf(n2)]).to.deep.equal([dot(n1, 1, 2).counter, 0]);
  });
});

describe('gossip: which streams are kept', () => {
  it("drops a member's earlier start with its last value, and always keeps the newest", () => {
    const streams = streamsOf();
    for (const number of [1, 2]) write(streams, n1, number, 1);
    write(streams, n1, 1, 2);

    for (const gone of [dot(n1, 1, 2), dot(n1, 1, 1)]) streams.remove(gone);
    expect(streams.digest()).to.deep.equal([dot(n1, 2, 1), dot(n1, 1, 2)]);
    streams.remove(dot(n1, 2, 1));

    expect(streams.digest()).to.deep.equal([dot(n1, 1, 2)]);
  });

  it('drops an empty start when the next one begins', () => {
    const streams = streamsOf();

    for (const boot of [1, 2]) streams.advance(dot(n1, 1, boot));

    expect(streams.digest()).to.deep.equal([dot(n1, 1, 2)]);
  });

  it('keeps the stream of a node that is no member only while it has a value', () => {
    const streams = streamsOf();
    write(streams, n3, 1);
    for (const node of [n2, n4]) streams.advance(dot(node, 1));
    expect(streams.digest()).to.deep.equal([dot(n3, 1), dot(n2, 1)]);

    streams.remove(dot(n3, 1));
    streams.setMembers((node) => node === n1);

    expect(streams.digest()).to.deep.equal([]);
  });

  it('limits the starts of each member, and of all other nodes together', () => {
    const streams = streamsOf();
    for (const boot of [1, 2]) write(streams, n1, 1, boot);
    write(streams, n3, 1);
    const fits = (node: NodeId, boot: number, starts: number): boolean => streams.hasRoomFor(dot(node, 9, boot), starts);

    expect([fits(n1, 2, 2), fits(n1, 3, 2), fits(n1, 3, 3), fits(n2, 1, 1)]).to.deep.equal([true, false, true, true]);
    expect([fits(n3, 1, 1), fits(n4, 1, 1), fits(n4, 1, 2)]).to.deep.equal([true, false, true]);
  });
});
