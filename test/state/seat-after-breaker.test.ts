import { expect } from 'chai';
import { defaultSettings } from '../../src/tasks/queues.ts';
import { a1, a2, Log, registration, submission, t1 } from '../support/state/log.ts';
import { WorkLog } from '../support/state/work-log.ts';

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

  for (const [version, holder] of [
    [8, a2],
    [9, a1],
  ] as const)
    it(`leaves the seat with ${holder} at version ${version}, if it was restarted and the next holder fails after the open time`, () => {
      const log = new WorkLog({}, version);
      const failFive = (agent: string): void => {
        for (let i = 0; i < 5; i++) log.failNew(`${agent}-${i}`, agent);
      };
      for (const agent of [a1, a2]) log.join(agent, { group: 'db', role: 'backup' });
      failFive(a1);
      log.join(a1, { group: 'db', role: 'backup' });
      expect(log.state.registry.get(a1)?.breaker).to.include({ failures: 5 });

      log.later(defaultSettings.breaker.openMs);
      log.restore();
      failFive(a2);

      expect(log.state.seats.get('db')?.holder).to.equal(holder);
    });
});
