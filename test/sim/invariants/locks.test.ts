import { expect } from 'chai';
import type { AppliedCommand, NodeView } from '../../../sim/invariants/invariant.ts';
import { LocksGoInOrder } from '../../../sim/invariants/locks.ts';
import type { Command } from '../../../src/state/commands.ts';
import { Log } from '../../support/state/log.ts';

/** A lock that `a` holds, while `b` and `c` wait. `change` falsifies what the next command has done. */
function world() {
  const log = new Log();
  const invariant = new LocksGoInOrder();
  const apply = (command: Command, change = (appliedCommand: AppliedCommand): AppliedCommand => appliedCommand): void => {
    const result = log.apply(command);
    const sent = { session: 0, seq: 0, acked: 0, idempotencyKey: undefined, command };
    // This invariant doesn't look at the node.
    invariant.onCommand({} as NodeView, change({ index: log.index, command: sent, result, effects: log.events.splice(0), isFirst: true }));
  };
  for (const ticket of 'abc') apply({ op: 'TakeTicket', lock: 'l', ticket, slots: 1, ttlMs: 1000, queues: true, owner: '', value: '' });
  return apply;
}

const release = { op: 'ReturnTicket', lock: 'l', ticket: 'a' } as const;
const withEvents = (fields: object) => (appliedCommand: AppliedCommand) => ({
  ...appliedCommand,
  effects: appliedCommand.effects.map((event) => ({ ...event, ...fields })),
});

describe('invariants: locks', () => {
  it('a release grants the lock to the oldest waiter, under a higher fence', () => {
    world()(release);

    expect(() => world()(release, (appliedCommand) => ({ ...appliedCommand, effects: [] }))).to.throw('ticket 2 of l is passed over');
    expect(() => world()(release, withEvents({ number: 3 }))).to.throw('locks-go-in-order');
    expect(() => world()(release, withEvents({ fence: 1 }))).to.throw('lock-fences-rise');
  });

  it('no write is taken under a fence that no holder has', () => {
    const late = { op: 'PutKey', key: 'k', value: '', ifVersion: undefined, ifHeld: { name: 'l', fence: 1 } } as const;
    world()(late);

    expect(() =>
      world()(late, (appliedCommand) => ({
        ...appliedCommand,
        result: { ok: true, index: appliedCommand.index, value: { kind: 'none' } },
      })),
    ).to.throw('only-holders-write');
  });
});
