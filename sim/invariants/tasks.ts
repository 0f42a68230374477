import type { AgentId, TaskId } from '../../src/core/ids.ts';
import type { ClusterState } from '../../src/state/state.ts';
import { defaultLimits } from '../../src/tasks/limits.ts';
import { isTerminal, isWaiting, type TaskState } from '../../src/tasks/task.ts';
import { hold } from '../violation.ts';
import type { AppliedCommand, Invariant, NodeView } from './invariant.ts';

/** Only small limits let a run get that far, and then `ended-tasks-stay` checks that it was in time. */
const wasPurged = ({ limits, tasks }: ClusterState, id: TaskId): boolean =>
  (limits.retentionMs < defaultLimits.retentionMs || limits.maxTerminal < defaultLimits.maxTerminal) && tasks.purged(id) !== undefined;

/**
 * A fence belongs to one task and one agent, in the log and in all answers to clients (ARCHITECTURE.md, "Invariants";
 * Chubby's sequencers, Burrows 2006).
 */
export class OneHolderPerFence implements Invariant {
  readonly name = 'one-holder-per-fence';
  readonly #holders = new Map<number, { readonly task: TaskId; readonly agent: AgentId | undefined }>();
  /** Fences that agents got with an answer. */
  readonly #claimed = new Set<number>();

  onCommand(_node: NodeView, { effects, isFirst }: AppliedCommand): void {
    if (!isFirst) return;
    for (const event of effects) {
      if (event.kind !== 'task' || event.state !== 'assigned') continue;
      const { task, fence, agent } = event;
      const known = this.#holders.get(fence);
      hold(
        known === undefined,
        this.name,
        () => `fence ${fence} was assigned twice: ${known?.task} to ${known?.agent}, and ${task} to ${agent}`,
      );
      this.#holders.set(fence, { task, agent });
    }
  }

  onClaimed(agent: AgentId, task: TaskId, fence: number): void {
    const known = this.#holders.get(fence);
    hold(
      known?.task === task && known.agent === agent,
      this.name,
      () => `${agent} was given ${task} under fence ${fence}, which belongs to ${known?.task} and ${known?.agent}`,
    );
    hold(!this.#claimed.has(fence), this.name, () => `${agent} was given ${task} twice under fence ${fence}`);
    this.#claimed.add(fence);
  }
}

/**
 * A task's fences rise: a new holder always has a greater one (ARCHITECTURE.md, "Invariants"; Kleppmann 2016 on fencing
 * tokens).
 */
export class FencesRise implements Invariant {
  readonly name = 'fences-rise';
  readonly #fences = new Map<TaskId, number>();

  onCommand(_node: NodeView, { effects, isFirst }: AppliedCommand): void {
    if (!isFirst) return;
    for (const event of effects) {
      if (event.kind !== 'task') continue;
      const { task, fence, state } = event;
      const before = this.#fences.get(task) ?? 0;
      hold(
        state === 'assigned' ? fence > before : fence >= before,
        this.name,
        () => `${task} is ${state} under fence ${fence} after ${before}`,
      );
      this.#fences.set(task, fence);
    }
  }
}

/**
 * A task ends once: its final state stays, with the one result that its agent's completion was acknowledged with
 * (ARCHITECTURE.md, "Invariants").
 */
export class CompletedOnce implements Invariant {
  readonly name = 'completed-once';
  readonly #ended = new Map<TaskId, TaskState>();
  readonly #results = new Map<TaskId, string>();

  onCommand(_node: NodeView, { command: { command }, effects, isFirst }: AppliedCommand): void {
    if (!isFirst) return;
    for (const event of effects) {
      if (event.kind !== 'task') continue;
      const { task, state, reason } = event;
      const ended = this.#ended.get(task);
      // A client may retry a failed task, but not one that succeeded.
      const isRevived = (reason === 'retried' || command.op === 'ReviveRows') && ended !== 'succeeded';
      hold(ended === undefined || isRevived, this.name, () => `${task} was ${ended} and is now ${state}`);
      if (isTerminal(state)) this.#ended.set(task, state);
      else this.#ended.delete(task);
    }
  }

  onCompleted(task: TaskId, result: string): void {
    const known = this.#results.get(task);
    hold(known === undefined || known === result, this.name, () => `${task} was completed with ${known} and with ${result}`);
    this.#results.set(task, result);
  }

  onWhole(state: ClusterState): void {
    for (const [id, result] of this.#results) {
      const task = state.tasks.get(id);
      hold(
        task === undefined ? wasPurged(state, id) : task.state === 'succeeded' && task.result === result,
        this.name,
        () => `${id} was completed with ${result} but is ${task?.state} with ${task?.result}`,
      );
    }
  }
}

/**
 * No submitted task is lost: once acknowledged, it is in the log and in the state (ARCHITECTURE.md, "Invariants"). Only
 * a dead one may be purged, or dropped with an event.
 */
export class TaskNeverLost implements Invariant {
  readonly name = 'task-never-lost';
  readonly #states = new Map<string, TaskState>();
  readonly #submitted = new Set<TaskId>();
  readonly #dropped = new Set<string>();

  onCommand(_node: NodeView, { command: { command }, result, effects, isFirst }: AppliedCommand): void {
    if (!isFirst) return;
    if (command.op === 'PurgeTask' && result.ok) this.#dropped.add(command.task);
    for (const event of effects) {
      if (event.kind === 'task') this.#states.set(event.task, event.state);
      else if (event.kind === 'queue' && event.change === 'dropped' && this.#states.get(event.task ?? '') === 'dead')
        this.#dropped.add(event.task ?? '');
    }
  }

  onSubmitted(task: TaskId): void {
    hold(this.#states.has(task), this.name, () => `${task} was acknowledged, but is not in the log`);
    this.#submitted.add(task);
  }

  onWhole(state: ClusterState): void {
    for (const task of this.#submitted)
      hold(
        state.tasks.get(task) !== undefined || this.#dropped.has(task) || wasPurged(state, task),
        this.name,
        () => `${task} was acknowledged, but is not in the state`,
      );
  }
}

/** No task has or waits for more attempts than it may have since its last step or retry (docs/guide/failures.md). */
export class AttemptsAreLimited implements Invariant {
  readonly name = 'attempts-are-limited';

  onCommand({ replica: { state } }: NodeView, { effects, isFirst }: AppliedCommand): void {
    if (!isFirst) return;
    for (const event of effects) {
      if (event.kind !== 'task' || isTerminal(event.state)) continue;
      const attempt = event.attempt + Number(isWaiting(event.state));
      const { maxAttempts = Infinity, extras } = state.tasks.get(event.task) ?? {};
      hold(
        attempt - (extras?.attemptsBefore ?? 0) <= maxAttempts,
        this.name,
        () => `${event.task} is ${event.state} for attempt ${attempt} of ${maxAttempts}`,
      );
    }
  }
}
