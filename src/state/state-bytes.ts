import type { ClusterState } from './state.ts';

/**
 * Approximate memory of a state: its text, and what each item takes besides it. Items of which there are few count with
 * the most that they take. `test/node/state-memory` compares it with the heap.
 */
export function bytesOfState(state: ClusterState): number {
  const { keys, tasks, registry, seats, messages, reservations, queues, schedules, secrets, sessions, idempotency } = state;
  let bytes = keys.text + keys.memory + state.batches.memory + 2500 * state.locks.tickets.size;
  bytes += tasks.liveText + tasks.liveOtherText + tasks.memory + 350 * (tasks.purgedIds().size + state.history.erasures.size);
  for (const { text, otherText } of [tasks.ended, tasks.needed, tasks.dead]) bytes += text + otherText;
  bytes += registry.text.all + registry.memory + 1200 * seats.size + messages.memory + 2500 * reservations.size;
  for (const { settings, failures } of queues.values()) bytes += 2000 + 170 * settings.requires.length + (failures?.lastError.length ?? 0);
  for (const schedule of schedules.values()) bytes += 20_000 + (schedule.tasks[0]?.payload.length ?? 0);
  return bytes + 100_000 * secrets.size + 600 * (sessions.results + idempotency.size);
}
