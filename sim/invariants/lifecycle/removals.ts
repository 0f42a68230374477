import type { Command } from '../../../src/state/commands.ts';
import type { ClusterState } from '../../../src/state/state.ts';
import { isFailure, isTerminal } from '../../../src/tasks/task.ts';
import { firstFlaw, unless, type WorkInvariant } from '../work/work-invariant.ts';
import type { ModelledTask } from '../../model/modelled-task.ts';
import type { TaskModel } from '../../model/task-model.ts';
import { obstacleToRemoval } from './verdicts.ts';

const endTsOf = ({ stepState }: ModelledTask): number => stepState.last.ts;

/**
 * An ended task stays until a person removes it, its time is over, or it is the oldest of too many. Then it goes,
 * unless another task needs it. Dead tasks are too many only by their queue's own limit.
 * Only an idle batch is removed (docs/guide/tasks.md, "Ended tasks"; docs/guide/failures.md, "Dead letters").
 */
export class RemovalsAreDue implements WorkInvariant {
  readonly name = 'removals-are-due';
  readonly #taskModel: TaskModel;
  #command: Command | undefined;
  #hasEvents = false;
  /** After the last command: the ended tasks that nothing held in the state, and those of them that no retry needs. */
  #free: ReadonlySet<ModelledTask> = new Set();
  #unneeded: ReadonlySet<ModelledTask> = new Set();

  constructor(taskModel: TaskModel) {
    this.#taskModel = taskModel;
  }

  onCommand(_queueModel: unknown, command: Command, effects: readonly unknown[]): undefined {
    this.#command = command;
    this.#hasEvents = effects.length > 0;
  }

  afterCommand(_queueModel: unknown, state: ClusterState): string | undefined {
    const { kept, removed, removedBatches, batches } = this.#taskModel;
    const ended = [...kept.values()].filter((task) => isTerminal(task.state));
    const free = ended.filter((task) => obstacleToRemoval(this.#taskModel, task) === undefined);
    const failed = [...ended, ...removed].filter((task) => isFailure(task.state));
    const needed = new Set(failed.flatMap(({ queued }) => queued.options.after ?? []));
    const unneeded = free.filter((task) => task.state !== 'succeeded' || !needed.has(task.id));
    const removable = [...new Set([...this.#free, ...free, ...removed])];
    const spared = unneeded.filter((task) => this.#unneeded.has(task));
    this.#free = new Set(free);
    this.#unneeded = new Set(unneeded);
    const isIdleTick = this.#command?.op === 'Tick' && !this.#hasEvents && removed.length + removedBatches.length === 0;
    const hasManyBatches = batches.size + removedBatches.length > state.limits.maxBatches;
    return (
      firstFlaw(removed, (task) => this.#flawInRemoval(task, removable, spared, state)) ??
      firstFlaw(removedBatches, ({ id, isBusy }) => unless(!isBusy && hasManyBatches, () => `batch ${id} is removed too early`)) ??
      firstFlaw(isIdleTick ? unneeded : [], (task) =>
        unless(!this.#isOverdue(task, state) && !this.#areTooMany(task, free, state), () => `no Tick removes ${task.id}`),
      ) ??
      unless(!isIdleTick || !hasManyBatches || batches.values().every(({ isBusy }) => isBusy), () => 'no Tick removes a batch')
    );
  }

  #flawInRemoval(
    task: ModelledTask,
    removable: readonly ModelledTask[],
    spared: readonly ModelledTask[],
    state: ClusterState,
  ): string | undefined {
    const { id } = task;
    const obstacle = obstacleToRemoval(this.#taskModel, task);
    if (obstacle !== undefined && !this.#taskModel.kept.has(id)) return `${id} is removed, although ${obstacle}`;
    const command = this.#command;
    if ((command?.op === 'PurgeTask' || command?.op === 'SettleFailure') && command.task === id) return undefined;
    if (command?.op === 'EraseTasks' && command.ids.some((each) => each.task === id)) return undefined;
    if (this.#isOverdue(task, state)) return undefined;
    if (!this.#areTooMany(task, removable, state)) return `${id} is removed ${state.ts - endTsOf(task)} ms after its end`;
    const isRival = (other: ModelledTask): boolean =>
      task.state === 'dead' ? other.state === 'dead' && other.queued.queue === task.queued.queue : other.state !== 'dead';
    const older = spared.find((other) => isRival(other) && endTsOf(other) < endTsOf(task));
    return older && `${id} is removed before ${older.id}`;
  }

  #isOverdue(task: ModelledTask, { ts, limits }: ClusterState): boolean {
    const { dead, keepMs = limits.retentionMs } = this.#taskModel.queueModel.queue(task.queued.queue).settings;
    return ts >= endTsOf(task) + (task.state === 'dead' ? dead.forMs : keepMs);
  }

  #areTooMany({ state, queued: { queue } }: ModelledTask, all: readonly ModelledTask[], { limits }: ClusterState): boolean {
    const dead = all.filter((each) => each.state === 'dead' || each.outcome.end?.state === 'dead');
    if (state !== 'dead') return all.length - dead.length > limits.maxTerminal;
    const { keep } = this.#taskModel.queueModel.queue(queue).settings.dead;
    return dead.filter(({ queued }) => queued.queue === queue).length > keep;
  }
}
