import { expect } from 'chai';
import * as fc from 'fast-check';
import { AgingMap } from '../../src/core/aging-map.ts';

describe('registry: map that knows its oldest entry', () => {
  it('names the first of its keys, whatever was added, deleted and added again @slow', async () => {
    const step = fc.record({ key: fc.nat(5), does: fc.constantFrom('set', 'set', 'delete', 'ask') });

    await fc.assert(
      fc.property(fc.array(step, { size: '+1' }), (steps) => {
        const map = new AgingMap<number, string>([[0, 'first']]);
        for (const { key, does } of steps) {
          if (does === 'set') map.set(key, does);
          else if (does === 'delete') map.delete(key);
          else expect(map.oldest).to.equal([...map.keys()][0]);
        }
      }),
      { numRuns: 1000, seed: 1 },
    );
  });
});
