import { byText } from '../core/text-order.ts';
import { SortedList } from '../registry/sorted-list.ts';
import { byCreation, byTurn, type StoredTask, type Task } from './task.ts';

/** Limit of the kinds of tasks of one key that the scheduler sees at a time. Each start of the key looks at them. */
const maxKinds = 64;

/** Names a key within its queue. No queue has a space in its name. */
export const keyOf = ({ queue, extras }: Task): string => `${queue} ${extras?.key}`;

const byKey = (a: Task, b: Task): number => byText(a.queue, b.queue) || byText(a.extras?.key ?? '', b.extras?.key ?? '');
const byKind = (a: StoredTask, b: StoredTask): number => byKey(a, b) || b.priority - a.priority || byText(a.signature, b.signature);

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
  readonly #holders = new Map<string, Task>();
  readonly #live = new SortedList<StoredTask>((a, b) => byKey(a, b) || byCreation(a, b));
  /** Tasks that only their key keeps from starting, without and with `inOrder`. */
  readonly #ready = new SortedList<StoredTask>((a, b) => byKind(a, b) || byTurn(a, b));
  readonly #readyInOrder = new Set<StoredTask>();
  /** Those that are in the lanes, by key. */
  readonly #offered = new Map<string, readonly StoredTask[]>();

  constructor(lanes: Lanes) {
    this.#lanes = lanes;
  }

  /** The task that holds this task's key. */
  holderOf(task: Task): Task | undefined {
    return this.#holders.get(keyOf(task));
  }

  /** The unfinished tasks with this task's key, oldest first. */
  *lineOf(task: Task): Generator<StoredTask, void, undefined> {
    for (const each of this.#live.from((other) => byKey(other, task) < 0)) {
      if (byKey(each, task) > 0) return;
      yield each;
    }
  }

  setLive(task: StoredTask, isLive: boolean): void {
    if (isLive) this.#live.add(task);
    else this.#live.delete(task);
    this.#offer(task);
  }

  setHeld(task: StoredTask, isHeld: boolean): void {
    if (isHeld) this.#holders.set(keyOf(task), task);
    else this.#holders.delete(keyOf(task));
    this.#offer(task);
  }

  setReady(task: StoredTask, isReady: boolean): void {
    const ready = task.extras?.inOrder === true ? this.#readyInOrder : this.#ready;
    if (isReady) ready.add(task);
    else ready.delete(task);
    this.#offer(task);
  }

  #offer(task: StoredTask): void {
    const key = keyOf(task);
    const before = this.#offered.get(key) ?? [];
    const now = this.#holders.has(key) ? [] : this.#firstOfEachKind(task);
    for (const each of before) if (!now.includes(each)) this.#lanes.remove(each);
    for (const each of now) if (!before.includes(each)) this.#lanes.add(each);
    if (now.length === 0) this.#offered.delete(key);
    else this.#offered.set(key, now);
  }

  #firstOfEachKind(task: StoredTask): readonly StoredTask[] {
    const oldest = this.lineOf(task).next().value;
    const found = oldest !== undefined && this.#readyInOrder.has(oldest) ? [oldest] : [];
    const after = (last: StoredTask | undefined): StoredTask | void =>
      this.#ready.from((each) => (last === undefined ? byKey(each, task) < 0 : byKind(each, last) <= 0)).next().value;
    for (let next = after(undefined); next !== undefined && byKey(next, task) === 0 && found.length < maxKinds; next = after(next))
      found.push(next);
    return found;
  }
}
