import { expect } from 'chai';
import { SteadyMap } from '../../src/core/steady-map.ts';

describe('core: a steady map', () => {
  it('has what a plain map has, through many sweeps', () => {
    const steady = new SteadyMap<number, number>();
    const plain = new Map<number, number>();
    for (let i = 0; i < 20_000; i++) {
      const key = (i * 7919) % 2003;
      for (const map of [steady, plain]) {
        if (i % 3 === 0) map.delete(key);
        else map.set(key, i % 5);
      }
    }

    expect(steady.size).to.equal(plain.size);
    expect(new Map([...steady.keys()].map((key) => [key, steady.get(key)]))).to.deep.equal(plain);
  });

  it('gives a key that comes back its old entry, unless many others were deleted meanwhile', () => {
    const map = new SteadyMap<string, true>();
    for (const key of ['soon', 'late', 'stays']) map.set(key, true);
    map.delete('late');
    map.delete('soon');
    map.set('soon', true);
    for (let i = 0; i < 1024; i++) {
      map.set(`${i}`, true);
      map.delete(`${i}`);
    }
    map.set('late', true);

    expect([...map.keys()]).to.deep.equal(['soon', 'stays', 'late']);
  });
});
