import type { AgentId } from '../../core/ids.ts';
import { isBroken } from '../../registry/agent.ts';
import { closeBreaker } from '../../tasks/breakers.ts';
import { giveSeat } from '../../tasks/seating.ts';
import { done, refused, staleSeat, unknownAgent, unknownGroup } from '../apply-context.ts';
import { maxNameLength } from '../bounds.ts';
import { command } from '../command.ts';
import { name, optional, text, whole } from '../field.ts';

/**
 * Gives a group's seat to a member by hand. With `fence`, only if the seat has not moved since. The move closes a
 * breaker whose `openMs` are over: a backup gets no trial, so it could never hold the seat again.
 */
export const moveSeat = command({
  op: 'MoveSeat',
  number: 48,
  since: 3,
  fields: { group: text(1, maxNameLength), to: name<AgentId>(), fence: optional(whole(0)) },
  growth: 'little',
  subject: 'none',
  cell: ({ group }) => ({ name: group }),
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply(context, { group, to, fence }) {
    const seat = context.seats.get(group);
    const heir = context.registry.get(to);
    if (seat === undefined) return unknownGroup(group);
    if ((fence ?? seat.fence) !== seat.fence) return staleSeat(seat);
    if (heir === undefined) return unknownAgent(to);
    if (heir.group !== group) return refused('wrong_state', `agent ${to} is not a member of the group ${group}`);
    if (heir.state !== 'up') return refused('wrong_state', `agent ${to} is ${heir.state}`);
    if (seat.holder === to) return done;
    if (context.ts < (heir.breaker?.trialTs ?? 0)) return refused('wrong_state', `agent ${to} has an open breaker`);
    giveSeat(context, group, heir);
    if (isBroken(heir)) closeBreaker(context, heir);
    return done;
  },
});
