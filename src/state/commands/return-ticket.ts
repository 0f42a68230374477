import { command } from '../command.ts';
import { name } from '../field.ts';
import { endTickets, lockName } from '../locking.ts';
import { ticketEnded } from '../locks.ts';
import { done } from '../apply-context.ts';

/** Releases a lock, or leaves its line. */
export const returnTicket = command({
  op: 'ReturnTicket',
  number: 172,
  since: 8,
  fields: { lock: lockName, ticket: name() },
  growth: 'little',
  subject: ({ lock }) => ({ keys: [lock] }),
  cell: ({ lock }) => ({ keys: [lock] }),
  sender: 'member',
  streamScope: 'work',
  steps: 'usual',
  check: 'none',
  audited: ({ lock }) => ({ lock }),
  apply(context, { lock, ticket: id }) {
    const ticket = context.locks.ticketOf(lock, id);
    if (ticket === undefined) return { ok: false, failure: ticketEnded };
    endTickets(context, new Set([ticket]), 'released');
    return done;
  },
});
