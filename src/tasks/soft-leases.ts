import type { AgentId } from '../core/ids.ts';
import type { Agent } from '../registry/agent.ts';
import { isAgentClosed, isBreakerInForce, mayWorkIn, roomAt } from './gates/agent.ts';
import { budgetGate } from './gates/budget.ts';
import type { GateTables } from './gates/gate.ts';
import { runningGate } from './gates/running.ts';
import { unnamed } from './passing.ts';
import { defaultSettings } from './queues.ts';
import type { SchedulerMemory } from './scheduler-memory.ts';
import type { StoredTask } from './stored-task.ts';
import type { Task } from './task.ts';
import { hasSlot, takeSlot } from './typed-slots.ts';
import type { Demand } from './workers.ts';

/**
 * The lease of a task at this agent. The default is made for programs, so a soft agent may ask for its time to live
 * instead, by a label. Any other lease was chosen for the task, and stays.
 */
export const leaseMsAt = (agent: Agent | undefined, leaseMs: number): number =>
  agent?.soft === true && agent.labels['quorate.lease'] === 'ttl' && leaseMs === defaultSettings.task.leaseMs
    ? Math.max(leaseMs, agent.ttlMs)
    : leaseMs;

/**
 * A call spends so many looks at tasks and agents on the first tasks, which a claim that doesn't wait must meet too.
 * It spends as many on the rest, from where the call before has stopped.
 */
const maxLookups = 5000;

/**
 * Of the tasks whose soft lease has run out, those that something could use: an able agent asks for the task, or
 * another task waits for its key, its place in the queue or its reserve. No more than can be used, in the given order.
 */
export function wantedOf(
  tables: GateTables,
  overdue: readonly StoredTask[],
  demand: Demand,
  ts: number,
  memory: SchedulerMemory,
): readonly Task[] {
  if (overdue.length === 0) return [];
  /** Slots of agents that tasks of this call will fill. */
  const slotsUsed = new Map<AgentId, number>();
  /** The rest of the `TypedSlots` of those agents. */
  const typedLeft = new Map<AgentId, Map<string | undefined, number>>();
  /** Signatures of tasks that no agent asks for. */
  const unwanted = new Set<string>();
  const from = memory.nextOverdue < overdue.length ? memory.nextOverdue : 0;
  memory.nextOverdue = 0;
  let lookups = 0;
  let isResumed = false;

  const mayLookAt = (at: number): boolean => {
    if (lookups >= maxLookups && !isResumed && at >= from) {
      lookups = 0;
      isResumed = true;
    }
    if (lookups++ < maxLookups) return true;
    if (isResumed) memory.nextOverdue ||= at;
    return false;
  };

  const isAskedFor = (task: StoredTask, at: number): boolean => {
    if (demand.size === 0 || tables.queues.of(task).pause !== undefined || !mayLookAt(at)) return false;
    const lost = task.with(unnamed(task, tables.version));
    const { signature } = lost;
    if (unwanted.has(signature)) return false;
    let isHolderAsking = false;
    for (const id of demand.keys()) {
      lookups++;
      const asked = demand.get(id);
      const agent = tables.registry.get(id);
      const used = slotsUsed.get(id) ?? 0;
      if (asked === undefined || agent === undefined || asked.types?.has(task.type) === false) continue;
      const byType = typedLeft.get(id) ?? asked.byType;
      if (!mayWorkIn(tables, task.swarm, agent) || (byType !== undefined && !hasSlot(byType, task.type))) continue;
      const breakerApplies = isBreakerInForce(tables, lost, agent, ts);
      const room = Math.min(asked.slots, roomAt(tables, agent, ts, false, breakerApplies));
      if (room <= used || isAgentClosed(tables, lost, agent, ts, false, breakerApplies)) continue;
      isHolderAsking ||= id === task.agent;
      if (id === task.agent) continue;
      slotsUsed.set(id, used + 1);
      if (byType === undefined) return true;
      const left = new Map(byType);
      takeSlot(left, task.type);
      typedLeft.set(id, left);
      return true;
    }
    if (!isHolderAsking) unwanted.add(signature);
    return false;
  };

  const holdsUpOthers = obstacleTest(tables, ts);
  // A patient holder may have a result. So it loses the task only if another agent asks for work.
  const isInTheWay = (task: Task, at: number): boolean => {
    const holder = task.agent === undefined ? undefined : tables.registry.get(task.agent);
    if (holder?.holdMs === undefined) return holdsUpOthers(task);
    return mayLookAt(at) && isAnotherAsking(holder.id, demand) && (tables.tasks.pending.waitsFor(holder.id) || holdsUpOthers(task));
  };

  // No one else will ever want a task that is being cancelled.
  return overdue.filter(
    (task, at) => task.state === 'cancelling' || isMissed(task, demand) || isInTheWay(task, at) || isAskedFor(task, at),
  );
}

/** Returns a test of whether a task holds up others. It counts the places of queues that its answers will free. */
function obstacleTest(tables: GateTables, ts: number): (task: Task) => boolean {
  const placesFreed = new Map<string, number>();
  return (task) => {
    const queue = tables.queues.of(task);
    const tally = tables.tasks.of(task.queue);
    const freed = placesFreed.get(task.queue) ?? 0;
    if (queue.pause !== undefined) return false;
    if (task.extras?.key !== undefined && tables.tasks.keys.isAwaited(task)) return true;
    const isFull = [runningGate, budgetGate].some((gate) => gate.room(queue, tally.held, ts) < 1 && gate.room(queue, 0, ts) >= 1);
    if (!isFull || (tally.byState.get('pending') ?? 0) <= freed) return false;
    placesFreed.set(task.queue, freed + 1);
    return true;
  };
}

/** The answer to its claim may have been lost with a node, and there may be no other agent to ask for it. */
function isMissed({ state, agent, type }: Task, demand: Demand): boolean {
  const asked = state === 'assigned' && agent !== undefined ? demand.get(agent) : undefined;
  return asked !== undefined && asked.slots > 0 && asked.types?.has(type) !== false;
}

function isAnotherAsking(holder: AgentId, demand: Demand): boolean {
  for (const id of demand.keys()) if (id !== holder && (demand.get(id)?.slots ?? 0) > 0) return true;
  return false;
}
