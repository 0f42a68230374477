import { expect } from 'chai';
import { taskId } from '../../src/core/ids.ts';
import { a1, Log, registration, submission } from '../support/state/log.ts';

const limits = { maxTaskText: 50_000, maxTerminalText: 10_000, maxDeadText: 10_000 };
const ids = Array.from({ length: 200 }, (_, i) => taskId(`before-${i}`));
const large = 'x'.repeat(1000);

/** Length of the results, errors and titles that the state keeps. */
const keptIn = ({ state }: Log): number =>
  [...state.tasks].reduce(
    (sum, { result = '', error = '', extras }) => sum + result.length + error.length + (extras?.title ?? '').length,
    0,
  );

describe('state: ended tasks that an unfinished one names', () => {
  for (const op of ['CompleteTask', 'FailTask'] as const)
    it(`take limited room, whatever comes with ${op}`, () => {
      const log = new Log(limits);
      const { index: generation } = log.apply(registration({ concurrency: ids.length }));
      for (const task of ids) log.must(submission({ task }));
      log.must(submission({ delayMs: 86_400_000, options: { after: ids } }));

      for (const task of ids) {
        log.must({ op: 'TakeTask', task, agent: a1, generation });
        const { fence } = log.task(task);
        log.apply(op === 'CompleteTask' ? { op, task, fence, result: `"${large}"` } : { op, task, fence, error: large, retryable: false });
      }

      // Long errors have a sixteenth of the room.
      const [least, most] = op === 'FailTask' ? [3000, 3125] : [40_000, 60_000];
      expect(keptIn(log)).to.be.within(least, most);
    });

  it('take limited room with their options', () => {
    const log = new Log(limits);

    for (const task of ids) {
      log.apply(submission({ task, options: { title: large } }));
      log.apply(submission({ task: taskId(`after-${task}`), options: { after: [task] } }));
      log.apply({ op: 'CancelTask', task });
    }

    expect(keptIn(log)).to.be.within(20_000, 60_000);
  });
});
