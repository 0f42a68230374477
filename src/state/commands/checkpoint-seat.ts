import { digestLength, maxKeyLength, maxNameLength } from '../bounds.ts';
import { command } from '../command.ts';
import { text, whole } from '../field.ts';
import { done, refused, staleSeat, unknownGroup } from '../apply-context.ts';

/** Shortest time between two checkpoints of a group. */
const pauseMs = 1000;

/** The holder of a seat has saved its state at `ref`. The number must rise. Only the newest may be repeated. */
export const checkpointSeat = command({
  op: 'CheckpointSeat',
  number: 49,
  since: 3,
  fields: { group: text(1, maxNameLength), fence: whole(0), seq: whole(0), digest: text(0, digestLength), ref: text(0, maxKeyLength) },
  growth: 'work',
  subject: ({ group }) => ({ group }),
  cell: ({ group }) => ({ name: group }),
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply({ seats, ts }, { group, fence, seq, digest, ref }) {
    const seat = seats.get(group);
    if (seat === undefined) return unknownGroup(group);
    if (seat.fence !== fence || seat.holder === undefined) return staleSeat(seat);
    const last = seat.checkpoint;
    if (last?.seq === seq && last.digest === digest && last.ref === ref) return done;
    if (last !== undefined && seq <= last.seq)
      return refused('wrong_state', `checkpoint ${last.seq} is already recorded`, { seq: last.seq });
    if (last !== undefined && ts < last.ts + pauseMs) return refused('overloaded', 'a group records at most one checkpoint a second');
    seats.put({ ...seat, checkpoint: { seq, digest, ref, ts } });
    return done;
  },
});
