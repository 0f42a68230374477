import type { AgentId } from '../../core/ids.ts';
import type { Agent } from '../../registry/agent.ts';
import { type Heir, maxHeirs, type Seat } from '../../registry/seats.ts';
import type { Command } from '../../state/commands.ts';
import type { ClusterState } from '../../state/state.ts';
import { isBroken } from '../../tasks/seating.ts';

/** Limit of the members that are compared: each entry may free the seat of a group of 100,000. */
const maxCompared = 1024;

/**
 * The `NameHeirs` that must precede these commands in the log, because only the leader knows the reported `seqs`.
 * Naming heirs after each report would fill the log: the members of a busy group overtake each other all the time.
 */
export function namingsBefore(commands: readonly Command[], state: ClusterState, seqs: ReadonlyMap<AgentId, number>): readonly Command[] {
  if (seqs.size === 0 || state.version < 5) return [];
  const namings: Command[] = [];
  for (const id of new Set(commands.flatMap((command) => unseatedBy(command, state)))) {
    const group = state.registry.get(id)?.group;
    const seat = group === undefined ? undefined : state.seats.get(group);
    if (seat?.holder !== id) continue;
    const heirs = rankedFor(seat, state, seqs);
    if (heirs.some(({ generation }, k) => generation !== seat.heirs?.[k]?.generation))
      namings.push({ op: 'NameHeirs', group: seat.group, heirs });
  }
  return namings;
}

/** The agents that may lose a seat by the command, also through their breaker. `AgentsDown` names its own heirs. */
function unseatedBy(command: Command, { tasks }: ClusterState): AgentId | readonly AgentId[] {
  if (command.op === 'DrainAgent' || command.op === 'DeregisterAgent' || command.op === 'RegisterAgent') return command.agent;
  if (command.op === 'FailTask') return tasks.get(command.task)?.agent ?? [];
  return command.op === 'ExpireLeases' ? command.leases.flatMap(({ task }) => tasks.get(task)?.agent ?? []) : [];
}

/** The other members that have reported a state, the newest first. Equal ones keep the order of the seat's rule. */
function rankedFor({ group, holder }: Seat, { registry }: ClusterState, seqs: ReadonlyMap<AgentId, number>): readonly Heir[] {
  const members: Agent[] = [];
  for (const member of registry.upIn(group)) if (members.push(member) === maxCompared) break;
  const seqOf = ({ id }: Agent): number => seqs.get(id) ?? -1;
  return members
    .filter(({ id }) => id !== holder && seqs.has(id))
    .toSorted((a, b) => Number(isBroken(a)) - Number(isBroken(b)) || seqOf(b) - seqOf(a))
    .slice(0, maxHeirs)
    .map(({ id, generation }) => ({ agent: id, generation }));
}
