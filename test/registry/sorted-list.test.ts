import { expect } from 'chai';
import * as fc from 'fast-check';
import { InvariantError } from '../../src/core/assert.ts';
import { SortedList } from '../../src/registry/sorted-list.ts';

const ascending = (a: number, b: number): number => a - b;

describe('registry: sorted list', () => {
  it('has the same items as a sorted set, through additions, deletions and seeks', async () => {
    const steps = fc.array(fc.record({ item: fc.nat(40), kind: fc.constantFrom('add', 'delete', 'seek') }), { maxLength: 200 });
    await fc.assert(
      fc.property(steps, (script) => {
        const list = new SortedList<number>(ascending);
        const model = new Set<number>();
        for (const { item, kind } of script) {
          if (kind === 'delete') expect(list.delete(item)).to.equal(model.delete(item));
          else if (kind === 'add' && !model.has(item)) {
            model.add(item);
            list.add(item);
          }
          const sorted = [...model].toSorted(ascending);
          expect([...list.from((each) => each < item)]).to.deep.equal(sorted.filter((each) => each >= item));
          expect([list.size, list.first()]).to.deep.equal([sorted.length, sorted[0]]);
        }
      }),
      { numRuns: 50 },
    );
  });

  it('adds and deletes many items at once, across chunks and between others, and leaves a frozen view alone', async () => {
    const step = fc.record({ from: fc.nat(2000), count: fc.nat(1200), stride: fc.constantFrom(1, 1, 2, 7), isAdded: fc.boolean() });
    await fc.assert(
      fc.property(fc.array(step), (steps) => {
        const list = new SortedList<number>(ascending);
        const model = new Set<number>();
        for (const { from, count, stride, isAdded } of steps) {
          const items = Array.from({ length: count }, (_, k) => from + k * stride).filter((item) => model.has(item) !== isAdded);
          const before = [...list].join();
          const view = list.freeze();
          list[isAdded ? 'addAll' : 'deleteAll'](items);
          for (const item of items) model[isAdded ? 'add' : 'delete'](item);

          const sorted = [...model].toSorted(ascending);
          expect([[...list].join(), list.size, list.last()]).to.deep.equal([sorted.join(), sorted.length, sorted.at(-1)]);
          expect(list.leading(count).join()).to.equal(sorted.slice(0, count).join());
          expect([...view].join()).to.equal(before);
          view.release();
        }
      }),
      { numRuns: 30 },
    );
  });

  for (const [what, step] of [
    ['rising', 1],
    ['falling', 9_999],
    ['scattered', 7_919],
  ] as const) {
    it(`keeps ten thousand ${what} items in order, and empties again`, () => {
      const list = new SortedList<number>(ascending);
      const items = Array.from({ length: 10_000 }, (_, i) => (i * step) % 10_000);
      for (const item of items) list.add(item);

      const inOrder = [...list];
      const tail = [...list.from((item) => item < 9_990)];
      const deleted = items.filter((item) => list.delete(item)).length;

      expect(inOrder).to.deep.equal(items.toSorted(ascending));
      expect(tail).to.deep.equal([9_990, 9_991, 9_992, 9_993, 9_994, 9_995, 9_996, 9_997, 9_998, 9_999]);
      expect([deleted, list.size, list.first()]).to.deep.equal([10_000, 0, undefined]);
    });
  }

  it('goes backwards from any place, across its chunks', () => {
    const list = new SortedList<number>((a, b) => a - b);
    expect([...list.backwards(() => true)]).to.deep.equal([]);
    for (let i = 0; i < 1200; i++) list.add(i);

    for (const end of [0, 1, 511, 512, 513, 1024, 1200])
      expect([...list.backwards((item) => item < end)]).to.deep.equal(Array.from({ length: end }, (_, i) => end - 1 - i));
  });

  it('takes an item once', () => {
    const list = new SortedList<number>(ascending);
    list.add(1);

    expect(() => list.add(1)).to.throw(InvariantError);
  });
});

const range = (from: number, count: number, stride = 1): number[] => Array.from({ length: count }, (_, k) => from + k * stride);

describe('registry: the work of a sorted list', () => {
  /** The even numbers from 0 to 3,998, in four chunks. `cost` counts the comparisons of a change. */
  function evens(): { list: SortedList<number>; cost: (change: () => unknown) => number } {
    let comparisons = 0;
    const list = new SortedList<number>((a, b) => {
      comparisons++;
      return a - b;
    });
    for (const item of range(0, 2000, 2)) list.add(item);
    const cost = (change: () => unknown): number => {
      comparisons = 0;
      change();
      return comparisons;
    };
    return { list, cost };
  }

  it('has no search for new last items, or for the deletion of first ones', () => {
    const { list, cost } = evens();

    expect(cost(() => list.add(5000))).to.equal(1);
    expect(cost(() => list.addAll([5001, 5002, 5003]))).to.equal(1);
    expect(cost(() => list.delete(0))).to.be.at.most(1);
    expect(cost(() => list.deleteAll([2, 4, 6]))).to.equal(0);
  });

  it('has one search for many items of one gap, and one for each chunk from which items are deleted', () => {
    const { list, cost } = evens();

    expect(cost(() => list.addAll(range(3990.01, 40, 0.01)))).to.be.below(25);
    expect(cost(() => list.deleteAll(range(100, 1000, 2)))).to.be.below(45);
  });

  it('takes no item twice, wherever it is, and deletes none that it lacks', () => {
    for (const item of [0, 1022, 1024, 3998]) {
      expect(() => evens().list.add(item)).to.throw('in a sorted list once');
      expect(() => evens().list.addAll([item, 5000])).to.throw('in a sorted list once');
      expect(evens().list.delete(item + 1)).to.equal(false);
    }
    expect(() => evens().list.addAll([3997, 3998])).to.throw('in a sorted list once');
    expect(() => evens().list.deleteAll([1])).to.throw('only an item of a sorted list');
  });

  it('keeps a view as it was through single changes, also after the release of another view', () => {
    const { list } = evens();
    const released = list.freeze();
    const view = list.freeze();
    released.release();

    list.add(1);
    list.delete(2000);
    list.add(5000);

    expect([...view].join()).to.equal(range(0, 2000, 2).join());
  });

  it('takes single items and many in turn, in any chunk', () => {
    const { list } = evens();

    for (const item of range(1, 600, 2)) list.add(item);
    list.addAll(range(0.5, 1200));

    expect([...list].join()).to.equal([...range(0, 2400, 0.5), ...range(1200, 1400, 2)].join());
  });

  it('copies no chunk once its last view is released', () => {
    const { list } = evens();
    const views = [list.freeze(), list.freeze()];
    for (const view of views) view.release();

    list.delete(0);

    expect([...(views[0] ?? [])][0], 'the chunk has changed in place').to.equal(2);
  });

  it('asks few questions to find where to go backwards from', () => {
    let questions = 0;

    const [item] = evens().list.backwards((each) => ++questions > 0 && each < 5);

    expect(item).to.equal(4);
    expect(questions).to.be.below(15);
  });
});
