import { expect } from 'chai';
import { defined } from '../../src/core/assert.ts';
import { ReadThrottle, type Pausable } from '../../src/intake/read-throttle.ts';

describe('intake: connections whose reads take long', () => {
  let turns: (() => void)[];
  let paused: Set<number>;
  let reads: ReadThrottle;
  const all = Array.from({ length: 9 }, (_, id): Pausable => ({ pause: () => void paused.add(id), resume: () => void paused.delete(id) }));
  const read = (id: number, ms: number): void => reads.charge(defined(all[id], 'there are nine'), ms);

  beforeEach(() => {
    turns = [];
    paused = new Set();
    reads = new ReadThrottle({ defer: (job) => void turns.push(job) }, () => all);
  });

  it('wait once a turn is used up, and go on in their order; quick ones need not wait', () => {
    read(0, 45);
    for (let id = 1; id < 7; id++) read(id, 10);
    read(7, 0.1);

    expect([...paused]).to.deep.equal([1, 2, 3, 4, 5, 6]);
    turns.shift()?.();
    expect([...paused]).to.deep.equal([5, 6]);
    turns.shift()?.();
    expect([paused.size, turns.length]).to.deep.equal([0, 0]);
  });

  it('all go on in the next turn if they have sent little, however slow the machine is', () => {
    for (const connection of all) reads.charge(connection, 20, 300);
    turns.shift()?.();

    expect(paused.size).to.equal(0);
  });

  it('wait also if each of their reads is quick', () => {
    for (let count = 0; count < 1000; count++) read(0, 0.1);

    expect([...paused]).to.deep.equal([0]);
  });

  it('end a turn that is far too long for all, and then let those go first that had no time', () => {
    for (let id = 0; id < 6; id++) read(id, 0.1);
    read(6, 150);

    expect(paused.size).to.equal(9);
    turns.shift()?.();
    expect([...paused]).to.deep.equal([4, 5, 6]);
  });
});
