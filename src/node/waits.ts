import { AgingMap } from '../core/aging-map.ts';
import { type Answer, failure, QuorateError } from '../core/errors.ts';
import type { LogIndex } from '../core/ids.ts';
import type { Timers } from '../core/time.ts';
import { type EventGap, type EventLog, type NodeEvent, type ToldEvent, toldOf } from '../replica/event-log.ts';
import type { Freshness } from '../replica/requests/reads.ts';
import type { Interruption } from './service.ts';

/** Limit of waiting requests at one node; each costs a few hundred bytes. */
const maxWaits = 100_000;

/** `changedAt`: the index of a key's event, or 0 after a gap. */
type Look = (isCutOff: boolean, changedAt?: LogIndex) => void;
type Subject = `mailbox ${string}` | `task ${string}` | `key ${string}` | `prefix ${string}` | `lock ${string}` | `ticket ${number}`;

/**
 * Clients that wait for events: for all, or for a task to end or a key to change. The latter are grouped by task, key
 * or prefix, so that an event costs one look-up, and a key's event one more for each length of a prefix.
 */
export class Waits {
  readonly #timers: Pick<Timers, 'after'>;
  readonly #bySubject = new Map<Subject, Set<Look>>();
  /** The number of waits, by the length of their prefix. */
  readonly #prefixLengths = new Map<number, number>();
  #size = 0;
  #wasCutOff = false;
  readonly #listeners = new Set<(events: readonly ToldEvent[]) => void>();

  constructor(events: EventLog, timers: Pick<Timers, 'after'>) {
    this.#timers = timers;
    events.subscribe((batch) => {
      if (this.#size > 0) for (const event of batch) this.#onEvent(event);
      // Converted once, however many listeners there are.
      const told = this.#listeners.size === 0 ? [] : toldOf(batch);
      for (const listener of this.#listeners) listener(told);
    });
  }

  get isEmpty(): boolean {
    return this.#size === 0 && this.#listeners.size === 0;
  }

  subscribe(listener: (events: readonly ToldEvent[]) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Resolves when the condition on the subject holds, after `waitMs`, or when the signal aborts. For a reader that
   * needs a quorum, also when this node loses it: the change may happen elsewhere.
   *
   * @throws QuorateError if too many requests wait.
   */
  async until(subject: Subject, holds: () => boolean, waitMs: number, signal?: Interruption, as: Freshness = 'local'): Promise<void> {
    if (holds()) return;
    const needsQuorum = as === 'linearizable' || as === 'leader';
    // The quorum may come and go between two ticks.
    if (needsQuorum) this.#wasCutOff = false;
    const watch = (end: () => void): (() => void) =>
      this.#watch(subject, (isCutOff) => {
        if (holds() || (isCutOff && needsQuorum)) end();
      });
    await waitUntil(this.#timers, watch, waitMs, signal);
  }

  /**
   * Resolves when a key with the prefix may have changed, after `waitMs`, when the signal aborts, or when this node
   * loses its quorum. `onEnd` is called at that very moment, with the index of the change.
   *
   * @throws QuorateError if too many requests wait.
   */
  untilPrefixChanges(
    prefix: string,
    waitMs: number,
    signal: Interruption,
    onEnd: (changedAt: LogIndex | undefined) => void,
  ): Promise<void> {
    this.#wasCutOff = false;
    const watch = (end: () => void): (() => void) => {
      let changedAt: LogIndex | undefined;
      const unwatch = this.#watch(`prefix ${prefix}`, (_, index) => {
        changedAt = index;
        end();
      });
      this.#countPrefix(prefix.length, 1);
      return () => {
        unwatch();
        this.#countPrefix(prefix.length, -1);
        onEnd(changedAt);
      };
    };
    return waitUntil(this.#timers, watch, waitMs, signal);
  }

  #countPrefix(length: number, step: number): void {
    const count = (this.#prefixLengths.get(length) ?? 0) + step;
    if (count === 0) this.#prefixLengths.delete(length);
    else this.#prefixLengths.set(length, count);
  }

  /**
   * Calls `look` whenever the task may have changed, and when this node loses its quorum, until the returned function
   * is called. @throws QuorateError if too many requests wait.
   */
  watchTask(task: string, look: Look): () => void {
    this.#wasCutOff = false;
    return this.#watch(`task ${task}`, look);
  }

  /** @param isCutOff true while this node refuses requests that need a quorum. */
  onTick(isCutOff: boolean): void {
    if (isCutOff && !this.#wasCutOff) for (const looks of this.#bySubject.values()) this.#wake(looks, true);
    this.#wasCutOff = isCutOff;
  }

  /** Calls `look` whenever the subject may have changed, until the returned function is called. */
  #watch(subject: Subject, look: Look): () => void {
    if (this.#size >= maxWaits)
      throw new QuorateError(failure('overloaded', `this node has ${maxWaits} waiting requests, which is the limit; ask another node`));
    const looks = this.#bySubject.get(subject) ?? new Set();
    this.#bySubject.set(subject, looks.add(look));
    this.#size++;
    return () => {
      if (!looks.delete(look)) return;
      this.#size--;
      if (looks.size === 0) this.#bySubject.delete(subject);
    };
  }

  #onEvent(event: NodeEvent | EventGap): void {
    if (event.kind === 'task' || event.kind === 'step') this.#wake(this.#bySubject.get(`task ${event.task}`));
    else if (event.kind === 'message') this.#wake(this.#bySubject.get(`mailbox ${event.agent}`));
    else if (event.kind === 'key') this.#onKey(event.key, event.index);
    else if (event.kind === 'lock') for (const subject of subjectsOf(event)) this.#wake(this.#bySubject.get(subject));
    // After a gap in the events, any subject may have changed.
    else if (event.kind === 'gap') for (const looks of this.#bySubject.values()) this.#wake(looks, false, 0);
  }

  #onKey(key: string, index: LogIndex): void {
    this.#wake(this.#bySubject.get(`key ${key}`));
    for (const length of this.#prefixLengths.keys())
      if (length <= key.length) this.#wake(this.#bySubject.get(`prefix ${key.slice(0, length)}`), false, index);
  }

  #wake(looks: ReadonlySet<Look> = new Set(), isCutOff = false, changedAt?: LogIndex): void {
    for (const look of looks) look(isCutOff, changedAt);
  }
}

/** A release wakes the watchers of its lock, and of the waiters only the one that gets the lock. */
const subjectsOf = ({ lock, number }: { readonly lock: string; readonly number: LogIndex }): readonly Subject[] => [
  `lock ${lock}`,
  `ticket ${number}`,
];

/** Limit of remembered deletions. Clients that wait for a missing key ask again once for each so many. */
const maxDeletions = 10_000;

/** When keys were deleted, as far as this node remembers. */
export class Deletions {
  readonly #indices = new AgingMap<string, LogIndex>();
  /** Up to this index, any key may have been deleted. */
  #forgotten: LogIndex;

  constructor(index: LogIndex) {
    this.#forgotten = index;
  }

  onEvent(event: NodeEvent | EventGap): void {
    if (event.kind === 'gap') this.#forgotten = event.index;
    if (event.kind !== 'key' || event.version !== undefined) return;
    this.#indices.delete(event.key);
    this.#indices.set(event.key, event.index);
    const { oldest } = this.#indices;
    if (oldest === undefined || this.#indices.size <= maxDeletions) return;
    this.#forgotten = this.newest(oldest);
    this.#indices.delete(oldest);
  }

  /** No deletion of the key has a higher index. */
  newest(key: string): LogIndex {
    return Math.max(this.#forgotten, this.#indices.get(key) ?? 0);
  }
}

/**
 * Resolves when `watch` calls back, after `waitMs`, or when the signal aborts.
 *
 * @param watch starts watching and returns a function that stops it.
 */
export function waitUntil(
  timers: Pick<Timers, 'after'>,
  watch: (end: () => void) => () => void,
  waitMs: number,
  signal?: Interruption,
): Promise<void> {
  if (waitMs <= 0 || signal?.aborted === true) return Promise.resolve();
  return new Promise((resolve) => {
    const end = (): void => {
      cancel();
      unwatch();
      signal?.removeEventListener('abort', end);
      resolve();
    };
    // It may throw, and then no timer may call `end`.
    const unwatch = watch(end);
    const cancel = timers.after(waitMs, end);
    signal?.addEventListener('abort', end);
  });
}

const givenUp = failure('aborted', 'the request was aborted');
const unknown = failure('outcome_unknown', 'this node is stopping; the command may still take effect');

/**
 * Converts a callback's answer to a promise. An abort ends the wait, with the signal's reason if that is a
 * `QuorateError`. A write that is in flight may still take effect.
 */
export function settle<T>(
  begin: (done: (answer: Answer<T>) => void) => (() => void) | void,
  signal: Interruption | undefined,
  isWrite: boolean,
): Promise<T> {
  return new Promise((resolve, reject) => {
    let giveUp: (() => void) | undefined;
    const onAbort = (): void => {
      giveUp?.();
      if (isWrite) reject(new QuorateError(unknown));
      else reject(signal?.reason instanceof QuorateError ? signal.reason : new QuorateError(givenUp));
    };
    if (signal?.aborted === true) return onAbort();
    signal?.addEventListener('abort', onAbort);
    const end = begin((answer) => {
      signal?.removeEventListener('abort', onAbort);
      if (answer.ok) resolve(answer.value);
      else reject(new QuorateError(answer.failure));
    });
    if (typeof end === 'function') giveUp = end;
    return undefined;
  });
}
