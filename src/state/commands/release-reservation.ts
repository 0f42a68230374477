import { command } from '../command.ts';
import { whole } from '../field.ts';
import { endReservation, reservationId } from '../lapses.ts';
import { done, refused } from '../apply-context.ts';

/** Ends a reservation. A later one of the same pattern has another fence, so a late release can't end it. */
export const releaseReservation = command({
  op: 'ReleaseReservation',
  number: 57,
  since: 4,
  fields: { fence: whole(0) },
  growth: 'little',
  subject: ({ fence }) => ({ reservation: fence }),
  cell: 'any',
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply(context, { fence }) {
    const reservation = context.reservations.get(fence);
    if (reservation === undefined) return refused('not_found', `there is no reservation ${reservationId(fence)}; it may have ended`);
    endReservation(context, reservation, 'released');
    return done;
  },
});
