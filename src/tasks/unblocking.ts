import { versionWith } from '../core/state-rules.ts';
import type { Agent } from '../registry/agent.ts';
import { afterGate } from './gates/after.ts';
import { agreementGate } from './gates/agreement.ts';
import { approvalGate } from './gates/approval.ts';
import { taskBudgetGate } from './gates/task-budget.ts';
import { waitGate } from './gates/wait.ts';
import type { TaskApplyContext } from './task-apply-context.ts';
import type { StoredTask } from './stored-task.ts';
import type { Task } from './task.ts';
import { become, end } from './transitions.ts';

const namesPerMove = 16;

const blockingGates = [afterGate, approvalGate, waitGate, agreementGate, taskBudgetGate];

/** Whether a gate is closed behind which tasks are `blocked`. */
export const isBlocked = (context: TaskApplyContext, task: Task): boolean =>
  blockingGates.some((gate) => gate.isClosed(context, task, context.ts));

/** Called when a gate of a blocked task has opened. If it was the last one, the task's turn counts from now. */
export function onGateOpened(context: TaskApplyContext, task: StoredTask, reason: string, note?: string): void {
  if (isBlocked(context, task)) become(context, task, 'blocked', {}, reason, note);
  else become(context, task, 'pending', { notBeforeTs: Math.max(task.notBeforeTs, context.ts) }, reason, note);
}

export function approve(context: TaskApplyContext, task: StoredTask, note: string | undefined): void {
  context.tasks.move(task, { extras: { ...task.extras, asked: undefined } });
  onGateOpened(context, task, 'approved', note);
}

/** As how many moves the end of a task counts: it leaves the edges of its predecessors, and dismisses children. */
export const movesOfEnd = ({ version }: Pick<TaskApplyContext, 'version'>, { extras }: Task): number =>
  version < versionWith.weighedEnds
    ? 1
    : 1 + Math.floor((extras?.after?.length ?? 0) / namesPerMove) + (extras?.logbook?.children.length ?? 0);

/** The same for all tasks of an agent, which may end when it is lost. */
export const movesOfLoss = ({ tasks }: Pick<TaskApplyContext, 'tasks'>, { id, load }: Agent): number =>
  load + Math.floor(tasks.namesAt(id) / namesPerMove);

/**
 * Tells at most `limit` tasks that a predecessor has ended, the oldest first. The rest stays due for a `Tick`. Then
 * blocks the pending tasks whose budget is used up.
 */
export function passOnEnds(context: TaskApplyContext, limit: number): void {
  const { tasks } = context;
  for (let moved = 0; moved < limit; moved++) {
    const edge = tasks.graph.due;
    if (edge === undefined) break;
    const { before, task } = edge;
    if (before.state !== 'succeeded' && task.extras?.afterFailure === 'cancel') {
      end(context, task, 'cancelled', {}, 'predecessor_failed', before.id);
      moved += movesOfEnd(context, task) - 1;
    } else {
      tasks.open(edge);
      if (!isBlocked(context, task)) onGateOpened(context, task, 'unblocked');
    }
  }
  for (const task of tasks.families.overdrawn()) become(context, task, 'blocked', {}, 'over_budget');
}
