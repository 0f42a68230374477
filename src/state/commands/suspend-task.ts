import { versionWith } from '../../core/state-rules.ts';
import { stepLimits } from '../../core/steps.ts';
import { countSuccess } from '../../tasks/breakers.ts';
import { amended, type Logbook } from '../../tasks/logbook.ts';
import { givenBack } from '../../tasks/passing.ts';
import type { StoredTask } from '../../tasks/stored-task.ts';
import { logbookOf } from '../../tasks/task.ts';
import { become, endCancelling, wake } from '../../tasks/transitions.ts';
import { recordUsage, type UsageReport } from '../../tasks/usage.ts';
import { type ApplyContext, refused, taskAccepted } from '../apply-context.ts';
import { command } from '../command.ts';
import { whole } from '../field.ts';
import { isRefusal } from '../holding.ts';
import { afterProgress, saving, savingFacts, writableTask, writeLogbook } from '../saving.ts';

/**
 * The task leaves its agent at no cost, and is blocked until one of its open waits ends. `steps` is the number of saved
 * steps that the holder has read. If a wait has ended since, the task is pending at once, so no wake-up is lost.
 */
export const suspendTask = command({
  op: 'SuspendTask',
  number: 191,
  fields: { ...saving, steps: whole(0, stepLimits.steps) },
  ...savingFacts,
  since: versionWith.combinedWaits,
  check: 'none',
  apply(context, given) {
    const task = writableTask(context, given);
    if (isRefusal(task)) return task;
    const logbook = logbookOf(task);
    const hasNews = logbook.steps.length > given.steps;
    if (!hasNews && logbook.waits.length === 0) return refused('invalid_argument', `task ${task.id} has no open wait; open one first`);
    const paused = amended(logbook, { pausedAfter: given.steps });
    suspend(context, task, paused, given.usage);
    if (hasNews && task.state === 'blocked') wake(context, task, paused);
    return taskAccepted(task);
  },
});

/** Takes a held task from its agent without using an attempt, and blocks it. One that is being cancelled ends. */
export function suspend(context: ApplyContext, task: StoredTask, logbook: Logbook, usage: UsageReport | undefined): void {
  recordUsage(context, task, usage ?? {}, true);
  if (task.state === 'cancelling') {
    endCancelling(context, task, 'released');
    return;
  }
  writeLogbook(context, task, afterProgress(task, amended(logbook, { isSuspended: true })));
  // Otherwise an agent whose tasks all wait for days could not close its breaker.
  countSuccess(context, task);
  const changes = { ...givenBack(task, context.version), agent: undefined, attempt: task.attempt - 1, releases: 0 };
  become(context, task, 'blocked', changes, 'waiting', logbook.waits.at(-1)?.name);
}
