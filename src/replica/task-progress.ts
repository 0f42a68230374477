import type { TaskId } from '../core/ids.ts';
import { members } from '../raft/configuration.ts';
import type { StateEvent } from '../tasks/events.ts';
import type { ToldProgress } from '../wire/frames.ts';
import type { Context } from './context.ts';

/**
 * Progress of running tasks, as their agents report it. It is lost on a restart. The leader receives it with lease
 * renewals and sends it to all members. A lost frame does no harm, because the next renewal repeats the report. The
 * number of held tasks limits its size.
 */
export class TaskProgress {
  readonly #context: Context;
  readonly #known = new Map<TaskId, ToldProgress>();
  /** The newest reports since the last tick. */
  readonly #untold = new Map<TaskId, ToldProgress>();

  constructor(context: Context) {
    this.#context = context;
  }

  /** Undefined if the task's current holder has not reported any. */
  of(id: TaskId): number | undefined {
    const known = this.#known.get(id);
    return known?.fence === this.#context.applier.state.tasks.get(id)?.fence ? known?.progress : undefined;
  }

  /** For the leader: records an agent's report. */
  hear(told: ToldProgress): void {
    this.#untold.set(told.task, told);
  }

  /**
   * Sends the members the reports that the leader has received. Called once per tick: a dishonest member could report
   * something in each turn, at the expense of all.
   */
  flush(): void {
    if (this.#untold.size === 0) return;
    const told = [...this.#untold.values()];
    this.#untold.clear();
    const { id, raft, outbox } = this.#context;
    for (const peer of members(raft.configuration)) if (peer !== id) outbox.frame(peer, { kind: 'progress', tasks: told });
    this.learn(told);
  }

  /** Records reports that the leader has sent. */
  learn(told: readonly ToldProgress[]): void {
    const { applier, events: log } = this.#context;
    const { tasks, ts } = applier.state;
    const events: StateEvent[] = [];
    for (const each of told) {
      const task = tasks.get(each.task);
      if (task?.state !== 'running' || task.fence !== each.fence || this.of(task.id) === each.progress) continue;
      this.#known.set(task.id, each);
      const { type, state, attempt, fence, agent, queue } = task;
      const about = { task: task.id, type, state, attempt, fence, agent, queue, reason: undefined };
      events.push({ kind: 'task', index: applier.index, ts, ...about, progress: each.progress });
    }
    if (events.length > 0) log.append(events);
  }

  onApplied(events: readonly StateEvent[]): void {
    if (this.#known.size > 0) for (const event of events) if (event.kind === 'task') this.#known.delete(event.task);
  }

  /** Forgets all reports after a snapshot has replaced the state; the next renewals repeat them. */
  onInstalled(): void {
    this.#known.clear();
  }
}
