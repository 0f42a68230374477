import type { AgentId } from '../../core/ids.ts';
import type { Agent } from '../../registry/agent.ts';
import { type Heir, maxHeirs, type Seat } from '../../registry/seats.ts';
import type { Command } from '../../state/commands.ts';
import type { ClusterState } from '../../state/state.ts';
import type { StateEvent } from '../../tasks/events.ts';
import { candidatesIn, isBarred, maxCompared } from '../../tasks/seating.ts';
import { seatsFreedBy } from './freed-seats.ts';

/** The commands that free a seat by its holder's breaker. */
const failing: ReadonlySet<Command['op']> = new Set(['FailTask', 'ExpireLeases', 'Tick']);
/** Openings of its breaker, without a success in its group, after which a member's state no longer counts. */
const maxOpenings = 2;

/** Ranks the members of a group for its seat, by the state that each has reported. Only the leader knows those. */
export class Heirs {
  /** The number of the newest state that each member has reported. */
  readonly #seqs = new Map<AgentId, number>();
  /** By group: how often each member's breaker has opened since a task last succeeded in the group. */
  readonly #openings = new Map<string, Map<AgentId, number>>();

  get size(): number {
    return this.#seqs.size + this.#openings.size;
  }

  onReport(agent: AgentId, seq: number): void {
    this.#seqs.set(agent, seq);
  }

  forget(agent: AgentId): void {
    this.#seqs.delete(agent);
  }

  onEvents(events: readonly StateEvent[], { registry }: ClusterState): void {
    if (registry.broken === 0 && this.#openings.size === 0) return;
    for (const event of events) {
      if (event.kind === 'seat' && event.holder === undefined) this.#openings.delete(event.group);
      else if (event.kind === 'task' && event.ran?.outcome === 'success') this.#openings.delete(registry.get(event.ran.agent)?.group ?? '');
      else if (event.kind === 'breaker' && event.state === 'open') this.#onOpened(registry.get(event.agent));
    }
  }

  #onOpened(agent: Agent | undefined): void {
    if (agent?.group === undefined || agent.state !== 'up') return;
    const counts = this.#openings.get(agent.group) ?? new Map<AgentId, number>();
    if (counts.size < maxCompared) this.#openings.set(agent.group, counts.set(agent.id, (counts.get(agent.id) ?? 0) + 1));
  }

  /** For each seat that a lost agent holds: the members that have reported the newest state and are not `accused`. */
  ofLost(lost: readonly Agent[], state: ClusterState, ts: number, accused: ReadonlySet<AgentId>): readonly { readonly agent: AgentId }[] {
    const { registry, seats, version } = state;
    const ids = new Set(lost.map(({ id }) => id));
    return lost.flatMap(({ id, group }) => {
      if (group === undefined || seats.get(group)?.holder !== id) return [];
      const left = [...registry.upIn(group)].filter((each) => !ids.has(each.id) && !accused.has(each.id));
      // The seat passes over an heir that its breaker bars, unless all members are barred.
      const fit = left.filter((each) => !isBarred({ version, ts }, each));
      const members = fit.length === 0 ? left : fit;
      const newest = members.reduce((most, member) => Math.max(most, this.#seqOf(member)), -1);
      const best = members.filter((member) => this.#seqOf(member) === newest);
      // If all have the same state, the rule of the seat decides.
      return best.length === members.length ? [] : best.slice(0, maxHeirs).map((member) => ({ agent: member.id }));
    });
  }

  /**
   * The `NameHeirs` that must precede these commands in the log.
   * Naming heirs after each report would fill the log: the members of a busy group overtake each other all the time.
   */
  namingsBefore(commands: readonly Command[], state: ClusterState, ts: number): readonly Command[] {
    if (this.#seqs.size === 0) return [];
    const freed = new Map<Seat, boolean>();
    for (const command of commands) for (const seat of seatsFreedBy(command, state)) freed.set(seat, failing.has(command.op));
    const namings: Command[] = [];
    for (const [seat, isFailing] of freed) {
      const ranked = this.#rankedFor(seat, state, ts, isFailing);
      // Without a report, the heirs that an earlier leader has named are the better guess.
      if (!ranked.some(({ id }) => this.#seqs.has(id))) continue;
      const heirs = ranked.map(({ id, generation }): Heir => ({ agent: id, generation }));
      if (heirs.some(({ generation }, k) => generation !== seat.heirs?.[k]?.generation))
        namings.push({ op: 'NameHeirs', group: seat.group, heirs });
    }
    return namings;
  }

  /**
   * Moves the seats whose holder has an open breaker, and for which the open time of another member has ended since.
   * No command marks that moment, and no task may come.
   */
  movesDue(state: ClusterState, ts: number, accused: ReadonlySet<AgentId>): readonly Command[] {
    const { version, registry, seats } = state;
    const moves: Command[] = [];
    for (const { id, group = '' } of registry.brokenMembers()) {
      const seat = seats.get(group);
      if (seat?.holder !== id) continue;
      const heir = this.#rankedFor(seat, state, ts, true).find((each) => !isBarred({ version, ts }, each) && !accused.has(each.id));
      if (heir !== undefined) moves.push({ op: 'MoveSeat', group, to: heir.id, fence: seat.fence });
    }
    return moves;
  }

  /**
   * The best of the other members: those that no breaker bars, and then by the newest state. Equal ones keep the order
   * of the seat's rule. If the holder `isFailing`, members that keep failing too come after the others. Otherwise two
   * of them with the newest state would pass the seat back and forth, beside a sound member.
   */
  #rankedFor({ group, holder }: Seat, state: ClusterState, ts: number, isFailing: boolean): readonly Agent[] {
    const moment = { version: state.version, ts };
    const openings = isFailing ? this.#openings.get(group) : undefined;
    const best: { readonly member: Agent; readonly rank: number }[] = [];
    // Sorting them all would take twice as long.
    for (const member of candidatesIn(state, group, holder, maxCompared)) {
      const seq = (openings?.get(member.id) ?? 0) >= maxOpenings ? -2 : this.#seqOf(member);
      const place = best.findLastIndex((other) => other.rank >= seq || isBarred(moment, other.member) !== isBarred(moment, member)) + 1;
      if (place < maxHeirs) best.splice(place, 0, { member, rank: seq });
      if (best.length > maxHeirs) best.pop();
    }
    return best.map(({ member }) => member);
  }

  /** -1 for a member that has reported none. */
  #seqOf({ id }: Agent): number {
    return this.#seqs.get(id) ?? -1;
  }
}
