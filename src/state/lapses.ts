import type { AgentId } from '../core/ids.ts';
import { versionWith } from '../core/state-rules.ts';
import type { Agent } from '../registry/agent.ts';
import type { ReservationChange } from '../tasks/events.ts';
import { fillSeat } from '../tasks/seating.ts';
import { loseAllOf } from '../tasks/transitions.ts';
import { emitAgent, type ApplyContext } from './apply-context.ts';
import type { Reservation } from './reservations.ts';

// How agents, reservations and messages end when their time is over, or their agent is lost.

/** The name of a reservation for clients. */
export const reservationId = (fence: number): string => `r${fence}`;

export function emitReservation({ events, index, ts }: ApplyContext, { fence, agent, path }: Reservation, change: ReservationChange): void {
  events.push({ kind: 'reservation', index, ts, id: reservationId(fence), agent, path, fence, change });
}

export function endReservation(context: ApplyContext, reservation: Reservation, change: ReservationChange): void {
  context.reservations.delete(reservation);
  emitReservation(context, reservation, change);
}

export function expireReservations(context: ApplyContext): void {
  const { reservations, ts } = context;
  for (let due = reservations.next; due !== undefined && due.untilTs <= ts; due = reservations.next)
    endReservation(context, due, 'expired');
}

/** Takes its tasks and its reservations from an agent. */
export function loseAgent(context: ApplyContext, agent: AgentId, reason: Parameters<typeof loseAllOf>[2]): void {
  loseAllOf(context, agent, reason);
  for (const reservation of context.reservations.of(agent).values()) endReservation(context, reservation, 'lost');
}

/** Marks these registrations down. Their seats go to the `heirs`, if possible. */
export function markDown(
  context: ApplyContext,
  agents: readonly { readonly agent: AgentId; readonly generation: number }[],
  heirs: readonly { readonly agent: AgentId }[] = [],
): void {
  const { registry } = context;
  const loss =
    context.version >= versionWith.forgottenAgents ? { forgetTs: context.ts + context.limits.downAgentMs, downTs: context.ts } : undefined;
  // All are marked first. Otherwise the heir of a seat could be the next one to go.
  const lost = agents.flatMap(({ agent: id, generation }) => {
    const agent = registry.get(id);
    if (agent?.generation !== generation || agent.state === 'down') return [];
    const drainEndsTs = context.version >= versionWith.lastingDrains && agent.state === 'draining' ? context.ts : undefined;
    return [registry.setState(id, 'down', drainEndsTs, loss)];
  });
  const named = new Set(heirs.map(({ agent }) => agent));
  for (const agent of lost) {
    emitAgent(context, agent, 'down', 'lost');
    fillSeat(context, agent.group, named);
    loseAgent(context, agent.id, 'agent_down');
  }
}

/** Removes an agent that is down. Its unread messages stay, in case it returns. */
export function forgetAgent(context: ApplyContext, agent: Agent): void {
  context.registry.remove(agent.id);
  context.messages.forgetIfEmpty(agent.id);
  emitAgent(context, agent, 'gone', 'forgotten');
}

/** Forgets agents that have been down for too long, as many as a Tick may move. */
export function expireAgents(context: ApplyContext): void {
  for (let moved = 0; moved < context.limits.maxMovesPerTick; moved++) {
    const agent = context.registry.oldestDown();
    if (agent?.loss === undefined || agent.loss.forgetTs > context.ts) return;
    forgetAgent(context, agent);
  }
}

/** Agents that were down before state version 9 get their time from now on. */
export function beginForgettingAgents({ registry, limits, ts }: ApplyContext): void {
  const loss = { forgetTs: ts + limits.downAgentMs, downTs: undefined };
  for (const { id, state, drainEndsTs } of registry.all()) if (state === 'down') registry.setState(id, state, drainEndsTs, loss);
}

/** Drops messages that have waited for too long, about as many copies as a Tick may move. */
export function expireMessages({ messages, registry, limits, ts }: ApplyContext): void {
  for (let moved = 0; moved < limits.maxMovesPerTick;) {
    const { oldest } = messages;
    if (oldest === undefined || oldest.ts + limits.messageMs > ts) return;
    for (const agent of messages.readersOf(oldest.number)) {
      messages.dropOldest(agent);
      if (registry.get(agent) === undefined) messages.forgetIfEmpty(agent);
      moved++;
    }
  }
}
