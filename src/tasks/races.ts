import { parentOf, presentChildren } from './children.ts';
import type { StoredTask } from './stored-task.ts';
import type { TaskApplyContext } from './task-apply-context.ts';
import { isHeld, isWaiting, logbookOf, type Task, type TaskState } from './task.ts';

// A *race* is a task that no agent holds. Once it could start, a `Tick` gives it one child for each capability, its
// *runners*. It waits for their first success, and ends with that (docs/decisions/0067-the-cluster-runs-a-race.md).

type Tables = Pick<TaskApplyContext, 'tasks'>;

/** Characters of each runner's error in that of its race. */
const maxReasonLength = 300;

/** The race that has made this task, if it is a runner. */
export function raceOf(tables: Tables, task: Task): StoredTask | undefined {
  const parent = parentOf(tables, task);
  return parent?.extras?.race === undefined ? undefined : parent;
}

/** The state under which a batch counts the task. A race runs while an agent holds one of its runners. */
export function countedStateOf(tables: Tables, task: Task): TaskState {
  if (task.extras?.runners === undefined || !isWaiting(task.state)) return task.state;
  return presentChildren(tables, task, logbookOf(task).children).some(({ state }) => isHeld(state)) ? 'running' : task.state;
}

/** The error of a race whose runners have all failed, in one line. */
export function defeatText(race: Task): string {
  const reasons = logbookOf(race).ends.map(({ id, state, error = state }) => `${id}: ${state === 'dead' ? beginningOf(error) : state}`);
  return `no runner has succeeded; ${reasons.join('; ')}`;
}

function beginningOf(error: string): string {
  // Not `slice` on the text, which may split a surrogate pair.
  const characters = Array.from(error.replaceAll(/[\n\r]+/g, ' '));
  return characters.slice(0, maxReasonLength).join('') + (characters.length > maxReasonLength ? '…' : '');
}
