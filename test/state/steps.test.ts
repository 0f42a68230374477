import { expect } from 'chai';
import { taskId } from '../../src/core/ids.ts';
import { stepLimits, stepsCapability } from '../../src/core/steps.ts';
import { type Notice, Notifications } from '../../src/node/telemetry/notifications.ts';
import { waitingIn } from '../../src/node/work/waiting.ts';
import { type CommandOf, refusalOf } from '../../src/state/commands.ts';
import { saveStep } from '../../src/state/commands/save-step.ts';
import { Flaw } from '../../src/state/field.ts';
import { reasonsOf } from '../../src/tasks/gates/explain.ts';
import { logbookOf } from '../../src/tasks/task.ts';
import { spentBy } from '../../src/tasks/usage.ts';
import { a1 } from '../support/state/log.ts';
import { StepLog } from '../support/state/step-log.ts';
import { settings, work } from '../support/state/work-log.ts';

const signal = (name: string, value = 'null') => ({ op: 'SignalTask', task: taskId('p'), name, value }) as const;
const retry = (from?: string, id = 'p') => ({ op: 'RetryTask', task: taskId(id), from }) as const;
const large = JSON.stringify('x'.repeat(stepLimits.valueLength - 100));

describe('state: steps', () => {
  it('stay away from old agents after a retry, also if a release had asked for their capability', () => {
    const log = new StepLog();
    log.must({ op: 'ReleaseTask', ...log.holding('p'), to: stepsCapability });
    log.starts('p');
    log.must(log.step('a'));
    log.fail('p', false);

    log.must(retry());

    expect(log.parent.requires).to.include(stepsCapability);
  });

  it('are saved once, and only under the current fence', () => {
    const log = new StepLog();
    const late = log.step('b');
    log.must(log.step('a'));
    log.must(log.step('a'));

    expect(log.refusal(log.step('a', { value: '2' }))).to.equal('step_conflict');
    expect(log.refusal(log.wait('a', 'sleep', [], 1))).to.equal('step_conflict');
    log.fail('p', true);
    expect(log.refusal(late)).to.equal('stale_fence');
    expect(log.values).to.deep.equal({ a: 1 });
  });

  it('keep their task from an agent that would repeat them, which saves none either', () => {
    const log = new StepLog();
    log.join('old');
    log.submit('plain');
    log.must(log.wait('nap', 'sleep', [], 0));

    expect([log.starts('p', 'old'), log.starts('plain', 'old'), log.starts('p')]).to.deep.equal([false, true, true]);
    expect(log.refusal(log.step('a', {}, 'plain'))).to.equal('invalid_argument');
  });

  it('give the task all its attempts again', () => {
    const log = new StepLog(work('p', { maxAttempts: 2 }));

    const states = ['a', 'b', 'c', 'c'].map((name) => {
      log.must(log.step(name));
      log.fail('p', true);
      log.pass(60_000);
      log.starts('p');
      return log.stateOf('p');
    });

    expect(states).to.deep.equal(['assigned', 'assigned', 'assigned', 'dead']);
  });

  it('are limited for each task and for all, and leave the state with a success', () => {
    const log = new StepLog();
    const small = new StepLog(work('p'), { maxTaskText: 1000, maxTerminalText: 1000 });
    for (let k = 0; k < 16; k++) log.must(log.step(`s${k}`, { value: large }));

    expect([log, small].map((each) => each.refusal(each.step('more', { value: large })))).to.deep.equal(['too_large', 'overloaded']);
    log.complete('p');
    expect([log.values, log.state.tasks.liveOtherText]).to.deep.equal([{}, 0]);
  });

  it('stay for a retry, but for a last one that failed', () => {
    const log = new StepLog();
    log.must(log.step('a'));
    log.must(log.step('b', { error: 'declined' }));
    log.fail('p');

    log.must(retry());

    expect([log.values, logbookOf(log.parent).rewinds]).to.deep.equal([{ a: 1 }, 0]);
  });

  it('are forgotten from one on, with their children and a later checkpoint', () => {
    const log = new StepLog();
    for (const command of [log.spawn('a', ['c1']), log.spawn('b', ['c2']), log.checkpoint('1'), log.step('c')]) log.must(command);
    log.fail('p');

    expect(log.refusal(retry('z'))).to.equal('not_found');
    log.must(retry('b'));

    expect([log.values, log.states('c1', 'c2')]).to.deep.equal([{ a: ['c1'] }, ['pending', 'cancelled']]);
    expect(logbookOf(log.parent)).to.deep.include({ rewinds: 1, checkpoint: undefined, ends: [] });
  });

  it('have one checkpoint, which no late copy replaces, and which may keep the task at its agent', () => {
    const log = new StepLog();
    log.join('a2', { capabilities: [...log.parent.requires, stepsCapability] });

    for (const command of [log.checkpoint('2', 2, true), log.checkpoint('1', 1), log.wait('nap', 'sleep', [], 0)]) log.must(command);

    expect([logbookOf(log.parent).checkpoint?.value, log.starts('p', 'a2'), log.starts('p')]).to.deep.equal(['2', false, true]);
  });
});

describe('state: a wait', () => {
  it('holds no slot or key, costs no attempt, and ends on time', () => {
    const log = new StepLog(work('p', { key: 'k', maxAttempts: 1 }));
    log.submit('other', { key: 'k' });
    const nap = log.wait('nap', 'sleep', [], 5000);
    log.must(nap);
    log.must(nap);

    expect([log.load(), log.parent.attempt, log.starts('other')]).to.deep.equal([0, 0, true]);
    log.pass(4999);
    expect(reasonsOf(log.state, log.parent, log.ts)[0]?.detail).to.equal('step nap sleeps for 1 ms more');
    log.pass(1);
    expect([log.stateOf('p'), log.values]).to.deep.equal(['pending', { nap: null }]);
  });

  it("counts as a success for its agent's breaker", () => {
    const log = new StepLog();
    log.failNew('other');
    const failures = (): number | undefined => log.state.registry.get(a1)?.breaker?.failures;
    expect(failures()).to.equal(1);

    log.must(log.wait('nap', 'sleep', [], 5000));

    expect(failures()).to.equal(undefined);
  });

  it('lets the deadline run on', () => {
    const log = new StepLog(work('p', { deadlineMs: 1000 }));
    log.must(log.wait('nap', 'sleep', [], 5000));

    log.pass(9000);

    expect([log.stateOf('p'), log.refusal(signal('go'))]).to.deep.equal(['expired', 'wrong_state']);
    log.must(retry());
    expect(log.states('p')).to.deep.equal(['pending']);
  });

  it('takes the oldest signal that fits, also an early one, and each once', () => {
    const log = new StepLog();
    for (const early of [signal('other'), signal('b', '1'), signal('a', '2')]) log.must(early);

    for (const name of ['w1', 'w2', 'w3']) {
      log.must(log.wait(name, 'signal', ['a', 'b'], 1000));
      log.pass(1000);
      log.starts('p');
    }

    expect(log.values).to.deep.equal({ w1: { name: 'b', value: 1 }, w2: { name: 'a', value: 2 }, w3: null });
  });

  it('is explained with the signals that it has not taken, which may be misspelled', () => {
    const log = new StepLog();
    for (const command of [log.wait('w', 'signal', ['packed']), signal('pakced'), signal('pakced')]) log.must(command);

    expect(reasonsOf(log.state, log.parent, log.ts)[0]?.detail).to.equal('step w waits for the signal packed (unread: pakced)');
  });

  it('hides nothing that waits for a person, however many tasks sleep @slow', () => {
    const log = new StepLog();
    for (let k = 0; k < 20_000; k++) {
      log.submit(`t${k}`);
      log.starts(`t${k}`);
      log.must(log.wait('nap', 'sleep', [], 86_400_000, `t${k}`));
    }
    log.submit('asks', { approval: 'person' });
    log.submit('next', { after: ['p'] });
    log.fail('p');

    const { items, isCut } = waitingIn(log.state, log.ts);

    expect([items.map(({ task }) => task), isCut]).to.deep.equal([['asks', 'next'], false]);
  });

  it('gets its signal although others fill the inbox', () => {
    const log = new StepLog();
    log.must(log.wait('w', 'signal', ['go']));
    for (let k = 0; k < stepLimits.unreadSignals; k++) log.must(signal('noise'));

    expect(log.refusal(signal('noise'))).to.equal('overloaded');
    expect(log.must(signal('go'))).to.include({ state: 'pending' });
  });
});

describe('state: children', () => {
  it('are joined in their order, with their first ends, also after their removal', () => {
    const log = new StepLog(work('p'), { maxTerminal: 1 });
    log.must(log.spawn('s', ['c1', 'c2', 'c3']));
    log.must(log.wait('j', 'join', ['s']));
    log.starts('c3');
    log.fail('c3');
    log.must(retry(undefined, 'c3'));

    for (const id of ['c3', 'c2', 'c1']) log.finish(id, large);

    expect(log.values['j']).to.deep.equal([
      { id: 'c1', state: 'succeeded', result: JSON.parse(large) },
      { id: 'c2', state: 'succeeded', omitted: true },
      { id: 'c3', state: 'dead', error: 'broken' },
    ]);
  });

  for (const order of ['before', 'just after'])
    it(`of a child that dies ${order} the root is cancelled are cancelled too`, () => {
      const log = new StepLog();
      log.must(log.spawn('a', ['child']));
      log.must(log.wait('go', 'signal', ['go']));
      log.starts('child');
      log.must(log.spawn('b', ['grandchild'], 'child'));
      const death = { op: 'FailTask', ...log.holding('child'), error: 'broken', retryable: false } as const;
      const cancel = { op: 'CancelTask', task: taskId('p') } as const;

      for (const command of order === 'before' ? [death, cancel] : [cancel, death]) log.must(command);

      expect(log.states('child', 'grandchild')).to.deep.equal(['dead', 'cancelled']);
    });

  it('race until the first success, which cancels the others', () => {
    const log = new StepLog();
    log.must(log.spawn('s', ['c1', 'c2', 'c3', 'c4']));
    log.must(log.wait('j', 'race', ['s']));
    for (const id of ['c1', 'c2']) log.starts(id);

    log.fail('c1');
    log.finish('c3');

    expect(log.states('p', 'c2', 'c4')).to.deep.equal(['pending', 'cancelling', 'cancelled']);
    log.complete('c2');
    expect(log.values['j']).to.deep.equal([{ id: 'c3', state: 'succeeded', result: 1 }]);
  });

  it('end with their parent at every level, unless they are detached', () => {
    const log = new StepLog();
    log.must(log.spawn('s', ['c']));
    log.must(log.spawn('d', ['free'], 'p', true));
    log.starts('c');
    log.must(log.spawn('s', ['g'], 'c'));
    log.must(log.wait('j', 'join', ['s'], undefined, 'c'));

    log.complete('p');

    expect(log.states('c', 'g', 'free')).to.deep.equal(['cancelled', 'cancelled', 'pending']);
  });

  it('are added all or none, may fill twice the queue, and keep the turn of their parent', () => {
    const log = new StepLog(work('p', { key: 'k' }));
    log.must(settings('default', { maxWaiting: 1 }));
    log.later(1000);
    const others = [
      work('p'),
      work('c1'),
      work('c2', { key: 'k', inOrder: true }),
      work('c2', { after: ['p'] }),
      work('c2', { queue: 'none' }),
    ];

    const codes = others.map((other) => log.refusal(log.spawn('s', ['c1', other])));

    expect(codes).to.deep.equal(['id_conflict', 'id_conflict', 'invalid_argument', 'invalid_argument', 'not_found']);
    expect([log.values, log.state.tasks.size]).to.deep.equal([{}, 1]);
    log.must(log.spawn('s', ['c1', 'c2']));
    expect(log.task(taskId('c2')).notBeforeTs).to.equal(log.parent.notBeforeTs);
  });

  it('have eight levels', () => {
    const log = new StepLog();
    for (let level = 1; level <= 8; level++) {
      log.must(log.spawn('s', [`c${level}`], level === 1 ? 'p' : `c${level - 1}`));
      log.starts(`c${level}`);
    }

    expect(log.refusal(log.spawn('s', ['c9'], 'c8'))).to.equal('too_large');
    log.must(log.spawn('s', ['c9'], 'c8', true));
  });
});

describe('state: the budget of a task', () => {
  const root = { ...work('p'), options: { budget: { usd: 5 } } };
  const raise = { op: 'PutTaskBudget', task: taskId('p'), budget: { usd: 9 } } as const;

  it('counts retries and children, and holds the family until it is raised', () => {
    const log = new StepLog(root);
    expect(log.must(log.step('a', { usage: { USD: 2 } }))).to.include({ next: 'continue' });
    log.fail('p');
    log.must(retry());
    log.starts('p');
    log.must(log.spawn('s', ['c1', 'c2']));

    log.finish('c1', '1', 3);
    expect(log.must(log.spawn('t', ['c3']))).to.include({ next: 'release' });
    log.must({ op: 'ReleaseTask', ...log.holding('p') });

    expect(log.states('p', 'c2', 'c3')).to.deep.equal(['blocked', 'blocked', 'blocked']);
    expect(waitingIn(log.state, log.ts).items.map(({ next }) => next)).to.deep.equal(['quorate task budget p usd=10']);
    log.must(raise);
    expect(log.states('p', 'c2', 'c3')).to.deep.equal(['pending', 'pending', 'pending']);
  });

  for (const way of ['retry', 'wait'])
    it(`is told to a person once if it is used up before a ${way}`, () => {
      const log = new StepLog(root);
      const sent: Notice[] = [];
      const notifications = new Notifications({
        state: () => log.state,
        voteOf: () => undefined,
        isOld: () => false,
        clock: { unixMs: () => log.ts },
        send: (notice) => void sent.push(notice),
      });
      log.must(log.step('a', { usage: { usd: 5 } }));
      if (way === 'retry') log.fail('p');
      log.must(way === 'retry' ? retry() : log.wait('w', 'signal', ['go']));

      notifications.onEvents(log.events);

      expect(sent.map(({ itemOf }) => itemOf()?.next)).to.deep.equal(['quorate task budget p usd=10']);
    });

  it('outlasts its task for as long as detached successors run', () => {
    const log = new StepLog(root);
    log.must(log.spawn('next', ['n1'], 'p', true));
    log.complete('p');
    log.pass(30 * 86_400_000);
    log.starts('n1');

    log.must({ ...log.spawn('next', ['n2'], 'n1', true), usage: { usd: 5 } });
    log.complete('n1');

    expect(log.states('n2')).to.deep.equal(['blocked']);
    log.must(raise);
    log.finish('n2');
    expect(log.states('p')).to.deep.equal([undefined]);
  });
});

describe('state: clean-up tasks', () => {
  const cleanUp = (log: StepLog, name: string, ...tasks: CommandOf<'SubmitTask'>[]) =>
    ({ op: 'SaveCleanUp', ...log.holding('p'), usage: { usd: 1 }, name, tasks }) as const;
  const cancel = { op: 'CancelTask', task: taskId('p') } as const;
  const ids = (log: StepLog): readonly string[] => (log.pass(), [...log.state.tasks].map(({ id }) => id));

  function booked(...given: ConstructorParameters<typeof StepLog>): StepLog {
    const log = new StepLog(...given);
    log.must(log.step('book'));
    for (const name of ['flight', 'hotel', 'car']) log.must(cleanUp(log, name, work(name)));
    log.must(cleanUp(log, 'hotel'));
    return log;
  }

  it('are submitted after a cancel, the newest first, beyond the budget and the room of the cluster', () => {
    const log = booked({ ...work('p'), options: { budget: { usd: 1 } } }, { maxTasks: 1 });
    log.must(log.wait('go', 'signal', ['go']));

    log.must(cancel);

    expect(log.refusal({ op: 'EraseTasks', ids: [cancel] })).to.equal('overloaded');
    expect([ids(log), log.states('car', 'flight')]).to.deep.equal([
      ['p', 'car', 'flight'],
      ['pending', 'pending'],
    ]);
  });

  it('are submitted after the deadline', () => {
    const log = booked({ ...work('p'), deadlineMs: 1000 });
    log.must(log.wait('go', 'signal', ['go']));

    log.pass(1000);

    expect(ids(log)).to.deep.equal(['p', 'car', 'flight']);
  });

  it('are not submitted after a death or a success', () => {
    const log = booked();

    log.fail('p', false);
    log.pass();
    log.must(retry());
    log.finish('p');

    expect(ids(log)).to.deep.equal(['p']);
  });

  it('may be saved again, but not under the name of another step, with an id that is taken, or with predecessors', () => {
    const log = booked();
    log.must(log.step('plain', { value: '"x"' }));
    log.must(cleanUp(log, 'car', work('car')));

    const commands = [
      cleanUp(log, 'car', work('x')),
      cleanUp(log, 'plain', work('x')),
      cleanUp(log, 'x', work('hotel')),
      cleanUp(log, 'x', work('p')),
      cleanUp(log, 'x', work('x', { after: ['p'] })),
      cleanUp(log, 'x', work('x', { queue: 'none' })),
      cleanUp(log, 'book'),
    ];

    expect(commands.map((each) => log.refusal(each))).to.deep.equal([
      'step_conflict',
      'step_conflict',
      'id_conflict',
      'id_conflict',
      'invalid_argument',
      'not_found',
      'invalid_argument',
    ]);
    expect(log.apply(cleanUp(log, 'x', work('x'))).ok, 'the value of a plain step is no id').to.equal(true);
  });

  it('need room, like any step', () => {
    const log = new StepLog(work('p'), { maxTaskText: 50, maxTerminalText: 50 });

    expect(log.refusal(cleanUp(log, 'car', work('car')))).to.equal('overloaded');
  });

  it('are 64 at most, without the withdrawn ones', () => {
    const log = booked();
    for (let k = 2; k < 64; k++) log.must(cleanUp(log, `c${k}`, work(`c${k}`)));

    expect(log.refusal(cleanUp(log, 'more', work('more')))).to.equal('too_large');
  });

  it('are submitted once, and leave a task alone that has got their id meanwhile', () => {
    const log = booked();
    log.submit('car', { type: 'other' });
    log.must(log.wait('go', 'signal', ['go']));

    log.must(cancel);

    expect([ids(log), log.task(taskId('car')).type, log.task(taskId('flight')).extras?.parent?.level]).to.deep.equal([
      ['p', 'car', 'flight'],
      'other',
      0,
    ]);
    expect(log.must(retry('flight')), 'a retry may begin with the first of them').to.include({ state: 'pending' });
  });

  it('are spread over ticks', () => {
    const log = new StepLog(work('p'), { maxMovesPerTick: 1 });
    log.submit('q');
    log.starts('q');
    for (const id of ['p', 'q']) {
      log.must({ ...cleanUp(log, 'undo', work(`undo-${id}`)), ...log.holding(id) });
      log.must(log.wait('go', 'signal', ['go'], undefined, id));
      log.must({ ...cancel, task: taskId(id) });
    }

    expect([1, 2].map(() => (log.tick(), log.state.tasks.size))).to.deep.equal([3, 4]);
  });

  it('allow only a retry that discards their steps', () => {
    const log = booked();
    log.must(log.wait('go', 'signal', ['go']));
    log.must(cancel);
    expect(log.refusal(retry('book'))).to.equal('overloaded');
    log.pass();

    expect([retry(), retry('car')].map((each) => log.refusal(each))).to.deep.equal(['step_conflict', 'step_conflict']);
    expect(log.must(retry('book'))).to.include({ state: 'pending' });
  });
});

describe('state: a retry by hand', () => {
  it('gives the task its attempts, its time to the deadline, and a longer timeout of its queue', () => {
    const log = new StepLog(work('p', { maxAttempts: 2, deadlineMs: 500_000, attemptTimeoutMs: 1000 }));
    log.fail('p', true);
    log.pass(60_000);
    log.starts('p');
    log.must(log.step('a'));
    log.fail('p');
    log.must(settings('default', { task: { attemptTimeoutMs: 9000 } }));

    log.must(retry());

    expect(log.parent).to.include({ attempt: 0, releases: 0, exclusionEndsTs: 0, deadlineTs: log.ts + 500_000 });
    expect(log.parent.extras).to.include({ attemptsBefore: 0, attemptTimeoutMs: 9000 });
  });

  it('begins without the usage of earlier attempts', () => {
    const log = new StepLog();
    log.must(log.step('a', { usage: { usd: 1 } }));
    log.fail('p');

    log.must(retry());

    expect([spentBy(log.parent), log.parent.extras?.otherUsage]).to.deep.equal([undefined, undefined]);
  });

  it('asks a question again that the end of its task had withdrawn, but runs no other child again', () => {
    for (const isWithdrawn of [false, true]) {
      const log = new StepLog();
      log.must(log.spawn('s', [work('question', { requires: ['person'] }), work('refused', { requires: ['person'] }), 'child']));
      log.must(log.wait('j', 'join', ['s']));
      for (const id of ['refused', 'p']) log.must({ op: 'CancelTask', task: taskId(id) });
      if (isWithdrawn) log.pass();

      log.must(retry());

      expect(log.states('question', 'refused', 'child')).to.deep.equal(['pending', 'cancelled', 'cancelled']);
      expect(logbookOf(log.parent).ends.map(({ id }) => id)).to.have.members(['refused', 'child']);
    }
  });

  it('drops a checkpoint that came after the failed step, and keeps an earlier one', () => {
    const kept = [true, false].map((isEarlier) => {
      const log = new StepLog();
      const commands = [log.checkpoint('1'), log.step('a', { error: 'declined' })];
      for (const command of isEarlier ? commands : commands.toReversed()) log.must(command);
      log.fail('p');
      log.must(retry());
      return logbookOf(log.parent).checkpoint?.value;
    });

    expect(kept).to.deep.equal(['1', undefined]);
  });
});

describe('state: a failed attempt', () => {
  it('leaves its error with a task that was being cancelled', () => {
    const log = new StepLog();
    log.begin('p');
    log.must({ op: 'CancelTask', task: taskId('p') });

    log.fail('p', true);

    expect(log.parent).to.include({ state: 'cancelled', error: 'broken' });
  });

  it('counts as a trial, and not as an attempt, during an outage of its queue', () => {
    const log = new StepLog();
    for (let k = 0; k < 100; k++) log.failNew(`t${k}`);

    log.fail('p', true);

    expect([log.stateOf('p'), log.parent.attempt, log.parent.extras?.trials]).to.deep.equal(['retry_wait', 0, 1]);
  });
});

describe('state: the pause after a failure', () => {
  it('begins anew after a saved step', () => {
    const log = new StepLog(work('p', { maxAttempts: 9, backoff: { baseMs: 1000, factor: 10, maxMs: 1e6 } }));
    const pauses = [false, false, true].map((hasSaved) => {
      if (hasSaved) log.must(log.step('a'));
      log.fail('p', true);
      const pauseMs = log.parent.notBeforeTs - log.ts;
      log.pass(1e6);
      log.starts('p');
      return Math.ceil(Math.log10(pauseMs));
    });

    expect(pauses).to.deep.equal([3, 4, 3]);
  });
});

describe('state: steps at state version 6', () => {
  it('are batched in the columns of release 1.1.0, unless they have newer fields', () => {
    const log = new StepLog();
    const [plain, newer] = [{}, { seen: 0 }].map((fields) => saveStep.columns.write([log.step('a'), log.step('b', fields)]));

    expect([plain?.length, newer?.length]).to.deep.equal([7, 8]);
    expect(saveStep.columns.read(newer ?? [], 2)).to.have.nested.property('[1].seen', 0);
    expect(saveStep.columns.read([...(plain ?? []), [null]], 2)).to.be.instanceOf(Flaw);
  });

  it('have only plain names', () => {
    const log = new StepLog();
    const commands = [log.step('a b'), log.wait('a', 'signal', ['a b']), log.spawn('a b', []), signal('a b'), retry('a b')];

    expect(commands.map((each) => refusalOf(each, 6)?.code)).to.deep.equal(commands.map(() => 'upgrade_unfinished'));
  });

  it('keep all parallel failures but the last at a retry, unlike later versions', () => {
    const kept = [6, 7].map((version) => {
      const log = new StepLog(work('p'), {}, version);
      log.later(10);
      for (const name of 'ab') log.must(log.step(name, { error: 'declined', ms: 5 }));
      log.fail('p', false);
      log.must(retry());
      return Object.keys(log.values);
    });

    expect(kept).to.deep.equal([['a'], []]);
  });
});
