import type { Sizes } from '../../core/collections.ts';
import type { Answer } from '../../core/errors.ts';
import type { AgentId, TaskId } from '../../core/ids.ts';
import { maxItems } from '../../state/bounds.ts';
import type { Command, CommandOf } from '../../state/commands.ts';
import type { CommandResult } from '../../state/results.ts';
import { floorVersion } from '../../state/versions.ts';
import type { StateEvent } from '../../tasks/events.ts';
import { fenceOf, isHeld, type Task } from '../../tasks/task.ts';
import type { Context } from '../context.ts';
import type { Proposer } from './ports.ts';

/**
 * How far this node can rely on its copy of the log.
 *
 * - `replaying`: this process has confirmed no linearizable read. It applies assignments again that an earlier process
 *   may have delivered, so it delivers nothing. All of those were committed before that read.
 * - `current`: it asks for tasks and delivers them.
 * - `behind`: it was cut off, and may have to catch up. It delivers what is assigned, but asks for no more.
 */
type Standing = 'replaying' | 'current' | 'behind';

/** A task on its way through this node that has reached no agent. */
interface Stray {
  readonly task: TaskId;
  /** An answer with the task was sent, and may have arrived. */
  readonly wasSent: boolean;
  requeueMs: number;
}

/**
 * How long a task may be on its way before it is requeued. While a node catches up with the log, the next entries may
 * say what became of the task.
 */
const strayMs = 100;
/** Time for a command to take effect. After it, a task is requeued again. */
const againMs = 5000;

/**
 * The tasks that this node delivers: an assignment in the log names the node. It gives each to a claim once, or
 * requeues it. That happens if the claim has ended, if its answer was lost, or if an earlier process of this node was
 * to deliver the task. So two claims never get the same fence, and a task that no agent has doesn't wait for the end of
 * its lease.
 */
export class Deliveries {
  readonly #context: Context;
  readonly #pipeline: Pick<Proposer, 'submit'>;
  /** Fences of tasks that were delivered and that their agents have not begun. */
  readonly #delivered = new Set<number>();
  /** Keyed by fence. */
  readonly #strays = new Map<number, Stray>();
  /** Tasks to release, by fence, with the time to try again. */
  readonly #unsent = new Map<number, { readonly task: TaskId; readonly wasSent: boolean; readonly againMs: number }>();
  #standing: Standing = 'replaying';
  /** Set while a job waits that requeues tasks whose answer was lost. */
  #isDue = false;

  constructor(context: Context, pipeline: Pick<Proposer, 'submit'>) {
    this.#context = context;
    this.#pipeline = pipeline;
  }

  get sizes(): Sizes {
    return { delivered: this.#delivered.size, strays: this.#strays.size, unsent: this.#unsent.size };
  }

  /** True while tasks have to be returned. */
  get hasReturns(): boolean {
    return this.#strays.size + this.#unsent.size > 0;
  }

  get standing(): Standing {
    return this.#standing;
  }

  /** A linearizable read was confirmed. */
  becomeCurrent(): void {
    this.#standing = 'current';
  }

  fallBehind(): void {
    if (this.#standing === 'current') this.#standing = 'behind';
  }

  /** The tasks of the agent that an open claim may have. */
  openTasksOf(agent: AgentId): readonly Task[] {
    if (this.#standing === 'replaying') return [];
    const { id, applier } = this.#context;
    const open: Task[] = [];
    for (const task of applier.state.tasks.assignedTo(agent)) {
      const { state, via, fence } = task;
      if (via === id && state === 'assigned' && !this.#delivered.has(fence) && !this.#strays.has(fence)) open.push(task);
    }
    return open;
  }

  /** Notes that a claim gets these open tasks. */
  deliver(tasks: readonly { readonly fence: number }[]): void {
    for (const { fence } of tasks) this.#delivered.add(fence);
  }

  /**
   * Proposes a claim that names a task, which no other claim of the agent gets. If the command takes effect only after
   * its request has failed, the task is requeued like any other that has reached no agent.
   */
  take(command: CommandOf<'TakeTask'>, deadlineMs: number, done: (answer: Answer<CommandResult>) => void, by?: string): void {
    const { id, applier } = this.#context;
    const onAnswer = (answer: Answer<CommandResult>): void => {
      const task = applier.state.tasks.get(command.task);
      if (answer.ok && task?.via === id && task.fence === fenceOf(answer.value.index, 0)) {
        this.#strays.delete(task.fence);
        this.#delivered.add(task.fence);
      }
      done(answer);
    };
    return this.#pipeline.submit({ ...command, node: id }, undefined, deadlineMs, onAnswer, by);
  }

  /** Requeues tasks whose answer was lost: those with these fences, or all that the agent has not begun. */
  takeBack(agent: AgentId, fences?: readonly number[], wasSent = true): void {
    for (const task of this.#context.applier.state.tasks.assignedTo(agent))
      if (task.via !== undefined && fences?.includes(task.fence) !== false && this.#delivered.delete(task.fence))
        this.#addStray(task, wasSent, 0);
    if (this.#isDue) return;
    // Requeue them together: thousands of agents may lose their connections at once.
    this.#isDue = true;
    this.#context.turns.defer(() => {
      this.#isDue = false;
      this.onTick(this.#context.clock.monotonicMs());
    });
  }

  /**
   * Returns a task whose answer was not sent, although the log may say that it has arrived. No one else would before
   * the end of its lease, so this is repeated until it takes effect. It costs the task nothing if `wasSent` is
   * false: no byte of the answer has left this node. A task that its agent has begun meanwhile stays with it.
   */
  release(task: TaskId, fence: number, wasSent: boolean): void {
    this.#unsent.set(fence, { task, wasSent, againMs: this.#context.clock.monotonicMs() + againMs });
    this.#submit({ op: 'ReleaseTask', task, fence, unsent: !wasSent }, (answer) => {
      if (answer.ok) this.#unsent.delete(fence);
    });
  }

  #releaseAgain(nowMs: number): void {
    for (const [fence, unsent] of this.#unsent) {
      if (nowMs < unsent.againMs) continue;
      const task = this.#context.applier.state.tasks.get(unsent.task);
      if (task?.fence === fence && isHeld(task.state)) this.release(task.id, fence, unsent.wasSent);
      else this.#unsent.delete(fence);
    }
  }

  /** Called after the open claims had their choice. */
  onEvents(events: readonly StateEvent[]): void {
    const { tasks } = this.#context.applier.state;
    for (const event of events) {
      // A task that is cancelled on its way is still on its way.
      if (event.kind !== 'task' || event.state === 'cancelling') continue;
      if (event.state !== 'assigned') {
        this.#delivered.delete(event.fence);
        this.#strays.delete(event.fence);
      } else if (!this.#delivered.has(event.fence)) {
        const task = tasks.get(event.task);
        if (task?.fence === event.fence) this.#check(task);
      }
    }
  }

  /** Checks all tasks after the state was read or replaced, because no events report what changed. */
  onInstalled(): void {
    const held = new Set<number>();
    for (const task of this.#context.applier.state.tasks.held()) {
      held.add(task.fence);
      this.#check(task);
    }
    for (const fences of [this.#delivered, this.#strays]) for (const fence of fences.keys()) if (!held.has(fence)) fences.delete(fence);
  }

  #check(task: Task): void {
    if (task.via === this.#context.id && !this.#delivered.has(task.fence)) this.#addStray(task, false, strayMs);
  }

  #addStray({ id, fence }: Task, wasSent: boolean, waitMs: number): void {
    const nowMs = this.#context.clock.monotonicMs();
    this.#strays.set(fence, { task: id, wasSent, requeueMs: nowMs + waitMs });
  }

  onTick(nowMs: number): void {
    this.#releaseAgain(nowMs);
    if (this.#strays.size === 0 || !this.#context.applier.isUpToDate) return;
    const { tasks: known, version } = this.#context.applier.state;
    if (version < floorVersion) return;
    // Its agent has the task after all.
    for (const [fence, { task }] of this.#strays) if (known.get(task)?.via === undefined) this.#strays.delete(fence);
    const due = [...this.#strays].filter(([, { requeueMs }]) => nowMs >= requeueMs).slice(0, maxItems);
    if (due.length === 0) return;
    for (const [, stray] of due) stray.requeueMs = nowMs + againMs;
    const tasks = due.map(([fence, { task, wasSent }]) => ({ task, fence, wasSent }));
    this.#submit({ op: 'RequeueTasks', tasks }, () => {});
  }

  #submit(command: Command, done: (answer: Answer<CommandResult>) => void): void {
    this.#pipeline.submit(command, undefined, this.#context.clock.monotonicMs() + againMs, done);
    this.#context.turns.request();
  }
}
