import type { AgentId, TaskId } from '../core/ids.ts';
import type { Agent } from '../registry/agent.ts';
import type { Run } from './runs.ts';
import type { SharedFields } from './stored-task.ts';

/** Assigns a task to an agent. */
export interface Assignment {
  readonly task: TaskId;
  readonly agent: AgentId;
  readonly generation: number;
}

interface Window {
  choices: number;
  /** True once it has a task that needs a free slot. */
  needsSlots: boolean;
  readonly runs: Map<SharedFields, Assignment[]>;
}

/**
 * The assignments of one round. Agents and queues take turns task by task, which would leave only runs of one. So a
 * task moves up to the last one like it that its agent got. Who gets what stays the same, and with it every share.
 */
export class Choices {
  readonly #runs: Assignment[][] = [];
  readonly #windows = new Map<AgentId, Window>();
  readonly #windowSize: number;
  #size = 0;

  /**
   * @param windowSize How many consecutive choices for one agent may be reordered to group similar tasks. With 4, the
   * order A B A B becomes A A B B. With 1, nothing is reordered.
   */
  constructor(windowSize = 32) {
    this.#windowSize = windowSize;
  }

  get size(): number {
    return this.#size;
  }

  /** @param needsSlot true if the state assigns these tasks only to a free slot, and never ahead of need. */
  add(tasks: Run, { id: agent, generation }: Agent, needsSlot: boolean): void {
    const { runs } = this.#windowOf(agent, needsSlot);
    const [{ shared }] = tasks;
    const run = runs.get(shared) ?? [];
    if (run.length === 0) {
      runs.set(shared, run);
      this.#runs.push(run);
    }
    for (const { id } of tasks) run.push({ task: id, agent, generation });
    this.#size += tasks.length;
  }

  all(): Assignment[] {
    const all: Assignment[] = [];
    for (const run of this.#runs) for (const assignment of run) all.push(assignment);
    return all;
  }

  #windowOf(agent: AgentId, needsSlot: boolean): Window {
    const open = this.#windows.get(agent);
    // A task that may come ahead of need must not move up past one that needs a slot, or it could take that slot.
    if (open !== undefined && (needsSlot || !open.needsSlots) && open.choices++ < this.#windowSize) {
      open.needsSlots ||= needsSlot;
      return open;
    }
    const next: Window = { choices: 1, needsSlots: needsSlot, runs: new Map() };
    this.#windows.set(agent, next);
    return next;
  }
}
