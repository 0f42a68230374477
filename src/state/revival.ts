import { withoutWaits } from '../tasks/logbook.ts';
import { passedOn } from '../tasks/passing.ts';
import { rowOf } from '../tasks/rows.ts';
import type { StoredTask } from '../tasks/stored-task.ts';
import { type FailedState, firstIndexOf } from '../tasks/task.ts';
import { costOfRow } from '../tasks/usage.ts';
import type { CommandOf } from './commands.ts';
import type { RowProgress } from './row-progress.ts';
import { optionsOf } from './submission.ts';
import { termsOf } from './task-maker.ts';

export type Revival = CommandOf<'ReviveRows'>['rows'][number];

/** A failed row as `ReviveRows` takes it. The history keeps no digest. */
export function revivalOf(ended: StoredTask, was: FailedState): Revival {
  const task = ended.with(passedOn(ended, undefined));
  const { id, extras = {} } = task;
  const end = { row: rowOf(task) ?? 0, was, createdIndex: task.createdIndex, endedTs: task.endedTs ?? 0 };
  return { ...end, ...termsOf(task), task: id, options: { ...optionsOf(extras), batch: extras.batch, source: extras.source } };
}

/** A race brings no logbook, because it gets new runners. The record of an end still has the task's last waits. */
export const progressOfRow = (ended: StoredTask): RowProgress => ({
  firstIndex: firstIndexOf(ended),
  logbook: ended.extras?.race === undefined ? ended.extras?.logbook && withoutWaits(ended.extras.logbook) : undefined,
  charged: ended.extras?.charged,
  otherUsage: costOfRow(ended),
});
