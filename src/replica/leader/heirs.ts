import type { AgentId } from '../../core/ids.ts';
import { versionWith } from '../../core/state-rules.ts';
import type { Agent } from '../../registry/agent.ts';
import { type Heir, maxHeirs, type Seat } from '../../registry/seats.ts';
import type { Command } from '../../state/commands.ts';
import type { ClusterState } from '../../state/state.ts';
import { isBroken } from '../../tasks/seating.ts';
import { maxCompared, seatsFreedBy } from '../requests/freed-seats.ts';

/**
 * The `NameHeirs` that must precede these commands in the log, because only the leader knows the reported `seqs`.
 * Naming heirs after each report would fill the log: the members of a busy group overtake each other all the time.
 */
export function namingsBefore(commands: readonly Command[], state: ClusterState, seqs: ReadonlyMap<AgentId, number>): readonly Command[] {
  if (seqs.size === 0 || state.version < versionWith.namedHeirs) return [];
  const namings: Command[] = [];
  for (const seat of new Set(commands.flatMap((command) => seatsFreedBy(command, state)))) {
    const heirs = rankedFor(seat, state, seqs);
    if (heirs.some(({ generation }, k) => generation !== seat.heirs?.[k]?.generation))
      namings.push({ op: 'NameHeirs', group: seat.group, heirs });
  }
  return namings;
}

/** The other members that have reported a state, the newest first. Equal ones keep the order of the seat's rule. */
function rankedFor({ group, holder }: Seat, { registry }: ClusterState, seqs: ReadonlyMap<AgentId, number>): readonly Heir[] {
  const best: { readonly member: Agent; readonly seq: number }[] = [];
  let compared = 0;
  // Sorting them all would take twice as long. Those with an open breaker come last, and stay behind.
  for (const member of registry.upIn(group)) {
    if (++compared > maxCompared) break;
    const seq = seqs.get(member.id);
    if (seq === undefined || member.id === holder) continue;
    const place = best.findLastIndex((other) => other.seq >= seq || isBroken(other.member) !== isBroken(member)) + 1;
    if (place < maxHeirs) best.splice(place, 0, { member, seq });
    if (best.length > maxHeirs) best.pop();
  }
  return best.map(({ member: { id, generation } }) => ({ agent: id, generation }));
}
