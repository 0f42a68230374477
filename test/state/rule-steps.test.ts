import { expect } from 'chai';
import { work, WorkLog } from '../support/state/work-log.ts';

describe('the rules for tied tasks', () => {
  it('take a limited number of steps, to which equal values and tasks with a queue add none', () => {
    const log = new WorkLog();
    const when = { a: { re: `${'.*a'.repeat(30)}z` } };
    log.must({ op: 'PutRoutes', rules: [{ id: 'r', when, to: 'default', by: undefined }], ifVersion: undefined });
    const tied = (prefix: string, kinds: number, queue?: string) => ({
      op: 'SubmitTasks' as const,
      tasks: Array.from({ length: 300 }, (_, k) => work(`${prefix}${k}`, { queue, labels: { a: `${k % kinds}`.padEnd(256, 'a') } })),
    });
    expect(log.refusal(tied('many', 300))).to.equal('too_large');
    log.must(tied('equal', 2));
    log.must(tied('named', 300, 'default'));
  });
});
