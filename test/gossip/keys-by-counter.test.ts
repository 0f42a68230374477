import { expect } from 'chai';
import { SeededRandom } from '../../src/core/random.ts';
import { KeysByCounter } from '../../src/gossip/keys-by-counter.ts';

describe('gossip: the keys of a stream by their counters', () => {
  it('are those of a map, in whatever order values come and go', () => {
    for (let seed = 1; seed <= 20; seed++) {
      const random = new SeededRandom(seed);
      const keys = new KeysByCounter();
      const model = new Map<number, string>();
      let newest = 0;
      for (let step = 0; step < 1500; step++) {
        const old = Math.max(1, newest - random.below(200));
        const choice = random.below(10);
        if (choice < 4) {
          const counter = choice < 2 ? (newest += 1 + random.below(3)) : old;
          keys.add(counter, `key ${step}`);
          model.set(counter, `key ${step}`);
        } else {
          keys.remove(old);
          model.delete(old);
        }
        expect(keys.size).to.equal(model.size);
        if (random.below(5 * seed) > 0) continue;
        expect(keys.bound).to.be.at.least(Math.max(0, ...model.keys()));
        expect([...keys.after(old)]).to.deep.equal([...model].filter(([counter]) => counter > old).toSorted(([a], [b]) => a - b));
      }
    }
  });
});
