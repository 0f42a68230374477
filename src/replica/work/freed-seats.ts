import type { AgentId } from '../../core/ids.ts';
import type { Seat } from '../../registry/seats.ts';
import { type Command, unseatedBy } from '../../state/commands.ts';
import type { ClusterState } from '../../state/state.ts';

type Tables = Pick<ClusterState, 'registry' | 'seats' | 'tasks'>;

const none: readonly never[] = [];

/** The seats that the command may free, also through a holder's breaker. `AgentsDown` names its own heirs. */
export function seatsFreedBy(command: Command, state: Tables): readonly Seat[] {
  const agents = unseatedBy(command, state);
  return agents.length === 0 ? none : [...new Set(agents.flatMap((agent) => heldBy(agent, state)))];
}

function heldBy(id: AgentId | undefined, { registry, seats }: Tables): readonly Seat[] {
  const group = id === undefined ? undefined : registry.get(id)?.group;
  const seat = group === undefined ? undefined : seats.get(group);
  return seat !== undefined && seat.holder === id ? [seat] : none;
}
