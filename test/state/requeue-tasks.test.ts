import { expect } from 'chai';
import { a1, t1, taskIn } from '../support/state/log.ts';

describe('state: tasks that did not reach their agents', () => {
  it('a task that reached no agent goes back, however often, and nothing counts', () => {
    const log = taskIn('pending', { maxAttempts: 1 });

    for (let i = 0; i < 100; i++) log.must({ op: 'RequeueTasks', tasks: [{ task: t1, fence: log.assign(), wasSent: false }] });

    expect(log.task()).to.include({ state: 'pending', attempt: 0, releases: 0, agent: undefined, via: undefined });
    expect(log.task().excluded).to.deep.equal([]);
    expect(log.load()).to.equal(0);
  });

  it('a task that may have reached its agents comes to an end', () => {
    const log = taskIn('pending', { maxAttempts: 1 });

    for (let i = 0; i < 33; i++) log.must({ op: 'RequeueTasks', tasks: [{ task: t1, fence: log.assign(), wasSent: true }] });

    expect(log.task()).to.include({ state: 'dead', attempt: 1, releases: 32 });
  });

  it('a task that its agent has begun stays there, whatever its node believes', () => {
    const log = taskIn('running');
    const { fence } = log.task();

    log.must({ op: 'RequeueTasks', tasks: [{ task: t1, fence, wasSent: false }] });

    expect(log.task()).to.include({ state: 'running', fence, agent: a1 });
  });

  it('a task that was cancelled on its way to its agent ends at once', () => {
    const log = taskIn('cancelling');

    log.must({ op: 'RequeueTasks', tasks: [{ task: t1, fence: log.task().fence, wasSent: false }] });

    expect(log.task()).to.include({ state: 'cancelled' });
    expect(log.load()).to.equal(0);
  });
});
