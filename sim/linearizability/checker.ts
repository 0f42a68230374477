import { assert } from '../../src/core/assert.ts';
import type { Operation } from './history.ts';
import { EventList, type Call } from './event-list.ts';
import { Visited } from './visited.ts';

/**
 * The sequential behaviour of one object. States are immutable values. Inputs are plain data: equal inputs have equal
 * JSON.
 */
export interface Model<State, Input, Output> {
  readonly initial: State;
  /**
   * Returns the state after the operation, or undefined if the operation can't have this output in this state. If
   * `output` is undefined, the answer is not known, and the result is the state after the operation took effect. The
   * checker handles the case that it never did.
   */
  step(state: State, input: Input, output: Output | undefined): State | undefined;
  /** Returns equal keys only for equal states. */
  keyOf(state: State): string;
}

export type Verdict<Input, Output> =
  | { readonly ok: true }
  /** `longest`: the order that explains the most answers. `misfit`: the operation that had to come next, but can't. */
  | {
      readonly ok: false;
      readonly longest: readonly Operation<Input, Output>[];
      readonly misfit: Operation<Input, Output>;
    }
  /** The search reached its limit: neither proved nor refuted. */
  | { readonly ok: 'gave-up' };

/** Enough for thousands of operations of a few clients. Needs some hundred megabytes at worst. */
export const defaultMaxVisited = 1_000_000;

/**
 * Checks whether the history of one object is linearizable (Herlihy & Wing 1990): some order of its operations respects
 * real time and the model.
 *
 * The search is that of Wing & Gong (1993): it takes any operation that began before the first open one returned, and
 * backtracks. Like Lowe (2017) and Porcupine it remembers visited configurations as a bit set and a state. Operations
 * that share only a microsecond count as concurrent. It stops after `maxVisited` configurations, or once `mayGoOn`
 * returns false.
 */
export function checkLinearizable<State, Input, Output>(
  model: Model<State, Input, Output>,
  history: readonly Operation<Input, Output>[],
  maxVisited: number = defaultMaxVisited,
  mayGoOn: () => boolean = () => true,
): Verdict<Input, Output> {
  return new Search(model, history, maxVisited).run(mayGoOn);
}

/**
 * Checks the histories of many objects. A history is linearizable if and only if its part for each object is (locality,
 * Herlihy & Wing 1990), and small parts are fast to check. Returns the first verdict that is not `ok`, in the order in
 * which the objects first appear.
 */
export function checkEachLinearizable<State, Input, Output>(
  model: Model<State, NoInfer<Input>, NoInfer<Output>>,
  history: readonly Operation<Input, Output>[],
  objectOf: (input: Input) => string,
  maxVisited: number = defaultMaxVisited,
): Verdict<Input, Output> {
  const parts = new Map<string, Operation<Input, Output>[]>();
  for (const operation of history) {
    const object = objectOf(operation.input);
    const part = parts.get(object);
    if (part === undefined) parts.set(object, [operation]);
    else part.push(operation);
  }
  for (const part of parts.values()) {
    const verdict = checkLinearizable(model, part, maxVisited);
    if (verdict.ok !== true) return verdict;
  }
  return { ok: true };
}

/** A linearised operation, with the data to undo it. */
interface Taken<State, Input, Output> {
  readonly call: Call<Input, Output>;
  readonly before: State;
  readonly previous: Taken<State, Input, Output> | undefined;
}

class Search<State, Input, Output> {
  readonly #model: Model<State, Input, Output>;
  readonly #list: EventList<Input, Output>;
  readonly #visited: Visited;
  readonly #maxVisited: number;
  /** The last operation of the order. A list, so that remembering an order copies nothing. */
  #taken: Taken<State, Input, Output> | undefined;
  #state: State;
  /** Number of answered operations that are not yet linearised. */
  #open: number;
  #fewestOpen = Infinity;
  #longest: Taken<State, Input, Output> | undefined;
  #misfit: Operation<Input, Output> | undefined;

  constructor(model: Model<State, Input, Output>, history: readonly Operation<Input, Output>[], maxVisited: number) {
    this.#model = model;
    this.#list = new EventList(history);
    this.#visited = new Visited(this.#list.answered, this.#list.unknown);
    this.#maxVisited = maxVisited;
    this.#state = model.initial;
    this.#open = this.#list.answered;
  }

  run(mayGoOn: () => boolean): Verdict<Input, Output> {
    let event = this.#list.first;
    // Tries operations without an answer last. Most of them never matter, and the configurations reached without them
    // exclude many of those with them.
    let isAnsweredTurn = true;
    for (let steps = 1; this.#open > 0; steps++) {
      if (steps % 256 === 0 && !mayGoOn()) return { ok: 'gave-up' };
      if (event?.kind === 'call') {
        if (event.isAnswered === isAnsweredTurn && this.#take(event)) {
          if (this.#visited.size > this.#maxVisited) return { ok: 'gave-up' };
          isAnsweredTurn = true;
          event = this.#list.first;
        } else {
          event = event.next;
        }
      } else if (isAnsweredTurn) {
        isAnsweredTurn = false;
        event = this.#list.first;
      } else {
        // An operation returned before it was linearised, so an earlier choice was wrong.
        assert(event !== undefined, 'an open operation has its return in the list');
        this.#remember(event.call.operation);
        const call = this.#undo();
        if (call === undefined) return this.#refuted();
        isAnsweredTurn = call.isAnswered;
        event = call.next;
      }
    }
    return { ok: true };
  }

  /** Linearises the operation next, unless it doesn't fit or only leads to a visited configuration. */
  #take(call: Call<Input, Output>): boolean {
    // Of unanswered operations with the same input, take the oldest first: it fits wherever a later one does.
    if (call.twin !== undefined && !this.#visited.hasUnknown(call.twin.number)) return false;
    const before = this.#state;
    const after = this.#model.step(before, call.operation.input, call.output);
    if (after === undefined) return false;
    const key = this.#model.keyOf(after);
    if (!call.isAnswered && this.#isNeedless(call, key)) return false;
    this.#visited.flip(call);
    if (!this.#visited.add(key)) {
      this.#visited.flip(call);
      return false;
    }
    this.#taken = { call, before, previous: this.#taken };
    this.#list.lift(call);
    this.#state = after;
    if (call.isAnswered) this.#open--;
    return true;
  }

  /**
   * True if an unanswered operation changes nothing, or overwrites the unanswered one taken just before. The same state
   * is reachable with fewer operations. Without this check, n unanswered writes would be tried in all 2^n combinations.
   */
  #isNeedless(call: Call<Input, Output>, key: string): boolean {
    if (this.#model.keyOf(this.#state) === key) return true;
    const last = this.#taken;
    if (last === undefined || last.call.isAnswered) return false;
    const without = this.#model.step(last.before, call.operation.input, undefined);
    return without !== undefined && this.#model.keyOf(without) === key;
  }

  #undo(): Call<Input, Output> | undefined {
    const last = this.#taken;
    if (last === undefined) return undefined;
    const { call, before, previous } = last;
    this.#taken = previous;
    this.#list.unlift(call);
    this.#visited.flip(call);
    this.#state = before;
    if (call.isAnswered) this.#open++;
    return call;
  }

  #remember(misfit: Operation<Input, Output>): void {
    if (this.#open >= this.#fewestOpen) return;
    this.#fewestOpen = this.#open;
    this.#misfit = misfit;
    this.#longest = this.#taken;
  }

  #refuted(): Verdict<Input, Output> {
    assert(this.#misfit !== undefined, 'a search ends at an operation that fits nowhere');
    const order: Operation<Input, Output>[] = [];
    for (let taken = this.#longest; taken !== undefined; taken = taken.previous) order.push(taken.call.operation);
    return { ok: false, longest: order.toReversed(), misfit: this.#misfit };
  }
}
