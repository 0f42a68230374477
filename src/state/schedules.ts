import { type TaskId, taskId } from '../core/ids.ts';
import { dateAt } from '../core/time.ts';
import { maxDateTs, maxNameLength, maxScheduleNameLength } from './bounds.ts';
import { list, name, oneOf, optional, text, type ValuesOf, where, whole } from './field.ts';
import { taskFields } from './work-fields.ts';

export const dateField = whole(0, maxDateTs);

export const scheduleFields = {
  name: where(name(), ({ length }) => length <= maxScheduleNameLength, `the limit is ${maxScheduleNameLength} characters`),
  cron: text(1, maxNameLength),
  tz: text(1, maxNameLength),
  /** While the last task is unfinished, a date is skipped, or adds a task that runs after it. */
  overlap: oneOf(['skip', 'queue']),
  /** Which of the dates make a task that have passed while the cluster was down. */
  missed: oneOf(['last', 'all', 'none']),
  /** The one task of which each date gets a copy. */
  tasks: where(list(1, taskFields), ({ length }) => length === 1, 'a schedule has one task'),
  /** The next date; undefined if there is none. */
  nextTs: optional(dateField),
};

/** Submits a task at each date of a cron pattern. */
export interface Schedule extends ValuesOf<typeof scheduleFields> {
  /** The task of the last date that made one. */
  readonly lastTask: TaskId | undefined;
  readonly paused: boolean;
}

/** Returns for example `nightly@2026-12-18T01:00Z`. */
export const taskOfDate = (schedule: string, ts: number): TaskId =>
  taskId(
    `${schedule}@${dateAt(ts)
      .toISOString()
      .replace(/(:00)?\.\d+Z$/, 'Z')}`,
  );

/** The name of the schedule that would make a task with this id, if it has that form. */
export const scheduleOfTask = (task: string): string | undefined =>
  task.endsWith('Z') ? /^\{?([^{}]+)\}?@[\d-]+T[\d:]+Z$/.exec(task)?.[1] : undefined;
