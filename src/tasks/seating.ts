import type { AgentId } from '../core/ids.ts';
import { versionWith } from '../core/state-rules.ts';
import type { Agent } from '../registry/agent.ts';
import type { Seat } from '../registry/seats.ts';
import type { TaskMachine } from './task-machine.ts';
import { fenceOf } from './task.ts';

export const isBroken = ({ breaker }: Agent): boolean => breaker?.trialTs !== undefined;

/**
 * Fills the group's seat if its holder is not up any more, or has an open breaker while another member doesn't. The
 * seat goes to a member that the leader has named as an heir; else to a primary, and then to the longest registered.
 * `heirs` are those of `AgentsDown`, which are newer than the ones that the seat remembers.
 */
export function fillSeat(machine: TaskMachine, group: string | undefined, heirs?: ReadonlySet<AgentId>): void {
  if (group === undefined || machine.version < versionWith.seats) return;
  const { registry, seats } = machine;
  const seat = seats.get(group);
  const holder = seat?.holder === undefined ? undefined : registry.get(seat.holder);
  const isHeld = holder?.state === 'up' && holder.generation === seat?.generation;
  if (isHeld && !isBroken(holder)) return;
  // Without a look at all members: each of a thousand commands may take the seat from one of 100,000.
  const members = registry.upIn(group);
  const [first] = members;
  if (isHeld && (first === undefined || isBroken(first))) return;
  const named = heirs === undefined ? rememberedBy(machine, seat) : heirs.size === 0 ? [] : [...members].filter(({ id }) => heirs.has(id));
  const isFit = (agent: Agent): boolean => first !== undefined && isBroken(agent) === isBroken(first);
  // A holder that has registered again is a new process, without the state that the others have.
  const hasRestarted = machine.version >= versionWith.restartYieldsSeat && first?.id === seat?.holder;
  const heir = named.find(isFit) ?? (hasRestarted ? nextOf(members) : first);
  if (heir !== undefined || seat?.holder !== undefined) giveSeat(machine, group, heir);
}

/** The seat's heirs that are still up, with the registration that was named. */
const rememberedBy = ({ registry }: TaskMachine, seat: Seat | undefined): readonly Agent[] =>
  seat?.heirs?.flatMap(({ agent: id, generation }) => {
    const agent = registry.get(id);
    return agent?.generation === generation && agent.state === 'up' && agent.group === seat.group ? [agent] : [];
  }) ?? [];

/** The second member; the first if it is alone, or the only one without an open breaker. */
const nextOf = ([first, second]: Iterable<Agent>): Agent | undefined =>
  first !== undefined && second !== undefined && isBroken(second) === isBroken(first) ? second : first;

/** Gives the seat to an agent under a new fence, or leaves it vacant. */
export function giveSeat({ seats, events, index, ts }: TaskMachine, group: string, heir: Agent | undefined): void {
  const before = seats.get(group);
  // One command may move a seat twice.
  const fence = Math.max(fenceOf(index, 0), (before?.fence ?? 0) + 1);
  seats.put({
    group,
    holder: heir?.id,
    generation: heir?.generation ?? 0,
    fence,
    checkpoint: before?.checkpoint,
    heirs: heir && before?.heirs,
  });
  events.push({ kind: 'seat', index, ts, group, holder: heir?.id, fence, former: before?.holder });
}
