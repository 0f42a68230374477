import { AsyncLocalStorage } from 'node:async_hooks';
import type { Surroundings } from '../surroundings.ts';
import type { Attempt } from './attempt.ts';

// After `await Promise.race([call, sleep])` the loser stays open. If the handler then awaits a request of its own, only
// waits are open, but the handler doesn't wait for them. A suspension would stall it until the loser ends. After one
// outcome of a `Promise.all`, the same waits are open, and the task should free its slot. Only the promises that the
// handler has made in between tell the two apart (docs/decisions/0114-waits-combine.md).

/** The attempt whose handler's code runs now. */
const running = new AsyncLocalStorage<Attempt | undefined>();
/** The hooks slow all promises of the process, so they are on only while this has an entry. */
const watched = new Map<Attempt | undefined, OwnWork>();
let stopHooks: Function | undefined;

export const asHandler = <Value>(attempt: Attempt, handler: () => Value): Value => running.run(attempt, handler);

/** Runs the worker's part of a call, and so the function of a step. Their promises are not the handler's. */
export const asWorker = <Value>(job: () => Value): Value => running.run(undefined, job);

/** Tells whether a handler awaits something that is no call of its context, while waits of it are open. */
export class OwnWork {
  static readonly #owners = new WeakMap<Promise<unknown>, OwnWork>();
  static readonly #hooks = {
    init(promise: Promise<unknown>, parent: Promise<unknown> | undefined): void {
      // A promise with a parent only follows that one.
      const owner = parent === undefined ? watched.get(running.getStore()) : undefined;
      if (owner === undefined) return;
      OwnWork.#owners.set(promise, owner);
      owner.#pending.add(promise);
    },
    settled(promise: Promise<unknown>): void {
      const owner = OwnWork.#owners.get(promise);
      if (owner !== undefined && owner.#pending.delete(promise) && !owner.isUnderWay) owner.#onDone();
    },
  };

  readonly #attempt: Attempt;
  readonly #onDone: () => void;
  readonly #pending = new Set<Promise<unknown>>();

  constructor(attempt: Attempt, onDone: () => void) {
    this.#attempt = attempt;
    this.#onDone = onDone;
  }

  get isUnderWay(): boolean {
    return this.#pending.size > 0;
  }

  /** Notes the promises that the handler makes from now on. */
  watch({ promiseHooks }: Surroundings): void {
    if (promiseHooks === undefined) return;
    stopHooks ??= promiseHooks.createHook(OwnWork.#hooks);
    watched.set(this.#attempt, this);
  }

  forget(): void {
    this.#pending.clear();
    watched.delete(this.#attempt);
    if (watched.size > 0) return;
    stopHooks?.();
    stopHooks = undefined;
  }
}
