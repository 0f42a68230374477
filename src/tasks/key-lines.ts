import { AgingMap } from '../core/aging-map.ts';
import { addToCount } from '../core/collections.ts';
import { SteadyMap } from '../core/steady-map.ts';
import { byText } from '../core/text.ts';
import { SortedList } from '../registry/sorted-list.ts';
import type { StoredTask } from './stored-task.ts';
import { byCreation, byTurn, type Task } from './task.ts';

/** Limit of the kinds of tasks of one key that the scheduler sees at a time. Each start of the key looks at them. */
const maxKinds = 64;
/** A freed key with more kinds is offered only when the lanes are read: one command may free 10,000 keys. */
const fewKinds = 2;
/** Limit of the kinds that are offered then. The next reader continues. */
const maxOffered = 2048;

/** The part of a task that names its key. */
type Keyed = Pick<Task, 'queue' | 'extras'>;

/** Names a key within its queue. No queue has a space in its name. */
export const keyOf = ({ queue, extras }: Keyed): string => `${queue} ${extras?.key}`;

const byKey = (a: Keyed, b: Keyed): number => byText(a.queue, b.queue) || byText(a.extras?.key ?? '', b.extras?.key ?? '');
const byKind = (a: StoredTask, b: StoredTask): number => byKey(a, b) || b.priority - a.priority || byText(a.signature, b.signature);

/** The tasks of a free key that are in the lanes. */
interface Offer {
  /** The oldest of the line, if it is ready and has `inOrder`. */
  readonly head: StoredTask | undefined;
  /** The first ready one of each kind, in the order of the kinds. */
  readonly firsts: readonly StoredTask[];
}

interface Lanes {
  add(task: StoredTask): void;
  remove(task: StoredTask): void;
}

/**
 * The tasks that have a key. While a key is held, its tasks stand in its own line. While it is free, the first of each
 * kind is in the scheduler's lanes. So 100,000 tasks with one key hide no others. All of this is derived.
 */
export class KeyLines {
  readonly #lanes: Lanes;
  readonly #holders = new SteadyMap<string, Task>();
  readonly #live = new SortedList<StoredTask>((a, b) => byKey(a, b) || byCreation(a, b));
  /** Tasks that only their key keeps from starting, without and with `inOrder`. */
  readonly #ready = new SortedList<StoredTask>((a, b) => byKind(a, b) || byTurn(a, b));
  readonly #readyInOrder = new Set<StoredTask>();
  /** Those that are in the lanes, by key. */
  readonly #offered = new SteadyMap<string, Offer>();
  /** Free keys that have yet to be offered. */
  readonly #freed = new AgingMap<string, Keyed>();
  /** Number of pending tasks by key, also of delayed ones. */
  readonly #pending = new SteadyMap<string, number>();

  constructor(lanes: Lanes) {
    this.#lanes = lanes;
  }

  /** The task that holds this task's key. */
  holderOf(task: Task): Task | undefined {
    return this.#holders.get(keyOf(task));
  }

  /** The unfinished tasks with this task's key, oldest first. */
  *lineOf(task: Keyed): Generator<StoredTask, void, undefined> {
    for (const each of this.#live.from((other) => byKey(other, task) < 0)) {
      if (byKey(each, task) > 0) return;
      yield each;
    }
  }

  /** Whether a task with this task's key is pending. */
  isAwaited(task: Task): boolean {
    return this.#pending.has(keyOf(task));
  }

  countPending(task: Task, change: 1 | -1): void {
    const key = keyOf(task);
    if (addToCount(this.#pending, key, change) === 0) this.#freed.delete(key);
  }

  setLive(task: StoredTask, isLive: boolean): void {
    if (isLive) this.#live.add(task);
    else this.#live.delete(task);
    this.#offer(task);
  }

  setHeld(task: StoredTask, isHeld: boolean): void {
    const key = keyOf(task);
    if (isHeld) this.#holders.set(key, task);
    else this.#holders.delete(key);
    const firsts = isHeld ? [] : this.#filled(task, [], fewKinds + 1);
    if (firsts.length > fewKinds) this.#freed.set(key, { queue: task.queue, extras: { key: task.extras?.key } });
    else this.#freed.delete(key);
    this.#offer(task, () => firsts);
  }

  /** Brings the tasks of freed keys into the lanes, up to a limit. */
  offerFreed(): void {
    for (let offered = 0; offered < maxOffered; offered++) {
      const freed = this.#freed.get(this.#freed.oldest ?? '');
      if (freed === undefined) return;
      const firsts = this.#filled(freed, []);
      this.#freed.delete(keyOf(freed));
      this.#offer(freed, () => firsts);
      offered += firsts.length;
    }
  }

  setReady(task: StoredTask, isReady: boolean): void {
    const ready = task.extras?.inOrder === true ? this.#readyInOrder : this.#ready;
    if (isReady) ready.add(task);
    else ready.delete(task);
    if (ready !== this.#ready) this.#offer(task);
    else this.#offer(task, (firsts) => (isReady ? withTask(firsts, task) : this.#without(firsts, task)));
  }

  /** Changes the offer of the task's key. To search for all kinds again would take seconds for 1,000 tasks. */
  #offer(task: Keyed, change = (firsts: Offer['firsts']) => firsts): void {
    const key = keyOf(task);
    const before = this.#offered.get(key) ?? noOffer;
    const now = this.#holders.has(key) || this.#freed.has(key) ? noOffer : { head: this.#headOf(task), firsts: change(before.firsts) };
    if (now.head === before.head && now.firsts === before.firsts) return;
    const were = tasksOf(before);
    const are = tasksOf(now);
    for (const each of were) if (!are.includes(each)) this.#lanes.remove(each);
    for (const each of are) if (!were.includes(each)) this.#lanes.add(each);
    if (are.length === 0) this.#offered.delete(key);
    else this.#offered.set(key, now);
  }

  #headOf(task: Keyed): StoredTask | undefined {
    const oldest = this.lineOf(task).next().value;
    return oldest !== undefined && this.#readyInOrder.has(oldest) ? oldest : undefined;
  }

  /** The next of its kind takes the task's place, or else another kind follows at the end. */
  #without(firsts: Offer['firsts'], task: StoredTask): Offer['firsts'] {
    const at = firsts.indexOf(task);
    if (at < 0) return firsts;
    const next = this.#ready.from((each) => byKind(each, task) < 0).next().value;
    return next !== undefined && byKind(next, task) === 0 ? firsts.with(at, next) : this.#filled(task, firsts.toSpliced(at, 1));
  }

  /** Appends the kinds of the task's key that follow these. */
  #filled(task: Keyed, firsts: Offer['firsts'], most = maxKinds): Offer['firsts'] {
    const found = [...firsts];
    while (found.length < most) {
      const last = found.at(-1);
      const next = this.#ready.from((each) => (last === undefined ? byKey(each, task) < 0 : byKind(each, last) <= 0)).next().value;
      if (next === undefined || byKey(next, task) !== 0) break;
      found.push(next);
    }
    return found;
  }
}

const noOffer: Offer = { head: undefined, firsts: [] };

const tasksOf = ({ head, firsts }: Offer): readonly StoredTask[] => (head === undefined ? firsts : [head, ...firsts]);

/** The first of each kind, once this task is ready too. */
function withTask(firsts: Offer['firsts'], task: StoredTask): Offer['firsts'] {
  let at = 0;
  for (let end = firsts.length; at < end;) {
    const middle = (at + end) >> 1;
    if (byKind(firsts[middle] ?? task, task) < 0) at = middle + 1;
    else end = middle;
  }
  const other = firsts[at];
  if (other !== undefined && byKind(other, task) === 0) return byTurn(task, other) < 0 ? firsts.with(at, task) : firsts;
  return at < maxKinds ? firsts.toSpliced(at, 0, task).slice(0, maxKinds) : firsts;
}
