import { defined } from '../../core/assert.ts';
import { isTemporary } from '../../core/retry.ts';
import { TransientMap } from '../../core/transient-map.ts';
import type { QuorateClient } from '../client.ts';
import { type Attempt, type AttemptEvent, isOutcome } from './attempt.ts';
import { renewalTimeoutMs, WorkerLease } from './lease.ts';
import { cellOfTask, leaveSilentNode } from './silent-node.ts';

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
 */
export class Leases {
  readonly #parts: LeasesParts;
  readonly #leases = new TransientMap<Attempt, WorkerLease>();
  /** Ends the wait of an attempt whose handler needs a renewal first. */
  readonly #starts = new Map<Attempt, () => void>();

  constructor(parts: LeasesParts) {
    this.#parts = parts;
  }

  /** Tells the cluster that the tasks have arrived. If that fails, each needs a renewal before its handler. */
  async receive(attempts: readonly Attempt[]): Promise<void> {
    const { client, ttlMs } = this.#parts;
    const sentMs = this.#nowMs;
    for (const attempt of attempts) this.#leases.set(attempt, new WorkerLease(attempt.task.leaseMs, ttlMs, sentMs));
    const tasks = attempts.map(({ task }) => task);
    const timeoutMs = renewalTimeoutMs(Math.min(...tasks.map(({ leaseMs }) => leaseMs)), ttlMs);
    const [receipt] = await Promise.allSettled([client.tasks.receive(tasks, { timeoutMs })]);
    if (receipt.status === 'fulfilled') for (const attempt of attempts) this.#leases.get(attempt)?.onReceived(sentMs);
  }

  /** Undefined if the lease lets a handler begin. Otherwise resolves when it is renewed or over. */
  admit(attempt: Attempt): Promise<void> | undefined {
    const nowMs = this.#nowMs;
    const lease = defined(this.#leases.get(attempt), 'a starting attempt has a lease');
    if (lease.allowsStart(attempt.task.mustBegin !== false, nowMs)) return undefined;
    lease.hasten(nowMs);
    this.#check(attempt, lease, nowMs);
    return new Promise((resolve) => this.#starts.set(attempt, resolve));
  }

  /** Renews the lease with the next tick. */
  hasten(attempt: Attempt): void {
    this.#leases.get(attempt)?.hasten(this.#nowMs);
  }

  /** `pausedMs`: by how much this tick is late. */
  tick(nowMs: number, pausedMs: number): void {
    for (const [attempt, lease] of this.#leases) {
      // Only a running handler has work to lose.
      if (attempt.phase.is === 'running') lease.onPause(pausedMs, nowMs);
      this.#check(attempt, lease, nowMs);
    }
  }

  /** False once the lease has lapsed, or the cluster has refused it. */
  isCertain(attempt: Attempt): boolean {
    const lease = this.#leases.get(attempt);
    return lease !== undefined && lease.lapseAt(this.#nowMs) === undefined;
  }

  forget(attempt: Attempt): void {
    this.#leases.delete(attempt);
    this.#resumeStart(attempt);
  }

  get #nowMs(): number {
    return this.#parts.client.surroundings.now();
  }

  #check(attempt: Attempt, lease: WorkerLease, nowMs: number): void {
    const reason = lease.lapseAt(nowMs);
    if (reason !== undefined) this.#parts.step(attempt, { is: 'lapse', reason });
    if (needsRenewals(attempt) && lease.isDue(attempt.phase, attempt.news.isFresh, nowMs)) void this.#renew(attempt, lease);
  }

  async #renew(attempt: Attempt, lease: WorkerLease): Promise<void> {
    const { client, ttlMs, step, onRenewing } = this.#parts;
    const { task, news } = attempt;
    onRenewing(attempt);
    const { progress, note, onTaken } = news.tell({ hasOutput: false });
    const options = { note, usage: news.usage, timeoutMs: renewalTimeoutMs(task.leaseMs, ttlMs) };
    const sentMs = this.#nowMs;
    lease.onRenewalSent();
    try {
      const { leaseMs, cancelRequested } = await client.tasks.heartbeat(task.taskId, task.fence, progress, options);
      onTaken();
      lease.onRenewed(leaseMs, sentMs, this.#nowMs);
      if (cancelRequested) step(attempt, { is: 'stop', reason: 'cancelled' });
      this.#resumeStart(attempt);
    } catch (error) {
      if (isTemporary(error)) {
        lease.onRenewalFailed(this.#nowMs);
        if (needsRenewals(attempt)) leaveSilentNode(client, error, cellOfTask(client, task));
      } else {
        step(attempt, { is: 'stop', reason: 'lost' });
        this.forget(attempt);
      }
    }
  }

  #resumeStart(attempt: Attempt): void {
    this.#starts.get(attempt)?.();
    this.#starts.delete(attempt);
  }
}

function needsRenewals({ phase }: Attempt): boolean {
  switch (phase.is) {
    // The first renewal makes the attempt count, and a task without a slot may still go to another worker.
    case 'received':
    case 'waiting':
      return false;
    case 'starting':
    case 'running':
      return true;
    // A cancelled task stays held while its handler cleans up. Otherwise its key would go to the next task.
    case 'stopping':
      return phase.reason === 'cancelled';
    case 'reporting':
      return isOutcome(phase.report);
    case 'done':
      return false;
  }
}
