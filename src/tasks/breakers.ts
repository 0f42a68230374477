import { versionWith } from '../core/state-rules.ts';
import type { Agent } from '../registry/agent.ts';
import { trialTsOf } from './gates/agent.ts';
import { hasOutage, outageFailures } from './gates/outage.ts';
import { forgetRests } from './resting.ts';
import { fillSeat, isBroken } from './seating.ts';
import { emitQueue, type TaskMachine } from './task-machine.ts';
import { indexOfFence, type Task } from './task.ts';

// Failed attempts in a row open the breaker of their agent, and many of them make an outage of their queue.

/** Length of the error that a queue keeps for explanations. */
const maxErrorKept = 200;

const holderOf = ({ version, registry }: TaskMachine, { agent }: Task): Agent | undefined =>
  version < versionWith.breakers || agent === undefined ? undefined : registry.get(agent);

/**
 * Counts a failed or lost attempt of a task that its agent still holds. The same task counts once in a row, so one bad
 * task can't close all agents. An agent that loses many tasks counts once, also if their leases end one by one: a loss
 * counts only if the task was assigned after the last failure.
 */
export function countFailure(machine: TaskMachine, task: Task, error: string, isLost: boolean): void {
  const { index, ts } = machine;
  const agent = holderOf(machine, task);
  if (agent === undefined || agent.breaker?.lastIndex === index) return;
  if (isLost && indexOfFence(task.fence) < (agent.breaker?.lastIndex ?? 0)) return;
  const queue = machine.queues.of(task);
  const { failures: threshold, openMs, trialMs } = queue.settings.breaker;
  if (queue.failures?.lastTask !== task.id) {
    const count = (queue.failures?.count ?? 0) + 1;
    const trialTs = count === outageFailures ? ts + trialMs : (queue.failures?.trialTs ?? 0);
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
  const failures = (agent.breaker?.failures ?? 0) + Number(agent.breaker?.lastTask !== task.id);
  const opens = !isBroken(agent) && failures >= threshold;
  const trialTs = opens ? ts + openMs : agent.breaker?.trialTs;
  machine.registry.setBreaker(agent.id, { failures, lastTask: task.id, lastIndex: index, trialTs });
  if (opens) onBreaker(machine, agent, 'open');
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
  if (agent?.breaker === undefined || trialTsOf(machine, agent) === undefined) return;
  machine.registry.setBreaker(agent.id, { ...agent.breaker, trialTs: machine.ts + machine.queues.of(task).settings.breaker.trialMs });
}

function onBreaker(machine: TaskMachine, agent: Agent, state: 'open' | 'closed'): void {
  machine.events.push({ kind: 'breaker', index: machine.index, ts: machine.ts, agent: agent.id, state });
  // The command that takes an agent down fills its seat itself, after it has marked all others too.
  if (agent.state === 'up') fillSeat(machine, agent.group);
}
