import { versionWith } from '../core/state-rules.ts';
import { type Agent, isBroken } from '../registry/agent.ts';
import { hasOutage, outageFailures } from './gates/outage.ts';
import { forgetRests } from './resting.ts';
import { fillSeat } from './seating.ts';
import { emitQueue, type TaskMachine } from './task-machine.ts';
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

const holderOf = ({ version, registry }: TaskMachine, { agent }: Task): Agent | undefined =>
  version < versionWith.breakers || agent === undefined ? undefined : registry.get(agent);

/**
 * Counts a failed or lost attempt of a task that its agent still holds. The same task counts once in a row, so one bad
 * task can't close all agents. An agent that loses many tasks counts once, also if their leases end one by one: a loss
 * counts only if the task was assigned after the last failure.
 */
export function countFailure(machine: TaskMachine, task: Task, error: string, kind: FailureKind): void {
  const { index, ts } = machine;
  const agent = holderOf(machine, task);
  if (agent === undefined || agent.breaker?.lastIndex === index) return;
  if (kind !== 'reported' && indexOfFence(task.fence) < (agent.breaker?.lastIndex ?? 0)) return;
  if (kind !== 'first-loss' || machine.version < versionWith.firstLossesMakeNoOutage) countForQueue(machine, task, error);
  const { failures: threshold, openMs } = machine.queues.of(task).settings.breaker;
  const failures = (agent.breaker?.failures ?? 0) + Number(agent.breaker?.lastTask !== task.id);
  const opens = !isBroken(agent) && failures >= threshold;
  const trialTs = opens ? ts + openMs : agent.breaker?.trialTs;
  machine.registry.setBreaker(agent.id, { failures, lastTask: task.id, lastIndex: index, trialTs });
  if (opens) onBreaker(machine, agent, 'open');
}

function countForQueue(machine: TaskMachine, task: Task, error: string): void {
  const { ts } = machine;
  const queue = machine.queues.of(task);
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
    sinceTs: machine.version >= versionWith.freeOutages && count >= outageFailures ? (queue.failures?.sinceTs ?? ts) : undefined,
  };
  if (count === outageFailures) emitQueue(machine, queue.name, 'outage');
}

/** A success closes the breaker of the task's agent, and ends the outage of its queue. */
export function countSuccess(machine: TaskMachine, task: Task): void {
  const agent = holderOf(machine, task);
  if (agent === undefined) return;
  const queue = machine.queues.of(task);
  if (hasOutage(queue)) emitQueue(machine, queue.name, 'recovered');
  queue.failures = undefined;
  closeBreaker(machine, agent);
  // A success during a rest began before it, and says nothing about the fault.
  forgetRests(machine, agent, machine.ts);
}

/** Forgets the agent's failures. */
export function closeBreaker(machine: TaskMachine, agent: Agent): void {
  const wasBroken = isBroken(agent);
  if (agent.breaker !== undefined) machine.registry.setBreaker(agent.id, undefined);
  if (wasBroken) onBreaker(machine, agent, 'closed');
}

/** Counts an assignment. If it is a trial of the agent, the next one has to wait. */
export function countTrial(machine: TaskMachine, task: Task): void {
  const agent = holderOf(machine, task);
  if (agent?.breaker?.trialTs === undefined) return;
  const isTrial = machine.version < versionWith.breakersByTask ? !machine.registry.areMostBroken : machine.ts >= agent.breaker.trialTs;
  if (!isTrial) return;
  machine.registry.setBreaker(agent.id, { ...agent.breaker, trialTs: machine.ts + machine.queues.of(task).settings.breaker.trialMs });
}

function onBreaker(machine: TaskMachine, agent: Agent, state: 'open' | 'closed'): void {
  machine.events.push({ kind: 'breaker', index: machine.index, ts: machine.ts, agent: agent.id, state });
  // The command that takes an agent down fills its seat itself, after it has marked all others too.
  if (agent.state === 'up') fillSeat(machine, agent.group);
}
