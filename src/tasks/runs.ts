import type { Streak } from '../core/collections.ts';
import type { StoredTask } from './stored-task.ts';
import { optionsWith } from './task-options.ts';
import type { TaskExtras } from './task.ts';

/**
 * Tasks that every rule treats alike, oldest first. What is checked for the first holds for all, and they change
 * together. A single task is a run of one.
 *
 * Nodes may cut the same tasks into different runs, because a snapshot joins what has become equal by chance. So a
 * transition of a run must give the same state and the same events as that of each of its tasks in turn.
 */
export type Run = Streak<StoredTask>;

/** Whether the second task may follow the first in a run. For tasks in a table, ask `TaskTable.areAlike`. */
export const areSiblings = (before: StoredTask, task: StoredTask): boolean => before.shared === task.shared && before.place < task.place;

const equalOptions = optionsWith('inRun', 'equal');
const aloneOptions = optionsWith('inRun', 'alone');

/** Whether tasks with these extras may share their other fields. They may differ in what only describes them. */
export function mayShare(a: TaskExtras | undefined, b: TaskExtras | undefined): boolean {
  if (a === b) return !standsAlone(a);
  for (const name of equalOptions) if (a?.[name] !== b?.[name]) return false;
  return a?.rowOffset === b?.rowOffset && !standsAlone(a) && !standsAlone(b);
}

function standsAlone(extras: TaskExtras | undefined): boolean {
  if (extras === undefined) return false;
  for (const name of aloneOptions) if (extras[name] !== undefined) return true;
  if ((extras.logbook ?? extras.attemptsBefore ?? extras.parent ?? extras.resets) !== undefined) return true;
  if ((extras.otherUsage ?? extras.firstIndex ?? extras.extendedTs ?? extras.cells ?? extras.model) !== undefined) return true;
  const { usage, spent, files, passedTo, trials, stack, retriedIndex, losses = 0 } = extras;
  return losses > 0 || (usage ?? spent ?? files ?? passedTo ?? trials ?? stack ?? retriedIndex) !== undefined;
}

/** The sum of a measure that depends only on a task's shared fields and extras. Neighbours often have the same. */
export function sumOver(run: Run, measure: (task: StoredTask) => number): number {
  let { extras } = run[0];
  let each = measure(run[0]);
  let sum = 0;
  for (const task of run) {
    if (task.extras !== extras) each = measure(task);
    extras = task.extras;
    sum += each;
  }
  return sum;
}

/** Total length of the payloads and results. */
export function runText(run: Run): number {
  let length = 0;
  for (const { payload, result } of run) length += payload.length + (result?.length ?? 0);
  return length;
}
