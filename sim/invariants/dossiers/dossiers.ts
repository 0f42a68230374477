import { defined } from '../../../src/core/assert.ts';
import type { Command, CommandOf } from '../../../src/state/commands.ts';
import type { ClusterState } from '../../../src/state/state.ts';
import type { StateEvent } from '../../../src/tasks/events.ts';
import { idOfRow } from '../../../src/tasks/rows.ts';
import { isHeld, isTerminal } from '../../../src/tasks/task.ts';
import { type Diary, millionths, type TaskEvent } from '../steps/diaries.ts';
import { Book } from '../work/book.ts';
import { namedBy } from '../work/records.ts';
import type { WorkInvariant } from '../work/work-invariant.ts';
import { addTo, BookedBatch } from './booked-batch.ts';
import { Dossier, type End, type Sums } from './dossier.ts';

const losses: ReadonlySet<unknown> = new Set(['lease_expired', 'agent_down', 'agent_replaced', 'agent_gone']);

/**
 * Extends the book by batches, results, errors and costs, for a state of the newest version. It is kept from commands
 * and events. From the state it takes only which tasks and batches were removed, and `removals.ts` judges that.
 */
export class Dossiers implements WorkInvariant {
  readonly name = 'dossiers-are-kept';
  readonly book = new Book();
  /** The tasks and batches that the state has. */
  readonly kept = new Map<string, Dossier>();
  readonly batches = new Map<string, BookedBatch>();
  /** Those that the last command has removed. */
  removed: readonly Dossier[] = [];
  removedBatches: readonly BookedBatch[] = [];
  readonly #all = new Map<Diary, Dossier>();
  readonly #firstEnds = new WeakMap<object, End | undefined>();
  /** The dismissal of the task whose event is being booked. Its diary forgets that at the end. */
  #dismissal: string | undefined;
  #replaced: Dossier[] = [];

  of(diary: Diary): Dossier {
    return defined(this.#all.get(diary), 'each diary has a dossier');
  }

  /** Also a task that was removed. */
  named(id: string): Dossier | undefined {
    const diary = this.book.diaries.of(id);
    return diary && this.#all.get(diary);
  }

  firstEndOf({ firstEnd }: Diary): End | undefined {
    return firstEnd && this.#firstEnds.get(firstEnd);
  }

  /** The batch that pays for the task, while the state has that. */
  batchOf({ batch }: Dossier): BookedBatch | undefined {
    return this.batches.get(batch ?? '');
  }

  heldIn(batch: BookedBatch): readonly Dossier[] {
    return [...this.kept.values()].filter((each) => each.batch === batch.id && isHeld(each.state));
  }

  isOverBudget(task: Dossier): boolean {
    return task.diary.isOverBudget || this.batchOf(task)?.isExhausted === true;
  }

  /** True while an unfinished task needs it, as its predecessor or for its budget. */
  isNamed({ id }: Dossier): boolean {
    return [...this.book.live].some((each) => namedBy(each).includes(id));
  }

  owesCleanUp({ diary }: Dossier): boolean {
    return [...this.book.diaries.owed.values()].some(({ parent }) => parent === diary);
  }

  onCommand({ diaries }: Book, command: Command): undefined {
    const task = 'task' in command ? this.kept.get(command.task ?? '') : undefined;
    if (task !== undefined && diaries.isProgress(command)) task.losses = 0;
    if ('usage' in command && task?.isHeldUnder(command.fence) === true) this.#onUsage(task, command.usage ?? {});
    const batch = 'batch' in command ? this.batches.get(command.batch ?? '') : undefined;
    if (batch === undefined) return;
    if (command.op === 'PutBatchBudget') batch.setLimits(command.budget);
    else if (command.op === 'ReviveRows') batch.revivals += command.rows.length;
    else if (command.op === 'SteerBatch' && command.change === 'close') batch.closings++;
    else if (command.op === 'SteerBatch') batch.isPaused = command.change === 'pause';
  }

  onEvent(_book: Book, event: StateEvent, command: Command): undefined {
    const task = event.kind === 'task' ? this.kept.get(event.task) : undefined;
    this.#dismissal = task?.diary.dismissal;
    if (event.kind === 'task' && task !== undefined && isHeld(task.state) && !isHeld(event.state)) this.#onLeft(task, event, command);
  }

  afterEvent(_book: Book, event: StateEvent, command: Command): undefined {
    if (event.kind !== 'task') return;
    const task = this.#dossierFor(event, command);
    if (event.state === 'assigned') task.used.clear();
    if (event.reason === 'racing') for (const runner of task.diary.runners) this.#tie(this.of(runner));
    if (event.reason === 'no_winner') task.error = '';
    if (event.reason === 'retried') this.#renew(task, event);
    if (event.reason === 'reused' && command.op === 'SubmitRows') this.#onReused(task, command);
    if (isTerminal(event.state)) this.#onEnd(task, event);
  }

  afterCommand(_book: Book, { tasks, batches }: ClusterState): undefined {
    const gone = [...this.kept.values()].filter(({ id }) => tasks.get(id) === undefined);
    for (const { id } of gone) this.kept.delete(id);
    this.removed = [...this.#replaced.splice(0), ...gone];
    for (const task of this.removed) task.isKept = false;
    this.removedBatches = [...this.batches.values()].filter(({ id }) => batches.get(id) === undefined);
    for (const { id } of this.removedBatches) this.batches.delete(id);
  }

  #dossierFor(event: TaskEvent, command: Command): Dossier {
    const booked = defined(this.book.tasks.get(event.task), 'the book has the task of its last event');
    const [known, namesake] = [this.#all.get(booked.diary), this.kept.get(event.task)];
    const task = known ?? new Dossier(booked);
    if (namesake !== undefined && namesake !== task) this.#replaced.push(namesake);
    this.kept.set(task.id, task);
    if (known === undefined) this.#add(task, command);
    else if (known.task !== booked) {
      task.task = booked;
      task.isKept = true;
      task.cost = new Map(task.end?.cost);
      this.#renew(task, event);
      for (const child of task.diary.children) this.#noteFirstEnd(this.of(child));
    }
    return task;
  }

  #add(task: Dossier, command: Command): void {
    this.#all.set(task.diary, task);
    this.#tie(task);
    const id = task.task.options.batch;
    if (id === undefined) return;
    const batch = this.batches.get(id) ?? new BookedBatch(id);
    this.batches.set(id, batch);
    task.batch = id;
    if (batch.rows.push(task) === 1 && command.op === 'SubmitRows') batch.setLimits(command.budget ?? {});
  }

  #tie(task: Dossier): void {
    const { tie, cleanUp } = task.diary;
    const parent = (tie ?? cleanUp)?.parent;
    task.parent = parent && this.of(parent);
    if (task.parent === undefined || tie?.isDetached !== false) return;
    task.level = task.parent.level + 1;
    task.batch = task.parent.batch;
  }

  #renew(task: Dossier, { ts }: TaskEvent): void {
    task.sinceTs = ts;
    task.error = undefined;
    task.losses = 0;
    task.used.clear();
    task.spent.clear();
  }

  /** A report has the totals of its attempt. */
  #onUsage(task: Dossier, usage: Readonly<Record<string, number>>): void {
    const growth: Sums = new Map();
    for (const [unit, amount] of Object.entries(usage)) growth.set(unit, Math.max(0, millionths(amount) - (task.used.get(unit) ?? 0)));
    addTo(task.used, growth);
    addTo(this.batchOf(task)?.usage ?? new Map(), growth);
    for (const each of task.line) {
      addTo(each.cost, growth);
      if (each === task || each.task.options.race !== undefined) addTo(each.spent, growth);
    }
  }

  #onLeft(task: Dossier, { state, reason }: TaskEvent, command: Command): void {
    const isLost = task.state === 'running' && losses.has(reason);
    const isFailed = command.op === 'FailTask' || command.op === 'Tick';
    if (isLost) task.losses++;
    if (isFailed) task.error = command.op === 'FailTask' ? command.error : 'the attempt timed out';
    if ((isFailed && task.state !== 'cancelling') || (isLost && reason !== 'agent_gone')) this.batchOf(task)?.failures.push(task.id);
    if (state === 'succeeded' || task.used.size > 0) this.batchOf(task)?.onPriced(task);
    if (command.op === 'CompleteTask') this.#onAnswer(task, command.result, command.model);
  }

  #onReused(row: Dossier, { after, reused = [], reusedModels }: CommandOf<'SubmitRows'>): void {
    const place = reused.findIndex(({ at }) => idOfRow(row.batch ?? '', after + at + 1) === row.id);
    defined(this.batchOf(row), 'a row has a batch').reused++;
    this.#onAnswer(row, reused[place]?.result, reusedModels?.[place] || undefined);
  }

  #onAnswer(task: Dossier, result: string | undefined, model: string | undefined): void {
    task.result = result;
    task.model = model;
    task.error = undefined;
    if (model !== undefined) this.batchOf(task)?.models.add(model);
  }

  #onEnd(task: Dossier, { state, reason }: TaskEvent): void {
    const results = [task, ...task.diary.runners.map((runner) => this.of(runner))].map(({ result }) => result);
    const error = state === 'succeeded' ? undefined : ((state === 'dead' ? task.error : undefined) ?? reason);
    // The diary of an abandoned child has no dismissal: whether one reaches it depends on what was removed.
    const dismissal = this.#dismissal ?? (reason === 'parent_ended' ? reason : undefined);
    task.end = { state, results, error, dismissal, cost: new Map(task.cost) };
    this.#noteFirstEnd(task);
  }

  #noteFirstEnd({ diary: { firstEnd }, end }: Dossier): void {
    if (firstEnd !== undefined && !this.#firstEnds.has(firstEnd)) this.#firstEnds.set(firstEnd, end);
  }
}
