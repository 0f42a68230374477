import { expect } from 'chai';
import { taskId } from '../../src/core/ids.ts';
import { allDeadTasks } from '../../src/tasks/limits.ts';
import { settings, work, WorkLog } from '../support/state/work-log.ts';

function kill(log: WorkLog, ids: readonly string[], payload = '1'): void {
  for (const id of ids) {
    log.submit(id, { payload });
    log.starts(id);
    log.fail(id);
  }
}

const idsOf = (count: number): readonly string[] => Array.from({ length: count }, (_, k) => `d${k}`);

describe('state: dead tasks', () => {
  for (const [version, kept] of [
    [9, 1000],
    [10, 1200],
  ] as const)
    it(`are ${kept} after 1,200 deaths in state version ${version}`, () => {
      const log = new WorkLog({}, version);

      kill(log, idsOf(1200));
      log.tick();

      expect(log.state.tasks.counts().dead).to.equal(kept);
    });

  it('stay in the queues that had the old default, after an upgrade', () => {
    const log = new WorkLog({}, 9);
    log.must(settings('plain', {}));
    log.must(settings('chosen', { dead: { keep: 5 } }));
    log.restore();
    const keeps = () => [...log.state.queues.values()].map((queue) => queue.settings.dead.keep);
    expect(keeps()).to.deep.equal([1000, 1000, 5]);

    log.must({ op: 'SetStateVersion', version: 10 });

    expect(keeps()).to.deep.equal([allDeadTasks, allDeadTasks, 5]);
  });

  for (const [what, limits] of [
    ['number', { maxDead: 1, maxTasks: 2 }],
    ['text', { maxDeadText: 1100, maxTaskText: 2200 }],
  ] as const)
    it(`take the room of new tasks once their ${what} exceeds their own`, () => {
      const log = new WorkLog(limits);
      const payload = JSON.stringify('x'.repeat(1000));
      kill(log, idsOf(3), payload);
      log.tick();

      const refused = log.apply(work('new', { payload }));
      log.must({ op: 'PurgeTask', task: taskId('d0') });

      expect(refused.ok || refused.failure.detail).to.contain('quorate dlq retry');
      expect(log.state.tasks.counts().dead).to.equal(2);
      expect(log.apply(work('new', { payload })).ok).to.equal(true);
    });

  it('keep only the beginning of an error once errors fill their room', () => {
    const log = new WorkLog({ maxDeadText: 1500 });
    const error = 'e'.repeat(1000);

    for (const id of ['first', 'second']) {
      log.submit(id);
      log.starts(id);
      log.must({ op: 'FailTask', ...log.holding(id), error, retryable: false });
    }

    expect([...log.state.tasks].map((task) => task.error)).to.deep.equal([error, `${'e'.repeat(200)}…`]);
  });
});
