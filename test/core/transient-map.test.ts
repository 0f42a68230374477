import { expect } from 'chai';
import { TransientMap } from '../../src/core/transient-map.ts';

describe('core: a map for entries that come and go', () => {
  it('keeps its entries in order, however many have passed through it', () => {
    const map = new TransientMap<number, string>([[-3, 'stays']]);

    for (let key = 0; key < 10_000; key++) {
      map.set(key, `value ${key}`);
      map.delete(key - 2);
    }

    expect([...map]).to.deep.equal([
      [-3, 'stays'],
      [9998, 'value 9998'],
      [9999, 'value 9999'],
    ]);
    expect([map.oldest, map.size]).to.deep.equal([-3, 3]);
  });

  it('shows a reader no entry that was deleted meanwhile, and those that were added', () => {
    const map = new TransientMap<number, number>([1, 2].map((key) => [key, key]));
    const seen: number[] = [];

    for (const key of map.keys()) {
      seen.push(key);
      if (key !== 1) continue;
      for (let passing = 10; passing < 10_000; passing++) {
        map.set(passing, passing);
        map.delete(passing);
      }
      map.delete(2);
      map.set(3, 3);
    }

    expect(seen).to.deep.equal([1, 3]);
  });
});
