import type { AgentId, LogIndex } from '../core/ids.ts';

/**
 * An agent's state in the log: `up` until it is drained, lost or deregistered. Its current activity is volatile and not
 * in the log.
 */
export type AgentState = 'up' | 'draining' | 'down';

/** The data of an agent's registration. */
export interface AgentProfile {
  readonly agent: AgentId;
  readonly capabilities: readonly string[];
  readonly swarms: readonly string[];
  readonly concurrency: number;
  readonly weight: number;
  readonly labels: Readonly<Record<string, string>>;
  /** The leader marks the agent down after this many milliseconds without a sign of life. */
  readonly ttlMs: number;
  readonly role: 'primary' | 'backup' | undefined;
  readonly group: string | undefined;
  /** Name of the node that accepted the registration. */
  readonly node: string;
  /**
   * Number of tasks that the agent may hold beyond its concurrency. It doesn't work on them yet, but begins the next
   * one without waiting for the cluster.
   */
  readonly ahead?: number | undefined;
  /**
   * True if the agent keeps a task beyond its lease, as long as no other agent could take it. This suits AI agents,
   * which may think for a long time without a call.
   */
  readonly soft?: boolean | undefined;
  /** If set, the agent gets only tasks of these queues. */
  readonly queues?: readonly string[] | undefined;
  /** Agents of one account share a usage limit, so they rest together. */
  readonly account?: string | undefined;
  /** Set only for a *patient* agent, which works on through outages: the lease of the tasks that it has begun. */
  readonly holdMs?: number | undefined;
}

/** A time in which an agent or an account gets no tasks, because an agent has said that it can't work. */
export interface Rest {
  readonly reason: string;
  readonly untilTs: number;
  /**
   * Each agent's rest ends up to this much later than `untilTs`, by a hash of its id, so that they don't resume
   * together.
   */
  readonly spreadMs: number;
  /** The queue of the task that the agent returned when it asked for the rest. */
  readonly queue: string;
  /** Rests since the last success, this one included. */
  readonly count: number;
}

/** An agent's circuit breaker: it counts the agent's consecutive failed attempts. */
export interface Breaker {
  readonly failures: number;
  readonly lastTask: string;
  readonly lastIndex: LogIndex;
  /** Set while the breaker is open. The agent gets no task before this time, and then one task as a trial. */
  readonly trialTs: number | undefined;
}

/** The times of an agent that is down. */
export interface AgentLoss {
  /** When it is forgotten. */
  readonly forgetTs: number;
  /** When it was marked down; undefined if that was before state version 9. */
  readonly downTs: number | undefined;
}

export interface Agent extends Omit<AgentProfile, 'agent'> {
  readonly id: AgentId;
  /** The log index of the registration, so it rises with each one. Requests with an older generation are rejected. */
  readonly generation: number;
  readonly state: AgentState;
  /** Number of its assigned, running and cancelling tasks. */
  readonly load: number;
  readonly registeredIndex: LogIndex;
  /** Id of the token that registered it. */
  readonly by?: string | undefined;
  /** A new registration keeps the breaker, because a worker that crashes in a loop registers each time. */
  readonly breaker?: Breaker | undefined;
  /** The agent's last rest, apart from its account's. It is kept until the next success, so that `count` can grow. */
  readonly rest?: Rest | undefined;
  /**
   * For a draining agent, the time by which it must return its tasks. For an agent that went down while it was
   * draining, the time at which it went down.
   */
  readonly drainEndsTs?: number | undefined;
  /** Set while it is down, from state version 9 on. */
  readonly loss?: AgentLoss | undefined;
}

/**
 * The length that the limits add for each capability, swarm or queue, to account for its memory in the indexes. A name
 * takes about 80 bytes there, or 400 if no other agent has it.
 */
const nameOverhead = 200;

/** Length of the text of a registration, as the limits count it. */
export function registrationLength({
  capabilities,
  swarms,
  labels,
  queues = [],
  account = '',
}: Pick<AgentProfile, 'capabilities' | 'swarms' | 'labels' | 'queues' | 'account'>): number {
  let { length } = account;
  for (const name of [...capabilities, ...swarms, ...queues]) length += name.length + nameOverhead;
  for (const [name, value] of Object.entries(labels)) length += name.length + value.length;
  return length;
}

/** True while the agent's breaker is open, also once its open time is over. */
export const isBroken = ({ breaker }: Agent): boolean => breaker?.trialTs !== undefined;

/** Number of tasks that the agent may hold. */
export const capacityOf = ({ concurrency, ahead = 0 }: Agent): number => concurrency + ahead;
