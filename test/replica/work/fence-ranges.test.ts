import { expect } from 'chai';
import * as fc from 'fast-check';
import { taskId } from '../../../src/core/ids.ts';
import { type FenceRange, FenceRanges } from '../../../src/replica/work/fence-ranges.ts';

describe('replica: ranges of fences', () => {
  it('knows of each fence what a map would, however its ranges are set, changed and deleted', async () => {
    const step = fc.record({ kind: fc.constantFrom('set', 'change', 'delete'), fence: fc.nat(30), count: fc.integer({ min: 1, max: 12 }) });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 30, size: 'max' }), (steps) => {
        const ranges = new FenceRanges<FenceRange & { mark: number }>();
        const marks = new Map<number, number>();
        for (const [mark, { kind, fence, count }] of steps.entries()) {
          const fences = Array.from({ length: count }, (_, k) => fence + k);
          if (kind === 'set') ranges.set({ fence, tasks: fences.map((each) => taskId(`t${each}`)), mark });
          else if (kind === 'change') for (const range of ranges.cut(fence, count)) range.mark = mark;
          else ranges.delete(fence, count);
          for (const each of fences)
            if (kind === 'delete') marks.delete(each);
            else if (kind === 'set' || marks.has(each)) marks.set(each, mark);
        }

        const found = [...ranges].flatMap(({ fence, tasks, mark }) => tasks.map((task, k) => [fence + k, task, mark]));
        expect(found).to.deep.equal([...marks].toSorted(([a], [b]) => a - b).map(([fence, mark]) => [fence, `t${fence}`, mark]));
      }),
    );
  });
});
