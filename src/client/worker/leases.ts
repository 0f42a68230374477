import { defined } from '../../core/assert.ts';
import { isTemporary } from '../../core/retry.ts';
import type { QuorateClient } from '../client.ts';
import { type Attempt, type AttemptEvent, isProgressReport, type HeldRun } from './attempt.ts';
import { renewalTimeoutMs, WorkerLease } from './lease.ts';
import { cellOfTask, firstAnswerMs, leaveSilentNode } from './silent-node.ts';

/** The time between two ticks of an attempt at a crowded node. A long lease needs fewer. */
const restMs = { least: 250, most: 500 };

export interface LeasesParts {
  readonly client: QuorateClient;
  /** The agent's time to live. */
  readonly ttlMs: number;
  /** Tells an attempt that its lease has lapsed, or what the cluster has answered. */
  readonly step: (attempt: Attempt, event: AttemptEvent) => void;
  /** Called before each renewal. */
  readonly onRenewing: (attempt: Attempt) => void;
}

/**
 * The only owner of a worker's leases: it sends receipts and renewals, and tells each attempt when its lease lapses.
 * `WorkerLease` computes the times, and `Attempt` decides what a lapse means. A lapse ends no renewals, because a new
 * leader gives every lease its full time. A refusal does.
 *
 * The tasks of a run share one lease. A task gets its own once a tick finds it running, or it needs a renewal.
 */
export class Leases {
  readonly #parts: LeasesParts;
  readonly #leases = new WeakMap<HeldRun | Attempt, WorkerLease>();
  /** Ends the wait of an attempt whose handler needs a renewal first. */
  readonly #starts = new WeakMap<Attempt, () => void>();
  readonly #watchers = new WeakMap<Attempt, () => void>();
  /** At a crowded node, all renewals of this worker share a message. Other workers have other moments. */
  #originMs: number | undefined;

  constructor(parts: LeasesParts) {
    this.#parts = parts;
  }

  /** Tells the cluster that the tasks have arrived. If that fails, each needs a renewal before its handler. */
  async receive(attempts: readonly Attempt[]): Promise<void> {
    const { client, ttlMs } = this.#parts;
    const sentMs = this.#nowMs;
    const runs = new Set(attempts.map(({ run }) => run));
    for (const run of runs) this.#leases.set(run, new WorkerLease(run.leaseMs, ttlMs, sentMs, run.holdMs));
    const tasks = attempts.map(({ task }) => task);
    const timeoutMs = renewalTimeoutMs(Math.min(...[...runs].map(({ leaseMs }) => leaseMs)), ttlMs);
    const [receipt] = await Promise.allSettled([client.tasks.receive(tasks, { timeoutMs })]);
    if (receipt.status === 'fulfilled') for (const run of runs) this.#leases.get(run)?.onReceived(sentMs);
  }

  /** Undefined if the lease lets a handler begin. Otherwise resolves if a renewal is answered. */
  admit(attempt: Attempt, nowMs: number): Promise<void> | undefined {
    // Only a renewal brings the long lease of a patient agent.
    if (this.#leaseOf(attempt).allowsStart(attempt.isPatient || attempt.task.mustBegin !== false, nowMs)) return undefined;
    this.#ownLeaseOf(attempt).hasten(nowMs);
    this.#check(attempt, nowMs);
    return new Promise((resolve) => this.#starts.set(attempt, resolve));
  }

  /** Renews the lease with the next tick. */
  hasten(attempt: Attempt): void {
    this.#ownLeaseOf(attempt).hasten(this.#nowMs);
  }

  /** `pausedMs`: by how much this tick is late. */
  tick(attempt: Attempt, nowMs: number, pausedMs: number): void {
    // Only a running handler has work to lose.
    if (attempt.isAtWork) this.#ownLeaseOf(attempt).onPause(pausedMs, nowMs);
    this.#watchers.get(attempt)?.();
    this.#check(attempt, nowMs);
  }

  /** For how long the attempt needs no tick. One process may have thousands of workers. */
  restMsOf(attempt: Attempt): number {
    if (!attempt.news.isUnhurried) return 0;
    return Math.min(Math.max(this.#leaseOf(attempt).certainMs / 100, restMs.least), restMs.most);
  }

  /** True until the lease with which the run came is due for a renewal. */
  isFresh(run: HeldRun, nowMs: number): boolean {
    return this.#leases.get(run)?.isFresh(nowMs) === true;
  }

  /** False once the lease has lapsed, or the cluster has refused it. */
  isCertain(attempt: Attempt): boolean {
    return this.#leaseOf(attempt).lapseAt(this.#nowMs) === undefined;
  }

  /** Tells the time to the lease's deadline, now and at each change, until the returned function is called. */
  watch(attempt: Attempt, onTime: (leftMs: number) => void): () => void {
    let toldMs: number | undefined;
    const tell = (): void => {
      const { deadlineMs } = this.#leaseOf(attempt);
      if (deadlineMs !== toldMs) onTime(deadlineMs - this.#nowMs);
      toldMs = deadlineMs;
    };
    this.#watchers.set(attempt, tell);
    tell();
    return () => void this.#watchers.delete(attempt);
  }

  get #nowMs(): number {
    return this.#parts.client.surroundings.now();
  }

  #leaseOf(attempt: Attempt): WorkerLease {
    return defined(this.#leases.get(attempt) ?? this.#leases.get(attempt.run), 'each run has a lease');
  }

  /** The lease to change for this task: a renewal says nothing about the others of its run. */
  #ownLeaseOf(attempt: Attempt): WorkerLease {
    if (!this.#leases.has(attempt)) this.#leases.set(attempt, this.#leaseOf(attempt).split());
    return this.#leaseOf(attempt);
  }

  #check(attempt: Attempt, nowMs: number): void {
    const lease = this.#leaseOf(attempt);
    const reason = lease.lapseAt(nowMs);
    if (reason !== undefined) this.#parts.step(attempt, { is: 'lapse', reason });
    if (needsRenewals(attempt) && lease.isDue(attempt.phase, attempt.news.isFresh, nowMs))
      void this.#renew(attempt, this.#ownLeaseOf(attempt));
  }

  async #renew(attempt: Attempt, lease: WorkerLease): Promise<void> {
    const { client, ttlMs, step, onRenewing } = this.#parts;
    const { task, news } = attempt;
    onRenewing(attempt);
    const { progress, note, output, onTaken } = news.tell({ hasOutput: news.waitsForRenewal });
    const usualMs = renewalTimeoutMs(task.leaseMs, ttlMs);
    // After the loss of a crowded node, answers are late. To discard one, and to ask again, would double the wait.
    const options = { note, output, usage: news.usage, timeoutMs: news.isUnhurried ? 3 * usualMs : usualMs };
    const leave = (): void => client.reconnect(firstAnswerMs, cellOfTask(client, task));
    const stay = news.isUnhurried && !attempt.isPatient ? client.surroundings.after(usualMs, leave) : undefined;
    const sentMs = this.#nowMs;
    lease.onRenewalSent();
    try {
      const { leaseMs, cancelRequested, unhurried = false } = await client.tasks.heartbeat(task.taskId, task.fence, progress, options);
      onTaken();
      lease.onRenewed(leaseMs, sentMs, this.#nowMs);
      this.#watchers.get(attempt)?.();
      news.isUnhurried = unhurried;
      if (unhurried && attempt.isAtWork) lease.align((this.#originMs ??= sentMs - client.surroundings.random() * lease.intervalMs));
      if (cancelRequested) step(attempt, { is: 'stop', reason: 'cancelled' });
      this.#resumeStart(attempt);
    } catch (error) {
      if (isTemporary(error)) {
        lease.onRenewalFailed(this.#nowMs);
        if (needsRenewals(attempt)) leaveSilentNode(client, error, cellOfTask(client, task));
      } else {
        lease.onRenewalRefused();
        step(attempt, { is: 'stop', reason: 'lost' });
        this.#resumeStart(attempt);
      }
    } finally {
      stay?.();
    }
  }

  #resumeStart(attempt: Attempt): void {
    this.#starts.get(attempt)?.();
    this.#starts.delete(attempt);
  }
}

function needsRenewals({ phase, isPatient }: Attempt): boolean {
  switch (phase.is) {
    // The first renewal makes the attempt count, and a task without a slot may still go to another worker.
    case 'received':
    case 'waiting':
      return false;
    case 'starting':
    case 'running':
    case 'pausing':
      return true;
    // A cancelled task stays held while its handler cleans up. Otherwise its key would go to the next task.
    case 'stopping':
      return phase.reason === 'cancelled' || (isPatient && phase.reason === 'cut-off');
    case 'reporting':
      return isProgressReport(phase.report);
    case 'done':
      return false;
  }
}
