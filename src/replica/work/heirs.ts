import type { AgentId } from '../../core/ids.ts';
import { versionWith } from '../../core/state-rules.ts';
import type { Agent } from '../../registry/agent.ts';
import { type Heir, maxHeirs, type Seat } from '../../registry/seats.ts';
import type { Command } from '../../state/commands.ts';
import type { ClusterState } from '../../state/state.ts';
import { isBroken } from '../../tasks/seating.ts';
import { maxCompared, seatsFreedBy } from './freed-seats.ts';

/** Ranks the members of a group for its seat, by the state that each has reported. Only the leader knows those. */
export class Heirs {
  /** The number of the newest state that each member has reported. */
  readonly #seqs = new Map<AgentId, number>();

  get size(): number {
    return this.#seqs.size;
  }

  onReport(agent: AgentId, seq: number): void {
    this.#seqs.set(agent, seq);
  }

  forget(agent: AgentId): void {
    this.#seqs.delete(agent);
  }

  /** For each seat that a lost agent holds: the members that have reported the newest state and are not `accused`. */
  ofLost(lost: readonly Agent[], { registry, seats }: ClusterState, accused: ReadonlySet<AgentId>): readonly { readonly agent: AgentId }[] {
    const ids = new Set(lost.map(({ id }) => id));
    const seqOf = ({ id }: Agent): number => this.#seqs.get(id) ?? -1;
    return lost.flatMap(({ id, group }) => {
      if (group === undefined || seats.get(group)?.holder !== id) return [];
      const left = [...registry.upIn(group)].filter((each) => !ids.has(each.id) && !accused.has(each.id));
      // The seat passes over an heir with an open breaker, unless all members have one.
      const members = left.every(isBroken) ? left : left.filter((each) => !isBroken(each));
      const newest = members.reduce((most, member) => Math.max(most, seqOf(member)), -1);
      const best = members.filter((member) => seqOf(member) === newest);
      // If all have the same state, the rule of the seat decides.
      return best.length === members.length ? [] : best.slice(0, maxHeirs).map((member) => ({ agent: member.id }));
    });
  }

  /**
   * The `NameHeirs` that must precede these commands in the log.
   * Naming heirs after each report would fill the log: the members of a busy group overtake each other all the time.
   */
  namingsBefore(commands: readonly Command[], state: ClusterState): readonly Command[] {
    if (this.#seqs.size === 0 || state.version < versionWith.namedHeirs) return [];
    const namings: Command[] = [];
    for (const seat of new Set(commands.flatMap((command) => seatsFreedBy(command, state)))) {
      const heirs = this.#rankedFor(seat, state);
      if (heirs.some(({ generation }, k) => generation !== seat.heirs?.[k]?.generation))
        namings.push({ op: 'NameHeirs', group: seat.group, heirs });
    }
    return namings;
  }

  /** The other members that have reported a state, the newest first. Equal ones keep the order of the seat's rule. */
  #rankedFor({ group, holder }: Seat, { registry }: ClusterState): readonly Heir[] {
    const best: { readonly member: Agent; readonly seq: number }[] = [];
    let compared = 0;
    // Sorting them all would take twice as long. Those with an open breaker come last, and stay behind.
    for (const member of registry.upIn(group)) {
      if (++compared > maxCompared) break;
      const seq = this.#seqs.get(member.id);
      if (seq === undefined || member.id === holder) continue;
      const place = best.findLastIndex((other) => other.seq >= seq || isBroken(other.member) !== isBroken(member)) + 1;
      if (place < maxHeirs) best.splice(place, 0, { member, seq });
      if (best.length > maxHeirs) best.pop();
    }
    return best.map(({ member: { id, generation } }) => ({ agent: id, generation }));
  }
}
