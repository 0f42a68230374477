import type { LogIndex, TaskId } from '../core/ids.ts';
import { type Instructions, instructionsLength } from '../core/instructions.ts';
import { versionWith } from '../core/state-rules.ts';
import { byText } from '../core/text.ts';
import { SortedList } from '../registry/sorted-list.ts';
import { rowOf } from './rows.ts';
import type { Run } from './runs.ts';
import type { StoredSource } from './task-options.ts';
import { type Amounts, owningBatchOf, type Task, type TaskState } from './task.ts';

export const batchStates = ['submitting', 'running', 'ended'] as const;
export type BatchState = (typeof batchStates)[number];

export type RowCounts = Readonly<Record<'waiting' | 'running' | 'succeeded' | 'dead' | 'cancelled' | 'expired', number>>;

const countedAs: Readonly<Record<TaskState, keyof RowCounts>> = {
  blocked: 'waiting',
  pending: 'waiting',
  retry_wait: 'waiting',
  assigned: 'running',
  running: 'running',
  cancelling: 'running',
  succeeded: 'succeeded',
  dead: 'dead',
  cancelled: 'cancelled',
  expired: 'expired',
};

/** The list of payloads from which a batch is made. */
export interface BatchInput {
  /** Digest of the fields that all rows share. */
  readonly terms: string;
  /** Digest of the last submitted row, which covers all rows before it. */
  readonly digest: string;
  readonly columns: readonly string[];
  /** The number format of each column in its workbook; empty for a column of text. */
  readonly formats?: readonly string[] | undefined;
  /** The rows that have taken their answers from another batch. Undefined if there are none. */
  readonly reused?: number | undefined;
  readonly total: number;
  /** The rows of the whole list, if the batch has only its first `total` rows as a trial. */
  readonly trialOf?: number | undefined;
  readonly startTs: number | undefined;
  /** `closings` of the batch when its last rows arrived. After a further one, the others are no longer expected. */
  readonly closings: number;
  /** Of all rows, which have no copy. */
  readonly instructions?: Instructions | undefined;
}

/** The limit on what all rows of a batch and their descendants may use. `gates/batch-budget.ts` enforces it. */
export interface BatchBudget {
  readonly limits: Readonly<Record<string, number>>;
  /** The most that one attempt has used, in the units of `limits` that were reported. Undefined at first. */
  readonly peak: Amounts | undefined;
  /** The kinds of descendants (`kindOfChild`) that have shown their cost. A row's cost says nothing about theirs. */
  readonly pricedKinds: readonly string[];
  /** A unit without which a row has succeeded. No row starts until a person sets the budget again. */
  readonly unreported?: string | undefined;
}

export const newBudget = (limits: BatchBudget['limits']): BatchBudget => ({ limits, peak: undefined, pricedKinds: [] });

const maxPricedKinds = 16;

const kindOfChild = ({ type, extras }: Task): string => `${extras?.parent?.level} ${type}`;

export const isUnpricedChild = ({ pricedKinds }: BatchBudget, task: Task): boolean =>
  task.extras?.parent !== undefined && pricedKinds.length < maxPricedKinds && !pricedKinds.includes(kindOfChild(task));

/** A person's answer costs nothing, so a budget neither holds it back nor learns from it. */
export const isFreeOfCharge = ({ requires }: Task): boolean => requires.includes('person');

/** The failed and lost attempts of the rows and their descendants. */
export interface BatchFailures {
  readonly attempts: number;
  /** The tasks that have failed last, oldest first. Their errors stay with them, and are erased with them. */
  readonly lastTasks: readonly TaskId[];
}

const maxLastFailed = 32;

/** A batch. Its size doesn't depend on its rows, and it outlasts them. It is replaced, and never changes. */
export interface StoredBatch {
  readonly id: string;
  readonly type: string;
  readonly queue: string;
  /** Undefined unless all rows are for one swarm. */
  readonly swarm: string | undefined;
  /** Undefined for a batch of whole tasks. */
  readonly input: BatchInput | undefined;
  /** `submitted = sum(counts)`. */
  readonly submitted: number;
  readonly counts: RowCounts;
  readonly usage: Amounts;
  readonly budget: BatchBudget | undefined;
  readonly failures: BatchFailures | undefined;
  readonly isPaused: boolean;
  /** True if a row has `agree`. */
  readonly hasAgreements: boolean;
  /** The first models that have answered its rows. */
  readonly models?: readonly string[] | undefined;
  /** The repository and the base of its rows, if they are changes. */
  readonly source: StoredSource | undefined;
  /** The occasion of its last summary that a receiver has accepted. */
  readonly notified: string | undefined;
  /** How often it was cancelled. A submission that began before the last time adds no more rows. */
  readonly closings: number;
  /** Rows that came back from the history. What was read there before the last one may be stale. */
  readonly revivals: number;
  readonly createdIndex: LogIndex;
  readonly createdTs: number;
  /** When `counts` last changed. */
  readonly changedTs: number;
}

/** Limit of the units in the usage of a batch. Each attempt may name others. */
const maxUnits = 16;
/** Limit of the models that a batch names. A router may choose another for each row. */
const maxModels = 8;

/** The millionths of a unit, whatever its case. */
export function amountIn(amounts: Amounts | undefined, unit: string): number {
  let sum = 0;
  for (const [name, amount] of amounts ?? []) if (name.toLowerCase() === unit.toLowerCase()) sum += amount;
  return sum;
}

/** Whether the amounts name a unit, whatever its case. An amount of 0 is a report too. */
export const hasUnit = (amounts: Amounts | undefined, unit: string): boolean =>
  [...(amounts?.keys() ?? [])].some((name) => name.toLowerCase() === unit.toLowerCase());

const isIdle = ({ counts }: StoredBatch): boolean => counts.waiting + counts.running === 0;

export function stateOfBatch(batch: StoredBatch): BatchState {
  if (batch.input?.closings === batch.closings && batch.submitted < batch.input.total) return 'submitting';
  return isIdle(batch) ? 'ended' : 'running';
}

/** False for the tasks of an earlier batch with the same id. */
export const isRowOf = (batch: StoredBatch, task: Task): boolean =>
  task.extras?.batch === batch.id && task.createdIndex >= batch.createdIndex;

/** The batches, oldest first. The transitions of tasks keep their figures up to date, run by run. */
export class Batches {
  readonly #all = new Map<string, StoredBatch>();
  /** Batches without unfinished rows. Only these are ever removed. */
  readonly #idle = new SortedList<StoredBatch>((a, b) => a.changedTs - b.changedTs || byText(a.id, b.id));
  readonly #onChanged: (id: string) => void;
  #memory = 0;

  constructor(onChanged: (id: string) => void) {
    this.#onChanged = onChanged;
  }

  get size(): number {
    return this.#all.size;
  }

  /** Number of batches with unfinished rows. */
  get busy(): number {
    return this.#all.size - this.#idle.size;
  }

  /** Approximate bytes. */
  get memory(): number {
    return this.#memory;
  }

  get longestIdle(): StoredBatch | undefined {
    return this.#idle.first();
  }

  get(id: string | undefined): StoredBatch | undefined {
    return id === undefined ? undefined : this.#all.get(id);
  }

  /** The batch of which the task or one of its ancestors is a row. */
  owning(task: Task): StoredBatch | undefined {
    const batch = this.get(owningBatchOf(task));
    return batch !== undefined && task.createdIndex >= batch.createdIndex ? batch : undefined;
  }

  all(): Iterable<StoredBatch> {
    return this.#all.values();
  }

  put(batch: StoredBatch): void {
    const before = this.#all.get(batch.id);
    if (before !== undefined && isIdle(before)) this.#idle.delete(before);
    if (isIdle(batch)) this.#idle.add(batch);
    if (before === undefined || before.input !== batch.input || before.failures !== batch.failures || before.models !== batch.models)
      this.#memory += memoryOf(batch) - (before === undefined ? 0 : memoryOf(before));
    this.#all.set(batch.id, batch);
    this.#onChanged(batch.id);
  }

  remove(idle: StoredBatch): void {
    this.#idle.delete(idle);
    this.#all.delete(idle.id);
    this.#memory -= memoryOf(idle);
    this.#onChanged(idle.id);
  }

  /** Counts new tasks. The first row makes its batch. */
  onAdded(run: Run): void {
    const [task] = run;
    const id = task.extras?.batch;
    if (id === undefined) return;
    const batch = this.#all.get(id) ?? emptyBatch(id, task);
    // `onRevived` counts a row that it had before.
    if ((rowOf(task) ?? 0) <= batch.submitted) return;
    const counts = { ...batch.counts, waiting: batch.counts.waiting + run.length };
    const swarm = batch.swarm === task.swarm ? batch.swarm : undefined;
    const hasAgreements = batch.hasAgreements || task.extras?.agree !== undefined;
    this.put({ ...batch, submitted: batch.submitted + run.length, counts, swarm, hasAgreements, changedTs: task.createdTs });
  }

  /** Counts a run that has changed its state. */
  onMoved(run: Run, from: TaskState, to: TaskState, ts: number): void {
    const batch = this.#of(run[0]);
    if (batch !== undefined) this.#recount(batch, from, to, run.length, ts);
  }

  /** Counts a new task that takes the place of a row which had ended in this state. */
  onRevived(task: Task, was: TaskState): void {
    const batch = this.#of(task);
    if (batch !== undefined) this.#recount({ ...batch, revivals: batch.revivals + 1 }, was, task.state, 1, task.createdTs);
  }

  /** Adds what an attempt of a row, or of one of its descendants, has used between two of its reports. */
  onUsed(task: Task, before: Amounts, now: Amounts): void {
    const batch = this.owning(task);
    if (batch === undefined) return;
    const usage = new Map(batch.usage);
    for (const [unit, amount] of now)
      if (usage.has(unit) || usage.size < maxUnits) usage.set(unit, (usage.get(unit) ?? 0) + amount - (before.get(unit) ?? 0));
    this.put({ ...batch, usage });
  }

  /** Notes the whole usage of an attempt that has ended. */
  onPriced(task: Task, used: Amounts | undefined, version: number): void {
    const batch = this.owning(task);
    if (batch?.budget === undefined || isFreeOfCharge(task)) return;
    const { limits, peak } = batch.budget;
    const pricedKinds = batch.budget.pricedKinds.concat(isUnpricedChild(batch.budget, task) ? kindOfChild(task) : []);
    const isKnown = (unit: string): boolean => version < versionWith.unreportedUnits || peak?.has(unit) === true || hasUnit(used, unit);
    const most = Object.keys(limits)
      .filter(isKnown)
      .map((unit) => [unit, Math.max(peak?.get(unit) ?? 0, amountIn(used, unit))] as const);
    this.put({ ...batch, budget: { ...batch.budget, peak: new Map(most), pricedKinds } });
  }

  onAnswered(task: Task, model: string): void {
    const batch = this.owning(task);
    const models = batch?.models ?? [];
    if (batch !== undefined && models.length < maxModels && !models.includes(model)) this.put({ ...batch, models: [...models, model] });
  }

  onFailed(task: Task): void {
    const batch = this.owning(task);
    if (batch === undefined) return;
    const { attempts = 0, lastTasks = [] } = batch.failures ?? {};
    const others = lastTasks.filter((id) => id !== task.id).slice(1 - maxLastFailed);
    this.put({ ...batch, failures: { attempts: attempts + 1, lastTasks: [...others, task.id] } });
  }

  #of(task: Task): StoredBatch | undefined {
    const batch = this.get(task.extras?.batch);
    return batch !== undefined && isRowOf(batch, task) ? batch : undefined;
  }

  #recount(batch: StoredBatch, from: TaskState, to: TaskState, rows: number, changedTs: number): void {
    if (countedAs[from] === countedAs[to]) return;
    const counts = { ...batch.counts };
    counts[countedAs[from]] -= rows;
    counts[countedAs[to]] += rows;
    this.put({ ...batch, counts, changedTs });
  }
}

const memoryOf = ({ input, failures, models = [] }: StoredBatch): number =>
  [...(input?.columns ?? []), ...(input?.formats ?? []), ...(failures?.lastTasks ?? []), ...models].reduce(
    (bytes, name) => bytes + 40 + name.length,
    3000 + 2 * instructionsLength(input?.instructions),
  );

const emptyBatch = (id: string, { type, queue, swarm, createdIndex, createdTs, extras }: Task): StoredBatch => ({
  id,
  type,
  queue,
  swarm,
  input: undefined,
  submitted: 0,
  counts: { waiting: 0, running: 0, succeeded: 0, dead: 0, cancelled: 0, expired: 0 },
  usage: new Map(),
  budget: undefined,
  failures: undefined,
  isPaused: false,
  hasAgreements: false,
  models: undefined,
  source: extras?.source,
  notified: undefined,
  closings: 0,
  revivals: 0,
  createdIndex,
  createdTs,
  changedTs: createdTs,
});
