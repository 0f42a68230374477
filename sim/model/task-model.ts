import { defined } from '../../src/core/assert.ts';
import type { Command, CommandOf } from '../../src/state/commands.ts';
import type { ClusterState } from '../../src/state/state.ts';
import type { StateEvent } from '../../src/tasks/events.ts';
import { idOfRow } from '../../src/tasks/rows.ts';
import { isHeld, isTerminal } from '../../src/tasks/task.ts';
import { ModelledBatch } from './modelled-batch.ts';
import { ModelledTask } from './modelled-task.ts';
import { namedBy, QueueModel } from './queue-model.ts';
import type { StepState, TaskEvent } from './step-model.ts';
import { addTo } from './task-cost.ts';
import type { End } from './task-outcome.ts';

const losses: ReadonlySet<unknown> = new Set(['lease_expired', 'agent_down', 'agent_replaced', 'agent_gone']);

/**
 * The model of tasks: what the state must say of each task, by the rules of the manual. This class is its entry, and
 * joins one layer for each subject:
 *
 * - `QueueModel`: a task's terms, gates and attempts, with the queues, agents and seats that decide when it starts
 * - `StepModel`: a task's steps, waits, children and budget
 * - `TaskOutcome`: a task's result or error
 * - `TaskCost`: a task's usage
 * - `ModelledBatch`: the rows, figures and budget of a batch
 *
 * The model follows commands and events, and doesn't compute the next state. This class takes from the state only which
 * tasks and batches were removed, and `removals-are-due` judges that. It knows only the newest state version. Worlds
 * with a cluster may have earlier versions, so they use `QueueModel` or `StepModel` alone.
 */
export class TaskModel {
  /** Its owner gives it each command and event. It has the `StepModel`. */
  readonly queueModel = new QueueModel();
  /** The tasks and batches that the state has. */
  readonly kept = new Map<string, ModelledTask>();
  readonly batches = new Map<string, ModelledBatch>();
  /** Those that the last command has removed. */
  removed: readonly ModelledTask[] = [];
  removedBatches: readonly ModelledBatch[] = [];
  readonly #all = new Map<StepState, ModelledTask>();
  readonly #firstEnds = new WeakMap<object, End | undefined>();
  /** The dismissal of the task whose event is being taken. Its `StepState` forgets that at the end. */
  #dismissal: string | undefined;
  #replaced: ModelledTask[] = [];

  of(stepState: StepState): ModelledTask {
    return defined(this.#all.get(stepState), 'each task of the step model is in the task model');
  }

  /** Also a task that was removed. */
  named(id: string): ModelledTask | undefined {
    const stepState = this.queueModel.stepModel.of(id);
    return stepState && this.#all.get(stepState);
  }

  firstEndOf({ firstEnd }: StepState): End | undefined {
    return firstEnd && this.#firstEnds.get(firstEnd);
  }

  /** The batch that pays for the task, while the state has that. */
  batchOf({ batch }: ModelledTask): ModelledBatch | undefined {
    return this.batches.get(batch ?? '');
  }

  heldIn(batch: ModelledBatch): readonly ModelledTask[] {
    return [...this.kept.values()].filter((each) => each.batch === batch.id && isHeld(each.state));
  }

  isOverBudget(task: ModelledTask): boolean {
    return task.stepState.isOverBudget || this.batchOf(task)?.isExhausted === true;
  }

  /** True while an unfinished task needs it, as its predecessor or for its budget. */
  isNamed({ id }: ModelledTask): boolean {
    return [...this.queueModel.live].some((each) => namedBy(each).includes(id));
  }

  owesCleanUp({ stepState }: ModelledTask): boolean {
    return this.queueModel.stepModel.owed.values().some(({ parent }) => parent === stepState);
  }

  /** Takes an accepted command, before `queueModel` does. */
  onCommand(command: Command): void {
    const task = 'task' in command ? this.kept.get(command.task ?? '') : undefined;
    if (task !== undefined && this.queueModel.stepModel.isProgress(command)) task.outcome.losses = 0;
    if ('usage' in command && task?.isHeldUnder(command.fence) === true) this.#onUsage(task, command.usage ?? {});
    const batch = 'batch' in command ? this.batches.get(command.batch ?? '') : undefined;
    if (batch === undefined) return;
    if (command.op === 'PutBatchBudget') batch.setLimits(command.budget);
    else if (command.op === 'ReviveRows') batch.revivals += command.rows.length;
    else if (command.op === 'SteerBatch' && command.change === 'close') batch.closings++;
    else if (command.op === 'SteerBatch') batch.isPaused = command.change === 'pause';
  }

  /** Takes an event, before `queueModel` does. */
  onEvent(event: StateEvent, command: Command): void {
    const task = event.kind === 'task' ? this.kept.get(event.task) : undefined;
    this.#dismissal = task?.stepState.dismissal;
    if (event.kind === 'task' && task !== undefined && isHeld(task.state) && !isHeld(event.state)) this.#onLeft(task, event, command);
  }

  /** Takes the event again, once `queueModel` has it. */
  afterEvent(event: StateEvent, command: Command): void {
    if (event.kind !== 'task') return;
    const task = this.#taskFor(event, command);
    if (event.state === 'assigned') task.cost.ofAttempt.clear();
    if (event.reason === 'racing') for (const runner of task.stepState.runners) this.#link(this.of(runner));
    if (event.reason === 'no_winner') task.outcome.error = '';
    if (event.reason === 'retried') task.onRetried(event.ts);
    if (event.reason === 'reused' && command.op === 'SubmitRows') this.#onReused(task, command);
    if (isTerminal(event.state)) this.#onEnd(task, event);
  }

  /** Notes what the command has removed. */
  afterCommand({ tasks, batches }: ClusterState): void {
    const gone = [...this.kept.values()].filter(({ id }) => tasks.get(id) === undefined);
    for (const { id } of gone) this.kept.delete(id);
    this.removed = [...this.#replaced.splice(0), ...gone];
    for (const task of this.removed) task.isKept = false;
    this.removedBatches = [...this.batches.values()].filter(({ id }) => batches.get(id) === undefined);
    for (const { id } of this.removedBatches) this.batches.delete(id);
  }

  #taskFor(event: TaskEvent, command: Command): ModelledTask {
    const queued = defined(this.queueModel.tasks.get(event.task), 'the queue model has the task of its last event');
    const known = this.#all.get(queued.stepState);
    const namesake = this.kept.get(event.task);
    const task = known ?? new ModelledTask(queued);
    if (namesake !== undefined && namesake !== task) this.#replaced.push(namesake);
    this.kept.set(task.id, task);
    if (known === undefined) this.#add(task, command);
    else if (known.queued !== queued) {
      task.queued = queued;
      task.isKept = true;
      task.cost.total = new Map(task.outcome.end?.cost);
      task.onRetried(event.ts);
      for (const child of task.stepState.children) this.#noteFirstEnd(this.of(child));
    }
    return task;
  }

  #add(task: ModelledTask, command: Command): void {
    this.#all.set(task.stepState, task);
    this.#link(task);
    const id = task.queued.options.batch;
    if (id === undefined) return;
    const batch = this.batches.getOrInsertComputed(id, () => new ModelledBatch(id));
    task.batch = id;
    if (batch.rows.push(task) === 1 && command.op === 'SubmitRows') batch.setLimits(command.budget ?? {});
  }

  #link(task: ModelledTask): void {
    const { link, cleanUp } = task.stepState;
    const parent = (link ?? cleanUp)?.parent;
    task.parent = parent && this.of(parent);
    if (task.parent === undefined || link?.isDetached !== false) return;
    task.level = task.parent.level + 1;
    task.batch = task.parent.batch;
  }

  #onUsage(task: ModelledTask, usage: Readonly<Record<string, number>>): void {
    const growth = task.cost.onReport(usage);
    addTo(this.batchOf(task)?.usage ?? new Map(), growth);
    for (const each of task.lineage) {
      addTo(each.cost.total, growth);
      if (each === task || each.queued.options.race !== undefined) addTo(each.cost.sinceRetry, growth);
    }
  }

  #onLeft(task: ModelledTask, { state, reason }: TaskEvent, command: Command): void {
    const isLost = task.state === 'running' && losses.has(reason);
    const isFailed = command.op === 'FailTask' || command.op === 'Tick';
    if (isLost) task.outcome.losses++;
    if (isFailed) task.outcome.error = command.op === 'FailTask' ? command.error : 'the attempt timed out';
    if ((isFailed && task.state !== 'cancelling') || (isLost && reason !== 'agent_gone')) this.batchOf(task)?.failures.push(task.id);
    if (state === 'succeeded' || task.cost.ofAttempt.size > 0) this.batchOf(task)?.onPriced(task);
    if (command.op === 'CompleteTask') this.#onAnswer(task, command.result, command.model);
  }

  #onReused(row: ModelledTask, { after, reused = [], reusedModels }: CommandOf<'SubmitRows'>): void {
    const place = reused.findIndex(({ at }) => idOfRow(row.batch ?? '', after + at + 1) === row.id);
    defined(this.batchOf(row), 'a row has a batch').reused++;
    this.#onAnswer(row, reused[place]?.result, reusedModels?.[place] || undefined);
  }

  #onAnswer(task: ModelledTask, result: string | undefined, model: string | undefined): void {
    task.outcome.onAnswer(result, model);
    if (model !== undefined) this.batchOf(task)?.models.add(model);
  }

  #onEnd(task: ModelledTask, { state, reason }: TaskEvent): void {
    const results = [task, ...task.stepState.runners.map((runner) => this.of(runner))].map(({ outcome }) => outcome.result);
    const error = state === 'succeeded' ? undefined : ((state === 'dead' ? task.outcome.error : undefined) ?? reason);
    // The `StepState` of an abandoned child learns its dismissal only from an event, which may be this one.
    const dismissal = this.#dismissal ?? (reason === 'parent_ended' ? reason : undefined);
    if (state === 'succeeded' && reason !== 'reused' && task.queued.options.batch !== undefined) this.batchOf(task)?.onSucceeded(task);
    task.outcome.end = { state, results, error, dismissal, cost: new Map(task.cost.total) };
    this.#noteFirstEnd(task);
  }

  #noteFirstEnd({ stepState: { firstEnd }, outcome: { end } }: ModelledTask): void {
    if (firstEnd !== undefined && !this.#firstEnds.has(firstEnd)) this.#firstEnds.set(firstEnd, end);
  }
}
