import { BoundedMap } from '../../core/bounded-map.ts';
import type { AgentId } from '../../core/ids.ts';
import type { Clock, Timers } from '../../core/time.ts';
import type { ClusterState } from '../../state/state.ts';
import type { Task } from '../../tasks/task.ts';

/** A node is crowded if so many running tasks have been renewed there within one window. */
export const fleetTasks = 128;
/** Longer than the interval of a worker's renewals. */
const windowMs = 6000;
/** The longest time for which a crowded node holds a request back. A lease or a task must be long beside it. */
const gatherMs = 400;
export const minGatheredMs = 5000;
const maxBetweenTasks = 1024;

/**
 * Notices that a node serves a fleet, and then gathers its heartbeats (decision 81). Heartbeats that go on together
 * share one turn, one round with the majority, one batch of gossip, and one entry for their output. After a long task,
 * an agent's claim and the start of its next task are gathered too, so that many tasks share each commit.
 */
export class HeartbeatBatcher {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #timers: Pick<Timers, 'after'>;
  /** The fences of this window, fewer than `fleetTasks`. */
  readonly #fences = new Set<number>();
  /** The agents that have ended a long task, and have not started another one. */
  readonly #betweenTasks = new BoundedMap<AgentId, true>(maxBetweenTasks);
  #windowEndsMs = 0;
  #crowdedUntilMs = 0;
  #gathering: Promise<void> | undefined;

  constructor(clock: Pick<Clock, 'monotonicMs'>, timers: Pick<Timers, 'after'>) {
    this.#clock = clock;
    this.#timers = timers;
  }

  get isCrowded(): boolean {
    return this.#clock.monotonicMs() < this.#crowdedUntilMs;
  }

  /** Counts the renewal of a running task. */
  onRenewal(fence: number): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#windowEndsMs) this.#beginWindow(nowMs);
    if (this.#fences.add(fence).size < fleetTasks) return;
    this.#beginWindow(nowMs);
    this.#crowdedUntilMs = this.#windowEndsMs;
  }

  /** Notes a claim. Returns true if it may be gathered: long tasks fill the agent's slots, so one of them is ending. */
  onClaim(id: AgentId, { registry, tasks, ts }: Pick<ClusterState, 'registry' | 'tasks' | 'ts'>): boolean {
    let freeSlots = registry.get(id)?.concurrency ?? 1;
    for (const { assignedTs = ts } of tasks.assignedTo(id)) {
      if (ts - assignedTs < minGatheredMs) return false;
      freeSlots--;
    }
    if (freeSlots <= 0) this.#betweenTasks.set(id, true);
    return freeSlots <= 0;
  }

  /** Notes the first renewal of the task. Returns true if that may be gathered. */
  onStart({ agent }: Task): boolean {
    return agent !== undefined && this.#betweenTasks.delete(agent);
  }

  /** Resolves for all callers together. */
  gather(): Promise<void> {
    return (this.#gathering ??= new Promise((resolve) => {
      this.#timers.after(gatherMs, () => {
        this.#gathering = undefined;
        resolve();
      });
    }));
  }

  #beginWindow(nowMs: number): void {
    this.#fences.clear();
    this.#windowEndsMs = nowMs + windowMs;
  }
}
