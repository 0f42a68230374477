import { failure } from '../../core/errors.ts';
import type { AgentId } from '../../core/ids.ts';
import type { ClusterState } from '../../state/state.ts';
import type { Reply } from '../../wire/questions.ts';

// `accused` are the agents that the leader has proposed to mark down.

/** Only the leader can tell an agent who holds its group's seat, and how long its drain may still take. */
export function ordersFor(
  id: AgentId,
  { registry, seats }: ClusterState,
  accused: ReadonlySet<AgentId>,
  ts: number,
): Pick<Reply & { kind: 'beat' }, 'seat' | 'drainMs'> {
  const { group, drainEndsTs } = registry.get(id) ?? {};
  const seat = group === undefined ? undefined : seats.get(group);
  // The entry that marks it down may be on its way. So it must neither keep a seat nor inherit one.
  const holder = accused.has(id) ? undefined : seat?.holder;
  return { seat: seat && { holder, fence: seat.fence }, drainMs: drainEndsTs && Math.max(0, drainEndsTs - ts) };
}

/** The answer to an agent whose registration doesn't hold. */
export function refusalOfAgent(
  { agent, generation }: { readonly agent: AgentId; readonly generation: number },
  state: ClusterState,
): Extract<Reply, { readonly kind: 'failure' }> | undefined {
  const known = state.registry.get(agent);
  if (known === undefined)
    return { kind: 'failure', failure: failure('unknown_agent', `agent ${agent} is not registered; register it first`) };
  if (known.generation === generation && known.state !== 'down') return undefined;
  const detail =
    known.state === 'down'
      ? `agent ${agent} was marked down after ${known.ttlMs / 1000} s without a heartbeat; register it again`
      : `agent ${agent} has registered again since; use the new generation`;
  return { kind: 'failure', failure: failure('stale_generation', detail, { generation: known.generation, state: known.state }) };
}
