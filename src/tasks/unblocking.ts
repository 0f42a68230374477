import { versionWith } from '../core/state-rules.ts';
import type { Agent } from '../registry/agent.ts';
import { afterGate } from './gates/after.ts';
import { agreementGate } from './gates/agreement.ts';
import { approvalGate } from './gates/approval.ts';
import { taskBudgetGate } from './gates/task-budget.ts';
import { waitGate } from './gates/wait.ts';
import type { TaskMachine } from './task-machine.ts';
import type { StoredTask } from './stored-task.ts';
import type { Task } from './task.ts';
import { become, end } from './transitions.ts';

const namesPerMove = 16;

const blockingGates = [afterGate, approvalGate, waitGate, agreementGate, taskBudgetGate];

/** Whether a gate is closed behind which tasks are `blocked`. */
export const isBlocked = (machine: TaskMachine, task: Task): boolean =>
  blockingGates.some((gate) => gate.isClosed(machine, task, machine.ts));

/** Called when a gate of a blocked task has opened. If it was the last one, the task's turn counts from now. */
export function onGateOpened(machine: TaskMachine, task: StoredTask, reason: string, note?: string): void {
  if (isBlocked(machine, task)) become(machine, task, 'blocked', {}, reason, note);
  else become(machine, task, 'pending', { notBeforeTs: Math.max(task.notBeforeTs, machine.ts) }, reason, note);
}

export function approve(machine: TaskMachine, task: StoredTask, note: string | undefined): void {
  machine.tasks.move(task, { extras: { ...task.extras, asked: undefined } });
  onGateOpened(machine, task, 'approved', note);
}

/** As how many moves the end of a task counts: it leaves the edges of its predecessors, and dismisses children. */
export const movesOfEnd = ({ version }: Pick<TaskMachine, 'version'>, { extras }: Task): number =>
  version < versionWith.weighedEnds
    ? 1
    : 1 + Math.floor((extras?.after?.length ?? 0) / namesPerMove) + (extras?.logbook?.children.length ?? 0);

/** The same for all tasks of an agent, which may end when it is lost. */
export const movesOfLoss = ({ tasks }: Pick<TaskMachine, 'tasks'>, { id, load }: Agent): number =>
  load + Math.floor(tasks.namesAt(id) / namesPerMove);

/**
 * Tells at most `limit` tasks that a predecessor has ended, the oldest first. The rest stays due for a `Tick`. Then
 * blocks the pending tasks whose budget is used up.
 */
export function passOnEnds(machine: TaskMachine, limit: number): void {
  const { tasks } = machine;
  for (let moved = 0; moved < limit; moved++) {
    const edge = tasks.graph.due;
    if (edge === undefined) break;
    const { before, task } = edge;
    if (before.state !== 'succeeded' && task.extras?.afterFailure === 'cancel') {
      end(machine, task, 'cancelled', {}, 'predecessor_failed', before.id);
      moved += movesOfEnd(machine, task) - 1;
    } else {
      tasks.open(edge);
      if (!isBlocked(machine, task)) onGateOpened(machine, task, 'unblocked');
    }
  }
  for (const task of tasks.families.overdrawn()) become(machine, task, 'blocked', {}, 'over_budget');
}
