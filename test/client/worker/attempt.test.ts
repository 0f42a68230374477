import { expect } from 'chai';
import * as fc from 'fast-check';
import type { ClaimedTask } from '../../../src/client/types.ts';
import { Attempt, type AttemptEvent } from '../../../src/client/worker/attempt.ts';

const ended: AttemptEvent = { is: 'handler-ended', outcome: { is: 'result', result: 1, json: '1' } };
const usualWay: readonly AttemptEvent[] = [{ is: 'receipt-answered' }, { is: 'slot-taken' }, { is: 'ready' }, ended, { is: 'reported' }];
const lapse: AttemptEvent = { is: 'lapse', reason: 'lost' };
const tick: AttemptEvent = { is: 'tick' };

function attemptIn(phase: string, attemptTimeoutMs?: number): Attempt {
  const attempt = new Attempt({ taskId: 'a', attemptTimeoutMs } as ClaimedTask, { arrivedMs: 0, leaseMs: 10_000, attempts: new Map() });
  for (const event of usualWay) if (attempt.phase.is !== phase) attempt.step(event, 0);
  return attempt;
}

const step = (attempt: Attempt, event: AttemptEvent, nowMs = 0): string[] =>
  attempt.step(event, nowMs).map((action) => (action.is === 'report' ? `report ${action.report.is}` : action.is));

describe('client: an attempt', () => {
  it("doesn't count a pause of its process towards its timeout", () => {
    const attempt = attemptIn('running', 5000);

    expect([step(attempt, { is: 'tick', lateMs: 45_000 }, 46_000), step(attempt, tick, 49_999), step(attempt, tick, 50_000)]).to.deep.equal(
      [[], [], ['abort-handler']],
    );
  });

  it('calls its handler, and frees the slot before the result is confirmed', () => {
    const attempt = attemptIn('received');

    expect(usualWay.map((event) => step(attempt, event))).to.deep.equal([
      [],
      ['start'],
      ['call-handler'],
      ['vacate', 'report result'],
      ['forget'],
    ]);
  });

  for (const [phase, actions] of [
    ['received', ['vacate', 'report untouched']],
    ['waiting', ['vacate', 'report untouched']],
    ['starting', ['vacate', 'report untouched']],
    ['running', ['abort-handler', 'warn']],
    ['reporting', []],
  ] as const)
    it(`answers the end of its lease with [${actions.join(', ')}] if it is ${phase}`, () => {
      expect(step(attemptIn(phase), lapse)).to.deep.equal(actions);
    });

  for (const [reason, last] of [
    ['cancelled', 'report cancelled'],
    ['released', 'report released'],
    ['cut-off', 'report released'],
    ['lost', 'forget'],
  ] as const)
    it(`drops the result of a handler that was stopped as ${reason}`, () => {
      const attempt = attemptIn('running');

      step(attempt, { is: 'stop', reason });

      expect(step(attempt, ended)).to.deep.equal(['vacate', last]);
    });

  it('ends without a handler that ignores its signal, which loses the slot', () => {
    const attempt = attemptIn('running');
    step(attempt, { is: 'stop', reason: 'released' });

    expect([9999, 10_000].map((ms) => step(attempt, tick, ms))).to.deep.equal([[], ['warn', 'vacate', 'report released']]);
  });

  it('takes the slot from such a handler also if its attempt has ended earlier', () => {
    const attempt = attemptIn('running');
    step(attempt, { is: 'stop', reason: 'cut-off' });
    step(attempt, { is: 'lapse', reason: 'lost' }, 1000);

    expect([9999, 10_000].map((ms) => step(attempt, tick, ms))).to.deep.equal([[], ['vacate']]);
  });

  it('takes the slot from a handler that hangs beyond its timeout', () => {
    const attempt = attemptIn('running', 1000);

    expect([999, 1000, 3999, 4000].map((ms) => step(attempt, tick, ms))).to.deep.equal([[], ['abort-handler'], [], ['vacate', 'forget']]);
  });

  it('calls, aborts, reports and ends at most once, in any order of events', async () => {
    const stops = (['cancelled', 'released', 'cut-off', 'lost'] as const).map((reason): AttemptEvent => ({ is: 'stop', reason }));
    const event = fc.constantFrom<AttemptEvent>(...usualWay, ...stops, lapse, tick, { is: 'grace-over' });
    const allowed = /^(report untouched,|call-handler,(report result,|abort-handler,(report (cancelled|released),)?))?forget$/;

    const property = fc.property(fc.nat(3), fc.array(event, { maxLength: 12 }), (usual, events) => {
      const attempt = attemptIn('received', 30_000);
      const all = [...usualWay.slice(0, usual), ...events, { is: 'worker-ended' } as const];

      const actions = all.flatMap((each, at) => step(attempt, each, 4000 * at));

      expect(actions.filter((action) => !['start', 'vacate', 'warn'].includes(action)).join()).to.match(allowed);
    });
    await fc.assert(property, { numRuns: 2000, seed: 1 });
  });
});
