import { BoundedMap } from '../core/bounded-map.ts';
import { defined } from '../core/assert.ts';
import { addToCount } from '../core/counts.ts';
import { SortedList } from '../registry/sorted-list.ts';
import { KeyLines } from './key-lines.ts';
import type { Run } from './runs.ts';
import { signatureOf } from './signature.ts';
import type { StoredTask } from './stored-task.ts';
import { owningBatchOf, byTurn, heirOf, type Task } from './task.ts';

/**
 * Limit of delayed tasks that one entry makes ready, so that many tasks due at once don't hold up the log. The next
 * Tick continues.
 */
const maxAdvance = 1_000;

/**
 * Limit of groups that the scheduler examines at a time: clients may give each of a million tasks a type of its own.
 * The order of priorities holds among these groups.
 */
export const maxGroups = 5_000;
/** Limit of remembered groups of which a task was assigned. */
const maxServed = 256;
/** Ended groups after which an absent reader's place is forgotten, or more if there are many groups. */
const minEnded = 1024;
const [groupBytes, laneBytes] = [400, 450];

/** Pending tasks of one queue that the same agents can do: one type, one swarm and one set of required capabilities. */
export interface PendingGroup {
  readonly signature: string;
  readonly queue: string;
  readonly type: string;
  readonly requires: readonly string[];
  readonly swarm: string | undefined;
  readonly batch: string | undefined;
  /** By priority, each in the order of `byTurn`. A lane is created with its first task. */
  readonly lanes: ReadonlyMap<number, SortedList<StoredTask>>;
}

export type PendingView = Pick<PendingTasks, 'groups' | 'countBefore' | 'served' | 'nextDueTs' | 'questions' | 'waitsFor'>;

interface Group extends PendingGroup {
  readonly lanes: Map<number, SortedList<StoredTask>>;
  size: number;
}

/**
 * Pending tasks for the scheduler, in groups of equal requirements, so that it examines only the heads of a few lanes.
 * Delayed tasks are kept apart, and so are those whose key is taken. All of this is derived from the task table. It is
 * in no snapshot, and `apply` doesn't use the lanes for decisions.
 */
export class PendingTasks {
  readonly keys = new KeyLines({ add: (task) => this.#addToLane([task]), remove: (task) => this.#removeFromLane([task]) });
  readonly #groups = new Map<string, Group>();
  /**
   * The groups that are examined next. It also reaches those that are added meanwhile. While it isn't read, as on a
   * follower, it keeps all earlier tables of the map in memory.
   */
  #rest: Iterator<Group, undefined> | undefined;
  /** Groups that have ended since it was read. */
  #ended = 0;
  /** The group at which the last reader stopped. */
  #stoppedAt: Group | undefined;
  readonly #delayed = new SortedList<StoredTask>(byTurn);
  /** Signatures of the tasks that were assigned last. */
  readonly #served = new BoundedMap<string, true>(maxServed);
  readonly #questions = new Set<StoredTask>();
  /** How many tasks were passed to each agent by its name. */
  readonly #passed = new Map<string, number>();
  #lanes = 0;

  /** Approximate memory of the groups. */
  get memory(): number {
    return groupBytes * this.#groups.size + laneBytes * this.#lanes;
  }

  /** Whether a task was passed to this agent, which has yet to take it. */
  waitsFor(agent: string): boolean {
    return this.#passed.has(agent);
  }

  #countPassed(task: StoredTask, change: 1 | -1): void {
    const agent = heirOf(task);
    if (agent !== undefined) addToCount(this.#passed, agent, change);
  }

  /** The tasks that only a person can take, so that they are found behind any backlog. */
  questions(): Iterable<Task> {
    return this.#questions;
  }

  /** The groups of which tasks were assigned lately, the latest first. Agents are likely to take their next ones. */
  served(): readonly PendingGroup[] {
    return [...this.#served.keys()].toReversed().flatMap((signature) => this.#groups.get(signature) ?? []);
  }

  onAssigned({ signature }: StoredTask): void {
    this.#served.touch(signature, true);
  }

  /**
   * All groups, each once. If there are more than `maxGroups`, the next ones in turn. It begins with the one at which
   * the last reader stopped.
   */
  *groups(): Generator<PendingGroup, void, undefined> {
    this.keys.offerFreed();
    for (let left = Math.min(this.#groups.size, maxGroups); left > 0; left--) {
      const group = this.#stoppedAt === undefined || this.#stoppedAt.size === 0 ? this.#following() : this.#stoppedAt;
      this.#stoppedAt = group;
      yield group;
      this.#stoppedAt = undefined;
    }
  }

  #following(): Group {
    this.#ended = 0;
    const next = this.#rest?.next().value;
    if (next !== undefined) return next;
    this.#rest = this.#groups.values();
    return defined(this.#rest.next().value, 'there is a group to examine');
  }

  /**
   * The ready tasks of the same group that have a higher priority, or the same and an earlier turn; at most `most`. The
   * priority that tasks gain by waiting is left out.
   */
  countBefore(task: Task, most: number): number {
    this.keys.offerFreed();
    let count = 0;
    for (const [priority, lane] of this.#groups.get(signatureOf(task))?.lanes ?? []) {
      if (priority > task.priority) count += lane.size;
      if (priority !== task.priority) continue;
      for (const other of lane) if (byTurn(other, task) >= 0 || ++count >= most) break;
    }
    return Math.min(count, most);
  }

  /** When the next delayed task is due. */
  nextDueTs(): number | undefined {
    return this.#delayed.first()?.notBeforeTs;
  }

  add(run: Run, nowTs: number): void {
    const [task] = run;
    this.#countPassed(task, 1);
    if (task.extras?.key !== undefined) this.keys.countPending(task, 1);
    if (task.requires.includes('person')) for (const each of run) this.#questions.add(each);
    if (task.notBeforeTs > nowTs) this.#delayed.addAll(run);
    else this.#addReady(run);
  }

  remove(run: Run): void {
    const [task] = run;
    this.#countPassed(task, -1);
    if (task.extras?.key !== undefined) this.keys.countPending(task, -1);
    if (this.#questions.size > 0) for (const each of run) this.#questions.delete(each);
    // `advance` may have made only a part of the run ready.
    if (task.notBeforeTs < (this.nextDueTs() ?? Infinity)) this.#removeReady(run);
    else for (const each of run) if (!this.#delayed.delete(each)) this.#removeReady([each]);
  }

  #removeReady(run: Run): void {
    const [task] = run;
    if (task.extras?.key === undefined) this.#removeFromLane(run);
    else this.keys.setReady(task, false);
  }

  #removeFromLane(run: Run): void {
    const [task] = run;
    const group = defined(this.#groups.get(task.signature), 'a pending task is in the queue');
    defined(group.lanes.get(task.priority), 'a pending task is in the queue').deleteAll(run);
    group.size -= run.length;
    if (group.size > 0) return;
    this.#groups.delete(task.signature);
    this.#lanes -= group.lanes.size;
    if (++this.#ended <= minEnded + this.#groups.size) return;
    this.#rest = undefined;
    this.#stoppedAt = undefined;
  }

  /** Makes delayed tasks ready that have become due. */
  advance(nowTs: number): void {
    for (let moved = 0; moved < maxAdvance; moved++) {
      const task = this.#delayed.first();
      if (task === undefined || task.notBeforeTs > nowTs) return;
      this.#delayed.delete(task);
      this.#addReady([task]);
    }
  }

  #addReady(run: Run): void {
    const [task] = run;
    if (task.extras?.key === undefined) this.#addToLane(run);
    else this.keys.setReady(task, true);
  }

  #addToLane(run: Run): void {
    const [task] = run;
    let group = this.#groups.get(task.signature);
    if (group === undefined) {
      const { signature, queue, type, requires, swarm } = task;
      group = { signature, queue, type, requires, swarm, batch: owningBatchOf(task), lanes: new Map(), size: 0 };
      this.#groups.set(task.signature, group);
    }
    let lane = group.lanes.get(task.priority);
    if (lane === undefined) {
      lane = new SortedList<StoredTask>(byTurn);
      group.lanes.set(task.priority, lane);
      this.#lanes++;
    }
    lane.addAll(run);
    group.size += run.length;
  }
}
