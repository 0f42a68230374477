import { maxExpiredKeys } from '../bounds.ts';
import { command } from '../command.ts';
import { list, whole } from '../field.ts';
import { endTickets } from '../locking.ts';
import { done } from '../apply-context.ts';

/** The leader has received no renewal of these tickets in their time to live. */
export const expireTickets = command({
  op: 'ExpireTickets',
  number: 173,
  since: 8,
  fields: { expired: list(maxExpiredKeys, { number: whole(1) }) },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'leader',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply(context, { expired }) {
    endTickets(context, new Set(expired.flatMap(({ number }) => context.locks.tickets.get(number) ?? [])), 'expired');
    return done;
  },
});
