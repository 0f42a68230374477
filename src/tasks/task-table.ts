import { assert, defined } from '../core/assert.ts';
import type { AgentId, LogIndex, TaskId } from '../core/ids.ts';
import { AgingMap } from '../core/aging-map.ts';
import { Former, type Frozen } from '../registry/former.ts';
import { SortedList } from '../registry/sorted-list.ts';
import { EndedTasks } from './ended-tasks.ts';
import type { StateLimits } from './limits.ts';
import { PendingQueue } from './pending-queue.ts';
import {
  byCreation,
  isHeld,
  isTerminal,
  type JsonText,
  otherTextOf,
  type StoredTask,
  type Task,
  type TaskState,
  taskStates,
} from './task.ts';

/**
 * Limit of tasks examined for one page of a listing, so that a filter that few tasks match can't stall the node. The
 * page's `next` continues from there.
 */
const maxScanned = 20_000;

interface TaskFilter {
  readonly state: TaskState | undefined;
  readonly type: string | undefined;
  readonly agent: AgentId | undefined;
}

interface TaskPage {
  readonly items: readonly Task[];
  /**
   * The creation index to continue after; undefined at the end. A page may be short or even empty and still have a next
   * one.
   */
  readonly next: LogIndex | undefined;
}

/** A result that arrived after its lease was lost. It had no effect, and is kept for inspection. */
export interface Orphan {
  readonly task: TaskId;
  readonly fence: number;
  readonly index: LogIndex;
  readonly ts: number;
  readonly result: JsonText;
}

/** The part of a purged task that is remembered. */
export interface PurgedTask {
  readonly digest: string;
  readonly state: TaskState;
  readonly ts: number;
}

/**
 * The tasks, indexed by id, state, agent and time. Every task is in exactly one state's list. The table knows no rules:
 * `apply` decides, and changes a task only through `move`, which keeps the indexes consistent. A `Task` read from here
 * is live, so later changes show in it. `apply` limits the number of tasks.
 */
export class TaskTable {
  readonly #deadlineGraceMs: number;
  readonly #tasks = new Map<TaskId, StoredTask>();
  readonly #all = new SortedList<StoredTask>(byCreation);
  readonly #byState: Readonly<Record<TaskState, SortedList<StoredTask>>>;
  /** Held tasks by agent. Agents without tasks are absent. */
  readonly #byAgent = new Map<AgentId, Set<StoredTask>>();
  /** Every unfinished task with a timer, ordered by time and id. */
  readonly #timers: SortedList<StoredTask>;
  /** Finished tasks except dead ones. */
  readonly ended = new EndedTasks();
  readonly dead = new EndedTasks();
  readonly #purged = new AgingMap<TaskId, PurgedTask>();
  readonly #orphans: Orphan[] = [];
  readonly #queue = new PendingQueue();
  readonly #former = new Former<StoredTask, StoredTask>();
  #nowTs = 0;
  #liveText = 0;
  #liveOtherText = 0;
  #orphanText = 0;

  constructor(limits: Pick<StateLimits, 'deadlineGraceMs'>) {
    this.#deadlineGraceMs = limits.deadlineGraceMs;
    this.#timers = new SortedList((a, b) => this.#timerOf(a) - this.#timerOf(b) || compareIds(a, b));
    this.#byState = {
      pending: inOrder(),
      assigned: inOrder(),
      running: inOrder(),
      retry_wait: inOrder(),
      cancelling: inOrder(),
      succeeded: inOrder(),
      dead: inOrder(),
      cancelled: inOrder(),
      expired: inOrder(),
    };
  }

  // Views.

  get size(): number {
    return this.#tasks.size;
  }

  /** Number of unfinished tasks. */
  get live(): number {
    return this.#tasks.size - this.ended.size - this.dead.size;
  }

  get(id: TaskId): Task | undefined {
    return this.#tasks.get(id);
  }

  counts(): Record<TaskState, number> {
    const count = (state: TaskState): number => this.#byState[state].size;
    return {
      pending: count('pending'),
      assigned: count('assigned'),
      running: count('running'),
      retry_wait: count('retry_wait'),
      cancelling: count('cancelling'),
      succeeded: count('succeeded'),
      dead: count('dead'),
      cancelled: count('cancelled'),
      expired: count('expired'),
    };
  }

  /** A page of tasks in order of creation, after the one created at `afterCreatedIndex` (0: from the start). */
  list(filter: TaskFilter, afterCreatedIndex: LogIndex, limit: number): TaskPage {
    const source = filter.state === undefined ? this.#all : this.#byState[filter.state];
    const items: Task[] = [];
    let scanned = 0;
    let last = afterCreatedIndex;
    for (const task of source.from((each) => each.createdIndex <= afterCreatedIndex)) {
      if (items.length >= limit || scanned >= maxScanned) return { items, next: last };
      scanned += 1;
      last = task.createdIndex;
      if (filter.type !== undefined && task.type !== filter.type) continue;
      if (filter.agent !== undefined && task.agent !== filter.agent) continue;
      items.push(task);
    }
    return { items, next: undefined };
  }

  /** Tasks that the agent holds: assigned, running and cancelling ones. */
  assignedTo(agent: AgentId): Iterable<Task> {
    return this.#byAgent.get(agent) ?? [];
  }

  /** All held tasks. A new leader restarts their leases. */
  *held(): Generator<Task, void, undefined> {
    yield* this.#byState.assigned;
    yield* this.#byState.running;
    yield* this.#byState.cancelling;
  }

  /** Late results, oldest first. */
  orphans(): readonly Orphan[] {
    return this.#orphans;
  }

  purged(id: TaskId): PurgedTask | undefined {
    return this.#purged.get(id);
  }

  /** Purged ids, in the order in which the tasks were purged. */
  purgedIds(): ReadonlyMap<TaskId, PurgedTask> {
    return this.#purged;
  }

  /** When the oldest purged id is forgotten. */
  nextForgottenTs(purgedIdsMs: number): number | undefined {
    const { oldest } = this.#purged;
    const purged = oldest === undefined ? undefined : this.#purged.get(oldest);
    return purged && purged.ts + purgedIdsMs;
  }

  /** For the scheduler. */
  get queue(): Pick<PendingQueue, 'groups' | 'served' | 'nextDueTs'> {
    return this.#queue;
  }

  /** Total length of the payloads of unfinished tasks. */
  get liveText(): number {
    return this.#liveText;
  }

  /** Total length of the capabilities that unfinished tasks require, and of their errors. */
  get liveOtherText(): number {
    return this.#liveOtherText;
  }

  /** When the next timer of an unfinished task is due. */
  nextTimerTs(): number | undefined {
    const task = this.#timers.first();
    return task === undefined ? undefined : this.#timerOf(task);
  }

  [Symbol.iterator](): Iterator<StoredTask> {
    return this.#all[Symbol.iterator]();
  }

  /** The tasks at this moment, in order of creation. The view doesn't change until it is released. */
  freeze(): Frozen<StoredTask> {
    return this.#former.freeze(this.#all.freeze(), (task) => task);
  }

  // Changes, only for `apply`.

  record(id: TaskId): StoredTask | undefined {
    return this.#tasks.get(id);
  }

  add(task: StoredTask): void {
    assert(!this.#tasks.has(task.id), 'a task is added once');
    this.#tasks.set(task.id, task);
    this.#all.add(task);
    this.#link(task);
  }

  /** The only way to change a task. */
  move(task: StoredTask, changes: Partial<Omit<StoredTask, 'id' | 'createdIndex' | 'signature'>>): void {
    this.#former.keep(task, () => ({ ...task }));
    this.#unlink(task);
    Object.assign(task, changes);
    this.#link(task);
  }

  /** Removes an ended task, and remembers its id. */
  purge(task: StoredTask, ts: number): void {
    assert(isTerminal(task.state), 'only ended tasks are purged');
    this.#unlink(task);
    this.#all.delete(task);
    this.#tasks.delete(task.id);
    this.restorePurged(task.id, { digest: task.digest, state: task.state, ts });
  }

  restorePurged(id: TaskId, purged: PurgedTask): void {
    this.#purged.set(id, purged);
  }

  /** Forgets the oldest purged id. */
  forgetPurged(): void {
    const { oldest } = this.#purged;
    if (oldest !== undefined) this.#purged.delete(oldest);
  }

  addOrphan(orphan: Orphan, limits: Pick<StateLimits, 'maxOrphans' | 'maxOrphanText'>): void {
    this.#orphans.push(orphan);
    this.#orphanText += orphan.result.length;
    while (this.#orphans.length > limits.maxOrphans || this.#orphanText > limits.maxOrphanText) {
      this.#orphanText -= defined(this.#orphans.shift(), 'the ring is over its bound, so not empty').result.length;
    }
  }

  /** Makes delayed tasks that have become due visible to the scheduler. */
  advance(ts: number): void {
    this.#nowTs = ts;
    this.#queue.advance(ts);
  }

  /** The next unfinished task whose timer is due at `ts`, ordered by time and id. */
  nextTimer(ts: number): StoredTask | undefined {
    const task = this.#timers.first();
    return task !== undefined && this.#timerOf(task) <= ts ? task : undefined;
  }

  #link(task: StoredTask): void {
    this.#byState[task.state].add(task);
    if (task.state === 'pending') this.#queue.add(task, this.#nowTs);
    if (task.state === 'assigned') this.#queue.onAssigned(task);
    if (isHeld(task.state)) {
      const agent = defined(task.agent, 'a held task has its agent');
      const held = this.#byAgent.get(agent);
      if (held === undefined) this.#byAgent.set(agent, new Set([task]));
      else held.add(task);
    }
    if (isTerminal(task.state)) {
      (task.state === 'dead' ? this.dead : this.ended).add(task);
    } else {
      this.#liveText += task.payload.length;
      this.#liveOtherText += otherTextOf(task);
      if (this.#timerOf(task) !== Infinity) this.#timers.add(task);
    }
  }

  #unlink(task: StoredTask): void {
    assert(this.#byState[task.state].delete(task), 'a task is in the list of its state');
    if (task.state === 'pending') this.#queue.remove(task);
    if (isHeld(task.state)) {
      const agent = defined(task.agent, 'a held task has its agent');
      const held = defined(this.#byAgent.get(agent), 'a held task is in the list of its agent');
      assert(held.delete(task), 'a held task is in the list of its agent');
      if (held.size === 0) this.#byAgent.delete(agent);
    }
    if (isTerminal(task.state)) {
      (task.state === 'dead' ? this.dead : this.ended).delete(task);
    } else {
      this.#liveText -= task.payload.length;
      this.#liveOtherText -= otherTextOf(task);
      if (this.#timerOf(task) !== Infinity) assert(this.#timers.delete(task), 'a task that time will move has its timer');
    }
  }

  /** When the task's timer is due: its retry or its deadline; Infinity if it has none. */
  #timerOf(task: Task): number {
    const deadlineTs = task.deadlineTs ?? Infinity;
    switch (task.state) {
      case 'pending':
        return deadlineTs;
      case 'retry_wait':
        return Math.min(task.notBeforeTs, deadlineTs);
      case 'assigned':
      case 'running':
        return deadlineTs + this.#deadlineGraceMs;
      case 'cancelling':
      case 'succeeded':
      case 'dead':
      case 'cancelled':
      case 'expired':
        return Infinity;
    }
  }
}

/** True if the text is the name of a task state. */
export const isTaskState = (text: string): text is TaskState => taskStates.some((state) => state === text);

const inOrder = (): SortedList<StoredTask> => new SortedList<StoredTask>(byCreation);

const compareIds = (a: Task, b: Task): number => (a.id < b.id ? -1 : a.id > b.id ? 1 : 0);
