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

type BulkOptions = WriteOptions & { readonly timeoutMs: number };

/** Submits any number of tasks (`submitAll` of the client). */
export async function submitInBulk(
  tasks: Iterable<TaskSubmission>,
  options: BulkOptions,
  parts: BulkParts,
): Promise<readonly SubmittedTask[]> {
  if (typeof tasks?.[Symbol.iterator] !== 'function')
    throw new QuorateError(failure('invalid_argument', 'the tasks must be an array, or another iterable that is not asynchronous'));
  const bulk = new BulkSubmission([...tasks], options, parts);
  await bulk.run();
  const { answers, failures } = bulk;
  const [first] = failures;
  if (first === undefined) return answers;
  if (answers.length === 0 && failures.every((error) => error.isDefinite)) throw first;
  throw new QuorateError({ ...first.failure, data: { ...first.failure.data, isPartial: true } }, { cause: first.cause });
}

/** A task of a bulk submission that has begun. */
interface Item {
  readonly task: TaskSubmission;
  readonly at: number;
  /** When it was first sent. */
  startMs: number | undefined;
  tries: number;
}

/** Keeps `maxSubmitting` tasks in flight, until all are answered or one has failed. */
class BulkSubmission {
  readonly answers: SubmittedTask[] = [];
  readonly failures: QuorateError[] = [];
  readonly #all: readonly TaskSubmission[];
  readonly #options: BulkOptions;
  readonly #parts: BulkParts;
  /** For each id that is named in `after`: the end of its task, once that has begun. Its successors wait for it. */
  readonly #predecessors = new Map<string | undefined, Promise<void> | undefined>();
  /** The same for the last task of each key that has an order. One that is refused for a moment would be overtaken. */
  readonly #lastOfKey = new Map<string | undefined, Promise<void> | undefined>();
  #inFlight = 0;
  #acceptedMs = 0;
  #wake: (() => void) | undefined;

  constructor(all: readonly TaskSubmission[], options: BulkOptions, parts: BulkParts) {
    this.#all = all;
    this.#options = options;
    this.#parts = parts;
    for (const task of all) {
      if (Array.isArray(task?.after)) for (const id of task.after) this.#predecessors.set(id, undefined);
      if (task?.inOrder === true && task.key !== undefined) this.#lastOfKey.set(task.key, undefined);
    }
  }

  async run(): Promise<void> {
    let at = 0;
    for (const task of this.#all) {
      if (this.#inFlight >= maxSubmitting) await this.#nextEnd();
      if (this.failures.length > 0) break;
      this.#begin({ task, at: at++, startMs: undefined, tries: 0 });
    }
    while (this.#inFlight > 0) await this.#nextEnd();
  }

  #nextEnd(): Promise<void> {
    return new Promise((resolve) => (this.#wake = resolve));
  }

  #begin(item: Item): void {
    const { id, key, after }: Partial<TaskSubmission> = item.task ?? {};
    const earlier = Array.isArray(after) ? after.flatMap((before) => this.#predecessors.get(before) ?? []) : [];
    const last = this.#lastOfKey.get(key);
    if (last !== undefined) earlier.push(last);
    this.#inFlight++;
    const end = earlier.length === 0 ? this.#submit(item) : Promise.all(earlier).then(() => this.#submit(item));
    if (this.#predecessors.has(id)) this.#predecessors.set(id, end);
    if (this.#lastOfKey.has(key)) this.#lastOfKey.set(key, end);
  }

  /** Resolves at the item's end, also if that is a failure. */
  #submit(item: Item): Promise<void> {
    const { surroundings, isCrowded, submit } = this.#parts;
    const { idempotencyKey: key, timeoutMs, signal } = this.#options;
    if (this.failures.length > 0) return Promise.resolve(this.#end());
    if (isCrowded() && signal?.aborted !== true) return pause(surroundings, crowdedMs).then(() => this.#submit(item));
    item.startMs ??= surroundings.now();
    // A key that is empty or no text is refused. As text, each submission would be a repeat of the first.
    const idempotencyKey = typeof key === 'string' && key !== '' ? `${key}/${item.at}` : key;
    return submit(item.task, { idempotencyKey, timeoutMs, signal }).then(
      (answer) => {
        this.answers[item.at] = answer;
        this.#acceptedMs = surroundings.now();
        return this.#end();
      },
      (error: unknown) => this.#onRefused(item, error),
    );
  }

  /** Retries while the cluster is overloaded, as long as it takes some of the tasks. */
  async #onRefused(item: Item, error: unknown): Promise<void> {
    const { surroundings, closed } = this.#parts;
    const { timeoutMs, signal } = this.#options;
    const { startMs = 0, at } = item;
    const why = error instanceof QuorateError ? error.failure : failure('invalid_argument', String(error));
    const pauseMs = retryPauseMs(whileOverloaded, ++item.tries);
    const endMs = Math.max(startMs, this.#acceptedMs) + timeoutMs;
    if (why.code === 'overloaded' && surroundings.now() + pauseMs <= endMs && signal?.aborted !== true) {
      await pause(surroundings, jittered(pauseMs, surroundings.random()), signal, closed);
      return await this.#submit(item);
    }
    this.failures.push(new QuorateError({ ...why, data: { ...why.data, at } }, { cause: error }));
    return this.#end();
  }

  #end(): void {
    this.#inFlight--;
    this.#wake?.();
    this.#wake = undefined;
  }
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
