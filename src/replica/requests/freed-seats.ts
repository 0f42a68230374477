import type { AgentId } from '../../core/ids.ts';
import type { Seat } from '../../registry/seats.ts';
import type { Command } from '../../state/commands.ts';
import type { ClusterState } from '../../state/state.ts';

type Tables = Pick<ClusterState, 'registry' | 'seats' | 'tasks'>;

/** Limit of the members that are compared for a seat: each entry may free that of a group of 100,000. */
export const maxCompared = 1024;

const none: readonly never[] = [];

/** The seats that the command may free, also through a holder's breaker. `AgentsDown` names its own heirs. */
export function seatsFreedBy(command: Command, state: Tables): readonly Seat[] {
  if (command.op === 'DrainAgent' || command.op === 'DeregisterAgent' || command.op === 'RegisterAgent')
    return heldBy(command.agent, state);
  if (command.op === 'FailTask') return heldBy(state.tasks.get(command.task)?.agent, state);
  return command.op === 'ExpireLeases'
    ? [...new Set(command.leases.flatMap(({ task }) => heldBy(state.tasks.get(task)?.agent, state)))]
    : none;
}

function heldBy(id: AgentId | undefined, { registry, seats }: Tables): readonly Seat[] {
  const group = id === undefined ? undefined : registry.get(id)?.group;
  const seat = group === undefined ? undefined : seats.get(group);
  return seat !== undefined && seat.holder === id ? [seat] : none;
}
