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
  /** It keeps a task beyond its lease for as long as nothing else could use it. For agents that think for long. */
  readonly soft?: boolean | undefined;
  /** It gets only tasks of these queues. */
  readonly queues?: readonly string[] | undefined;
  /** Agents of one account share a usage limit, so they rest together. */
  readonly account?: string | undefined;
  /** Set for a patient agent: the lease of the tasks that it has begun (`src/core/patient-lease.ts`). */
  readonly holdMs?: number | undefined;
}

/** A time in which an agent or an account gets no tasks, because an agent has said that it can't work. */
export interface Rest {
  readonly reason: string;
  readonly untilTs: number;
  /** Each agent rests for its own part of this time longer, so that they don't all start together. */
  readonly spreadMs: number;
  /** The queue of the task that it gave back. */
  readonly queue: string;
  /** Rests since the last success, this one included. */
  readonly count: number;
}

/** The attempts that have failed at an agent in a row. */
export interface Breaker {
  readonly failures: number;
  readonly lastTask: string;
  readonly lastIndex: LogIndex;
  /** Set once the breaker is open: from then on the agent gets one task, as a trial. */
  readonly trialTs: number | undefined;
}

export interface Agent extends Omit<AgentProfile, 'agent'> {
  readonly id: AgentId;
  /** Rises with every registration. Requests with an older one are rejected. */
  readonly generation: number;
  readonly state: AgentState;
  /** Number of its assigned, running and cancelling tasks. */
  readonly load: number;
  readonly registeredIndex: LogIndex;
  /** Id of the token that registered it. */
  readonly by?: string | undefined;
  /** It outlasts a new registration, because a worker that crashes in a loop registers each time. */
  readonly breaker?: Breaker | undefined;
  /** Its own last rest. It stays after its end, until the agent's next success. */
  readonly rest?: Rest | undefined;
  /** While it drains: when it must return what it still holds. If it was lost while it drained: when that was. */
  readonly drainEndsTs?: number | undefined;
}

/**
 * Memory of a capability or swarm beyond its text, in characters: about 80 bytes in the indexes, or 400 if no other
 * agent has it.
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

/** Number of tasks that the agent may hold. */
export const capacityOf = ({ concurrency, ahead = 0 }: Agent): number => concurrency + ahead;
