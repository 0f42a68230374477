import type { Agent } from '../../registry/agent.ts';
import type { Queue } from '../queues.ts';
import type { Task } from '../task.ts';
import { afterGate } from './after.ts';
import { isAgentClosed } from './agent.ts';
import { agreementGate } from './agreement.ts';
import { approvalGate } from './approval.ts';
import { batchBudgetGate, exhaustionOf } from './batch-budget.ts';
import { batchGate } from './batch.ts';
import { budgetGate } from './budget.ts';
import type { GateTables, QueueGate, TaskGate } from './gate.ts';
import { keyGate } from './key.ts';
import { outageGate } from './outage.ts';
import { pausedGate } from './paused.ts';
import { raceGate } from './race.ts';
import { rateGate } from './rate.ts';
import { runningGate } from './running.ts';
import { taskBudgetGate } from './task-budget.ts';
import { timeGate } from './time.ts';
import { waitGate } from './wait.ts';

// A new gate is a file and a name in one of these lists.
export const taskGates: readonly TaskGate[] = [
  afterGate,
  approvalGate,
  waitGate,
  agreementGate,
  taskBudgetGate,
  timeGate,
  keyGate,
  batchGate,
  batchBudgetGate,
  raceGate,
];
export const queueGates: readonly QueueGate[] = [pausedGate, runningGate, rateGate, budgetGate, outageGate];

export type GateName = TaskGate['name'] | QueueGate['name'] | 'agent';

/**
 * The gates that keep a waiting task from starting at `ts`, its own first. The gate `agent` is looked at if one is
 * given. `apply` skips an assignment with a closed gate, the leader proposes none, and `explain` prints them.
 */
export function closedGates(
  tables: GateTables,
  task: Task,
  agent: Agent | undefined,
  ts: number,
  breakerApplies?: boolean,
): readonly GateName[] {
  const closed: GateName[] = [];
  for (const gate of taskGates) if (gate.isClosed(tables, task, ts)) closed.push(gate.name);
  const queue = tables.queues.of(task);
  const { held } = tables.tasks.of(task.queue);
  let isPlain = task.extras?.key === undefined;
  for (const gate of queueGates) {
    const room = gate.room(queue, held, ts);
    if (room < 1) closed.push(gate.name);
    if (room < Infinity) isPlain = false;
  }
  if (agent !== undefined && isAgentClosed(tables, task, agent, ts, isPlain, breakerApplies)) closed.push('agent');
  return closed;
}

/** How many more tasks of the queue may start at `ts`; Infinity if it has no limit. */
export function roomIn({ tasks }: GateTables, queue: Queue, ts: number): number {
  const { held } = tasks.of(queue.name);
  let room = Infinity;
  for (const gate of queueGates) room = Math.min(room, gate.room(queue, held, ts));
  return room;
}

/** The time before which no task of the queue can start, unless a command changes it or one of its attempts ends. */
export function closedUntilTs({ tasks }: GateTables, queue: Queue, ts: number): number {
  const { held } = tasks.of(queue.name);
  let untilTs = ts;
  for (const gate of queueGates) if (gate.room(queue, held, ts) < 1) untilTs = Math.max(untilTs, gate.opensTs?.(queue, ts) ?? Infinity);
  return untilTs;
}

/** Whether a running task should stop before its next step, because its own budget or that of its batch is used up. */
export const isOverBudget = (tables: GateTables, task: Task, ts: number): boolean =>
  taskBudgetGate.isClosed(tables, task, ts) || exhaustionOf(tables.batches.owning(task)) !== undefined;
