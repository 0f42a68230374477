import type { Agent } from '../../registry/agent.ts';
import type { Task } from '../task.ts';
import type { Learning } from './learning.ts';
import type { TrackRecord } from './track-record.ts';

/** An agent's report in its last heartbeat. It is never trusted for safety. */
export interface SelfReport {
  readonly load?: number | undefined;
  readonly latencyMs?: number | undefined;
  readonly successRate?: number | undefined;
}

/** The leader's memory of the tasks that it gave to an agent. */
export interface Given {
  /** Number of the leader's last choice of this agent. */
  turn: number;
  /** Tasks given / weight. */
  share: number;
  readonly record: TrackRecord;
}

/** An agent that asks for work. */
export interface Candidate {
  readonly agent: Agent;
  /** Number of tasks that it holds, or that are on their way to it. */
  readonly load: number;
  readonly given: Given;
}

/** The weights of the strategy `load-aware`. */
export interface LoadWeights {
  readonly load: number;
  readonly latency: number;
  readonly failures: number;
}

/** The facts that a score may use besides the candidate. */
export interface Knowledge {
  readonly weights: LoadWeights;
  readonly learning: Learning;
  reportOf(agent: Agent): SelfReport | undefined;
}

/** Chooses among the agents that can take a task. */
export interface Strategy {
  /** The agent's place in a pool; the lowest comes first. It must not fall when the agent gets a task. */
  order(candidate: Candidate): number;
  /** If given, the pool's first 16 agents are compared by it; the lowest wins. Never negative. */
  score?(candidate: Candidate, task: Task, knowledge: Knowledge): number;
  /** The score learns. A guard compares it with the order alone, and turns it off if it does harm. */
  readonly learns?: true;
  /** The order already gives each agent its turn, so an agent that fails yields to no other. */
  readonly takesTurns?: true;
}

/** False if a further task would come ahead of need. */
export const hasFreeSlot = ({ load, agent }: Candidate): boolean => load < agent.concurrency;

/** The part of the agent's slots that are in use. */
export const usedPart = ({ load, agent }: Candidate): number => load / agent.concurrency;

/** The same with one more task. */
export const usedPartAfter = ({ load, agent }: Candidate): number => (load + 1) / agent.concurrency;
