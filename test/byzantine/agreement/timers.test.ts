import { expect } from 'chai';
import { ViewTimers } from '../../../src/byzantine/agreement/timers.ts';
import type { Statement } from '../../../src/byzantine/agreement/statement.ts';
import { statement, x } from '../../support/votes/byzantine.ts';

/** The deadline is at 50 s, and view 0 has 100 ms. The member makes these statements at 0 ms, 10 ms, and so on. */
function after(...statements: Partial<Statement>[]): ViewTimers {
  const timers = new ViewTimers(50_000, () => 100);
  for (const [i, fields] of statements.entries()) timers.follow(statement(fields), 10 * i);
  return timers;
}

describe('byzantine: the timers of a vote', () => {
  const table: [string, Partial<Statement>[], number][] = [
    ['wait for the deadline while there is no vote', [{}], 50_000],
    ['time view 0 from the first vote on', [{}, { current: [x, undefined, undefined, undefined] }, { viewChange: 1 }], 110],
    ['time view 0 from a request for another on', [{ viewChange: 1 }], 100],
    ['time each view anew, half as long again', [{ view: 1 }, { view: 2 }, { view: 2 }], 10 + 225],
    ['give no view more than ten seconds', [{ view: 30 }], 10_000],
    ['stop with the decision, also in later views', [{ view: 1 }, { view: 1, decided: x }, { view: 2, decided: x }], Infinity],
  ];
  for (const [what, statements, wakeAtMs] of table)
    it(what, () => {
      expect(after(...statements).wakeAtMs).to.equal(wakeAtMs);
    });

  it('report the deadline once, and then time view 0, once', () => {
    const timers = after({});
    const dueAt = (nowMs: number): string => {
      const due = timers.due(nowMs);
      timers.follow(statement(), nowMs);
      return due.deadline ? 'deadline' : due.view ? 'view' : '';
    };

    expect([49_999, 50_000, 50_099, 50_100, 60_000].map(dueAt)).to.deep.equal(['', 'deadline', '', 'view', '']);
  });
});
