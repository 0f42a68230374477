import type { Task } from '../tasks/task.ts';

/** The `taskIndex` in the payload of a vote of the kind `force`, which may also be any other text. */
function taskIndexIn(payload: string): unknown {
  try {
    const value: unknown = JSON.parse(payload);
    return typeof value === 'object' && value !== null && 'taskIndex' in value ? value.taskIndex : undefined;
  } catch {
    return undefined;
  }
}

/**
 * False if the payload names another index than that of the task's last `RetryTask`, or else of its submission. A fence
 * would not do: it is 0 for all new tasks, and changes with each attempt while the members vote.
 */
export function mayForce(payload: string, task: Task | undefined): boolean {
  const named = taskIndexIn(payload);
  return named === undefined || named === (task?.extras?.retriedIndex ?? task?.createdIndex);
}
