import { expect } from 'chai';
import { a1, Log, registration, submission, t1, t2, taskIn } from '../support/state/log.ts';

describe('state: tasks that have arrived', () => {
  it('stay with their agent when their node takes them for lost, and no attempt has begun', () => {
    const log = taskIn('assigned');
    const { fence } = log.task();

    log.must({ op: 'ReceiveTasks', tasks: [{ task: t1, fence }] });
    log.must({ op: 'RequeueTasks', tasks: [{ task: t1, fence, wasSent: true }] });

    expect(log.task()).to.include({ state: 'assigned', fence, agent: a1, via: undefined });
  });

  it('keep their keys all the while, so that the tasks behind them are not moved', () => {
    const log = new Log();
    log.must(registration());
    for (const task of [t1, t2]) log.must(submission({ task, options: { key: 'k' } }));
    const fence = log.assign();
    let looks = 0;
    Object.defineProperty(log.task(t2), 'priority', { get: () => Math.min(0, looks++) });

    log.must({ op: 'ReceiveTasks', tasks: [{ task: t1, fence }] });

    expect(looks).to.equal(0);
  });

  it('arrive together or not at all', () => {
    const log = new Log();
    log.must(registration({ concurrency: 2 }));
    for (const task of [t1, t2]) log.must(submission({ task }));
    const known = log.assign(t1);
    const old = log.assign(t2);
    log.must({ op: 'RequeueTasks', tasks: [{ task: t2, fence: old, wasSent: true }] });

    const refusal = log.refusal({
      op: 'ReceiveTasks',
      tasks: [
        { task: t1, fence: known },
        { task: t2, fence: old },
      ],
    });

    expect(refusal).to.equal('stale_fence');
    expect(log.task(t1).via).to.not.equal(undefined);
  });
});
