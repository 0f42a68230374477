import { expect } from 'chai';
import { defined } from '../../src/core/assert.ts';
import { taskId } from '../../src/core/ids.ts';
import { agentReasonOf } from '../../src/tasks/gates/explain.ts';
import { signatureOf, signatureWith } from '../../src/tasks/signature.ts';
import { WorkLog } from '../support/state/work-log.ts';

describe('a large task that ends', () => {
  it('displaces only a few small ones, and a Tick the rest, also after a restore', () => {
    const log = new WorkLog({ maxTerminalText: 1000 });
    for (let k = 0; k <= 100; k++) {
      log.submit(`t${k}`, { payload: k < 100 ? '1' : '1'.repeat(1000) });
      log.later(1);
      log.must({ op: 'CancelTask', task: taskId(`t${k}`) });
    }
    log.restore();

    expect([log.state.tasks.size, log.state.nextDueTs()]).to.deep.equal([97, 0]);
    log.tick();
    expect(log.state.tasks.size).to.equal(1);
    expect(log.state.nextDueTs()).to.be.above(log.ts);
  });
});

describe('tasks with many predecessors @slow', () => {
  for (const end of ['expired', 'cancelled'] as const)
    it(`are ${end} in several Ticks`, () => {
      const log = new WorkLog();
      const after = Array.from({ length: 256 }, (_, k) => `p${k}`);
      for (const id of after) log.submit(id);
      for (let k = 0; k < 80; k++) log.submit(`s${k}`, { after, afterFailure: 'cancel', deadlineMs: 1000 });
      if (end === 'expired') log.later(2000);
      else log.must({ op: 'CancelTask', task: taskId('p0') });
      log.must({ op: 'Tick' });
      expect(log.state.tasks.counts().blocked).to.be.within(1, 79);
      log.must({ op: 'Tick' });
      expect(log.state.tasks.counts().blocked).to.equal(0);
    });

  it('are retried only while the graph has room, which is a quarter more than for submissions', () => {
    const log = new WorkLog({ maxEdges: 8 });
    for (const id of ['p', 'q']) log.submit(id);
    const ids = Array.from({ length: 6 }, (_, k) => taskId(`s${k}`));
    for (const task of ids) {
      log.submit(task, { after: ['p', 'q'] });
      log.must({ op: 'CancelTask', task });
    }

    expect(ids.filter((task) => !log.apply({ op: 'RetryTask', task }).ok)).to.deep.equal(['s5']);
  });

  it('fill their agent at 20,000 names, also after a restore', () => {
    const log = WorkLog.withWideTasks(80);

    expect(Array.from({ length: 80 }, (_, k) => log.starts(`s${k}`)).indexOf(false)).to.equal(79);
    log.restore();
    expect(agentReasonOf(log.state, log.task(taskId('s79')), log.ts)[0]?.detail).to.include('1 with tasks that name 20000 predecessors');
    log.complete('s0');
    expect(log.starts('s79')).to.equal(true);
  });
});

describe('a task with many successors', () => {
  it('leaves the rest of them to Ticks, so that a batch of other commands stays quick', () => {
    const log = new WorkLog();
    log.submit('root');
    for (let k = 0; k < 300; k++) log.submit(`s${k}`, { after: ['root'], afterFailure: 'cancel' });
    log.must({ op: 'CancelTask', task: taskId('root') });
    log.submit('other');
    expect(log.state.tasks.counts().blocked).to.equal(200);
    log.must({ op: 'Tick' });
    expect(log.state.tasks.counts().blocked).to.equal(0);
  });
});

describe('an ended task that many others name', () => {
  it('is measured for the first and the last of them only', () => {
    const log = new WorkLog();
    let reads = 0;
    const labels = {
      get counted(): string {
        reads++;
        return 'label';
      },
    };
    log.submit('root', { labels });
    log.starts('root');
    log.complete('root');
    log.submit('first', { after: ['root'] });
    reads = 0;
    for (let k = 0; k < 10; k++) log.failNew(`s${k}`, 'a1', { after: ['root'] });
    expect([reads, log.state.tasks.ended.size]).to.deep.equal([0, 0]);
    log.must({ op: 'CancelTask', task: taskId('first') });
    expect([log.state.tasks.ended.size, log.state.tasks.needed.size, log.state.tasks.liveOtherText]).to.deep.equal([1, 1, 0]);
  });
});

describe('many tasks that fail together', () => {
  for (const retryable of [true, false])
    it(`keep long errors only within a sixteenth of the room, if they ${retryable ? 'wait for a retry' : 'are dead and named'}`, () => {
      const log = new WorkLog({ maxTaskText: 16 * 2500 });
      const kept = [1000, 1000, 1000, 200].map((length, k) => {
        log.submit(`t${k}`);
        log.submit(`s${k}`, { after: [`t${k}`] });
        log.starts(`t${k}`);
        log.must({ op: 'FailTask', ...log.holding(`t${k}`), error: 'e'.repeat(length), retryable });
        return log.task(taskId(`t${k}`)).error?.length;
      });

      expect(kept).to.deep.equal([1000, 1000, undefined, 200]);
    });
});

describe('a task with long requirements', () => {
  it('gets its new signature without reading them, when it is lost and when it is opened to all again', () => {
    const log = new WorkLog();
    const requires = Array.from({ length: 64 }, (_, k) => `${k}`.padEnd(128, 'r'));
    log.submit('t', { requires });
    const task = defined(log.state.tasks.record(taskId('t')), 'it was submitted');
    let changed = task;
    let reads = 0;
    const counted = new Proxy(requires, { get: (target, name) => (++reads > 0 ? Reflect.get(target, name) : undefined) });

    for (const extras of [{ losses: 2 }, { passedTo: { agent: 'a2' } }, undefined]) {
      changed = changed.with({ extras, signature: signatureWith(changed.with({ requires: counted }), extras) });
      expect(changed.signature).to.equal(signatureOf(changed));
    }

    expect(reads).to.equal(0);
  });
});
