import type { TaskId } from '../../core/ids.ts';
import { emitQueue } from '../../tasks/task-apply-context.ts';
import { defaultQueue, isTerminal } from '../../tasks/task.ts';
import { admit } from '../admission.ts';
import { command } from '../command.ts';
import { name, optional } from '../field.ts';
import { done, type ApplyContext, refused } from '../apply-context.ts';
import { dateField, type Schedule, taskOfDate } from '../schedules.ts';

/** A date of a schedule has come. It counts only if `atTs` is the recorded next date, so two leaders fire it once. */
export const fireSchedule = command({
  op: 'FireSchedule',
  number: 52,
  since: 3,
  /** `dateTs` is the date that makes a task: `atTs`, a later one that was missed too, or none. */
  fields: { schedule: name(), atTs: dateField, dateTs: optional(dateField), nextTs: optional(dateField) },
  growth: 'data',
  subject: 'none',
  cell: 'any',
  sender: { leaderSince: 3 },
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply(context, { schedule: id, atTs, dateTs, nextTs }) {
    const schedule = context.schedules.get(id);
    if (schedule?.nextTs !== atTs || (nextTs ?? Infinity) <= atTs)
      return refused('wrong_state', 'this is not the next date of the schedule');
    // With cells, the name is in braces, so that the task belongs to the cell of its schedule.
    const task = taskOfDate(schedule.tasks[0]?.task === `{${id}}` ? `{${id}}` : id, dateTs ?? atTs);
    const reason = dateTs === undefined ? 'the date was missed' : submit(context, schedule, task);
    const isSubmitted = reason === undefined;
    if (!isSubmitted) emitQueue(context, schedule.tasks[0]?.queue ?? defaultQueue, 'skipped', task, reason);
    context.schedules.set(id, { ...schedule, nextTs, lastTask: isSubmitted ? task : schedule.lastTask });
    return done;
  },
});

/** Submits the task of a date, or returns why it is left out. */
function submit(context: ApplyContext, { name: id, overlap, lastTask, paused, tasks }: Schedule, task: TaskId): string | undefined {
  if (paused) return 'the schedule is paused';
  const last = lastTask === undefined ? undefined : context.tasks.get(lastTask);
  if (overlap === 'skip' && last !== undefined && !isTerminal(last.state)) return `task ${last.id} is unfinished`;
  const copies = tasks.map(({ options, ...fields }) => ({
    ...fields,
    task,
    options: overlap === 'queue' ? { ...options, key: options?.key ?? `schedule:${id}`, inOrder: true } : options,
  }));
  const outcome = admit(context, copies);
  return 'failure' in outcome ? outcome.failure.detail : undefined;
}
