import type { AgentId } from '../../core/ids.ts';
import type { Agent } from '../../registry/agent.ts';

/** So many workers may owe a receipt before the leader pauses its assignments. */
export const maxOwingAgents = 128;
/** A worker that owes its receipt for this long may be frozen, and no longer holds up the others. */
export const maxOwedMs = 2000;

/**
 * Flow control for the start of tasks (decision 81). Thousands of idle workers that all get a task in one turn would
 * crowd out each other's receipts, and the renewals of running tasks. With this window, tasks start only as fast as
 * nodes and workers confirm them.
 */
export class DeliveryWindow {
  /** Since when each worker owes a receipt, the oldest first. */
  readonly #owing = new Map<AgentId, number>();

  get size(): number {
    return this.#owing.size;
  }

  get isFull(): boolean {
    return this.#owing.size >= maxOwingAgents;
  }

  /** Only an agent that may claim ahead is known to send receipts. Others may be silent until their task ends. */
  onAssigned({ id, ahead = 0 }: Pick<Agent, 'id' | 'ahead'>, nowMs: number): void {
    if (ahead > 0 && !this.#owing.has(id)) this.#owing.set(id, nowMs);
  }

  /** The agent has shown that it has its tasks, or they are no longer on their way. */
  onSettled(agent: AgentId): void {
    this.#owing.delete(agent);
  }

  expire(nowMs: number): void {
    for (const [agent, sinceMs] of this.#owing) {
      if (nowMs < sinceMs + maxOwedMs) return;
      this.#owing.delete(agent);
    }
  }
}
