import { expect } from 'chai';
import { taskId } from '../../src/core/ids.ts';
import type { WaitKind } from '../../src/core/steps.ts';
import { reasonsOf } from '../../src/tasks/gates/explain.ts';
import { amended } from '../../src/tasks/logbook.ts';
import { logbookOf } from '../../src/tasks/task.ts';
import { StepLog } from '../support/state/step-log.ts';
import { work } from '../support/state/work-log.ts';

const parent = taskId('p');
const waitOf = (name: string, kind: WaitKind, names: string[] = [], ms?: number) => ({ name, kind, names, ms, seen: undefined });
const sleep = (name: string, ms: number) => waitOf(name, 'sleep', [], ms);
const signal = (name: string) => waitOf(name, 'signal', ['go']);
const call = (name: string) => waitOf(name, 'call');

/** The child of a call has the call's name as its id. */
class WaitLog extends StepLog {
  open = (...waits: ReturnType<typeof waitOf>[]) =>
    ({
      op: 'OpenWaits',
      ...this.holding('p'),
      usage: undefined,
      waits,
      tasks: waits.filter(({ kind }) => kind === 'call').map(({ name }) => work(name)),
    }) as const;

  suspend = (steps: number) => ({ op: 'SuspendTask', ...this.holding('p'), usage: undefined, steps }) as const;

  kill(id: string) {
    if (this.stateOf(id) === 'pending') this.starts(id);
    this.must({ op: 'FailTask', ...this.holding(id), error: 'boom', retryable: false });
  }

  retry(from?: string) {
    this.must({ op: 'RetryTask', task: parent, from });
    this.starts('p');
  }

  get ended() {
    const logbook = logbookOf(this.parent);
    expect(logbook, 'its derived fields').to.deep.equal(amended(logbook, {}));
    return logbook.steps.map(({ name, error }) => (error === undefined ? name : `${name}: ${error}`));
  }
}

describe('tasks: several open waits', () => {
  it('become steps in the order of their ends, while the task is held', () => {
    const log = new WaitLog();
    log.must(log.open(sleep('long', 200), sleep('short', 100), call('c'), signal('s')));

    log.finish('c');
    log.pass(300);
    log.must({ op: 'SignalTask', task: parent, name: 'go', value: '1' });

    expect([log.ended, log.states('p')]).to.deep.equal([['c', 'short', 'long', 's'], ['running']]);
  });

  it('wake a suspended task with the first end, and stay open', () => {
    const log = new WaitLog();
    log.must(log.open(call('a'), call('b'), sleep('nap', 1000)));
    log.must(log.suspend(0));
    expect(reasonsOf(log.state, log.parent, log.ts)[0]?.detail).to.match(/^step a waits for its child: a .*; step b .*; step nap sleeps/);

    log.finish('b');
    expect(log.states('p')).to.deep.equal(['pending']);
    log.pass(1000);

    expect(log.ended).to.deep.equal(['b', 'nap']);
  });

  it('leave a task pending whose holder has missed an end', () => {
    const log = new WaitLog();
    log.must(log.open(call('a'), call('b')));
    log.finish('a');

    log.must(log.suspend(0));

    expect(log.parent).to.include({ state: 'pending', attempt: 0 });
  });

  it('give a signal to the newest wait for its name', () => {
    const log = new WaitLog();
    log.must(log.open(signal('loser')));
    log.must(log.open(signal('newest')));

    log.must({ op: 'SignalTask', task: parent, name: 'go', value: '1' });

    expect(log.ended).to.deep.equal(['newest']);
  });

  it('may be opened again, but share their names with no other step', () => {
    const log = new WaitLog();
    log.must(log.open(call('a'), call('b')));
    log.finish('a');

    log.must(log.open(call('a'), call('b')));

    expect(logbookOf(log.parent).children).to.have.length(2);
    for (const command of [log.step('b'), log.spawn('b', []), log.open(sleep('a', 1)), log.open(sleep('b', 1))])
      expect(log.apply(command)).to.nested.include({ 'failure.code': 'step_conflict' });
  });

  it('serve a worker that knows only one wait', () => {
    const log = new WaitLog();
    log.must(log.open(sleep('a', 100), sleep('b', 200)));
    log.must(log.wait('a', 'sleep', [], 100));
    expect(log.states('p')).to.deep.equal(['blocked']);
    log.pass(100);
    log.starts('p');
    log.pass(100);

    log.must(log.wait('b', 'sleep', [], 200));

    expect([log.ended, log.states('p')]).to.deep.equal([['a', 'b'], ['pending']]);
  });
});

describe('tasks: a call', () => {
  function failed(): WaitLog {
    const log = new WaitLog();
    log.must(log.open(call('c')));
    log.kill('c');
    return log;
  }

  it('keeps the first end of a child that another client retries', () => {
    const log = failed();

    log.must({ op: 'RetryTask', task: taskId('c') });
    log.finish('c');

    expect(log.ended).to.deep.equal(['c: boom']);
  });

  it('retries its child when it opens again, or takes the result that the child has by now', () => {
    for (const isMended of [false, true]) {
      const log = failed();
      log.kill('p');
      if (isMended) log.must({ op: 'RetryTask', task: taskId('c') });
      if (isMended) log.finish('c');
      log.retry();

      log.must(log.open(call('c')));

      expect([log.ended, log.states('c')]).to.deep.equal(isMended ? [['c'], ['succeeded']] : [[], ['pending']]);
    }
  });

  it('fails again if its child was erased, also if another task has that id', () => {
    const log = failed();
    log.kill('p');
    log.must({ op: 'EraseTasks', ids: [{ task: taskId('c') }] });
    log.state.tasks.forgetPurged(taskId('c'));
    log.must(work('c'));
    log.finish('c');
    log.retry();

    log.must(log.open(call('c')));

    expect(log.ended).to.deep.equal(['c: boom']);
  });

  it('stays failed if the handler has answered it with a call that has not ended', () => {
    const log = failed();
    log.must(log.open(call('refund')));
    log.kill('p');

    log.retry();

    expect(log.ended).to.deep.equal(['c: boom']);
  });

  it('loses its child if a retry discards it, whatever the order of the ends', () => {
    const log = new WaitLog();
    log.must(log.open(call('open'), call('kept')));
    log.finish('kept');
    log.must(log.step('s'));
    log.kill('p');

    log.retry('s');

    expect([log.states('open'), logbookOf(log.parent).children.map(({ id }) => id)]).to.deep.equal([['cancelled'], ['kept']]);
  });
});
