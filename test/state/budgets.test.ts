import { expect } from 'chai';
import { rowsLike } from '../../sim/drill/rows.ts';
import { taskId } from '../../src/core/ids.ts';
import { exhaustionOf, roomInBudget } from '../../src/tasks/gates/batch-budget.ts';
import { reasonsOf } from '../../src/tasks/gates/explain.ts';
import { spanText } from '../../src/tasks/gates/gate.ts';
import { maxUnits } from '../../src/tasks/limits.ts';
import { budgetWarnings, costOfRow, spentBy, sumOf } from '../../src/tasks/usage.ts';
import { defined } from '../../src/core/assert.ts';
import { StepLog } from '../support/state/step-log.ts';
import { settings, work, WorkLog } from '../support/state/work-log.ts';

const p = taskId('p');
const reasonOf = (log: WorkLog, id: string): string =>
  reasonsOf(log.state, log.task(taskId(id)), log.ts)
    .map(({ detail, next }) => `${detail} | ${next}`)
    .join();
const unitsOf = (count: number): Record<string, number> => Object.fromEntries(Array.from({ length: count }, (_, k) => [`u${k}`, 1]));

describe('state: the usage of a task', () => {
  it('is the highest report of each attempt, and the sum over its attempts', () => {
    const log = new StepLog();
    for (const usd of [2, 1]) log.must(log.step(`s${usd}`, { usage: { usd } }));
    log.fail('p', true);
    log.pass(60_000);

    log.finish('p', '1', 3);

    expect(spentBy(log.task(p))).to.deep.equal(new Map([['usd', 5e6]]));
  });

  it('has a limited number of units, which go on growing', () => {
    const log = new StepLog();
    log.must(log.step('a', { usage: unitsOf(maxUnits) }));

    log.must(log.step('b', { usage: { more: 1, u0: 2 } }));

    const sum = sumOf(spentBy(log.task(p)), new Map(Object.entries({ more: 1, u0: 1e6 })));
    expect([spentBy(log.task(p))?.size, sum?.size, sum?.get('u0')]).to.deep.equal([maxUnits, maxUnits, 3e6]);
  });
});

describe('state: the budget of a task, at the edges', () => {
  const withChild = (): StepLog => {
    const log = new StepLog({ ...work('p'), options: { budget: { usd: 5, tokens: 9 } } });
    log.must(log.spawn('s', ['c']));
    return log;
  };
  const put = (task: string, budget: Record<string, number>) => ({ op: 'PutTaskBudget', task: taskId(task), budget }) as const;

  it('says what was spent, and holds the family until it is raised above that', () => {
    const log = withChild();
    log.must(log.step('a', { usage: { usd: 6 } }));
    expect(reasonOf(log, 'c')).to.equal('task p and its children spent 6 of 5 usd | quorate task budget p usd=12');

    const states = [6, 7].map((usd) => (log.must(put('p', { usd })), log.stateOf('c')));

    expect([states, log.task(p).extras?.budget]).to.deep.equal([['blocked', 'pending'], { usd: 7, tokens: 9 }]);
  });

  it('is changed only at the task that has it, in its own units, and no child has one within it', () => {
    const log = withChild();
    const child = { ...work('d'), options: { budget: { usd: 1 } } };

    const codes = [put('none', {}), put('c', { usd: 9 }), put('p', { eur: 9 }), log.spawn('t', [child])].map((each) => log.refusal(each));

    expect(codes).to.deep.equal(['unknown_task', 'wrong_state', 'invalid_argument', 'invalid_argument']);
    expect(log.apply(put('c', {}))).to.have.nested.property('failure.detail', 'task c has no budget; change that of task p');
  });

  it('frees only the tasks that nothing else holds when it is raised, and counts only unfinished ones', () => {
    const log = withChild();
    log.must(log.spawn('t', ['done', work('asks', { approval: 'person' })]));
    log.finish('done');

    log.must(put('p', { usd: 9 }));

    expect([log.stateOf('p'), log.stateOf('asks'), log.state.tasks.families.sizeOf(log.task(p))]).to.deep.equal(['running', 'blocked', 3]);
  });

  it('holds the family after a child without its unit, until it is set again', () => {
    const log = new StepLog({ ...work('p'), options: { budget: { usd: 5 } } });
    log.must(log.spawn('s', ['a', 'b', 'c', 'd', 'e']));

    log.finish('a');
    expect(log.states('b')).to.deep.equal(['blocked']);
    expect(reasonOf(log, 'b')).to.match(/^a child of task p succeeded without reporting usd.* \| quorate task budget p usd=5$/);

    log.must(put('p', { usd: 5 }));
    log.finish('b', '1', 1);
    // Beside children that pay, one without any report is free. One that reports only tokens is not.
    log.finish('c');
    expect(log.starts('d')).to.equal(true);
    log.complete('d', { tokens: 9 });
    expect(log.states('e')).to.deep.equal(['blocked']);
  });

  it('may be given to a child of a task without one', () => {
    const log = new StepLog();

    log.must(log.spawn('s', [{ ...work('c'), options: { budget: { usd: 1 } } }]));

    expect([...log.state.tasks.families.payers()]).to.deep.equal(['c']);
  });
});

describe('state: the budget of a batch, at the edges', () => {
  const batch = taskId('b');
  const put = (budget: Record<string, number>) => ({ op: 'PutBatchBudget', batch, budget }) as const;
  function rows(): WorkLog {
    const log = new WorkLog();
    log.must({ ...rowsLike(work('b'), 0, 9), budget: { usd: 3, tokens: 9 } });
    log.tick();
    return log;
  }

  it('says why a row waits: for the first cost, for running rows, or for more money', () => {
    const log = rows();
    const [first = '', second = '', third = ''] = [...log.state.tasks].map(({ id }) => id);
    log.starts(first);
    expect(reasonOf(log, third)).to.include('waits to see what the first such task costs');
    log.complete(first, { usd: 1.5, tokens: 1 });
    log.starts(second);
    expect(reasonOf(log, third)).to.include('reserves the rest of its budget for its running tasks');

    log.complete(second, { usd: 1.5, tokens: 1 });

    expect(exhaustionOf(log.state.batches.get(batch))).to.deep.equal({
      detail: 'batch b spent 3 of 3 usd',
      next: 'quorate batch budget b usd=6',
    });
  });

  it("counts a child's usage for its row, and has room for a question when it is spent", () => {
    const log = new StepLog();
    log.must({ ...rowsLike(work('b'), 0, 1), budget: { usd: 3 } });
    log.tick();
    const row = defined([...log.state.tasks].at(-1), 'the batch has a row').id;
    log.starts(row);
    log.must(log.spawn('s', ['child', 'late', work('question', { requires: ['person'] })], row));
    log.must(log.wait('j', 'join', ['s'], undefined, row));

    log.finish('child', '1', 3);

    expect([costOfRow(log.task(row)), log.task(taskId('child')).extras?.otherUsage]).to.deep.equal([new Map([['usd', 3e6]]), undefined]);
    expect(['late', 'question'].map((id) => roomInBudget(log.state, log.task(taskId(id))))).to.deep.equal([0, Infinity]);
  });

  it('takes a new limit in any spelling, keeps the others, and has a limited number of them', () => {
    const log = rows();

    log.must(put({ USD: 8, eur: 1 }));

    expect(log.state.batches.get(batch)?.budget?.limits).to.deep.equal({ tokens: 9, USD: 8, eur: 1 });
    expect([log.refusal(put(unitsOf(maxUnits - 2))), log.apply(put(unitsOf(maxUnits - 3))).ok]).to.deep.equal(['too_large', true]);
    expect(log.refusal({ ...put({}), batch: taskId('none') })).to.equal('not_found');
  });
});

describe('state: the budget of a queue, at the edges', () => {
  function after(...reports: (Record<string, number> | undefined)[]): WorkLog {
    const log = new WorkLog();
    log.must(settings('default', { budget: { units: { usd: { limit: 100 * Math.max(1, reports.length), reserve: 30 } } } }));
    for (const [i, usage] of reports.entries()) {
      log.submit(`t${i}`);
      log.starts(`t${i}`);
      log.complete(`t${i}`, usage);
    }
    return log;
  }
  const warningsAfter = (...reports: Parameters<typeof after>): string => {
    const { state } = after(...reports);
    return budgetWarnings(state, defined(state.queues.get('default'), 'it always exists')).join();
  };

  it('charges the reserve for a unit that the last report lacks, and nothing for a reported 0', () => {
    const spentAfter = (...reports: Parameters<typeof after>) =>
      after(...reports)
        .state.queues.get('default')
        ?.spent.get('usd');

    expect([spentAfter({ tokens: 7 }), spentAfter({ tokens: 7, USD: 0 })]).to.deep.equal([30e6, 0]);
  });

  it('warns if none of the last 20 successes has reported its unit', () => {
    const tokens = (length: number) => Array.from({ length }, () => ({ tokens: 1 }));

    expect([warningsAfter(), warningsAfter({ USD: 1 }, ...tokens(19))]).to.deep.equal(['', '']);
    expect(warningsAfter({ usd: 1 }, ...tokens(20))).to.equal(
      'the workers of queue default never report usd, so each task costs the reserve',
    );
    expect(warningsAfter(undefined)).to.include('so each task costs the reserve');
  });

  it('is reported as used up once, when no start fits any more, and says when its next period begins', () => {
    const log = new WorkLog();
    log.later(3_600_000 - (log.ts % 3_600_000));
    log.must(settings('default', { budget: { perMs: 3_600_000, units: { usd: { limit: 3, reserve: 1 } } } }));
    for (const id of ['a', 'b', 'c', 'd']) log.submit(id);
    for (const id of ['a', 'b', 'c']) log.starts(id);

    const reports = Object.entries({ a: 2, b: 1, c: 1 }).map(([id, usd]) => {
      log.complete(id, { usd });
      return log.changesOf('default').filter((change) => change === 'exhausted').length;
    });

    expect(reports).to.deep.equal([0, 1, 1]);
    expect(reasonOf(log, 'd')).to.include(`each start reserves 1; the next period begins in ${spanText(3_600_000)} |`);
  });

  it('says what is spent and reserved, and offers twice the limit', () => {
    const log = after({ usd: 50 });
    for (const id of ['held', 'next']) log.submit(id);
    log.starts('held');

    expect(reasonOf(log, 'next')).to.equal(
      'queue default spent 50 of 100 usd; each start reserves 30, and 1 run | quorate queue set default --budget usd=200',
    );
  });
});
