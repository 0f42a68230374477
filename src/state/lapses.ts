import type { AgentId } from '../core/ids.ts';
import { versionWith } from '../core/state-rules.ts';
import type { Agent } from '../registry/agent.ts';
import type { ReservationChange } from '../tasks/events.ts';
import { fillSeat } from '../tasks/seating.ts';
import { loseAllOf } from '../tasks/transitions.ts';
import { emitAgent, type Machine } from './machine.ts';
import type { Reservation } from './reservations.ts';

// How agents, reservations and messages end when their time is over, or their agent is lost.

/** The name of a reservation for clients. */
export const reservationId = (fence: number): string => `r${fence}`;

export function emitReservation({ events, index, ts }: Machine, { fence, agent, path }: Reservation, change: ReservationChange): void {
  events.push({ kind: 'reservation', index, ts, id: reservationId(fence), agent, path, fence, change });
}

export function endReservation(machine: Machine, reservation: Reservation, change: ReservationChange): void {
  machine.reservations.delete(reservation);
  emitReservation(machine, reservation, change);
}

export function expireReservations(machine: Machine): void {
  const { reservations, ts } = machine;
  for (let due = reservations.next; due !== undefined && due.untilTs <= ts; due = reservations.next)
    endReservation(machine, due, 'expired');
}

/** Takes its tasks and its reservations from an agent. */
export function loseAgent(machine: Machine, agent: AgentId, reason: Parameters<typeof loseAllOf>[2]): void {
  loseAllOf(machine, agent, reason);
  for (const reservation of machine.reservations.of(agent).values()) endReservation(machine, reservation, 'lost');
}

/** Marks these registrations down. Their seats go to the `heirs`, if possible. */
export function markDown(
  machine: Machine,
  agents: readonly { readonly agent: AgentId; readonly generation: number }[],
  heirs: readonly { readonly agent: AgentId }[] = [],
): void {
  const { registry } = machine;
  const loss =
    machine.version >= versionWith.forgottenAgents ? { forgetTs: machine.ts + machine.limits.downAgentMs, downTs: machine.ts } : undefined;
  // All are marked first. Otherwise the heir of a seat could be the next one to go.
  const lost = agents.flatMap(({ agent: id, generation }) => {
    const agent = registry.get(id);
    if (agent?.generation !== generation || agent.state === 'down') return [];
    const drainEndsTs = machine.version >= versionWith.lastingDrains && agent.state === 'draining' ? machine.ts : undefined;
    return [registry.setState(id, 'down', drainEndsTs, loss)];
  });
  const named = new Set(heirs.map(({ agent }) => agent));
  for (const agent of lost) {
    emitAgent(machine, agent, 'down', 'lost');
    fillSeat(machine, agent.group, named);
    loseAgent(machine, agent.id, 'agent_down');
  }
}

/** Removes an agent that is down. Its unread messages stay, in case it returns. */
export function forgetAgent(machine: Machine, agent: Agent): void {
  machine.registry.remove(agent.id);
  machine.messages.forgetIfEmpty(agent.id);
  emitAgent(machine, agent, 'gone', 'forgotten');
}

/** Forgets agents that have been down for too long, as many as a Tick may move. */
export function expireAgents(machine: Machine): void {
  for (let moved = 0; moved < machine.limits.maxMovesPerTick; moved++) {
    const agent = machine.registry.oldestDown();
    if (agent?.loss === undefined || agent.loss.forgetTs > machine.ts) return;
    forgetAgent(machine, agent);
  }
}

/** Agents that were down before state version 9 get their time from now on. */
export function beginForgettingAgents({ registry, limits, ts }: Machine): void {
  const loss = { forgetTs: ts + limits.downAgentMs, downTs: undefined };
  for (const { id, state, drainEndsTs } of registry.all()) if (state === 'down') registry.setState(id, state, drainEndsTs, loss);
}

/** Drops messages that have waited for too long, about as many copies as a Tick may move. */
export function expireMessages({ messages, registry, limits, ts }: Machine): void {
  for (let moved = 0; moved < limits.maxMovesPerTick; ) {
    const { oldest } = messages;
    if (oldest === undefined || oldest.ts + limits.messageMs > ts) return;
    for (const agent of messages.readersOf(oldest.number)) {
      messages.dropOldest(agent);
      if (registry.get(agent) === undefined) messages.forgetIfEmpty(agent);
      moved++;
    }
  }
}
