import { expect } from 'chai';
import { taskId } from '../../src/core/ids.ts';
import { Log, registration, submission, t1, t2, t3 } from '../support/state/log.ts';

describe('state: text of unfinished tasks', () => {
  it('errors of tasks that will be tried again count like payloads, and are not kept beyond their bound', () => {
    const log = new Log({ maxTaskText: 500 });
    const tasks = [t1, t2, t3];
    log.must(registration());
    for (const task of tasks) log.must(submission({ task, payload: '1' }));
    for (const task of tasks) log.must({ op: 'FailTask', task, fence: log.assign(task), error: 'e'.repeat(200), retryable: true });

    const code = log.refusal(submission({ task: taskId('t4'), payload: `"${'x'.repeat(100)}"` }));

    expect(tasks.map((task) => log.task(task).error?.length)).to.deep.equal([200, 200, undefined]);
    expect(tasks.map((task) => log.task(task).state)).to.deep.equal(['retry_wait', 'retry_wait', 'retry_wait']);
    expect(code).to.equal('overloaded');
  });
});
