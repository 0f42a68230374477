import type { AgentId } from '../core/ids.ts';
import { versionWith } from '../core/state-rules.ts';
import { type Agent, isBroken } from '../registry/agent.ts';
import type { Seat } from '../registry/seats.ts';
import type { TaskApplyContext } from './task-apply-context.ts';
import { fenceOf } from './task.ts';

/** Limit of the members that are compared for a seat: each entry may free that of a group of 100,000. */
export const maxCompared = 1024;

type Moment = Pick<TaskApplyContext, 'version' | 'registry' | 'ts'>;

/** Whether the member's breaker keeps it from the seat. That ends with the open time: a backup gets no trial. */
export const isBarred = ({ version, ts }: Omit<Moment, 'registry'>, agent: Agent): boolean =>
  version < versionWith.seatsAfterOpenTime ? isBroken(agent) : ts < (agent.breaker?.trialTs ?? 0);

/**
 * The first members of a group that are up, other than `holder`, in the order in which they get the seat if their
 * states are equal. Those with an open breaker come last, and take turns by the ends of their open times.
 */
export function candidatesIn(
  { version, registry }: Omit<Moment, 'ts'>,
  group: string,
  holder: AgentId | undefined,
  count: number,
): readonly Agent[] {
  const found: Agent[] = [];
  for (const member of registry.upIn(group)) {
    if (member.id === holder) continue;
    found.push(member);
    if (found.length === maxCompared || (found.length === count && !isBroken(member))) break;
  }
  if (version >= versionWith.seatsAfterOpenTime) found.sort((a, b) => (a.breaker?.trialTs ?? 0) - (b.breaker?.trialTs ?? 0));
  return found.slice(0, count);
}

/**
 * Fills the group's seat if its holder is not up any more, or has an open breaker while another member isn't barred.
 * The seat goes to a member that the leader has named as an heir; else to the first of the candidates.
 * `heirs` are those of `AgentsDown`, which are newer than the ones that the seat remembers.
 */
export function fillSeat(context: TaskApplyContext, group: string | undefined, heirs?: ReadonlySet<AgentId>): void {
  if (group === undefined || context.version < versionWith.seats) return;
  const { registry, seats } = context;
  const seat = seats.get(group);
  const holder = seat?.holder === undefined ? undefined : registry.get(seat.holder);
  const isHeld = holder?.state === 'up' && holder.generation === seat?.generation;
  if (isHeld && !isBroken(holder)) return;
  // Without a look at all members: each of a thousand commands may take the seat from one of 100,000.
  const [first] = candidatesIn(context, group, isHeld ? holder.id : undefined, 1);
  if (isHeld && (first === undefined || isBarred(context, first))) return;
  const isNamed = ({ id }: Agent): boolean => heirs?.has(id) === true;
  const named = heirs === undefined ? rememberedBy(context, seat) : heirs.size === 0 ? [] : [...registry.upIn(group)].filter(isNamed);
  const isFit = (agent: Agent): boolean =>
    first !== undefined && !(isHeld && agent === holder) && isBarred(context, agent) === isBarred(context, first);
  // A holder that has registered again is a new process, without the state that the others have.
  const hasRestarted = context.version >= versionWith.restartYieldsSeat && first?.id === seat?.holder;
  const heir = named.find(isFit) ?? (hasRestarted ? candidatesIn(context, group, first?.id, 1).find(isFit) : undefined) ?? first;
  if (heir !== undefined || seat?.holder !== undefined) giveSeat(context, group, heir);
}

/** The seat's heirs that are still up, with the registration that was named. */
const rememberedBy = ({ registry }: TaskApplyContext, seat: Seat | undefined): readonly Agent[] =>
  seat?.heirs?.flatMap(({ agent: id, generation }) => {
    const agent = registry.get(id);
    return agent?.generation === generation && agent.state === 'up' && agent.group === seat.group ? [agent] : [];
  }) ?? [];

/** Gives the seat to an agent under a new fence, or leaves it vacant. Closes a breaker that no longer bars it. */
export function giveSeat(context: TaskApplyContext, group: string, heir: Agent | undefined): void {
  const { seats, registry, events, index, ts } = context;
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
  if (heir === undefined || !isBroken(heir) || isBarred(context, heir)) return;
  registry.setBreaker(heir.id, undefined);
  events.push({ kind: 'breaker', index, ts, agent: heir.id, state: 'closed' });
}
