import { defined } from '../core/assert.ts';
import { BoundedMap } from '../core/bounded-map.ts';
import { addToCount } from '../core/collections.ts';
import { SteadyMap } from '../core/steady-map.ts';
import { SortedList } from '../registry/sorted-list.ts';
import { KeyLines } from './key-lines.ts';
import { OpenGroups, type PendingGroup } from './open-groups.ts';
import type { Run } from './runs.ts';
import { needsOf, signatureOf } from './signature.ts';
import type { StoredTask } from './stored-task.ts';
import { owningBatchOf, byTurn, heirOf, type Task } from './task.ts';

/**
 * Limit of delayed tasks that one entry makes ready, so that many tasks due at once don't hold up the log. The next
 * Tick continues.
 */
const maxAdvance = 1_000;

/** Limit of remembered groups of which a task was assigned. */
const maxServed = 256;
const groupBytes = 400;
const laneBytes = 450;

export type PendingView = Pick<
  PendingTasks,
  'groups' | 'open' | 'reopen' | 'countBefore' | 'served' | 'nextDueTs' | 'questions' | 'waitsFor'
>;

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
  readonly #groups = new SteadyMap<string, Group>();
  readonly #open = new OpenGroups();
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

  /** The open groups of which tasks were assigned lately, the latest first. Agents likely take their next ones. */
  served(): readonly PendingGroup[] {
    const groups = [...this.#served.keys()].toReversed().flatMap((signature) => this.#groups.get(signature) ?? []);
    return groups.filter((group) => this.#open.has(group));
  }

  onAssigned({ signature }: StoredTask): void {
    this.#served.touch(signature, true);
  }

  groups(): Iterable<PendingGroup> {
    this.keys.offerFreed();
    return this.#groups.values();
  }

  /** The groups that the scheduler has not parked. */
  open(): OpenGroups {
    this.keys.offerFreed();
    return this.#open;
  }

  /** Must follow each change of a queue or batch that may open one of its gates. */
  reopen(obstacle: 'queue' | 'batch', name: string): void {
    this.#open.reopen(obstacle, name);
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
    this.#open.delete(group);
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
      group = { signature, needs: needsOf(task), queue, type, requires, swarm, batch: owningBatchOf(task), lanes: new Map(), size: 0 };
      this.#groups.set(task.signature, group);
      this.#open.add(group);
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
