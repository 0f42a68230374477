import { expect } from 'chai';
import { SteadySet } from '../../src/core/steady-set.ts';

describe('core: a steady set', () => {
  it('has what a plain set has, while it grows and shrinks', () => {
    const steady = new SteadySet<number>();
    const plain = new Set<number>();
    for (let i = 0; i < 12_000; i++) {
      const key = i % 5 === 0 ? 7 : (i * 7919) % 503;
      const isDeleted = i % 3 === 0 || i % 4000 > 3000;
      if (steady[isDeleted ? 'delete' : 'add'](key) !== (plain.has(key) === isDeleted)) expect.fail(`step ${i}`);
      plain[isDeleted ? 'delete' : 'add'](key);
      if (i % 400 === 0) expect([steady.size, new Set(steady)]).to.deep.equal([plain.size, plain]);
    }
  });
});
