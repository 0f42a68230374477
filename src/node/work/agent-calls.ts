import type { AgentId } from '../../core/ids.ts';
import type { EventGap, NodeEvent } from '../../replica/event-log.ts';
import type { ClusterState } from '../../state/state.ts';
import { seatView } from './seat-views.ts';
import type { InheritedSeat } from '../service.ts';

/** The agents whose next heartbeat has news because of these events, each with the seat that it has inherited. */
export function callsAfter(
  events: readonly (EventGap | NodeEvent)[],
  state: ClusterState,
): ReadonlyMap<AgentId, InheritedSeat | undefined> {
  const calls = new Map<AgentId, InheritedSeat | undefined>();
  const call = (agent: AgentId | undefined, seat?: InheritedSeat): void => {
    if (agent !== undefined) calls.set(agent, seat ?? calls.get(agent));
  };
  for (const event of events) {
    // They lose tasks, and a busy worker has no open claim that would tell it.
    if (event.kind === 'task' && (event.reason === 'agent_replaced' || event.reason === 'agent_gone')) call(event.ran?.agent);
    if (event.kind === 'task' && event.state === 'cancelling') call(event.agent);
    if (event.kind === 'agent' && event.state === 'draining') call(event.agent);
    if (event.kind !== 'seat') continue;
    call(event.former);
    call(event.holder, inheritedBy(event, state));
  }
  return calls;
}

/** Only a lost holder's seat comes ahead of the heartbeat, because that brings the last changes of a living one. */
function inheritedBy({ group, former, fence }: NodeEvent & { kind: 'seat' }, { registry, seats }: ClusterState): InheritedSeat | undefined {
  const seat = seats.get(group);
  if (seat?.holder === undefined || seat.fence !== fence || former === undefined || registry.get(former)?.state !== 'down')
    return undefined;
  return { generation: seat.generation, seat: seatView(seat.holder, seat) };
}
