import type { AgentId } from '../../core/ids.ts';
import { maxHeirs } from '../../registry/seats.ts';
import { maxNameLength } from '../bounds.ts';
import { command } from '../command.ts';
import { list, name, text, whole } from '../field.ts';
import { done, unknownGroup } from '../apply-context.ts';

/** Says who gets a seat once it is free, the member with the newest state first. It never moves the seat itself. */
export const nameHeirs = command({
  op: 'NameHeirs',
  number: 77,
  since: 5,
  fields: { group: text(1, maxNameLength), heirs: list(maxHeirs, { agent: name<AgentId>(), generation: whole(0) }) },
  growth: 'little',
  subject: 'none',
  cell: ({ group }) => ({ name: group }),
  sender: { leaderSince: 5 },
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply({ seats }, { group, heirs }) {
    const seat = seats.get(group);
    if (seat === undefined) return unknownGroup(group);
    if (seat.holder !== undefined) seats.put({ ...seat, heirs });
    return done;
  },
});
