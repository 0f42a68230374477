import { expect } from 'chai';
import * as fc from 'fast-check';
import { type ClaimedRun, runsOf, tasksOf } from '../../src/wire/claimed-runs.ts';
import { pack, unpack } from '../../src/wire/pack.ts';

describe('wire: the answer to a claim in runs', () => {
  it('names shared fields once, and begins a new run where the fields change', () => {
    const [a, b, c] = ['a', 'b', 'c'].map((taskId, fence) => ({ taskId, fence, type: 't', queue: 'q' }));
    const other = { taskId: 'd', fence: 3, type: 't' };

    expect(runsOf([{ ...a }, { ...b }, { ...c }, other])).to.deep.equal([
      [3, a, { taskId: ['b', 'c'], fence: [1, 2] }],
      [1, other, {}],
    ]);
  });

  it('brings the same tasks as an answer with a record for each', async () => {
    const fields = {
      taskId: fc.string(),
      type: fc.constantFrom('a', 'b'),
      deadlineMs: fc.constantFrom(undefined, 0, 5),
      queue: fc.constant('q'),
      after: fc.array(fc.record({ id: fc.string() }), { maxLength: 1 }),
    };
    const task = fc.record(fields, { requiredKeys: ['taskId', 'type', 'deadlineMs'] });

    const property = fc.property(fc.array(task), (tasks) => {
      const runs = unpack(pack(runsOf(tasks))) as ClaimedRun<object>[];

      expect(tasksOf(runs)).to.deep.equal(unpack(pack(tasks)));
    });
    await fc.assert(property, { numRuns: 200, seed: 1 });
  });
});
