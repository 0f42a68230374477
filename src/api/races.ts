import { failure, QuorateError } from '../core/errors.ts';
import type { TokenBounds } from '../node/service.ts';
import type { Amounts, Task } from '../tasks/task.ts';
import { spentBy, sumOf } from '../tasks/usage.ts';
import { findTask, type FoundTask, type TaskFinder, unlessUnknown } from './find-task.ts';

// How reads get from a race to its runners, in the state or in the history.

/** The task that has the output and the files of this one: for a race, its winner. @throws QuorateError */
export async function findWork(node: TaskFinder, id: string, bounds: TokenBounds): Promise<FoundTask> {
  const found = await findTask(node, id, bounds);
  const winner = found.task.extras?.winner;
  return winner === undefined ? found : await findTask(node, winner, bounds);
}

/** @throws QuorateError for a race without a winner: only its runners have files. */
export function refuseRace({ id, extras }: Task): void {
  if (extras?.runners !== undefined)
    throw new QuorateError(failure('not_found', `the race ${id} has no winner; name one of its runners: ${extras.runners.join(', ')}`));
}

/** Undefined if neither the state nor the history has it. */
export async function keptRunner(node: TaskFinder, id: string | undefined, bounds: TokenBounds): Promise<Task | undefined> {
  return id === undefined ? undefined : (await findTask(node, id, bounds).catch(unlessUnknown))?.task;
}

/** The usage of an archived task. The record of a race lacks what its losers have reported after its end. */
export async function archivedUsage(node: TaskFinder, task: Task, bounds: TokenBounds): Promise<Amounts | undefined> {
  const runners = await Promise.all((task.extras?.runners ?? []).map((id) => keptRunner(node, id, bounds)));
  const sums = runners.map((each) => each && spentBy(each)).reduce(sumOf, undefined);
  const recorded = spentBy(task);
  if (sums === undefined) return recorded;
  // The record may have more: runners that are no longer kept, and their children.
  const most = new Map(recorded);
  for (const [unit, amount] of sums) most.set(unit, Math.max(amount, most.get(unit) ?? 0));
  return most;
}
