import { lockBounds } from '../bounds.ts';
import { command } from '../command.ts';
import { flag, name, optional, since, text, whole } from '../field.ts';
import { emitTicket, lineUp, lockName } from '../locking.ts';
import type { Lock, Ticket } from '../locks.ts';
import { accepted, type CommandOutcome, refused } from '../apply-context.ts';

const { minTtlMs, maxTtlMs, maxHoldMs, ownerLength, valueLength, tickets: maxLine } = lockBounds;

/** Joins the line of a lock. Unless it `queues`, it is rejected if no slot is free. A repeat changes nothing. */
export const takeTicket = command({
  op: 'TakeTicket',
  number: 171,
  since: 8,
  fields: {
    lock: lockName,
    ticket: name(),
    slots: whole(1, maxLine),
    ttlMs: whole(minTtlMs, maxTtlMs),
    queues: flag,
    owner: optional(text(0, ownerLength)),
    value: optional(text(0, valueLength)),
    holdMs: since(9, whole(1, maxHoldMs)),
  },
  growth: 'work',
  subject: ({ lock }) => ({ keys: [lock] }),
  cell: ({ lock }) => ({ keys: [lock] }),
  sender: 'member',
  streamScope: 'work',
  steps: 'usual',
  check: 'none',
  audited: ({ lock }) => ({ lock }),
  apply(context, { lock: wanted, ticket: id, slots, ttlMs, queues, owner, value, holdMs }) {
    const { locks, limits, index, ts, by } = context;
    const lock = locks.get(wanted) ?? { name: wanted, slots, version: 0, tickets: [] };
    if (lock.slots !== slots) return otherSlots(lock, slots);
    const known = locks.ticketOf(wanted, id);
    if (known !== undefined)
      return known.by === by && known.ttlMs === ttlMs && known.owner === owner && known.value === value
        ? standing(known)
        : refused('id_conflict', `the lock ${wanted} has another ticket with this id; choose a random one`);
    if (!queues && lock.tickets.length >= slots) return refused('lock_busy', `the lock ${wanted} is held`);
    if (lock.tickets.length >= maxLine)
      return refused('overloaded', `the lock ${wanted} has ${maxLine} holders and waiters, which is the limit; retry later`);
    if (locks.tickets.size >= limits.maxTickets)
      return refused('overloaded', `all locks have ${limits.maxTickets} holders and waiters, which is the limit; retry later`);
    const ticket = { lock: wanted, id, number: index, ttlMs, owner, value, by, fence: undefined, sinceTs: ts, holdMs, ended: undefined };
    emitTicket(context, ticket, 'joined');
    lineUp(context, lock, [...lock.tickets, ticket]);
    return standing(locks.tickets.get(index) ?? ticket);
  },
});

const standing = ({ number, fence }: Ticket): CommandOutcome => accepted({ kind: 'ticket', number, fence });

const otherSlots = ({ name: lock, slots }: Lock, given: number): CommandOutcome =>
  refused('invalid_argument', `the lock ${lock} is in use with slots set to ${slots}, not ${given}; all its holders must agree`, {
    slots,
  });
