import { expect } from 'chai';
import * as fc from 'fast-check';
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

  it('treats numbers that are far apart like all others, also in a new table', () => {
    const keys = [1, 2 ** 40, 0.5, 2, -(2 ** 30)];
    const map = new TransientMap<number, string>(keys.map((key) => [key, 'first']));

    map.set(2 ** 40, 'second');
    map.delete(1);
    for (let key = 2 ** 40 + 1; key < 2 ** 40 + 3000; key++) {
      map.set(key, 'passing');
      map.delete(key);
    }

    expect([...map.keys()]).to.deep.equal(keys.slice(1));
    expect(keys.map((key) => map.get(key))).to.deep.equal([undefined, 'second', 'first', 'first', 'first']);
    expect([map.delete(2 ** 40), map.delete(2 ** 40), map.has(2), map.oldest, map.size]).to.deep.equal([true, false, true, 0.5, 3]);
  });

  it('does what a plain map does, whether its keys rise or not', async () => {
    const step = fc.record({
      op: fc.constantFrom('next', 'next', 'set', 'delete', 'oldest', 'pass', 'clear'),
      by: fc.integer({ min: 0, max: 5 }),
    });

    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60, size: 'max' }), (steps) => {
        const map = new TransientMap<number, number>();
        const plain = new Map<number, number>();
        let counter = 0;
        for (const [at, { op, by }] of steps.entries()) {
          const [oldest] = plain.keys();
          if (op === 'next') counter += by;
          for (const each of [map, plain]) {
            if (op === 'next' || op === 'set') each.set(op === 'next' ? counter : counter - by, at);
            else if (op === 'delete' || op === 'oldest') each.delete(op === 'delete' ? counter - by : (oldest ?? 0));
            else if (op === 'clear') each.clear();
            else
              for (let key = counter + 1; key <= counter + 100 * by; key++) {
                each.set(key, at);
                each.delete(key);
              }
          }
          if (op === 'pass') counter += 100 * by;
          const seen = (each: typeof map | typeof plain) => [[...each], each.size, each.get(counter - by), each.has(counter - by)];
          expect([map.oldest, seen(map)]).to.deep.equal([[...plain.keys()][0], seen(plain)]);
        }
      }),
    );
  });

  it('stays quick with numbers that V8 would put into one chain', () => {
    const keys = Array.from({ length: 60_000 }, (_, at) => withHash(at << 15));
    const before = process.cpuUsage();

    const map = new TransientMap(keys.map((key) => [key, true]));

    expect(map.size).to.equal(keys.length);
    expect(process.cpuUsage(before).user / 1000).to.be.below(1000);
  });
});

/** Undoes `ComputeUnseededHash` of V8, step by step. */
function withHash(hash: number): number {
  const unshifted = (value: number, bits: number): number => (bits >= 32 ? value : unshifted(value ^ (value >>> bits), 2 * bits));
  const by2057 = 0xc8de0639;
  const by5 = 0xcccccccd;
  const by32767 = 0xbfff7fff;
  return Math.imul(unshifted(Math.imul(unshifted(Math.imul(unshifted(hash, 16), by2057), 4), by5), 12) + 1, by32767);
}
