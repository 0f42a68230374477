import { type Backoff, jittered, retryPauseMs } from '../../core/backoff.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import type { Surroundings } from '../surroundings.ts';
import { pause } from '../timers.ts';
import type { SubmittedTask, TaskSubmission, WriteOptions } from '../types.ts';

/** Tasks that are in flight at once. */
const maxSubmitting = 1000;
/** Pause of those for which there is no room yet. */
const crowdedMs = 100;
const whileOverloaded: Backoff = { firstMs: 100, maxMs: 2000 };
const whileFull: Backoff = { firstMs: 20, maxMs: 1000 };

/** Parts of the client that submit one task. */
interface BulkParts {
  readonly surroundings: Pick<Surroundings, 'after' | 'now' | 'random'>;
  /** Aborts when the client is closed. */
  readonly closed?: AbortSignal;
  /** True while more writes would make each other late. */
  readonly isCrowded: () => boolean;
  readonly submit: (task: TaskSubmission, options: WriteOptions) => Promise<SubmittedTask>;
}

/** Submits any number of tasks (`submitAll` of the client). */
export async function submitInBulk(
  tasks: Iterable<TaskSubmission>,
  { idempotencyKey: key, timeoutMs, signal }: WriteOptions & { readonly timeoutMs: number },
  { surroundings, closed, isCrowded, submit }: BulkParts,
): Promise<readonly SubmittedTask[]> {
  const answers: SubmittedTask[] = [];
  const failures: QuorateError[] = [];
  if (typeof tasks?.[Symbol.iterator] !== 'function')
    throw new QuorateError(failure('invalid_argument', 'the tasks must be an array, or another iterable that is not asynchronous'));
  const all = [...tasks];
  const rest = all.entries();
  const isAborted = (): boolean => signal?.aborted === true;
  /** Tasks with an id that are in flight. Their successors wait for them. */
  const inFlight = new Map<string | undefined, Promise<unknown>>();
  /** The same for the last task of each key that has an order. One that is refused for a moment would be overtaken. */
  const lastOfKey = new Map<string | undefined, Promise<unknown>>();
  const orderedKeys = new Set(all.flatMap((task) => (task?.inOrder === true ? (task.key ?? []) : [])));
  let acceptedMs = 0;

  /** Retries while the cluster is overloaded, as long as it takes some of the tasks. */
  const submitPatiently = async (task: TaskSubmission, at: number): Promise<SubmittedTask | undefined> => {
    // Before any wait: then it would also find later tasks, which may be waiting for this one.
    const earlier = Array.isArray(task.after) ? task.after.flatMap((id) => inFlight.get(id) ?? []) : [];
    const last = lastOfKey.get(task.key);
    if (last !== undefined) earlier.push(last);
    if (earlier.length > 0) await Promise.all(earlier);
    while (isCrowded() && failures.length === 0 && !isAborted()) await pause(surroundings, crowdedMs);
    if (failures.length > 0) return undefined;
    const startMs = surroundings.now();
    // Null means no key, and what is empty or no text is refused. As text, each batch would be a repeat of the first.
    const idempotencyKey = typeof key === 'string' && key !== '' ? `${key}/${at}` : (key ?? undefined);
    for (let tries = 1; ; tries++) {
      const pauseMs = retryPauseMs(whileOverloaded, tries);
      try {
        return await submit(task, { idempotencyKey, timeoutMs, signal });
      } catch (error) {
        const isBusy = error instanceof QuorateError && error.code === 'overloaded';
        const endMs = Math.max(startMs, acceptedMs) + timeoutMs;
        if (!isBusy || surroundings.now() + pauseMs > endMs || isAborted()) throw error;
      }
      await pause(surroundings, jittered(pauseMs, surroundings.random()), signal, closed);
      if (failures.length > 0) return undefined;
    }
  };

  const submitSome = async (): Promise<void> => {
    for (const [at, task] of rest) {
      const submitted = submitPatiently(task, at);
      if (task?.id !== undefined) inFlight.set(task.id, submitted);
      if (task?.key !== undefined && orderedKeys.has(task.key)) lastOfKey.set(task.key, submitted);
      try {
        const answer = await submitted;
        if (answer === undefined) return;
        answers[at] = answer;
        acceptedMs = surroundings.now();
        inFlight.delete(task.id);
      } catch (error) {
        const why = error instanceof QuorateError ? error.failure : failure('invalid_argument', String(error));
        failures.push(new QuorateError({ ...why, data: { ...why.data, at } }, { cause: error }));
      }
    }
  };

  await Promise.all(Array.from({ length: Math.min(all.length, maxSubmitting) }, submitSome));
  const [first] = failures;
  if (first === undefined) return answers;
  if (answers.length === 0 && failures.every((error) => error.isDefinite)) throw first;
  throw new QuorateError({ ...first.failure, data: { ...first.failure.data, isPartial: true } }, { cause: first.cause });
}

/** Writes again while the task's queue has no room, until the call's time is over. */
export async function untilRoom<T>(
  write: () => Promise<T>,
  { surroundings, closed }: Pick<BulkParts, 'surroundings' | 'closed'>,
  timeoutMs: number,
  signal: AbortSignal | undefined,
): Promise<T> {
  const endMs = surroundings.now() + timeoutMs;
  for (let tries = 1; ; tries++) {
    try {
      return await write();
    } catch (error) {
      if (!(error instanceof QuorateError) || error.code !== 'overloaded') throw error;
      const restMs = Math.max(
        Number(error.failure.data?.['retryAfterMs'] ?? 0),
        jittered(retryPauseMs(whileFull, tries), surroundings.random()),
      );
      if (surroundings.now() + restMs >= endMs) throw error;
      await pause(surroundings, restMs, signal, closed);
    }
  }
}
