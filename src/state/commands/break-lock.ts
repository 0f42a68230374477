import { command } from '../command.ts';
import { whole } from '../field.ts';
import { emitTicket, lineUp, lockName } from '../locking.ts';
import type { Ticket } from '../locks.ts';
import { done } from '../apply-context.ts';

/**
 * Ends the holders of a lock that its sender has seen: those up to a fence. So a late copy spares their successors. A
 * broken holder keeps its slot for the grace. A slot that is only kept passes on at once, because no work runs in it.
 */
export const breakLock = command({
  op: 'BreakLock',
  number: 180,
  since: 9,
  fields: { lock: lockName, upToFence: whole(0) },
  growth: 'little',
  subject: ({ lock }) => ({ keys: [lock] }),
  cell: ({ lock }) => ({ keys: [lock] }),
  sender: 'voter',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  essence: ({ lock }) => lock,
  apply(context, { lock: name, upToFence }) {
    const lock = context.locks.get(name);
    const isHit = ({ fence = Infinity, ended }: Ticket): boolean => fence <= upToFence && ended !== 'broken';
    if (lock === undefined || !lock.tickets.some(isHit)) return done;
    const line = lock.tickets.flatMap((ticket): readonly Ticket[] => {
      if (!isHit(ticket)) return [ticket];
      emitTicket(context, ticket, ticket.ended === 'kept' ? 'released' : 'broken');
      return ticket.ended === 'kept' ? [] : [{ ...ticket, ended: 'broken' }];
    });
    lineUp(context, lock, line);
    return done;
  },
});
