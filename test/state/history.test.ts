import { expect } from 'chai';
import type { TaskId } from '../../src/core/ids.ts';
import { attemptIn } from '../../src/tasks/history-records.ts';
import { sortOf } from '../../src/wire/history-block.ts';
import { Log, registration, submission, t1, t2, t3, taskIn } from '../support/state/log.ts';

const erasure = (...ids: TaskId[]) => ({ op: 'EraseTasks', ids: ids.map((task) => ({ task })) }) as const;

describe('state: the records of the history', () => {
  for (const [history, sorts] of Object.entries({
    all: ['attempt', 'attempt', 'succeeded', 'cancelled'],
    failures: ['attempt', 'cancelled'],
    none: [],
  }))
    it(`follow the queue's setting ${history}`, () => {
      const log = taskIn('running');
      log.must({
        op: 'PutQueue',
        queue: 'default',
        patch: JSON.stringify({ history }),
        paused: undefined,
        who: undefined,
        reason: undefined,
      });

      log.must({ op: 'ReleaseTask', task: t1, fence: log.task().fence });
      log.must({ op: 'FailTask', task: t1, fence: log.assign(), error: 'broken', retryable: true });
      log.later(60_000);
      log.tick();
      log.must({ op: 'CompleteTask', task: t1, fence: log.assign(), result: '1' });
      log.must(submission({ task: t2 }));
      log.must({ op: 'CancelTask', task: t2 });

      expect(log.kept.map(sortOf)).to.deep.equal(sorts);
      expect(log.kept.map(({ position }) => position)).to.deep.equal([...sorts.keys()]);
    });

  it("give a lost attempt no error of an earlier one, and one that hasn't begun no record", () => {
    const log = taskIn('retry_wait', { maxAttempts: 2 });
    log.later(60_000);
    log.tick();

    log.must({ op: 'ExpireLeases', leases: [{ task: t1, fence: log.assign() }] });
    log.must({ op: 'StartTask', task: t1, fence: log.assign() });
    log.must({ op: 'ExpireLeases', leases: [{ task: t1, fence: log.task().fence }] });

    expect(log.kept.map(attemptIn).map((each) => `${each?.reason}: ${each?.error}`)).to.deep.equal([
      'failed: broken',
      'lease_expired: undefined',
    ]);
  });

  it("don't change when their task is retried", () => {
    const log = taskIn('dead');

    log.must({ op: 'RetryTask', task: t1 });

    expect(log.kept.map(sortOf)).to.deep.equal(['dead', 'retried']);
  });
});

describe('state: erasures', () => {
  it('leave neither error nor late result in the state', () => {
    const log = taskIn('running', { maxAttempts: 1, payload: '"private"' });
    log.must({ op: 'FailTask', task: t1, fence: log.task().fence, error: 'private', retryable: true });
    log.refusal({ op: 'CompleteTask', task: t1, fence: log.task().fence, result: '"private"' });

    log.must(erasure(t1));

    expect(JSON.stringify([...log.state.snapshot()])).to.not.contain('private');
  });

  it('are refused for a task that an unfinished one names', () => {
    const log = taskIn('succeeded');
    log.must(submission({ task: t2, options: { after: [t1] } }));

    expect(log.refusal(erasure(t3, t1))).to.equal('wrong_state');
    expect(log.state.history.erasures.size).to.equal(0);
  });

  it("don't hide a later task with the id", () => {
    const log = new Log();
    for (const command of [registration(), erasure(t1), submission(), { op: 'CancelTask', task: t1 } as const]) log.must(command);

    expect(log.kept.map((record) => log.state.history.isErased(record))).to.deep.equal([false]);
  });

  it('have a limit, until the floor rises above them, which never passes the present', () => {
    const log = new Log({ maxErasures: 2 });
    log.must(erasure(t1, t2));
    expect(log.refusal(erasure(t3))).to.equal('overloaded');

    for (const floorTs of [2 * log.ts, 1]) log.must({ op: 'PutHistory', keepMs: undefined, floorTs });

    expect(log.state.history.floorTs).to.equal(log.ts);
    expect(log.apply(erasure(t3)).ok).to.equal(true);
  });

  it('leave the list after keepMs, and raise the floor to their time', () => {
    const log = new Log();
    log.must(erasure(t1));
    const { ts, history } = log.state;

    log.ts = log.state.nextDueTs() ?? 0;
    log.tick();

    expect([log.ts - ts, history.floorTs, history.erasures.size]).to.deep.equal([history.keepMs, ts, 0]);
  });
});
