import { assert } from '../core/assert.ts';

/** Starts an operation that calls `resume` when it is done. */
type Wait = (resume: () => void) => void;

/**
 * A procedure of several asynchronous calls, written as if each returned at once. It uses no promises, so the engine
 * decides when it continues.
 */
export type Routine<T> = Generator<Wait, T, void>;

/** Waits for one call and returns its value or throws its error. */
export function* call<T>(start: (done: (error: Error | undefined, value: T) => void) => void): Routine<T> {
  let result: { readonly error: Error | undefined; readonly value: T } | undefined;
  yield (resume) =>
    start((error, value) => {
      result = { error, value };
      resume();
    });
  assert(result !== undefined, 'a routine goes on when it was called back');
  if (result.error !== undefined) throw result.error;
  return result.value;
}

/** Runs a routine to its end and passes on its value or exception. */
export function runRoutine<T>(
  routine: Routine<T>,
  done: (outcome: { readonly error: unknown } | { readonly error: undefined; readonly value: T }) => void,
): void {
  const next = (): void => {
    let step: IteratorResult<Wait, T>;
    try {
      step = routine.next();
    } catch (error) {
      return done({ error });
    }
    if (step.done === true) done({ error: undefined, value: step.value });
    else step.value(next);
  };
  next();
}

export const promiseOf = <T>(routine: Routine<T>): Promise<T> =>
  new Promise((resolve, reject) => runRoutine(routine, (outcome) => ('value' in outcome ? resolve(outcome.value) : reject(outcome.error))));
