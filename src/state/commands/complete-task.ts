import { versionWith } from '../../core/state-rules.ts';
import { type Machine, mayEndWith, refused, taskAccepted, unknownTask, wrongState } from '../machine.ts';
import { type StoredTask, withError } from '../../tasks/task.ts';
import { end } from '../../tasks/transitions.ts';
import { recordUsage } from '../../tasks/usage.ts';
import { maxResultLength } from '../bounds.ts';
import { command } from '../command.ts';
import { since, text } from '../field.ts';
import { holding, isFenced, staleFence } from '../holding.ts';
import { mayRead } from '../tokens.ts';
import { usageField } from '../work-fields.ts';

/** Completes a task. If the task is being cancelled, the completion wins. */
export const completeTask = command({
  op: 'CompleteTask',
  number: 12,
  /** `result` is JSON text. */
  fields: { ...holding, result: text(0, maxResultLength), usage: since(3, usageField) },
  growth: 'work',
  subject: (report) => ({ held: [report] }),
  cell: ({ task }) => ({ name: task }),
  sender: 'member',
  streamScope: 'work',
  steps: 'usual',
  batch: { target: ({ task }) => task },
  check: 'none',
  json: ({ result }) => ({ field: 'result', text: result }),
  apply(machine, { task: id, fence, result, usage }) {
    const task = machine.tasks.record(id);
    if (task === undefined) return unknownTask(id);
    if (isFenced(task, fence)) {
      keepOrphan(machine, task, fence, result);
      return staleFence(task);
    }
    switch (task.state) {
      case 'assigned':
      case 'running':
      case 'cancelling':
        if (!mayEndWith(machine, task, result.length))
          return refused('overloaded', 'the results that unfinished tasks wait for fill the room they have');
        recordUsage(machine, task, usage, true);
        end(machine, task, 'succeeded', { result, ...withError(task, undefined) }, undefined);
        return taskAccepted(task);
      case 'succeeded':
        if (isResultHidden(machine, task)) return wrongState(task);
        return task.result === result
          ? taskAccepted(task)
          : refused('already_completed', 'the task has another result', { state: task.state });
      case 'dead':
      case 'cancelled':
      case 'expired':
        keepOrphan(machine, task, fence, result);
        return wrongState(task);
      case 'blocked':
      case 'pending':
      case 'retry_wait':
        return wrongState(task);
    }
  },
});

/** True if another token has completed the task, and this one may not read. A repeat would confirm its guess. */
function isResultHidden({ version, tokens, by }: Machine, { history }: StoredTask): boolean {
  const token = by === undefined ? undefined : tokens.get(by);
  return version >= versionWith.hiddenTasks && token !== undefined && !mayRead(token) && (history.at(-1)?.by ?? by) !== by;
}

/** Keeps a late result for inspection. A fence that was never issued is a caller's error, not a late result. */
function keepOrphan({ tasks, index, ts, limits }: Machine, task: StoredTask, fence: number, result: string): void {
  if (fence > task.fence || fence < 1) return;
  if (tasks.orphans().some((orphan) => orphan.task === task.id && orphan.fence === fence)) return;
  tasks.addOrphan({ task: task.id, fence, index, ts, result }, limits);
}
