import { agentId } from '../../core/ids.ts';
import { type Agent, capacityOf } from '../../registry/agent.ts';
import { isSuspect, namedAgentOf, type Task } from '../task.ts';
import type { GateTables } from './gate.ts';

type Tables = Pick<GateTables, 'version' | 'registry' | 'seats'>;

/** True for an agent with a role while another one holds its group's seat. */
export function isBackup({ version, registry, seats }: Tables, { id, role, group }: Agent): boolean {
  if (role === undefined || group === undefined) return false;
  return version < 3 ? role === 'backup' && registry.hasPrimary(group) : seats.get(group)?.holder !== id;
}

/** When the agent's breaker lets the next task through; undefined if it keeps none from the agent. */
export const trialTsOf = ({ registry }: Tables, { breaker }: Agent): number | undefined =>
  breaker?.trialTs === undefined || registry.areMostBroken ? undefined : breaker.trialTs;

/** How many more tasks the agent may hold. Only plain work comes ahead of need. */
export function roomAt(tables: Tables, agent: Agent, ts: number, isPlain: boolean): number {
  // Before version 3, only the leader keeps tasks from a backup.
  if (agent.state !== 'up' || (tables.version >= 3 && isBackup(tables, agent))) return 0;
  const trialTs = trialTsOf(tables, agent);
  if (trialTs !== undefined) return Math.min(Number(ts >= trialTs), agent.concurrency - agent.load);
  return (isPlain && agent.soft !== true ? capacityOf(agent) : agent.concurrency) - agent.load;
}

/** A task that crashes its agents takes its neighbours along. So no agent holds two that may be such tasks. */
export function holdsSuspect({ tasks }: Pick<GateTables, 'tasks'>, { id }: Agent): boolean {
  for (const task of tasks.assignedTo(id)) if (isSuspect(task)) return true;
  return false;
}

/** Whether the task was passed to another agent. It waits only for one that is up: others may never come back. */
export function isForOther({ version, registry }: Tables, task: Task, { id }: Agent): boolean {
  const named = namedAgentOf(task);
  return named !== undefined && named !== id && (version < 4 || registry.get(agentId(named))?.state === 'up');
}

/** Whether the agent can't take the task now. */
export const isAgentClosed = (tables: GateTables, task: Task, agent: Agent, ts: number, isPlain: boolean): boolean =>
  roomAt(tables, agent, ts, isPlain) < 1 ||
  isForOther(tables, task, agent) ||
  !tables.registry.satisfies(agent.id, task.requires, task.swarm) ||
  (isSuspect(task) && holdsSuspect(tables, agent));
