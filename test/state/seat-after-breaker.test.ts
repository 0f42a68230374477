import { expect } from 'chai';
import { defaultSettings } from '../../src/tasks/queues.ts';
import { a1, a2, Log, registration, submission, t1 } from './support.ts';

describe('state: a primary that lost its seat to an open breaker', () => {
  it('can be given the seat again once the breaker has been open for its time', () => {
    const log = new Log();
    const patch = '{"breaker": {"failures": 1}}';
    log.must({ op: 'PutQueue', queue: 'default', patch, paused: undefined, who: undefined, reason: undefined });
    log.must(registration({ group: 'db', role: 'primary' }));
    log.must(registration({ agent: a2, group: 'db', role: 'backup' }));
    log.must(submission());
    log.must({ op: 'FailTask', task: t1, fence: log.assign(), error: 'broken', retryable: true });
    const move = { op: 'MoveSeat', group: 'db', to: a1, fence: undefined } as const;

    const early = log.refusal(move);
    log.later(defaultSettings.breaker.openMs);
    log.must(move);

    expect(early).to.equal('wrong_state');
    expect(log.state.seats.get('db')?.holder).to.equal(a1);
    expect(log.state.registry.get(a1)?.breaker).to.equal(undefined);
  });
});
