import type { TaskId } from '../../../src/core/ids.ts';
import type { Clock } from '../../../src/core/time.ts';
import type { Replica } from '../../../src/replica/replica.ts';
import type { Command, CommandOf } from '../../../src/state/commands.ts';
import { fenceOf, isHeld } from '../../../src/tasks/task.ts';
import { hold } from '../../violation.ts';

/** The time until a node returns a task that no claim got. */
const returnMs = 100;
/** The time until the node repeats that. */
const againMs = 5000;

/**
 * A node hands a task out once, also across restarts. It returns exactly those that have reached no agent, until that
 * takes effect, and says truly whether they were sent (`src/replica/work/deliveries.ts`).
 */
export class DeliveriesModel {
  readonly #replica: Replica;
  readonly #clock: Clock;
  readonly #everHanded: Set<number>;
  /** Fences that this process has handed out, and was not asked to take back. */
  readonly #handed = new Set<number>();
  /** Fences that were taken back, and whether they had been sent. Undefined if a snapshot has made the node forget. */
  readonly #takenBack = new Map<number, boolean | undefined>();
  readonly #requeueMs = new Map<number, number>();
  readonly #releases = new Map<number, { readonly task: TaskId; readonly wasSent: boolean; dueMs: number }>();

  constructor(replica: Replica, clock: Clock, everHanded: Set<number>) {
    this.#replica = replica;
    this.#clock = clock;
    this.#everHanded = everHanded;
    this.#watchRequests();
    this.#watchCommands();
  }

  onHanded(task: TaskId, fence: number): void {
    this.#hold(!this.#everHanded.has(fence), () => `hands out ${task} again under fence ${fence}`);
    this.#everHanded.add(fence);
    this.#handed.add(fence);
  }

  wasHanded(fence: number): boolean {
    return this.#everHanded.has(fence);
  }

  onInstalled(): void {
    this.#requeueMs.clear();
    for (const fence of this.#takenBack.keys()) this.#takenBack.set(fence, undefined);
  }

  look(nowMs: number): void {
    const { id, state, raft, appliedIndex, isInstalling, requests } = this.#replica;
    for (const [fence, { task, dueMs }] of this.#releases) {
      const held = state.tasks.get(task);
      if (held?.fence === fence && isHeld(held.state)) this.#hold(nowMs < dueMs, () => `doesn't release ${task}`);
      else this.#releases.delete(fence);
    }
    // Entries that wait may say what became of the tasks.
    if (appliedIndex < raft.appliedIndex || isInstalling || requests.suspended !== undefined) return;
    for (const { id: task, via, fence } of state.tasks.held()) {
      if (via !== id || this.#handed.has(fence)) continue;
      const dueMs = this.#requeueMs.getOrInsertComputed(fence, () => nowMs + returnMs);
      this.#hold(nowMs < dueMs, () => `doesn't requeue ${task}, which has reached no agent`);
    }
  }

  #watchRequests(): void {
    const { deliveries } = this.#replica.requests.queues;
    const take = deliveries.take.bind(deliveries);
    deliveries.take = (command, deadlineMs, done, by) => {
      const answered: typeof done = (answer) => {
        if (answer.ok && answer.value.ok) this.onHanded(command.task, fenceOf(answer.value.index, 0));
        done(answer);
      };
      take(command, deadlineMs, answered, by);
    };
    const takeBack = deliveries.takeBack.bind(deliveries);
    deliveries.takeBack = (agent, fences, wasSent) => {
      for (const { fence } of this.#replica.state.tasks.assignedTo(agent))
        if ((fences?.includes(fence) ?? true) && this.#handed.delete(fence)) this.#takenBack.set(fence, wasSent ?? true);
      takeBack(agent, fences, wasSent);
    };
    const { requests } = this.#replica;
    const release = requests.release.bind(requests);
    requests.release = (tasks, wasSent) => {
      for (const { taskId, fence } of tasks) this.#releases.set(fence, { task: taskId, wasSent, dueMs: 0 });
      release(tasks, wasSent);
    };
  }

  #watchCommands(): void {
    const { pipeline } = this.#replica.requests.queues;
    const submit = pipeline.submit.bind(pipeline);
    // The pipeline submits a command again if its session has expired.
    const seen = new WeakSet<Command>();
    pipeline.submit = (command, key, deadlineMs, done, by) => {
      if ((command.op !== 'RequeueTasks' && command.op !== 'ReleaseTask') || seen.has(command))
        return submit(command, key, deadlineMs, done, by);
      seen.add(command);
      if (command.op === 'RequeueTasks') this.#onRequeue(command);
      else this.#onRelease(command);
      const answered: typeof done = (answer) => {
        if (answer.ok && command.op === 'ReleaseTask') this.#releases.delete(command.fence);
        done(answer);
      };
      return submit(command, key, deadlineMs, answered, by);
    };
  }

  #onRequeue({ tasks }: CommandOf<'RequeueTasks'>): void {
    for (const { task, fence, wasSent } of tasks) {
      const held = this.#replica.state.tasks.get(task);
      const isStray = !this.#handed.has(fence) && held?.fence === fence && held.via === this.#replica.id;
      this.#hold(isStray, () => `requeues ${task} under fence ${fence}, which is not waiting there`);
      const truth = this.#takenBack.has(fence) && (this.#takenBack.get(fence) ?? wasSent);
      this.#hold(wasSent === truth, () => `requeues ${task} with wasSent ${wasSent}`);
      this.#requeueMs.set(fence, this.#clock.monotonicMs() + againMs);
    }
  }

  #onRelease({ task, fence, unsent }: CommandOf<'ReleaseTask'>): void {
    const release = this.#releases.get(fence);
    if (release === undefined) return;
    this.#hold(unsent !== release.wasSent, () => `releases ${task} with unsent ${unsent}`);
    release.dueMs = this.#clock.monotonicMs() + againMs;
  }

  #hold(condition: boolean, detail: () => string): void {
    hold(condition, 'delivered-once-or-returned', () => `${this.#replica.id} ${detail()}`);
  }
}
