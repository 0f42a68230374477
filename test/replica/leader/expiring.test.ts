import { expect } from 'chai';
import { expiringTickets } from '../../../src/replica/leader/expiring.ts';
import { Log } from '../../support/state/log.ts';

const hourMs = 3_600_000;

describe("replica: the leader's timers of tickets", () => {
  it('keep a slot only for the rest of its holdMs, also if the log has been idle since the release', () => {
    const log = new Log();
    const ticket = { lock: 'nightly', ticket: 't' };
    log.must({ op: 'TakeTicket', ...ticket, slots: 1, ttlMs: 30_000, queues: false, owner: '', value: '', holdMs: 23 * hourMs });
    const number = log.index;
    log.must({ op: 'ReturnTicket', ...ticket });

    const life = expiringTickets.lifeOf(number, log.state, () => log.ts + 20 * hourMs);

    expect(life?.ttlMs).to.equal(3 * hourMs);
  });
});
