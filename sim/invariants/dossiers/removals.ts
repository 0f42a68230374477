import type { Command } from '../../../src/state/commands.ts';
import type { ClusterState } from '../../../src/state/state.ts';
import { isFailure, isTerminal } from '../../../src/tasks/task.ts';
import { firstFlaw, unless, type WorkInvariant } from '../work/work-invariant.ts';
import type { Dossier } from './dossier.ts';
import type { Dossiers } from './dossiers.ts';
import { obstacleToRemoval } from './verdicts.ts';

const endTsOf = ({ diary }: Dossier): number => diary.last.ts;

/**
 * An ended task stays until a person removes it, its time is over, or it is the oldest of too many. Then it goes,
 * unless another task needs it. Only an idle batch is removed (docs/guide/work.md, "Ended tasks" and "Dead letters").
 */
export class RemovalsAreDue implements WorkInvariant {
  readonly name = 'removals-are-due';
  readonly #dossiers: Dossiers;
  #command: Command | undefined;
  #hasEvents = false;
  /** After the last command: the ended tasks that nothing held in the state, and those of them that no retry needs. */
  #free: ReadonlySet<Dossier> = new Set();
  #unneeded: ReadonlySet<Dossier> = new Set();

  constructor(dossiers: Dossiers) {
    this.#dossiers = dossiers;
  }

  onCommand(_book: unknown, command: Command, effects: readonly unknown[]): undefined {
    this.#command = command;
    this.#hasEvents = effects.length > 0;
  }

  afterCommand(_book: unknown, state: ClusterState): string | undefined {
    const { kept, removed, removedBatches, batches } = this.#dossiers;
    const ended = [...kept.values()].filter((task) => isTerminal(task.state));
    const free = ended.filter((task) => obstacleToRemoval(this.#dossiers, task) === undefined);
    const failed = [...ended, ...removed].filter((task) => isFailure(task.state));
    const needed = new Set(failed.flatMap(({ task }) => task.options.after ?? []));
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
      unless(!isIdleTick || !hasManyBatches || [...batches.values()].every(({ isBusy }) => isBusy), () => 'no Tick removes a batch')
    );
  }

  #flawInRemoval(task: Dossier, removable: readonly Dossier[], spared: readonly Dossier[], state: ClusterState): string | undefined {
    const { id } = task;
    const obstacle = obstacleToRemoval(this.#dossiers, task);
    if (obstacle !== undefined && !this.#dossiers.kept.has(id)) return `${id} is removed, although ${obstacle}`;
    const command = this.#command;
    if (command?.op === 'PurgeTask' ? command.task === id : command?.op === 'EraseTasks' && command.ids.some((each) => each.task === id))
      return undefined;
    if (this.#isOverdue(task, state)) return undefined;
    if (!this.#areTooMany(task, removable, state)) return `${id} is removed ${state.ts - endTsOf(task)} ms after its end`;
    const isRival = (other: Dossier): boolean =>
      task.state === 'dead' ? other.state === 'dead' && other.task.queue === task.task.queue : other.state !== 'dead';
    const older = spared.find((other) => isRival(other) && endTsOf(other) < endTsOf(task));
    return older && `${id} is removed before ${older.id}`;
  }

  #isOverdue(task: Dossier, { ts, limits }: ClusterState): boolean {
    const { dead, keepMs = limits.retentionMs } = this.#dossiers.book.queue(task.task.queue).settings;
    return ts >= endTsOf(task) + (task.state === 'dead' ? dead.forMs : keepMs);
  }

  #areTooMany({ state, task: { queue } }: Dossier, all: readonly Dossier[], { limits }: ClusterState): boolean {
    const dead = all.filter((each) => each.state === 'dead' || each.end?.state === 'dead');
    if (state !== 'dead') return all.length - dead.length > limits.maxTerminal;
    const { keep } = this.#dossiers.book.queue(queue).settings.dead;
    return dead.length > limits.maxDead || dead.filter(({ task }) => task.queue === queue).length > keep;
  }
}
