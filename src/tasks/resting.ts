import { type Agent, type Rest, restAt } from '../registry/agent.ts';
import type { TaskMachine } from './task-machine.ts';

// An agent rests while a fault of its surroundings, such as a usage limit, would fail every task.

/** An agent's word that it can't work. */
export interface RestRequest {
  readonly reason: string;
  /** Undefined if the agent doesn't know when it can work again. */
  readonly forMs?: number | undefined;
}

/** Rests of unknown length double from the first to the longest. */
const [firstMs, longestMs] = [5000, 600_000];
/** Otherwise an agent with a stale reset time would take and return tasks without a pause. */
const shortestMs = 1000;

/** Begins a rest, or extends the present one: several attempts of an agent meet the same fault. */
export function beginRest({ registry, ts }: TaskMachine, agent: Agent, queue: string, { reason, forMs }: RestRequest): Rest {
  const present = restAt(agent, ts);
  const count = present?.count ?? (agent.rest?.count ?? 0) + 1;
  const untilTs = ts + Math.max(shortestMs, forMs ?? Math.min(longestMs, firstMs * 2 ** (count - 1)));
  const rest = present !== undefined && present.untilTs > untilTs ? present : { reason, untilTs, queue, count };
  registry.setRest(agent.id, rest);
  return rest;
}

/** Called with a success. One that comes during the rest began before it, and says nothing about the fault. */
export function forgetRest({ registry, ts }: TaskMachine, agent: Agent): void {
  if (agent.rest !== undefined && restAt(agent, ts) === undefined) registry.setRest(agent.id, undefined);
}
