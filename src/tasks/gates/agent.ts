import { type AgentId, agentId } from '../../core/ids.ts';
import { isInstructionCapability, modelCapability } from '../../core/instructions.ts';
import { versionWith } from '../../core/state-rules.ts';
import { withoutBuiltIn } from '../../core/steps.ts';
import { type Agent, capacityOf, isBroken } from '../../registry/agent.ts';
import { maxHeldNames } from '../limits.ts';
import { isUnavailable, restAt } from '../resting.ts';
import { isSuspect, namedAgentOf, type Task } from '../task.ts';
import type { GateTables } from './gate.ts';

type Tables = Pick<GateTables, 'version' | 'registry' | 'seats' | 'tasks'>;

/** True for an agent with a role while another one holds its group's seat. */
export function isBackup({ version, registry, seats }: Omit<Tables, 'tasks'>, { id, role, group }: Agent): boolean {
  if (role === undefined || group === undefined) return false;
  return version < versionWith.seats ? role === 'backup' && registry.hasPrimary(group) : seats.get(group)?.holder !== id;
}

/**
 * Whether open breakers keep such tasks from their agents. They don't if most agents that could take the tasks have an
 * open one, because then the tasks are probably at fault. Only the leader knows the types that agents ask for, so it
 * passes a narrower `takes`.
 */
export function breakersApply(
  tables: GateTables,
  task: Task,
  ts: number,
  takes = (agent: Agent): boolean => isAble(tables, task, agent) && !isBackup(tables, agent),
  budget?: { lookups: number },
): boolean {
  const { version, registry } = tables;
  if (version < versionWith.breakersByTask) return !registry.areMostBroken;
  return (
    awaitedFor(tables, task, ts) === undefined && !registry.areMostBrokenAmong(registry.able(task.requires, task.swarm, budget), takes)
  );
}

/** Whether the agent's breaker is open, and counts for this task. */
export const isBreakerInForce = (tables: GateTables, task: Task, agent: Agent, ts: number): boolean =>
  isBroken(agent) && breakersApply(tables, task, ts);

/** How many tasks an open breaker lets through: one as a trial, if that is due and a slot is free. */
export const trialRoomAt = ({ breaker, concurrency, load }: Agent, ts: number): number =>
  Math.min(Number(ts >= (breaker?.trialTs ?? 0)), concurrency - load);

/** Whether the agent's tasks name so many predecessors that it gets no further ones. */
export const holdsManyNames = ({ version, tasks }: Tables, { id }: Agent): boolean =>
  version >= versionWith.boundedPredecessors && tasks.namesAt(id) >= maxHeldNames;

/** How many more tasks the agent may hold. Only plain work comes ahead of need. */
export function roomAt(tables: Tables, agent: Agent, ts: number, isPlain: boolean, breakerApplies: boolean): number {
  // Before version 3, only the leader keeps tasks from a backup.
  if (agent.state !== 'up' || (tables.version >= versionWith.seats && isBackup(tables, agent)) || holdsManyNames(tables, agent)) return 0;
  if (restAt(tables, agent, ts) !== undefined) return 0;
  if (breakerApplies && isBroken(agent)) return trialRoomAt(agent, ts);
  return (isPlain && agent.soft !== true ? capacityOf(agent) : agent.concurrency) - agent.load;
}

/** A task that crashes its agents takes its neighbours along. So no agent holds two that may be such tasks. */
export const holdsSuspect = ({ tasks }: Pick<GateTables, 'tasks'>, { id }: Agent): boolean => tasks.holdsSuspect(id);

/** An agent whose token is for one swarm gets no tasks that are of no swarm. */
export const mayWorkIn = ({ tokens }: Pick<GateTables, 'tokens'>, swarm: string | undefined, { by }: Agent): boolean =>
  swarm !== undefined || by === undefined || tokens.get(by)?.swarm === undefined;

export const servesQueue = ({ queues }: Agent, queue: string): boolean => queues?.includes(queue) ?? true;

/** A model would answer any task with a text. So a task must have instructions, or name one of its capabilities. */
export const isMeantFor = ({ version }: Pick<Tables, 'version'>, requires: readonly string[], { capabilities }: Agent): boolean =>
  !capabilities.includes(modelCapability) ||
  version < versionWith.instructions ||
  requires.some(isInstructionCapability) ||
  withoutBuiltIn(requires).length > 0;

type Needs = Pick<Task, 'requires' | 'swarm' | 'queue'> & Partial<Pick<Task, 'extras'>>;

/** Whether the agent's name, capabilities, swarms, queues and token suit the task. */
export const isAble = (tables: GateTables, { requires, swarm, queue, extras }: Needs, agent: Agent): boolean =>
  (extras?.to ?? agent.id) === agent.id &&
  servesQueue(agent, queue) &&
  isMeantFor(tables, requires, agent) &&
  mayWorkIn(tables, swarm, agent) &&
  tables.registry.satisfies(agent.id, requires, swarm);

/**
 * The agent for which the task waits. A task that was passed on waits only for one that can take it: others may never
 * do so. After a usage limit it waits from the reset on, so no agent of the same account takes it by waking earlier.
 */
export function awaitedFor(tables: GateTables, task: Task, ts: number): AgentId | undefined {
  const named = namedAgentOf(task);
  if (named === undefined) return undefined;
  if (task.extras?.to !== undefined) return agentId(named);
  const heir = tables.registry.get(agentId(named));
  if (heir !== undefined && isUnavailable(tables, heir, ts)) return undefined;
  if (tables.version >= versionWith.backupsNotAwaited && heir !== undefined && isBackup(tables, heir)) return undefined;
  return tables.version < versionWith.passedTasksReopen || (heir?.state === 'up' && isAble(tables, task, heir))
    ? agentId(named)
    : undefined;
}

/** Whether the task waits for another agent. */
export const isForOther = (tables: GateTables, task: Task, { id }: Agent, ts: number): boolean =>
  (awaitedFor(tables, task, ts) ?? id) !== id;

/** Whether the agent can't take the task now. */
export const isAgentClosed = (
  tables: GateTables,
  task: Task,
  agent: Agent,
  ts: number,
  isPlain: boolean,
  breakerApplies = isBreakerInForce(tables, task, agent, ts),
): boolean =>
  roomAt(tables, agent, ts, isPlain, breakerApplies) < 1 ||
  isForOther(tables, task, agent, ts) ||
  !servesQueue(agent, task.queue) ||
  !isMeantFor(tables, task.requires, agent) ||
  // The leader may have chosen the agent for another submission of this id, which was then rejected.
  (tables.version >= versionWith.swarmOfToken && !mayWorkIn(tables, task.swarm, agent)) ||
  !tables.registry.satisfies(agent.id, task.requires, task.swarm) ||
  (isSuspect(task) && holdsSuspect(tables, agent));
