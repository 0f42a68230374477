import { expect } from 'chai';
import type { AppliedCommand, NodeView } from '../../../sim/invariants/invariant.ts';
import { sessionChecksOf } from '../../../sim/invariants/sessions.ts';
import { calmPlan } from '../../../sim/plan/plan.ts';
import { Violation } from '../../../sim/violation.ts';
import type { Command } from '../../../src/state/commands.ts';
import { Log } from '../../support/state/log.ts';

/** A key with a time to live of a second, written at the time 0 as version 1. */
function world() {
  const time = { us: 0 };
  const [sessions, ages] = sessionChecksOf(() => time.us, calmPlan);
  const log = new Log();
  const apply = (command: Command): void => {
    const result = log.apply(command);
    const sent = { session: 0, seq: 0, acked: 0, idempotencyKey: undefined, command };
    const appliedCommand: AppliedCommand = { index: log.index, command: sent, result, effects: log.events.splice(0), isFirst: true };
    // This invariant doesn't look at the node.
    sessions.onCommand({} as NodeView, appliedCommand);
  };
  apply({ op: 'PutKey', key: 'k', value: '', ifVersion: undefined, ttlMs: 1000 });
  sessions.promised('k', 1, 0, 1000);
  const expireAt = (ms: number): void => {
    time.us = 1000 * ms;
    apply({ op: 'ExpireKeys', expired: [{ key: 'k', version: 1 }] });
  };
  return { sessions, ages, expireAt };
}

describe('invariants: sessions', () => {
  it('a session may expire at its time, and not before', () => {
    world().expireAt(1000);

    expect(() => world().expireAt(999)).to.throw(Violation, 'expired 1 ms before its time');
  });

  it('no renewal is acknowledged for a session that has expired, and none misses one that has not', () => {
    const { sessions, expireAt } = world();

    expect(() => sessions.found('k', 0, 1)).to.throw(Violation, 'at version 0');
    expireAt(1000);
    sessions.found('k', 0, 1);
    expect(() => sessions.promised('k', 1, 900_000, 1000)).to.throw(Violation, '900 ms before');
  });

  it('a read may lack only writes that are younger than its maxAge', () => {
    const { ages } = world();
    ages.onAcknowledged(5);

    ages.read(4, 500_000, 500);
    ages.read(5, 501_000, 500);
    expect(() => ages.read(4, 501_000, 500)).to.throw(Violation, '5 was acknowledged');
  });
});
