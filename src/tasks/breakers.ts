import { versionWith } from '../core/state-rules.ts';
import { type Agent, isBroken } from '../registry/agent.ts';
import { hasOutage, outageFailures } from './gates/outage.ts';
import { forgetRests } from './resting.ts';
import { fillSeat } from './seating.ts';
import { emitQueue, type TaskApplyContext } from './task-apply-context.ts';
import { indexOfFence, type Task } from './task.ts';

// Failed attempts in a row open the breaker of their agent, and many of them make an outage of their queue.

/** Length of the error that a queue keeps for explanations. */
const maxErrorKept = 200;

/**
 * - `reported`: the agent has answered with an error, or the attempt has timed out.
 * - `first-loss`: the task was lost, and returns to its queue with at most one attempt used. That says nothing about
 *   the queue: one broken link loses the tasks of a whole fleet, and an outage would last until a long task succeeds.
 * - `further-loss`: any other loss.
 */
export type FailureKind = 'reported' | 'first-loss' | 'further-loss';

const holderOf = ({ version, registry }: TaskApplyContext, { agent }: Task): Agent | undefined =>
  version < versionWith.breakers || agent === undefined ? undefined : registry.get(agent);

/**
 * Counts a failed or lost attempt of a task that its agent still holds. The same task counts once in a row, so one bad
 * task can't close all agents. An agent that loses many tasks counts once, also if their leases end one by one: a loss
 * counts only if the task was assigned after the last failure.
 */
export function countFailure(context: TaskApplyContext, task: Task, error: string, kind: FailureKind): void {
  const { index, ts } = context;
  const agent = holderOf(context, task);
  if (agent === undefined || agent.breaker?.lastIndex === index) return;
  if (kind !== 'reported' && indexOfFence(task.fence) < (agent.breaker?.lastIndex ?? 0)) return;
  if (kind !== 'first-loss' || context.version < versionWith.firstLossesMakeNoOutage) countForQueue(context, task, error);
  const { failures: threshold, openMs } = context.queues.of(task).settings.breaker;
  const failures = (agent.breaker?.failures ?? 0) + Number(agent.breaker?.lastTask !== task.id);
  const opens = !isBroken(agent) && failures >= threshold;
  const trialTs = opens ? ts + openMs : agent.breaker?.trialTs;
  context.registry.setBreaker(agent.id, { failures, lastTask: task.id, lastIndex: index, trialTs });
  if (opens) onBreaker(context, agent, 'open');
}

function countForQueue(context: TaskApplyContext, task: Task, error: string): void {
  const { ts } = context;
  const queue = context.queues.of(task);
  if (queue.failures?.lastTask === task.id) return;
  const count = (queue.failures?.count ?? 0) + 1;
  const trialTs = count === outageFailures ? ts + queue.settings.breaker.trialMs : (queue.failures?.trialTs ?? 0);
  // Not `slice`, which may split a surrogate pair.
  queue.failures = {
    count,
    lastTask: task.id,
    lastError: Array.from(error.slice(0, 2 * maxErrorKept))
      .slice(0, maxErrorKept)
      .join(''),
    trialTs,
    sinceTs: context.version >= versionWith.freeOutages && count >= outageFailures ? (queue.failures?.sinceTs ?? ts) : undefined,
  };
  if (count === outageFailures) emitQueue(context, queue.name, 'outage');
}

/** A success closes the breaker of the task's agent, and ends the outage of its queue. */
export function countSuccess(context: TaskApplyContext, task: Task): void {
  const agent = holderOf(context, task);
  if (agent === undefined) return;
  const queue = context.queues.of(task);
  if (hasOutage(queue)) emitQueue(context, queue.name, 'recovered');
  queue.failures = undefined;
  closeBreaker(context, agent);
  // A success during a rest began before it, and says nothing about the fault.
  forgetRests(context, agent, context.ts);
}

/** Forgets the agent's failures. */
export function closeBreaker(context: TaskApplyContext, agent: Agent): void {
  const wasBroken = isBroken(agent);
  if (agent.breaker !== undefined) context.registry.setBreaker(agent.id, undefined);
  if (wasBroken) onBreaker(context, agent, 'closed');
}

/** Counts an assignment. If it is a trial of the agent, the next one has to wait. */
export function countTrial(context: TaskApplyContext, task: Task): void {
  const agent = holderOf(context, task);
  if (agent?.breaker?.trialTs === undefined) return;
  const isTrial = context.version < versionWith.breakersByTask ? !context.registry.areMostBroken : context.ts >= agent.breaker.trialTs;
  if (!isTrial) return;
  context.registry.setBreaker(agent.id, { ...agent.breaker, trialTs: context.ts + context.queues.of(task).settings.breaker.trialMs });
}

function onBreaker(context: TaskApplyContext, agent: Agent, state: 'open' | 'closed'): void {
  context.events.push({ kind: 'breaker', index: context.index, ts: context.ts, agent: agent.id, state });
  // The command that takes an agent down fills its seat itself, after it has marked all others too.
  if (agent.state === 'up') fillSeat(context, agent.group);
}
