import { AgingMap } from '../core/aging-map.ts';
import { assert, defined } from '../core/assert.ts';
import { addToCount, streaksOf } from '../core/collections.ts';
import type { AgentId, LogIndex, TaskId } from '../core/ids.ts';
import { SteadyMap } from '../core/steady-map.ts';
import { byText } from '../core/text.ts';
import { CopyOnWriteViews, type Frozen } from '../registry/copy-on-write-views.ts';
import { SortedList } from '../registry/sorted-list.ts';
import { isRowOf, type StoredBatch } from './batches.ts';
import { owesCleanUp } from './clean-ups.ts';
import { EndedTasks } from './ended-tasks.ts';
import { Families } from './families.ts';
import { type Edge, TaskGraph } from './graph.ts';
import type { KeyLines } from './key-lines.ts';
import type { StateLimits } from './limits.ts';
import { PendingTasks, type PendingView } from './pending-tasks.ts';
import { QueueTally } from './queue-tally.ts';
import { byRow, comparedToRow } from './rows.ts';
import { areSiblings, type Run, sumOver, runText } from './runs.ts';
import { StoredTask, type TaskChanges } from './stored-task.ts';
import { runMemory } from './task-memory.ts';
import {
  byCreation,
  byTurn,
  errorLength,
  isDisputed,
  isFailure,
  isHeld,
  isPendingRace,
  isSuspect,
  isTerminal,
  type JsonText,
  ordinalOf,
  otherTextOf,
  owningBatchOf,
  type Task,
  type TaskState,
  taskStates,
  timeoutTsOf,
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
  readonly queue?: string | undefined;
  readonly correlation?: string | undefined;
  readonly meets?: (task: Task) => boolean;
  /** The beginning of the id. */
  readonly prefix?: string | undefined;
  /** Lists the newest task first. A cursor of 0 still means the first page. */
  readonly isReversed?: boolean;
}

export interface TaskPage {
  readonly items: readonly Task[];
  /** The ordinal to continue after; undefined at the end. A page may be short or empty and still have a next one. */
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

/** New values for fields in which the tasks of a run differ. */
export interface OwnChanges {
  /** The fence of the first task. Those of the others follow it. */
  readonly firstFence?: number;
  /** One for each task. */
  readonly results?: readonly JsonText[];
}

/** The part of a purged task that is remembered. */
export interface PurgedTask {
  readonly digest: string;
  readonly state: TaskState;
  readonly ts: number;
}

/**
 * The tasks, indexed by id, state, agent and time. Every task is in exactly one state's list. The table knows no rules:
 * `apply` decides, and changes tasks only through `moveRun`, which keeps the indexes consistent. A `Task` read from
 * here is live, so later changes show in it. `apply` limits the number of tasks.
 */
export class TaskTable {
  readonly #deadlineGraceMs: number;
  readonly #tasks = new Map<TaskId, StoredTask>();
  readonly #all = new SortedList<StoredTask>(byCreation);
  readonly #byState: Readonly<Record<TaskState, SortedList<StoredTask>>>;
  readonly #undecided = inOrder();
  /** Held tasks by agent. Agents without tasks are absent. */
  readonly #byAgent = new SteadyMap<AgentId, Set<StoredTask>>();
  /** How many of these are suspects. Agents without any are absent. */
  readonly #suspects = new SteadyMap<AgentId, number>();
  /** How many predecessors they name. Agents without any are absent. */
  readonly #names = new SteadyMap<AgentId, number>();
  /** How many rows of each batch are held, and how many of their descendants. Batches without any are absent. */
  readonly #heldByBatch = { rows: new SteadyMap<string, number>(), children: new SteadyMap<string, number>() };
  /** Races that wait for a person to pick an answer, and how many rows of each batch do. */
  readonly #disputed = inOrder();
  readonly #disputedByBatch = new SteadyMap<string, number>();
  /** Every unfinished task with a timer, ordered by time and id. */
  readonly #timers: SortedList<StoredTask>;
  /** Tasks with a correlation, ordered by it. */
  readonly #correlated = new SortedList<StoredTask>((a, b) => byText(correlationOf(a), correlationOf(b)) || byCreation(a, b));
  /** The tasks of all batches. */
  readonly #rows = new SortedList<StoredTask>(byRow);
  /** Queues without tasks are absent. */
  readonly #byQueue = new Map<string, QueueTally>();
  readonly graph = new TaskGraph();
  readonly families = new Families();
  /** Each finished task is in one of three lists, unless an unfinished task names it: then it can't be removed. */
  readonly ended = new EndedTasks();
  readonly dead = new EndedTasks();
  /** Succeeded tasks that a failed one names. Its retry needs their results. */
  readonly needed = new EndedTasks();
  /** How many failed tasks name each task. */
  readonly #failedNames = new SteadyMap<TaskId, number>();
  readonly #purged = new AgingMap<TaskId, PurgedTask>();
  readonly #orphans: Orphan[] = [];
  readonly #pending = new PendingTasks();
  /** Pending races. They wait for a `Tick`, so the scheduler doesn't see them. */
  readonly #races = new SortedList<StoredTask>(byTurn);
  /** Ended tasks whose clean-up tasks wait for a `Tick`. */
  readonly #owing = inOrder();
  readonly #copyOnWrite = new CopyOnWriteViews<StoredTask, StoredTask>();
  #nowTs = 0;
  #live = 0;
  #liveText = 0;
  #liveOtherText = 0;
  #liveErrorText = 0;
  #orphanText = 0;
  #memory = 0;

  constructor(limits: Pick<StateLimits, 'deadlineGraceMs'>) {
    this.#deadlineGraceMs = limits.deadlineGraceMs;
    this.#timers = new SortedList((a, b) => this.#timerOf(a) - this.#timerOf(b) || byText(a.id, b.id));
    this.#byState = {
      blocked: inOrder(),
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
    return this.#live;
  }

  get(id: TaskId): Task | undefined {
    return this.#tasks.get(id);
  }

  /** The task that this one names in `after`, unless it was removed. A later task may have its id. */
  predecessor(task: Task, id: TaskId): StoredTask | undefined {
    const before = this.#tasks.get(id);
    return before !== undefined && byCreation(before, task) < 0 ? before : undefined;
  }

  /** The task whose budget this one spends, which may be itself. It stays while this one is unfinished. */
  payerOf(task: Task): StoredTask | undefined {
    const { budget, parent } = task.extras ?? {};
    if (budget !== undefined) return this.#tasks.get(task.id);
    return parent?.payer === undefined ? undefined : this.predecessor(task, parent.payer);
  }

  /** Whether the second task may follow the first in a run. A task that another one names has rules of its own. */
  readonly areAlike = (before: StoredTask, task: StoredTask): boolean =>
    areSiblings(before, task) && (this.graph.size + this.#failedNames.size === 0 || !(this.#isNamed(before) || this.#isNamed(task)));

  #isNamed(task: Task): boolean {
    return this.graph.isNamed(task) || this.#failedNames.has(task.id);
  }

  /** The run that begins with this task. `offer` names the task after so many, for as long as they are alike. */
  runFrom(first: StoredTask, offer: (count: number) => StoredTask | undefined): Run {
    const run: [StoredTask, ...StoredTask[]] = [first];
    for (let last = first, next = offer(1); next !== undefined && this.areAlike(last, next); next = offer(run.length)) {
      run.push(next);
      last = next;
    }
    return run;
  }

  get newest(): StoredTask | undefined {
    return this.#all.last();
  }

  /** The place of the next task that is created at this index. */
  nextPlace(index: LogIndex): number {
    const { newest } = this;
    return newest?.createdIndex === index ? newest.place + 1 : 0;
  }

  counts(): Record<TaskState, number> {
    const count = (state: TaskState): number => this.#byState[state].size;
    return {
      blocked: count('blocked'),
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

  /** The numbers of a queue's tasks. */
  of(queue: string): QueueTally {
    return this.#byQueue.get(queue) ?? noTasks;
  }

  /** The same for all queues that have tasks, also for deleted ones, in any order. */
  tallies(): ReadonlyMap<string, QueueTally> {
    return this.#byQueue;
  }

  /** A page of tasks in order of creation, after the one with this ordinal (0: from the start). */
  list(filter: TaskFilter, after: number, limit: number): TaskPage {
    const { state, type, agent, queue, correlation, meets, prefix = '', isReversed } = filter;
    const isEarlier = (task: Task): boolean => (isReversed ? after === 0 || ordinalOf(task) < after : ordinalOf(task) <= after);
    const way = isReversed ? 'backwards' : 'from';
    const source =
      correlation === undefined
        ? (state === undefined ? this.#all : this.#byState[state])[way](isEarlier)
        : this.#correlated[way]((task) => correlationOf(task) < correlation || (correlationOf(task) === correlation && isEarlier(task)));
    const items: Task[] = [];
    let scanned = 0;
    let last = after;
    for (const task of source) {
      if (correlation !== undefined && correlationOf(task) !== correlation) break;
      if (items.length >= limit || scanned >= maxScanned) return { items, next: last };
      scanned += 1;
      last = ordinalOf(task);
      if (meets?.(task) === false) continue;
      const isOfKind = (type ?? task.type) === task.type && (queue ?? task.queue) === task.queue && task.id.startsWith(prefix);
      if (isOfKind && (state ?? task.state) === task.state && (agent ?? task.agent) === task.agent) items.push(task);
    }
    return { items, next: undefined };
  }

  /** The oldest tasks that an approval or a predecessor has blocked. */
  undecided(limit: number): readonly Task[] {
    return this.#undecided.leading(limit);
  }

  /** The oldest races without agreement. */
  disputed(limit: number): readonly Task[] {
    return this.#disputed.leading(limit);
  }

  disputedOf(batch: StoredBatch): number {
    return this.#disputedByBatch.get(batch.id) ?? 0;
  }

  /** The rows of a batch that are here, in their order, from this one on. */
  *rowsFrom(batch: StoredBatch, first: number): Generator<StoredTask, void, undefined> {
    for (const task of this.#rows.from((each) => comparedToRow(each, batch.id, first) < 0)) {
      if (task.extras?.batch !== batch.id) return;
      if (isRowOf(batch, task)) yield task;
    }
  }

  /** Tasks that the agent holds: assigned, running and cancelling ones. */
  assignedTo(agent: AgentId): Iterable<Task> {
    return this.#byAgent.get(agent) ?? [];
  }

  holdsSuspect(agent: AgentId): boolean {
    return this.#suspects.has(agent);
  }

  /** How many predecessors the tasks of this agent name. */
  namesAt(agent: AgentId): number {
    return this.#names.get(agent) ?? 0;
  }

  heldOf(batch: StoredBatch, part: 'rows' | 'children'): number {
    return this.#heldByBatch[part].get(batch.id) ?? 0;
  }

  /** All held tasks. A new leader restarts their leases. */
  *held(): Generator<StoredTask, void, undefined> {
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
  get pending(): PendingView {
    return this.#pending;
  }

  /** The pending race whose turn is next. */
  get nextRace(): StoredTask | undefined {
    return this.#races.first();
  }

  /** The oldest task whose clean-up tasks are yet to be submitted. */
  get nextOwing(): StoredTask | undefined {
    return this.#owing.first();
  }

  get keys(): Pick<KeyLines, 'holderOf' | 'lineOf' | 'isAwaited'> {
    return this.#pending.keys;
  }

  /** Total length of the payloads of unfinished tasks, and of the payloads and results of those that they name. */
  get liveText(): number {
    return this.#liveText;
  }

  /** Total length of the requirements, options and errors of unfinished tasks, and of those that they name. */
  get liveOtherText(): number {
    return this.#liveOtherText;
  }

  /** The part of that which errors take. */
  get liveErrorText(): number {
    return this.#liveErrorText;
  }

  /** Approximate memory of all tasks and their indexes, besides the text that the limits count. */
  get memory(): number {
    return this.#memory + this.#pending.memory + 1200 * this.#byQueue.size;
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
    return this.#copyOnWrite.freeze(this.#all.freeze(), (task) => task);
  }

  // Changes, only for `apply`.

  record(id: TaskId): StoredTask | undefined {
    return this.#tasks.get(id);
  }

  add(run: Run): void {
    const [first] = run;
    const size = this.#tasks.size + run.length;
    for (const task of run) {
      this.#tasks.set(task.id, task);
      if (task.extras?.correlation !== undefined) this.#correlated.add(task);
    }
    assert(this.#tasks.size === size, 'a task is added once');
    this.#all.addAll(run);
    if (first.extras?.batch !== undefined) this.#rows.addAll(run);
    if (!this.#byQueue.has(first.queue)) this.#byQueue.set(first.queue, new QueueTally());
    this.#link(run);
    if (!isTerminal(first.state)) this.#setLive(run, true);
  }

  move(task: StoredTask, changes: TaskChanges): void {
    this.moveRun([task], changes);
  }

  /** Changes all tasks of the run. Only a run of one may get other extras. */
  moveRun(run: Run, changes: TaskChanges, own: OwnChanges = {}): void {
    const [task] = run;
    const wasLive = !isTerminal(task.state);
    this.#unlink(run, isHeld(changes.state ?? task.state));
    this.#rewrite(run, changes, own);
    this.#link(run);
    if (wasLive === isTerminal(task.state)) this.#setLive(run, !wasLive);
    if (this.graph.isNamed(task)) this.graph.review(task);
  }

  /** The tasks have reached their agent. No index depends on that. */
  receive(run: Run): void {
    this.#rewrite(run, { via: undefined }, {});
  }

  #rewrite(run: Run, changes: TaskChanges, { firstFence, results }: OwnChanges): void {
    const [first] = run;
    if (this.#copyOnWrite.isViewed) for (const task of run) this.#copyOnWrite.keep(task, () => new StoredTask(task, task.shared));
    const { shared, extras } = first.with(changes);
    assert(run.length === 1 || extras === first.extras, 'extras change task by task');
    first.extras = extras;
    let at = 0;
    for (const task of run) {
      task.shared = shared;
      if (firstFence !== undefined) task.fence = firstFence + at;
      if (results !== undefined) task.result = results[at];
      at++;
    }
  }

  /** A blocked task no longer waits for this predecessor. */
  open(edge: Edge): void {
    const { task, before } = edge;
    this.graph.delete(edge);
    this.#rewrite([task], { extras: { ...task.extras, waitsFor: task.extras?.waitsFor?.filter((id) => id !== before.id) } }, {});
  }

  /** Removes ended tasks, and remembers their ids in this order. */
  purge(tasks: readonly StoredTask[], ts: number): void {
    for (const run of streaksOf(tasks.toSorted(byCreation), this.areAlike)) this.#remove(run);
    for (const { id, digest, state } of tasks) this.#purged.set(id, { digest, state, ts });
  }

  #remove(run: Run): void {
    const [{ state, queue }] = run;
    assert(isTerminal(state), 'only ended tasks are purged');
    this.#unlink(run);
    this.#all.deleteAll(run);
    if (run[0].extras?.batch !== undefined) this.#rows.deleteAll(run);
    for (const task of run) {
      this.#tasks.delete(task.id);
      this.graph.forget(task);
      if (this.#failedNames.size > 0) this.#failedNames.delete(task.id);
      if (task.extras?.correlation !== undefined) this.#correlated.delete(task);
    }
    if (this.of(queue).isEmpty) this.#byQueue.delete(queue);
  }

  restorePurged(id: TaskId, purged: PurgedTask): void {
    this.#purged.set(id, purged);
  }

  /** Forgets a purged id, by default the oldest. */
  forgetPurged(id = this.#purged.oldest): void {
    if (id !== undefined) this.#purged.delete(id);
  }

  addOrphan(orphan: Orphan, limits: Pick<StateLimits, 'maxOrphans' | 'maxOrphanText'>): void {
    this.#orphans.push(orphan);
    this.#orphanText += orphan.result.length;
    while (this.#orphans.length > limits.maxOrphans || this.#orphanText > limits.maxOrphanText) {
      this.#orphanText -= defined(this.#orphans.shift(), 'the ring is over its bound, so not empty').result.length;
    }
  }

  deleteOrphans(ids: ReadonlySet<TaskId>): void {
    for (const orphan of this.#orphans.splice(0)) {
      if (ids.has(orphan.task)) this.#orphanText -= orphan.result.length;
      else this.#orphans.push(orphan);
    }
  }

  /** Makes delayed tasks that have become due visible to the scheduler. */
  advance(ts: number): void {
    this.#nowTs = ts;
    this.#pending.advance(ts);
  }

  /** The unfinished tasks whose timers are due first. */
  earliestTimers(count: number): readonly StoredTask[] {
    return this.#timers.leading(count);
  }

  /** The next unfinished task whose timer is due at `ts`, ordered by time and id. */
  nextTimer(ts: number): StoredTask | undefined {
    const task = this.#timers.first();
    return task !== undefined && this.#timerOf(task) <= ts ? task : undefined;
  }

  /** Adds tasks to the indexes that hold them for as long as they are unfinished, or removes them from those. */
  #setLive(run: Run, isLive: boolean): void {
    const [task] = run;
    this.#live += isLive ? run.length : -run.length;
    if (task.extras === undefined) return;
    const { key, after = [], waitsFor = [], parent } = task.extras;
    if (key !== undefined) this.#pending.keys.setLive(task, isLive);
    const beforeOf = (id: TaskId): StoredTask => defined(this.#tasks.get(id), 'a predecessor of an unfinished task exists');
    for (const before of (parent?.payer === undefined ? after : [...after, parent.payer]).map(beforeOf)) {
      // Only the first name and the last change how it is kept. Thousands of tasks may name the same 256.
      const isMoved = isTerminal(before.state) && this.graph.namesOf(before) === (isLive ? 0 : 1);
      if (isMoved) this.#keepEnded([before], -1);
      this.graph.countName(before, isLive ? 1 : -1);
      if (isMoved) this.#keepEnded([before], 1);
    }
    for (const before of waitsFor.map(beforeOf)) this.graph[isLive ? 'add' : 'delete']({ before, task });
  }

  /** Adds ended tasks to the lists from which tasks are removed in time, or takes them out. */
  #keepEnded(run: Run, change: 1 | -1): void {
    const [task] = run;
    const isOwing = owesCleanUp(task);
    if (isOwing) this.#owing[change > 0 ? 'add' : 'delete'](task);
    if (isOwing || this.graph.isNamed(task)) this.#countLiveText(run, change);
    else EndedTasks.change(this.#listsOf(task), run, change);
  }

  #listsOf({ id, state, queue }: Task): readonly EndedTasks[] {
    if (state === 'dead') return [this.dead, this.of(queue).dead];
    return state === 'succeeded' && this.#failedNames.has(id) ? [this.needed] : [this.ended, this.of(queue).ended];
  }

  #countFailedNames(task: Task, change: 1 | -1): void {
    for (const id of task.extras?.after ?? []) {
      const before = this.predecessor(task, id);
      if (before === undefined) continue;
      const isListed = before.state === 'succeeded' && !this.graph.isNamed(before);
      const isMoved = isListed && (this.#failedNames.get(id) ?? 0) === (change > 0 ? 0 : 1);
      if (isMoved) this.#keepEnded([before], -1);
      addToCount(this.#failedNames, id, change);
      if (isMoved) this.#keepEnded([before], 1);
    }
  }

  #link(run: Run): void {
    const [task] = run;
    this.#byState[task.state].addAll(run);
    this.#memory += runMemory(run);
    this.of(task.queue).count(task.state, run.length);
    if (isPendingRace(task)) this.#races.add(task);
    else if (task.state === 'pending') this.#pending.add(run, this.#nowTs);
    if (task.state === 'blocked' && (task.extras?.asked ?? task.extras?.waitsFor?.[0]) !== undefined) this.#undecided.add(task);
    if (isDisputed(task)) this.#countDisputed(task, 1);
    if (task.state === 'assigned') this.#pending.onAssigned(task);
    const payer = task.extras && this.payerOf(task);
    if (payer !== undefined) this.families.review(task, payer);
    if (isHeld(task.state)) {
      const agent = defined(task.agent, 'a held task has its agent');
      const held = this.#byAgent.get(agent);
      if (held === undefined) this.#byAgent.set(agent, new Set(run));
      else for (const each of run) held.add(each);
      this.#countHeld(run, agent, 1);
      if (task.extras?.key !== undefined) this.#pending.keys.setHeld(task, true);
    }
    if (isTerminal(task.state)) {
      this.#keepEnded(run, 1);
      if (isFailure(task.state)) this.#countFailedNames(task, 1);
    } else {
      this.#countLiveText(run, 1);
      if (this.#timerOf(task) !== Infinity) for (const each of run) this.#timers.add(each);
    }
  }

  /** A task that `staysHeld` keeps its key: a free one would bring up to 64 tasks into the lanes for that moment. */
  #unlink(run: Run, staysHeld = false): void {
    const [task] = run;
    this.#byState[task.state].deleteAll(run);
    this.#memory -= runMemory(run);
    this.of(task.queue).count(task.state, -run.length);
    if (isPendingRace(task)) this.#races.delete(task);
    else if (task.state === 'pending') this.#pending.remove(run);
    if (task.state === 'blocked') this.#undecided.delete(task);
    if (isDisputed(task)) this.#countDisputed(task, -1);
    if (isHeld(task.state)) {
      const agent = defined(task.agent, 'a held task has its agent');
      const held = defined(this.#byAgent.get(agent), 'a held task is in the list of its agent');
      const left = held.size - run.length;
      for (const each of run) held.delete(each);
      assert(held.size === left, 'a held task is in the list of its agent');
      if (held.size === 0) this.#byAgent.delete(agent);
      this.#countHeld(run, agent, -1);
      if (!staysHeld) this.#pending.reopen('queue', task.queue);
      if (task.extras?.key !== undefined && !staysHeld) this.#pending.keys.setHeld(task, false);
    }
    if (isTerminal(task.state)) {
      this.#keepEnded(run, -1);
      if (isFailure(task.state)) this.#countFailedNames(task, -1);
    } else {
      this.#countLiveText(run, -1);
      if (this.#timerOf(task) !== Infinity) this.#timers.deleteAll(run);
    }
  }

  #countDisputed(race: StoredTask, change: 1 | -1): void {
    this.#disputed[change > 0 ? 'add' : 'delete'](race);
    if (race.extras?.batch !== undefined) addToCount(this.#disputedByBatch, race.extras.batch, change);
  }

  #countLiveText(run: Run, change: 1 | -1): void {
    this.#liveText += change * runText(run);
    this.#liveOtherText += change * sumOver(run, otherTextOf);
    this.#liveErrorText += change * run.length * errorLength(run[0]);
  }

  #countHeld(run: Run, agent: AgentId, change: 1 | -1): void {
    const [task] = run;
    const batch = owningBatchOf(task);
    if (batch !== undefined)
      addToCount(this.#heldByBatch[task.extras?.parent === undefined ? 'rows' : 'children'], batch, change * run.length);
    if (isSuspect(task)) addToCount(this.#suspects, agent, change);
    if (task.extras?.after !== undefined) addToCount(this.#names, agent, change * task.extras.after.length);
  }

  /** When the task's timer is due: its retry, deadline, timeout, wait or dismissal; Infinity if it has none. */
  #timerOf(task: Task): number {
    if (task.state === 'cancelling') return Infinity;
    if (task.extras?.dismissal !== undefined) return 0;
    return Math.min(this.#timerOfState(task), task.extras?.logbook?.dueTs ?? Infinity);
  }

  #timerOfState(task: Task): number {
    const deadlineTs = task.deadlineTs ?? Infinity;
    switch (task.state) {
      case 'blocked':
      case 'pending':
        return deadlineTs;
      case 'retry_wait':
        return Math.min(task.notBeforeTs, deadlineTs);
      case 'assigned':
        return deadlineTs + this.#deadlineGraceMs;
      case 'running':
        return Math.min(deadlineTs + this.#deadlineGraceMs, timeoutTsOf(task));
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

const correlationOf = ({ extras }: Task): string => extras?.correlation ?? '';

const noTasks = new QueueTally();
