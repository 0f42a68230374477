import { repositoryAmong, type TaskSource } from '../../../src/core/source.ts';
import type { Command, CommandOf } from '../../../src/state/commands.ts';
import type { ClusterState } from '../../../src/state/state.ts';
import { hold } from '../../violation.ts';

/**
 * Follows the source of one batch by the commands alone. Its rows go to one repository, begin at one commit between two
 * moves, and stop at the second failure of that commit (docs/decisions/0070-a-batch-has-one-source.md).
 */
export class SourceChecker {
  readonly #batch: string;
  readonly #failed = new Set<string>();
  #source: (Pick<TaskSource, 'repository'> & { readonly commit: string | undefined }) | undefined;
  #phase: 'running' | 'paused' = 'running';

  constructor(batch: string, source: TaskSource | undefined) {
    this.#batch = batch;
    this.#source = source;
  }

  /** Takes a command that was accepted. */
  take(command: Command, state: ClusterState): void {
    const { source, isPaused, counts } = state.batches.get(this.#batch) ?? {};
    if (command.op === 'BindTask') this.#onBind(command, state);
    if (command.op === 'MoveSource') this.#onMove(command.to);
    if ((command.op === 'MoveSource' || command.op === 'SteerBatch') && this.#phase === 'paused') this.#phase = 'running';
    const isNewFailure = command.op === 'ReportBaseFailure' && command.commit === this.#source?.commit && !this.#failed.has(command.task);
    if (isNewFailure && this.#failed.add(command.task).size === 2 && counts?.waiting !== 0) this.#phase = 'paused';
    const [found, expected] = [source, this.#source].map((each) => `${each?.repository} at ${each?.commit}`);
    hold(found === expected, 'batches-keep-their-source', () => `after ${command.op} the batch is in ${found}, and not in ${expected}`);
    hold(isPaused === (this.#phase === 'paused'), 'red-bases-pause', () => `paused is ${isPaused} after ${this.#failed.size} failures`);
  }

  #onBind({ task, offer }: CommandOf<'BindTask'>, { tasks }: ClusterState): void {
    this.#source ??= offer;
    const { repository, commit } = this.#source;
    if (repository === offer.repository) this.#source = { repository, commit: commit ?? offer.commit };
    const bound = repositoryAmong(tasks.get(task)?.requires ?? []);
    hold(bound === repository, 'batches-keep-their-source', () => `${task} is bound to ${bound}, and its batch to ${repository}`);
  }

  #onMove(to: TaskSource | undefined): void {
    this.#failed.clear();
    this.#source &&= { repository: this.#source.repository, commit: to?.repository === this.#source.repository ? to.commit : undefined };
  }
}
