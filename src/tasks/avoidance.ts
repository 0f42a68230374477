import type { AgentId } from '../core/ids.ts';
import { type Agent, isBroken } from '../registry/agent.ts';
import { restAt } from './resting.ts';
import type { StoredTask } from './stored-task.ts';
import { lastAttemptOf, namedAgentOf, type Task } from './task.ts';
import type { RoundFacts } from './workers.ts';

// A task avoids the agents that lost or failed it, so that one broken agent can't use up its attempts. `takers` are the
// agents that could take the task, now or once they have less to do.

type Takers = () => Iterable<AgentId>;

/** An agent claims again within this time after an attempt, or has stopped asking. */
const nextClaimMs = 5000;

/** A task that was passed to an agent can go to no other. */
const hasLeft = (task: Task, { id }: Agent): boolean => task.excluded.includes(id) && namedAgentOf(task) !== id;

/** True for some seconds, if another agent could take the task. Not for longer, because that one may never claim. */
export function isPassedOver(task: StoredTask, agent: Agent, ts: number, takers: Takers): boolean {
  if (ts >= task.exclusionEndsTs || !hasLeft(task, agent)) return false;
  for (const id of takers()) if (!task.excluded.includes(id)) return true;
  return false;
}

/** Whether the agent has had no success since, and either its breaker is open or the task has one attempt left. */
export const distrusts = (task: Task, agent: Agent): boolean =>
  agent.breaker !== undefined && hasLeft(task, agent) && (isBroken(agent) || task.attempt + 1 >= lastAttemptOf(task));

/**
 * True if the task distrusts this agent, for as long as a better one is at work and so will come to it. Among those
 * that it has left, that is one with fewer failures in a row.
 */
export function waitsForOther(facts: RoundFacts, task: StoredTask, agent: Agent, takers: Takers): boolean {
  if (!distrusts(task, agent)) return false;
  for (const id of takers()) {
    const other = facts.work.registry.get(id);
    // An agent is no better because the task was passed to it: others are asked only while it can't work.
    if (other !== undefined && (!task.excluded.includes(id) || failuresOf(other) < failuresOf(agent)) && isAtWork(facts, other))
      return true;
  }
  return false;
}

const failuresOf = ({ breaker }: Agent): number => breaker?.failures ?? 0;

export function isAtWork({ work, demand, memory, ts }: RoundFacts, agent: Agent): boolean {
  const { id } = agent;
  const isBetweenTasks = ts < memory.ofAgent(id).activeTs + nextClaimMs;
  return agent.load > 0 || isBetweenTasks || restAt(work, agent, ts - nextClaimMs) !== undefined || (demand.get(id)?.slots ?? 0) > 0;
}
