import type { AgentId, TaskId } from '../../src/core/ids.ts';
import type { SelfReport } from '../../src/tasks/strategies/strategy.ts';
import type { Task } from '../../src/tasks/task.ts';
import { spreadOf } from './figures.ts';
import type { Attempt, RecordedWork, Reply } from './recorded-work.ts';

/** The course of an attempt, in times since its assignment. Infinity stands for never. */
export interface Course {
  readonly replyMs: number;
  readonly reply: Reply;
  /** The last renewal of the lease; Infinity if they go on until the reply. */
  readonly renewedMs: number;
  /** True if the log doesn't say how this attempt would end. */
  readonly isGuess: boolean;
}

/** With fewer replies than this, an agent's speed at a type is taken to be that of the others. */
const leastForSpeed = 3;

const median = (values: readonly number[] = []): number | undefined => spreadOf(values).median ?? undefined;

/**
 * Predicts how an agent would do a task, from how the task and the agent did in the log. A failure or a hang belongs to
 * the task, and speed to the agent (docs/guide/testing.md, "Replay a log"). It also assumes:
 *
 * - An agent that never did a type doesn't take it, because claims are not in the log.
 * - Agents renew their leases in time, unless the log has an expiry. Soft leases expire like others.
 * - An attempt whose end is not in the log succeeds after the usual time.
 * - Submissions don't depend on results, no agent works ahead, and no task waits for a vote.
 */
export class WorkModel {
  readonly #work: RecordedWork;
  /** Median times until a reply: by type, and by agent and type. */
  readonly #usualMs = new Map<string, number | undefined>();
  readonly #restMs = new Map<AgentId, number>();
  /** The figures that each agent would report with its heartbeats. */
  readonly reports = new Map<AgentId, SelfReport>();

  constructor(work: RecordedWork) {
    this.#work = work;
    const times = new Map<string, number[]>();
    const replies = new Map<AgentId, NonNullable<Attempt['reply']>[]>();
    for (const { agent, type, reply } of [...work.attempts.values()].flat()) {
      if (reply === undefined || reply.command.op === 'ReleaseTask') continue;
      for (const key of [`\n${type}`, `${agent}\n${type}`]) append(times, key, reply.afterMs);
      append(replies, agent, reply);
    }
    for (const [key, all] of times) if (key.startsWith('\n') || all.length >= leastForSpeed) this.#usualMs.set(key, median(all));
    for (const [agent, { restsMs }] of work.behaviour) this.#restMs.set(agent, median(restsMs) ?? 0);
    for (const [agent, all] of replies) {
      const successRate = all.filter(({ command }) => command.op === 'CompleteTask').length / all.length;
      this.reports.set(agent, { latencyMs: median(all.map(({ afterMs }) => afterMs)), successRate });
    }
  }

  /** The time that the agent takes to ask for work again after a reply. */
  restMs(agent: AgentId): number {
    return this.#restMs.get(agent) ?? 0;
  }

  /** @param used the number of the task's attempts that have run their course so far. */
  courseOf({ id, type, fence }: Task, agent: AgentId, used: number): Course {
    const script = this.#scriptOf(id);
    // A task that failed or hung to the end would do so again.
    const attempt = script[used] ?? script.at(-1);
    const { wasLate = false, hasRenewed = false } = this.#work.behaviour.get(agent) ?? {};
    const ownRenewedMs = wasLate && !hasRenewed ? 0 : Infinity;
    const done = { op: 'CompleteTask', task: id, fence, result: 'null' } as const;
    if (attempt?.reply !== undefined) {
      const [here, there] = [agent, attempt.agent].map((one) => this.#usualMs.get(`${one}\n${type}`));
      const scale = here === undefined || there === undefined ? 1 : Math.max(1, here) / Math.max(1, there);
      const renewedMs = Math.min(ownRenewedMs, attempt.renewedMs ?? Infinity);
      return {
        replyMs: attempt.reply.afterMs * scale,
        reply: { ...attempt.reply.command, fence },
        renewedMs,
        isGuess: used >= script.length,
      };
    }
    if (attempt?.renewedMs !== undefined) return { replyMs: Infinity, reply: done, renewedMs: attempt.renewedMs, isGuess: false };
    const usualMs = this.#usualMs.get(`${agent}\n${type}`) ?? this.#usualMs.get(`\n${type}`) ?? Infinity;
    const seenMs = (this.#work.attempts.get(id) ?? []).map(
      ({ beganTs = Infinity, endedTs = this.#work.toTs, life }) => Math.min(endedTs, life.silentTs) - beganTs,
    );
    return { replyMs: Math.max(usualMs, ...seenMs), reply: done, renewedMs: ownRenewedMs, isGuess: true };
  }

  /** The attempts that ended by a reply, or by a lease that expired while the agent lived. */
  #scriptOf(task: TaskId): readonly Attempt[] {
    return (this.#work.attempts.get(task) ?? []).filter(
      ({ isTelling, reply, endedTs, life }) => isTelling && (reply !== undefined || (endedTs ?? Infinity) < life.silentTs),
    );
  }
}

function append<Key, Value>(lists: Map<Key, Value[]>, key: Key, value: Value): void {
  if (lists.get(key)?.push(value) === undefined) lists.set(key, [value]);
}
