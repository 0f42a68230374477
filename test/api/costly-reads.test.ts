import { expect } from 'chai';
import { CostlyReads, type Pausable } from '../../src/api/costly-reads.ts';

describe('api: connections whose reads take long', () => {
  let turns: (() => void)[];
  let paused: Set<number>;
  let reads: CostlyReads;
  const connection = (id: number): Pausable => ({ pause: () => void paused.add(id), resume: () => void paused.delete(id) });

  beforeEach(() => {
    [turns, paused] = [[], new Set()];
    reads = new CostlyReads({ defer: (job) => void turns.push(job) });
  });

  it('wait once a turn is used up, and go on in their order; quick ones never wait', () => {
    for (let id = 0; id < 7; id++) reads.charge(connection(id), 30);
    reads.charge(connection(7), 0.1);

    expect([...paused]).to.deep.equal([1, 2, 3, 4, 5, 6]);
    turns.shift()?.();
    expect([...paused]).to.deep.equal([5, 6]);
    turns.shift()?.();
    expect([paused.size, turns.length]).to.deep.equal([0, 0]);
  });

  it('keep their place when all are paused for the rest of a turn', () => {
    const all = Array.from({ length: 8 }, (_, id) => connection(id));
    for (const each of all.slice(0, 6)) reads.charge(each, 50);

    reads.endTurn(all);

    expect(paused.size).to.equal(8);
    for (const turn of turns.splice(0)) turn();
    expect([...paused]).to.deep.equal([4, 5]);
  });

  it('wait also if each of their reads is quick, and flood only in a turn that is far too long', () => {
    const [busy, calm] = [connection(0), connection(1)];

    for (let read = 0; read < 1000; read++) reads.charge(busy, 0.1);
    expect([[...paused], reads.isFlooding(busy)]).to.deep.equal([[0], false]);
    reads.charge(busy, 200);
    reads.charge(calm, 0.1);
    expect([reads.isFlooding(busy), reads.isFlooding(calm)]).to.deep.equal([true, false]);
    turns.shift()?.();
    expect(reads.isFlooding(busy)).to.equal(false);
  });
});
