import { expect } from 'chai';
import { nodeId } from '../../src/core/ids.ts';
import { merge, write } from '../../src/gossip/entry.ts';
import { Slot } from '../../src/gossip/slot.ts';

const entry = (node: string, counter: number, bytes?: number[]) =>
  write(undefined, {
    dot: { node: nodeId(node), counter },
    stamp: 10 * counter,
    generation: counter,
    role: counter % 2 === 0 ? 'owner' : 'observer',
    value: bytes && new Uint8Array(bytes),
  });

describe('gossip: the slot of a key', () => {
  it('gives back each entry, and changes none that it has taken or given before', () => {
    const entries = () => [
      entry('a', 1, [1, 1]),
      entry('b', 2, [2, 2]),
      entry('a', 3, [3]),
      entry('a', 4),
      merge(entry('a', 5, [5]), entry('b', 6, [6])),
      entry('a', 7, [7]),
      { ...entry('a', 8, [8]), vector: entry('a', 9).vector },
      entry('a', 10, [10]),
      entry('a', 11, [11]),
    ];
    const slot = new Slot('key', entry('a', 1));
    const taken = entries();

    const given = taken.map((each) => {
      slot.write(each);
      return slot.read();
    });

    expect([given, taken]).to.deep.equal([entries(), entries()]);
  });

  it('has a tombstone after concurrent values', () => {
    const slot = new Slot('key', merge(entry('a', 5, [5]), entry('b', 6, [6])));

    slot.write(entry('a', 7));

    expect(slot.read()).to.deep.equal(entry('a', 7));
  });

  it("overwrites one writer's value in place, so that an update leaves nothing for the garbage collector", () => {
    const slot = new Slot('key', entry('a', 1, [1]));
    slot.write(entry('a', 1, [1]));
    const bytes = slot.peek().siblings[0]?.value;

    slot.write(entry('a', 2, [2]));

    expect(bytes).to.deep.equal(Uint8Array.of(2));
  });
});
