import { expect } from 'chai';
import { taskId } from '../../src/core/ids.ts';
import { stepLimits } from '../../src/core/steps.ts';
import { auditedOf, cellNamesOf, inputRefusal, subjectOf } from '../../src/state/commands.ts';
import { reasonsOf } from '../../src/tasks/gates/explain.ts';
import { amended, emptyLogbook, type Logbook, rewound, type SavedStep, unansweredFailures } from '../../src/tasks/logbook.ts';
import { logbookOf } from '../../src/tasks/task.ts';
import { dueEndOf } from '../../src/tasks/wait-ends.ts';
import { withWholeJoins } from '../../src/tasks/whole-joins.ts';
import { StepLog } from '../support/state/step-log.ts';
import { work } from '../support/state/work-log.ts';

const c1 = taskId('c1');
const c2 = taskId('c2');
const step = (name: string, fields: Partial<SavedStep> = {}): SavedStep => ({
  name,
  kind: 'spawn',
  value: '1',
  error: undefined,
  fence: 1,
  startedTs: 0,
  endedTs: 0,
  ...fields,
});
const textOf = (length: number): string => JSON.stringify('x'.repeat(length - 2));

describe('tasks: a logbook', () => {
  const wait = { name: 'w', kind: 'join', names: ['a', 'b'], fence: 1, startedTs: 0, untilTs: undefined } as const;
  const full: Logbook = amended(emptyLogbook, {
    steps: [step('a', { error: 'no', note: 'n' }), step('b')],
    inbox: [{ name: 'go', value: '1', ts: 0 }],
    children: [
      { id: c1, spawn: 'a' },
      { id: c2, spawn: 'b' },
    ],
    ends: [
      { id: c1, state: 'dead', result: undefined, error: 'oh' },
      { id: c2, state: 'succeeded', result: '1', error: undefined },
    ],
    retries: [{ name: 'r', attempts: 1, error: 'bad' }],
    cleanUps: [
      { step: 'a', submission: '{}', isSubmitted: false },
      { step: 'b', submission: '{}', isSubmitted: false },
    ],
    waits: [wait],
    checkpoint: { value: '12', fence: 1, seq: 0, steps: 1, stay: false },
  });

  it('counts all its text', () => {
    expect([emptyLogbook.length, full.length]).to.deep.equal([
      0,
      ['a1non', 'b1', 'go1', 'c1a', 'c2b', 'c1oh', 'c21', 'rbad', 'a{}', 'b{}', 'wab', '12'].join('').length,
    ]);
  });

  it('keeps what its first steps have made when it is rewound, and a checkpoint that came right after them', () => {
    const { children, ends, cleanUps, checkpoint } = rewound(full, 1);

    expect([children, ends, cleanUps, checkpoint]).to.deep.equal([
      full.children.slice(0, 1),
      full.ends.slice(0, 1),
      full.cleanUps.slice(0, 1),
      full.checkpoint,
    ]);
    expect(rewound(full, 0).checkpoint).to.equal(undefined);
  });

  it('joins only the children of the spawns that the wait names', () => {
    const joined = (...names: string[]): unknown => dueEndOf(amended(full, { ends: full.ends.slice(0, 1) }), { ...wait, names }, 0)?.value;

    expect([joined('a'), joined('a', 'b')]).to.deep.equal(['[{"id":"c1","state":"dead","error":"oh"}]', undefined]);
  });

  it('has a failure retried only if no step has begun after it', () => {
    const failed = (name: string, startedTs: number, endedTs: number, seen?: number): SavedStep =>
      step(name, { error: 'no', startedTs, endedTs, seen });
    const retried = (...steps: SavedStep[]): string =>
      unansweredFailures(steps)
        .map(({ name }) => name)
        .join();

    expect([retried(failed('a', 0, 5), failed('b', 5, 9)), retried(failed('a', 0, 5), failed('b', 6, 9))]).to.deep.equal(['a,b', 'b']);
    expect([retried(failed('a', 0, 5), step('b')), retried(failed('a', 0, 5), step('b', { seen: 0 }))]).to.deep.equal(['', 'a']);
  });
});

describe('tasks: a join with more results than a step holds', () => {
  /** The first result fills the step. Then come two results of 1,000 characters, and an error. */
  function joined(): StepLog {
    const log = new StepLog();
    log.must(log.spawn('s', ['c1', 'c2', 'c3', 'c4']));
    log.must(log.wait('j', 'join', ['s']));
    for (const [id, length] of [
      ['c1', stepLimits.valueLength],
      ['c2', 1000],
      ['c3', 1000],
    ] as const)
      log.finish(id, textOf(length));
    log.starts('c4');
    log.fail('c4');
    return log;
  }
  const fieldsWith = (log: StepLog, maxAdded: number): string[] =>
    [...withWholeJoins(log.state, log.task(taskId('p')), 1, maxAdded)].flatMap(({ value }) =>
      JSON.parse(value).map((end: object) => Object.keys(end).at(-1)),
    );

  it('is filled in for a reader, as far as its room goes', () => {
    const log = joined();
    const one = '"result":'.length + 1000;

    expect([0, one, 2 * one, 3 * one].map((room) => fieldsWith(log, room).join())).to.deep.equal([
      'result,omitted,omitted,omitted',
      'result,result,omitted,omitted',
      'result,result,result,omitted',
      'result,result,result,error',
    ]);
  });

  it("leaves half of the parent's room to its own steps", () => {
    const log = new StepLog();
    const children = Array.from({ length: stepLimits.length / stepLimits.valueLength / 2 }, (_, k) => `c${k}`);
    log.must(log.spawn('s', children));

    for (const id of children) log.finish(id, textOf(stepLimits.valueLength));

    expect(logbookOf(log.task(taskId('p'))).ends.findIndex(({ result }) => result === undefined)).to.equal(children.length - 1);
  });

  it('is filled in from the child itself if the parent had no room for a copy', () => {
    const log = new StepLog(work('p'), { maxTaskText: 1000, maxTerminalText: 3000 });
    log.must(log.spawn('s', ['c1']));
    log.must(log.step('large', { value: textOf(2500) }));
    log.must(log.wait('j', 'join', ['s']));

    log.finish('c1', textOf(2000));

    expect([
      logbookOf(log.task(taskId('p'))).ends[0]?.result,
      [...withWholeJoins(log.state, log.task(taskId('p')), 2, 5000)][0]?.value.length ?? 0,
    ]).to.deep.equal([undefined, 2043]);
  });
});

describe('tasks: a wait for children', () => {
  const reasonOf = (log: StepLog): string => Object.values(reasonsOf(log.state, log.parent, log.ts)[0] ?? {}).join(' | ');

  it('is explained by those that have not ended, and by its time', () => {
    const log = new StepLog();
    log.must(log.spawn('s', ['c1', 'c2', 'c3']));
    log.must(log.wait('j', 'race', ['s'], 5000));
    log.starts('c1');
    log.fail('c1');

    expect(reasonOf(log)).to.match(
      /step j waits for the first success of 2 of its 3 children: c2 .*c3 .*, at most 5 s more \| quorate explain task c2/,
    );
  });

  it('is explained as a question only if its one open child waits for a person', () => {
    const asks = (...children: string[][]): boolean => {
      const log = new StepLog();
      log.must(
        log.spawn(
          's',
          children.map((requires, i) => work(`c${i}`, { requires })),
        ),
      );
      log.must(log.wait('j', 'join', ['s']));
      return reasonOf(log).includes('quorate answer c0 TEXT');
    };

    expect([asks(['person']), asks([]), asks(['person'], ['person'])]).to.deep.equal([true, false, false]);
  });

  it('needs a spawn of that name, and a name of its own', () => {
    const log = new StepLog();
    log.must(log.step('plain'));

    const codes = [log.wait('j', 'join', ['plain']), log.wait('j', 'race', ['none']), log.wait('plain', 'sleep', [], 1)].map((each) =>
      log.refusal(each),
    );

    expect(codes).to.deep.equal(['invalid_argument', 'invalid_argument', 'step_conflict']);
  });

  it('needs a name, as a sleep needs a time', () => {
    const log = new StepLog();
    const waits = [log.wait('w', 'join', []), log.wait('w', 'sleep', ['s']), log.wait('w', 'join', ['s']), log.wait('w', 'sleep', [], 0)];

    expect(waits.map((wait) => inputRefusal(wait) === undefined)).to.deep.equal([false, false, true, true]);
  });

  it('counts as one of the 1,000 steps of its task', () => {
    const logWith = (count: number): Logbook => amended(emptyLogbook, { steps: Array.from({ length: count }, (_, k) => step(`s${k}`)) });

    const fits = [999, 1000].map((count) => {
      const log = new StepLog();
      log.state.tasks.move(log.task(taskId('p')), { extras: { logbook: logWith(count) } });
      return log.apply(log.wait('w', 'sleep', [], 1)).ok;
    });

    expect(fits).to.deep.equal([true, false]);
  });

  it('ends a task that is being cancelled, which may spawn no child', () => {
    const log = new StepLog();
    log.must(log.step('begun'));
    log.must({ op: 'CancelTask', task: taskId('p') });

    expect([log.refusal(log.spawn('s', ['c1'])), log.must(log.step('a'))]).to.deep.equal([
      'wrong_state',
      { kind: 'saved', next: 'cancel' },
    ]);
    log.must(log.wait('nap', 'sleep', [], 1));

    expect(log.stateOf('p')).to.equal('cancelled');
  });

  it('shows why a cancelled child has ended, and not the error of an earlier attempt', () => {
    const log = new StepLog();
    log.must(log.spawn('s', ['c1']));
    log.must(log.wait('j', 'join', ['s']));
    log.starts('c1');
    log.fail('c1', true);

    log.must({ op: 'CancelTask', task: c1 });

    expect(log.values['j']).to.deep.equal([{ id: 'c1', state: 'cancelled', error: log.task(c1).history.at(-1)?.reason ?? 'cancelled' }]);
  });
});

describe('tasks: a spawn', () => {
  it('may be repeated, but its name is for these children alone', () => {
    const log = new StepLog();
    for (const command of [log.spawn('s', ['c1']), log.spawn('s', ['c1']), log.step('plain', { value: '["c2"]' })]) log.must(command);

    expect([log.spawn('s', ['c2']), log.spawn('plain', ['c2'])].map((each) => log.refusal(each))).to.deep.equal([
      'step_conflict',
      'step_conflict',
    ]);
  });

  it('hands on the swarm and the correlation of the parent, unless the child has its own', () => {
    const log = new StepLog(work('p', { correlation: 'old' }));

    log.must(log.spawn('s', ['c1', work('c2', { correlation: 'new', swarm: 'red' })]));

    expect([c1, c2].map((id) => `${log.task(id).extras?.correlation} ${log.task(id).swarm}`)).to.deep.equal(['old undefined', 'new red']);
  });

  it("hands on the vendors' state of a trace only within that trace", () => {
    const traced = (id: string, trace: string, tracestate?: string) => ({
      ...work(id),
      options: { traceparent: `00-${trace.repeat(32)}-${'1'.repeat(16)}-01`, tracestate },
    });
    const log = new StepLog(traced('p', 'a', 'vendor=1'));

    log.must(log.spawn('s', [traced('c1', 'a'), traced('c2', 'b')]));

    expect([c1, c2].map((id) => log.task(id).extras?.tracestate)).to.deep.equal(['vendor=1', undefined]);
  });

  it('shows its parent, its children and their swarms to the checks of tokens and cells, and to the audit', () => {
    const log = new StepLog();
    const spawn = log.spawn('s', ['c1', work('c2', { swarm: 'red' })]);

    expect([subjectOf(spawn).swarms, cellNamesOf(spawn)]).to.deep.equal([['red'], { tasks: ['p', c1, c2] }]);
    expect(auditedOf(spawn)).to.deep.equal({ task: 'p', taskIds: [c1, c2] });
    expect([subjectOf(log.step('a')).held?.map(({ task }) => task), cellNamesOf(log.step('a'))]).to.deep.equal([['p'], { name: 'p' }]);
  });

  it('has no child that is a row of a batch', () => {
    const spawn = new StepLog().spawn('s', ['c1', { ...work('c2'), options: { batch: 'b' } }]);

    expect(inputRefusal(spawn)?.detail).to.include('a child is in no batch');
  });

  it('makes 1,000 children of one task at most', () => {
    const log = new StepLog();
    for (const name of 'abcd')
      log.must(
        log.spawn(
          name,
          Array.from({ length: 250 }, (_, k) => `${name}${k}`),
        ),
      );

    expect(log.refusal(log.spawn('more', ['c1']))).to.equal('too_large');
  });

  it('may give a detached child its parent as a predecessor, and any child the key of its parent without an order', () => {
    const log = new StepLog(work('p', { key: 'k' }));

    log.must(log.spawn('a', [work('c1', { after: ['p'] })], 'p', true));
    log.must(log.spawn('b', [work('c2', { key: 'k' }), work('c3', { key: 'other', inOrder: true })]));

    expect(log.states('c1', 'c3')).to.deep.equal(['blocked', 'pending']);
  });
});
